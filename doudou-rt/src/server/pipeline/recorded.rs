//! Records a request from its head to the head of its response.

use std::net::SocketAddr;
use std::sync::Arc;

use doudou_context::recording::{Origin, Recorder, Root};
use http::Request;

use super::{Arrival, Pipeline};
use crate::context::input::Input;

impl Pipeline {
    /// Begins to record a request, if the server records.
    #[inline(always)]
    pub(in crate::server) fn record<B>(
        &self,
        request: &Request<B>,
        input: &Input,
        arrival: &mut Arrival,
        peer: &SocketAddr,
    ) -> Option<Root> {
        Some(self.begin(self.recorder.as_ref()?, request, input, arrival, peer))
    }

    #[inline(never)]
    fn begin<B>(
        &self,
        recorder: &Arc<Recorder>,
        request: &Request<B>,
        input: &Input,
        arrival: &mut Arrival,
        peer: &SocketAddr,
    ) -> Root {
        let route = arrival
            .route
            .map_or(self.service_route_count, |route| route.min(self.service_route_count));
        let origin = Origin::Request {
            route,
            peer: arrival.peer().map_or(peer.ip(), |address| address.ip()),
        };
        // Readers redact the query and the headers. Only the route tells the secrets of a path.
        let hidden = self.has_secret_paths.then(|| {
            let (path, query) = input.target().split_at(input.path().len());
            self.loggable_path(request.method(), path.to_owned()) + query
        });
        let target = hidden.as_deref().unwrap_or(input.target());
        let authority =
            request.uri().authority().map(|authority| ("host", authority.as_str().as_bytes()));
        let headers =
            request.headers().iter().map(|(name, value)| (name.as_str(), value.as_bytes()));
        recorder.request(
            origin,
            &mut arrival.current,
            request.method().as_str(),
            target,
            headers.chain(authority),
        )
    }
}
