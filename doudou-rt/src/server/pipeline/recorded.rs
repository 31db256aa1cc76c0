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
        let recorder = self.recorder.as_ref()?;
        Some(self.begin(recorder, request, input, arrival, peer))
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
        // The recorder knows only the routes of the services. Any other request gets the index
        // after the last one.
        let unmatched = self.service_route_count;
        let origin = Origin::Request {
            route: arrival.route.map_or(unmatched, |route| route.min(unmatched)),
            peer: arrival.peer().map_or(peer.ip(), |address| address.ip()),
        };

        // The query and the headers are redacted when the recording is read. The path is redacted
        // now, because only the route shows which of its parts are secret.
        let redacted_target = if self.has_secret_paths {
            let (path, query) = input.target().split_at(input.path().len());
            Some(self.loggable_path(request.method(), path.to_owned()) + query)
        } else {
            None
        };
        let target = redacted_target.as_deref().unwrap_or(input.target());

        // HTTP/2 has the host in the URI, and not in a header.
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
