//! The routes of a procedure: alternatives of which a session takes exactly one.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    checker::Checker,
    ids::RouteId,
    model::{Condition, Runbook, Step},
    names::steps_with_paths,
    need::{Knowledge, Need},
    problem::DocPath,
    template::RenderError,
};
use text::compose::JoinExt;

/// One way through the procedure.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Route {
    /// Its id, for the `route` of a step.
    pub id: RouteId,
    /// The session takes the first route for which this is true. The last route is the usual one, and has no `when`.
    pub when: Option<Condition>,
}

/// The route of a session.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TakenRoute<'a> {
    Known(&'a RouteId),
    NotYetKnown {
        /// The session takes it, unless a later value chooses one of `others`.
        expected: &'a RouteId,
        others: Vec<(&'a RouteId, RenderError)>,
    },
    /// A command has not given the value that decides.
    Undecidable(RenderError),
}

impl Runbook {
    /// Decides the route; `None` for a runbook without `routes`.
    pub fn route(&self, known: &dyn Knowledge) -> Option<TakenRoute<'_>> {
        let mut others = Vec::new();
        for route in &self.routes {
            match Need::when(route.when.as_ref(), known) {
                Need::No(_) => {}
                Need::Expected(missing) | Need::Perhaps(missing) => {
                    others.push((&route.id, missing));
                }
                Need::Undecidable(missing) => return Some(TakenRoute::Undecidable(missing)),
                Need::Yes if others.is_empty() => return Some(TakenRoute::Known(&route.id)),
                Need::Yes => {
                    return Some(TakenRoute::NotYetKnown {
                        expected: &route.id,
                        others,
                    });
                }
            }
        }
        None
    }

    /// The meaning of a step's `route`.
    pub(crate) fn route_need(&self, step: &Step, known: &dyn Knowledge) -> Need {
        if step.route.is_empty() {
            return Need::Yes;
        }
        let (expected, others) = match self.route(known) {
            Some(TakenRoute::Known(route)) => (route, Vec::new()),
            Some(TakenRoute::NotYetKnown { expected, others }) => (expected, others),
            Some(TakenRoute::Undecidable(missing)) => return Need::Undecidable(missing),
            None => return Need::Yes,
        };
        let is_on_expected = step.route.contains(expected);
        // An open route matters only if it would change the answer for this step.
        let doubt = others
            .into_iter()
            .find(|(other, _)| step.route.contains(other) != is_on_expected);
        match (is_on_expected, doubt) {
            (true, None) => Need::Yes,
            (true, Some((_, missing))) => Need::Expected(missing),
            (false, Some((_, missing))) => Need::Perhaps(missing),
            (false, None) => Need::No(format!("it belongs to the {} route", step.route_text())),
        }
    }

    pub(crate) fn is_on_usual_route(&self, step: &Step) -> bool {
        step.route.is_empty()
            || self
                .routes
                .last()
                .is_some_and(|usual| step.route.contains(&usual.id))
    }

    /// True if a step runs only when something asks for it.
    pub fn is_branch(&self, step: &Step) -> bool {
        step.when.is_some() || !self.is_on_usual_route(step)
    }
}

impl Step {
    /// Names its routes, as in `official or direct`.
    pub fn route_text(&self) -> String {
        self.route.iter().joined(" or ")
    }
}

impl Checker<'_> {
    pub(crate) fn check_routes(&mut self, runbook: &Runbook) {
        let root = DocPath::root();
        let ids: Vec<&str> = runbook
            .routes
            .iter()
            .map(|route| route.id.as_str())
            .collect();
        self.require_unique("route", root.list("routes", ids.clone()));
        for (number, (path, route)) in (1..).zip(root.list("routes", &runbook.routes)) {
            self.check_id(route.id.as_str(), &path.key("id"));
            self.check_when(route.when.as_ref(), &path);
            let is_last = number == ids.len();
            if is_last && route.when.is_some() {
                self.error_with_advice(
                    &path.key("when"),
                    "the last route is taken if no other one is",
                    "remove this `when`, or add a route without one",
                );
            } else if !is_last && route.when.is_none() {
                self.error_with_advice(
                    &path,
                    "the routes below this one are never taken",
                    "add `when`, or move it to the end",
                );
            }
        }
        for (path, step) in steps_with_paths(runbook) {
            if step.route.is_empty() && self.has_key(&path, "route") {
                self.error(&path.key("route"), "the list is empty");
            }
            for id in &step.route {
                self.require_known(
                    id.as_str(),
                    &ids,
                    &path.key("route"),
                    format_args!("`{id}` is not in `routes`"),
                );
            }
        }
    }
}
