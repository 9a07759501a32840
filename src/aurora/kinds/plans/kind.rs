//! `plans`: what the engineer is offered after the diagnosis, and what they have chosen.

use super::{OfferPlans, RecordPlan, routes::OfferOutputs};
use crate::outputs::ChosenOutputs;
use actions::prelude::*;

fields! {
    /// The plans of a recovery, before and after the engineer's choice. It changes nothing.
    pub enum Plans {
        /// Check: turns the diagnosis into the answers of two questions, with their words and the recommendation. It always
        /// passes.
        Offer(OfferPlans),
        /// Check: records the chosen plan with its costs, for the `chosen` of `recovery_plans`.
        Record(RecordPlan),
    }
}

impl Spec for Plans {
    fn outputs(&self) -> OutputType {
        match self {
            Self::Offer(_) => OutputType::of::<OfferOutputs>(),
            Self::Record(_) => OutputType::of::<ChosenOutputs>(),
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::Offer(_) => "compare the two routes, and list the plans".to_owned(),
            Self::Record(record) => record.describe(),
        }
    }

    fn needed_registers(&self) -> Vec<NeededRegister<'_>> {
        match self {
            Self::Offer(offer) => offer.needed_registers(),
            Self::Record(record) => record.needed_registers(),
        }
    }

    fn visit_references<'a>(&'a self, visit: &mut dyn FnMut(&[&str], Reference<'a>)) {
        match self {
            Self::Offer(offer) => visit(&["offer", "service"], Reference::Service(&offer.service)),
            Self::Record(record) => {
                if let Some(service) = &record.service {
                    visit(&["record", "service"], Reference::Service(service));
                }
            }
        }
    }
}

impl Probe for Plans {
    async fn check(&self, context: &Context<'_>) -> CheckResult {
        match self {
            Self::Offer(offer) => Ok(offer.check(context)),
            Self::Record(record) => record.check(context).await,
        }
    }
}
