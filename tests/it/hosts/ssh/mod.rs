//! Tests with real ssh servers, and with the errors of connections.

mod blocks;
mod covered;
mod cuts;
mod faults;
mod helper;
mod jump_hosts;
mod kept;
mod lines;
mod old_client;
mod person;
pub mod rig;
mod rounds;
mod take_over;
mod tunnels;
mod waiting;
mod wide;
