//! The engine: runs a session. Every event is on the disk before anything follows from it.
//!
//! One task owns the state and the journal. It receives commands through a bounded channel, decides on them, writes the
//! events, applies them, publishes the new state, and then starts the actions and checks. Views receive `Arc` snapshots
//! and send commands.
//!
//! With a [`Mirror`], an action that changes something starts only when its event is also in the second place. So
//! a session that is resumed on another machine knows about it. Results are copied without waiting.
//!
//! The engine survives actions that panic, hang or lose their host, views that hang, and a kill at any moment. If the
//! journal cannot be written, or if another person has taken the session over, it starts nothing new and says so.

mod clock;
mod executor;
mod handle;
pub mod journal;
mod leader;
mod mirror;
mod observe;
mod run;
mod terminal;

pub use clock::{ClockFn, system_clock};
pub use executor::Executor;
pub use handle::{CommandRequest, EngineHandle, NumberedEvent, SessionSnapshot, WriteAccess};
pub use leader::{LeaderDisplay, LeaderPhase, RunningMembers, SharedLeader};
pub use mirror::Mirror;
pub use observe::{Observer, RereadState};
pub use run::Engine;
pub use terminal::TerminalLoan;
