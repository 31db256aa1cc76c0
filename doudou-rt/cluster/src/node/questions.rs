//! Questions that the program asks another member, authenticated like all gossip.
//!
//! A question is the trailing bytes of a request for no records, and its answer trails the
//! response. A node that knows no questions ignores those bytes and sends an empty answer.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::OnceLock;
use std::time::Duration;

use tokio::time::timeout;

use super::outbox::exchange;
use super::sockets::{Sockets, System};
use crate::Settings;
use crate::protocol::wire::{Answer, Envelope, Kind, Request, nonce_of};

/// Maximum bytes of a sealed question. Longer frames are not inspected.
const MAX_QUESTION_SIZE: usize = 1024;

/// The origin of a question.
#[derive(Debug, Clone, Copy)]
pub struct Asker {
    /// The address of the connection.
    pub ip: IpAddr,
    /// Whether the question was sealed with a key of the cluster.
    pub has_key: bool,
}

type Answerer = dyn Fn(Asker, &[u8]) -> Vec<u8> + Send + Sync;

/// Asks other members, and answers them.
pub struct Questions {
    envelope: Envelope,
    /// Source address of outgoing connections.
    ip: IpAddr,
    answerer: OnceLock<Box<Answerer>>,
}

impl fmt::Debug for Questions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Questions").finish_non_exhaustive()
    }
}

impl Questions {
    pub(super) fn new(settings: &Settings, ip: IpAddr) -> Self {
        let envelope = Envelope::of(settings);
        Self { envelope, ip, answerer: OnceLock::new() }
    }

    /// Sets the function that answers. It may block. Only the first call has an effect.
    pub fn answer_with(&self, answerer: impl Fn(Asker, &[u8]) -> Vec<u8> + Send + Sync + 'static) {
        let _ = self.answerer.set(Box::new(answerer));
    }

    /// Asks the member at a gossip address. The answer is empty if the member answers no
    /// questions, and `None` if no valid response arrives within `limit`.
    pub async fn ask(&self, to: SocketAddr, question: &[u8], limit: Duration) -> Option<Vec<u8>> {
        let system = System::default();
        let content = [&question_prefix()[..], question].concat();
        let frame = self.envelope.seal(Kind::Request, &[], &content, &mut system.random().ok()?);

        let response = timeout(limit, exchange(&system, self.ip, to, &frame)).await;
        let Ok(Ok(sealed)) = response else { return None };

        let content = self.envelope.open(Kind::Answer, nonce_of(&frame), &sealed).ok()?;
        let answer = content.strip_prefix(&answer_prefix()[..])?;
        Some(answer.to_vec())
    }

    /// Returns the question in a frame, if there is one and this node answers questions.
    pub(super) fn read(&self, frame: &[u8]) -> Option<Vec<u8>> {
        if frame.len() > MAX_QUESTION_SIZE || self.answerer.get().is_none() {
            return None;
        }
        let content = self.envelope.open(Kind::Request, &[], frame).ok()?;
        let question = content.strip_prefix(&question_prefix()[..])?;
        if question.is_empty() { None } else { Some(question.to_vec()) }
    }

    /// Returns the sealed answer to the `question` that `frame` carried.
    pub(super) fn answer(&self, ip: IpAddr, frame: &[u8], question: &[u8]) -> Option<Vec<u8>> {
        // Only an encrypted frame has a nonce.
        let has_key = !nonce_of(frame).is_empty();
        let answerer = self.answerer.get()?;
        let answer = answerer(Asker { ip, has_key }, question);

        let content = [answer_prefix(), answer].concat();
        let mut random = System::default().random().ok()?;
        Some(self.envelope.seal(Kind::Answer, nonce_of(frame), &content, &mut random))
    }
}

/// Returns the bytes that precede a question: a request for no records.
fn question_prefix() -> Vec<u8> {
    Request::Pull { keys: Vec::new() }.encode()
}

/// Returns the bytes that precede an answer: a response without records.
fn answer_prefix() -> Vec<u8> {
    Answer::Records { records: Vec::new() }.encode()
}
