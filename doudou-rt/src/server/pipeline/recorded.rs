//! Records a request from its head to the head of its response.

use std::future::poll_fn;
use std::net::IpAddr;
use std::task::Poll;

use doudou_context::recording::{Origin, Outcome, Root};
use http::Request;

use super::{Arrival, Pipeline};
use crate::Response;
use crate::context::input::Input;
use crate::service::BoxFuture;

impl Pipeline {
    /// Begins to record a request, if the server records.
    #[inline]
    pub(in crate::server) fn record<B>(
        &self,
        request: &Request<B>,
        input: &Input,
        arrival: &mut Arrival,
        peer: IpAddr,
    ) -> Option<Root> {
        let recorder = self.recorder.as_ref()?;
        let route = arrival.route.map_or(self.services, |route| route.min(self.services));
        let origin = Origin::Request { route, peer: arrival.peer().map_or(peer, |it| it.ip()) };
        // Readers redact the query and the headers. Only the route tells the secrets of a path.
        let hidden = self.has_secret_paths.then(|| {
            let (path, query) = input.target().split_at(input.path().len());
            self.loggable_path(request.method(), path.to_owned()) + query
        });
        let target = hidden.as_deref().unwrap_or(input.target());
        let authority = request.uri().authority().map(|it| ("host", it.as_str().as_bytes()));
        let headers =
            request.headers().iter().map(|(name, value)| (name.as_str(), value.as_bytes()));
        Some(recorder.request(
            origin,
            &mut arrival.current,
            request.method().as_str(),
            target,
            headers.chain(authority),
        ))
    }
}

/// Returns `work` with its spans and its status recorded.
pub(in crate::server) fn follow(
    mut root: Root,
    mut work: BoxFuture<Response>,
) -> BoxFuture<Response> {
    Box::pin(poll_fn(move |context| {
        let poll = root.during(|| work.as_mut().poll(context));
        if let Poll::Ready(response) = &poll {
            root.end(Outcome::Status(response.status().as_u16()));
        }
        poll
    }))
}
