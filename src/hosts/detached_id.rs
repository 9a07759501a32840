//! The id of a program that continues on its host if the connection is lost.

/// Identifies one program of one attempt on any host. The host refuses to start it twice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DetachedId {
    pub session: String,
    pub attempt: String,
    /// Number of the program within the attempt, from 1.
    pub number: u32,
    /// Whether an earlier process may have started it. Then it is only searched for, never started.
    pub begun: bool,
}
