//! A second question on the page of a decision: one line that changes its answer.

use super::pending_decision::{Offer, offers, proposed_answer};
use super::{decision::Setting, model::PageItem};
use runbook::model::{Input, Step};
use session::{Command, GivenAnswer, State};
use text::compose::{only_if, phrase};

pub struct Switch<'a> {
    pub input: &'a Input,
    now: Offer,
    next: Offer,
    is_first: bool,
}

pub fn switches<'a>(state: &'a State, model: &'a Step) -> impl Iterator<Item = Switch<'a>> {
    state
        .questions_of(model)
        .filter(|input| input.switch && offers(state, input).len() > 1)
        .filter_map(|input| {
            let (all, answer) = (offers(state, input), proposed_answer(state, input)?);
            let at = all.iter().position(|offer| offer.value == answer)?;
            Some(Switch {
                input,
                is_first: at == 0,
                now: all.get(at)?.clone(),
                next: all.get((at + 1) % all.len())?.clone(),
            })
        })
}

impl Switch<'_> {
    /// Gives the next answer.
    pub fn command(&self) -> Command {
        self.answer(&self.next)
    }

    /// Records the answer that is shown, if that is not the one that counts.
    pub fn keep(&self, state: &State) -> Option<Command> {
        (super::pending_decision::current_answer(state, self.input)? != self.now.value)
            .then(|| self.answer(&self.now))
    }

    fn answer(&self, offer: &Offer) -> Command {
        Command::Answer {
            input: self.input.id.clone(),
            given: GivenAnswer::Text(offer.value.clone()),
        }
    }

    pub(crate) fn setting(&self) -> Setting {
        let means = self
            .now
            .meaning
            .as_ref()
            .map(|means| means.trim().trim_end_matches('.'));
        Setting {
            item: PageItem::Question(self.input.id.clone()),
            label: format!("{}: switch to {}", self.input.title, self.next.label),
            meaning: format!(
                "Currently {}{}{}",
                self.now.label,
                only_if(self.now.is_recommended, " (recommended)"),
                phrase(": ", means, ""),
            ),
            is_unusual: !self.is_first,
        }
    }
}
