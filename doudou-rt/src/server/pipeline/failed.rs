//! Passes the reason for a failed or rejected request to its recording and to the overview.

use doudou_context::overload::{Ticket, Verdict};
use doudou_context::recording::Root;
use http::StatusCode;

use super::Pipeline;
use crate::context::blame::Dependency;
use crate::context::input::Input;

impl Pipeline {
    /// Reports a response with status 429 or 5xx, and the reason for it.
    #[cold]
    pub(in crate::server) fn observe_failure(
        &self,
        route: Option<usize>,
        status: StatusCode,
        ticket: Ticket,
        input: &mut Input,
        recording: Option<&mut Root>,
    ) {
        let Some(failures) = &self.failures else { return };

        let mut blame = input.blame().map_or_default(std::mem::take);
        if let Some((resource, Verdict::Shed)) = ticket.overload {
            let [_, trouble, _] = resource.texts();
            blame.error = Some(format!("the request was shed: its method {trouble}"));
            blame.dependencies.extend(Dependency::of(resource));
        } else {
            blame.error = blame.error.map(|error| input.loggable(&error));
        }

        if let Some(recording) = recording {
            if let Some(error) = &blame.error
                && !recording.has_error()
            {
                recording.add_error(error);
            }
        } else if status == StatusCode::GATEWAY_TIMEOUT && blame.dependencies.is_empty() {
            // A cancelled call names its service, but a cancelled statement leaves no error.
            blame.dependencies.insert(Dependency::Database);
        }

        match self.route(route) {
            Some(route) => failures.add(route.method, &self.root.join(route.path), status, blame),
            None => failures.add("any", "unmatched", status, blame),
        }
    }
}
