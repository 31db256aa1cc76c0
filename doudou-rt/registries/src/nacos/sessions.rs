//! Returns the session cookies of Nacos.
//!
//! With authentication, Nacos up to 2.3 opens a servlet session for each request that names none,
//! and keeps it for 30 minutes. Polling would fill its heap.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use doudou_rt::config::Secret;
use doudou_rt::http::HeaderMap;
use doudou_rt::http::header::SET_COOKIE;

pub(super) const COOKIE: &str = "JSESSIONID";

/// Behind a load balancer, one address is several servers with a session each. So a request has
/// this many of the latest ids, and Tomcat takes the one that it knows.
const KEPT: usize = 16;

/// The ids of the sessions that one address has opened, the latest first.
#[derive(Default)]
pub(super) struct Sessions(Mutex<VecDeque<Secret>>);

impl Sessions {
    pub(super) fn ids(&self) -> Vec<Secret> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned().collect()
    }

    /// Keeps the id of a session that a response has opened.
    pub(super) fn remember(&self, response: &HeaderMap) {
        let mut lines = response.get_all(SET_COOKIE).iter();
        let Some(id) = lines.find_map(|line| session_id(line.to_str().ok()?)) else { return };
        let mut ids = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        ids.retain(|known| known.expose() != id);
        ids.push_front(id.into());
        ids.truncate(KEPT);
    }
}

/// Returns the id in a `set-cookie` line. A long one isn't Tomcat's, and could make each later
/// request too large.
fn session_id(line: &str) -> Option<&str> {
    let (name, id) = line.split(';').next()?.split_once('=')?;
    if name == COOKIE && (1..=128).contains(&id.len()) { Some(id) } else { None }
}
