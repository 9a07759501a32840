//! Runs a session without a terminal, with the answers from a file.
//!
//! The engine and its rules are the same as in the wizard, and so are its recommendations. Where the wizard recommends
//! nothing, the session ends with a specific exit code, and says which line goes on. Most missing answers are found before
//! the start, and the others before the first change. A phrase counts only for the plan for which it was written.

mod abort_after;
mod answers;
mod answers_template;
mod drive;
mod event_line;
mod leave_out;
mod overrides;
mod printer;
pub mod run;
mod same_plan;
pub mod trial;
mod turns;
mod validate;

pub use answers::{
    ANSWERS_HELP, ANSWERS_SCHEMA, AnswersFile, BeforeAbort, PRACTICE_PLAN, SecretSource,
    load_answers, load_yaml,
};
pub use answers_template::answers_template;
pub use drive::{AnswersDriver, DriverMove, drive, final_exit};
pub use event_line::event_line;
pub use printer::EventFormat;
pub use same_plan::{ensure_same_plan, session_digest};
pub use validate::{AnswerProblems, late_answers, validate_answers};
