//! Simulated machines, each with its own network, processes, name and id, an ssh server, and runit or systemd. They run
//! ZooKeeper and the schedulers of the practice cluster, or etcd. The tests run complete recoveries on them, as on a real
//! cluster.

mod cold_start;
mod etcd;
mod init;
mod rig;
mod site;
mod stories;
mod whole;
