# Surprises for a drill: `firstlight drill --surprises FILE`. Check this file with `firstlight lint FILE`.
format: 1
# `aurora`, `etcd`, or the directory of your own practice system, whose damages are then the events.
system: aurora

surprises:
  # A colleague sees that the schedulers are stopped, and starts one of them.
  - after: stop-schedulers
    event: colleague-starts-scheduler
    host: s2

  # A host dies ten minutes after the start of the drill, and returns with its old log when the trainee is about to
  # commit the backup.
  # - at: 10min
  #   event: host-dies
  #   host: s3
  # - while: commit
  #   event: host-returns
  #   host: s3

# When it happens, one of:
#   after: STEP    when this step is done
#   while: STEP    when this step is on the screen and waits for the trainee
#   at: TIME       this long after the start, such as 5min
#
# What happens:
#   host-dies                    the host does not answer any more
#   host-returns                 a dead host is back, with its old log and a running scheduler
#   colleague-starts-scheduler   a stopped scheduler (or member of etcd) runs again
#   newest-backup-damaged        the second half of the newest backup is missing; needs no host
#   disk-fills                   a disk is full until the trainee deletes a file; not for etcd
#   session-killed               the trainee's session is killed, and the next person takes over; needs no host
#
# Hosts: s1, s2 and s3, or m1, m2 and m3 for etcd.
#
# Steps that are worth a surprise (`firstlight lint` lists all of them if you write an unknown one):
#   decide                       the trainee reads the diagnosis
#   stop-schedulers              every scheduler is stopped
#   bring-back                   recover the log, or restore a backup? Only if a replica is good
#   move-aside                   the old logs are renamed
#   choose-backup                the trainee chooses a backup
#   commit                       the backup overwrites the log: the point of no return
#   start-normal                 the schedulers start normally
# For etcd: decide, stop, choose, start.
