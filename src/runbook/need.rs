//! Answers "will this step run?" for the run, the dry run, the check of an answers file, the forecast and the printed
//! plan. They differ only in their [`Knowledge`].

use crate::{
    Mode,
    model::{Condition, Runbook, Step},
    template::{self, Lookup, RenderError},
};

/// Whether a step, an action, a gate or a question is needed. An error names the value that is missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Need {
    Yes,
    /// It runs, unless a value that is still to come leaves it out. An answers file has to be ready for it.
    Expected(RenderError),
    /// It runs only if a value that is still to come asks for it.
    Perhaps(RenderError),
    /// It will never be known, so a run stops here.
    Undecidable(RenderError),
    /// With the reason, if the [`Knowledge`] gives one.
    No(String),
}

/// The values that conditions can use at one moment.
pub trait Knowledge {
    fn evaluate(&self, condition: &Condition) -> Result<bool, RenderError>;

    /// True if the missing value can still come before the step's turn.
    fn may_come(&self, missing: &RenderError) -> bool {
        !missing.is_never_known()
    }

    fn why_false(&self, _condition: &Condition) -> String {
        String::new()
    }
}

/// The values that are known some time before a step's turn.
pub struct KnownSoFar<L>(pub Mode, pub L);

impl<L: Lookup> Knowledge for KnownSoFar<L> {
    fn evaluate(&self, condition: &Condition) -> Result<bool, RenderError> {
        template::evaluate(condition, self.0, &self.1)
    }
}

impl Need {
    /// The meaning of `when`.
    pub fn when(condition: Option<&Condition>, known: &dyn Knowledge) -> Self {
        let Some(condition) = condition else {
            return Self::Yes;
        };
        match known.evaluate(condition) {
            Ok(true) => Self::Yes,
            Err(missing) if known.may_come(&missing) => Self::Perhaps(missing),
            Err(missing) if missing.is_never_known() => Self::Undecidable(missing),
            // Any other missing value belongs to a step or a question that was left out.
            Ok(false) | Err(_) => Self::No(known.why_false(condition)),
        }
    }

    /// The meaning of `unless`. Released runbooks rely on it: a value that stays unknown leaves nothing out.
    fn unless(condition: Option<&Condition>, known: &dyn Knowledge) -> Self {
        let Some(condition) = condition else {
            return Self::Yes;
        };
        match known.evaluate(condition) {
            Ok(true) => Self::No(known.why_false(&Condition::Not(condition.clone().into()))),
            Err(missing) if known.may_come(&missing) => Self::Expected(missing),
            Ok(false) | Err(_) => Self::Yes,
        }
    }

    /// Both must be met, so the less likely one counts.
    #[must_use]
    pub fn and(self, other: impl FnOnce() -> Self) -> Self {
        if self.is_no() {
            return self;
        }
        std::cmp::min_by_key(self, other(), |need| match need {
            Self::No(_) => 0,
            Self::Undecidable(_) => 1,
            Self::Perhaps(_) => 2,
            Self::Expected(_) => 3,
            Self::Yes => 4,
        })
    }

    pub fn is_no(&self) -> bool {
        matches!(self, Self::No(_))
    }

    /// True if one has to prepare for it.
    pub fn is_expected(&self) -> bool {
        self.expectation() == Some(true)
    }

    /// Whether one has to prepare for it; `None` if that is open.
    pub fn expectation(&self) -> Option<bool> {
        match self {
            Self::Yes | Self::Expected(_) => Some(true),
            Self::Perhaps(_) | Self::Undecidable(_) => None,
            Self::No(_) => Some(false),
        }
    }
}

impl Runbook {
    /// Whether a step runs, if the session gets to it.
    pub fn need(&self, step: &Step, known: &dyn Knowledge) -> Need {
        self.need_on_route(step, known)
            .and(|| Need::when(step.when.as_ref(), known))
    }

    /// The same without the step's `when`. Released runbooks tell their routes apart with `unless`.
    pub fn need_on_route(&self, step: &Step, known: &dyn Knowledge) -> Need {
        self.route_need(step, known)
            .and(|| Need::unless(step.unless.as_ref(), known))
    }
}
