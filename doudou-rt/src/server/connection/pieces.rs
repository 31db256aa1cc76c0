//! Bounds hyper's write buffer on HTTP/1 connections that copy their responses into it.
//!
//! For a small response, a copy is cheaper than a vectored write. However, hyper chooses once per
//! connection, copies whole frames, and never shrinks its buffer. A large body is therefore handed
//! over in pieces, and it makes the next connections use vectored writes.
//!
//! Only servers that send nothing but JSON, and those with a runtime per core, copy responses.
//! hyper's `pipeline_flush` stays off, because it delays a finished response.

use bytes::Bytes;

use super::activity::Activity;
use crate::body::buffer::SMALL;

/// Number of bytes after which a body waits until hyper's buffer is empty.
const PIECE: usize = 64 * 1024;

/// The progress of one body.
#[derive(Default)]
pub(crate) struct Pieces {
    /// The part of a frame that hyper has not got yet.
    pub(crate) rest: Option<Bytes>,
    /// Number of bytes in the current piece.
    filled: usize,
}

impl Pieces {
    /// Shortens `data` to the room in the current piece, and keeps the rest.
    pub(crate) fn cut(&mut self, data: &mut Bytes, activity: &Activity) {
        let room = PIECE - self.filled;
        self.filled += data.len().min(room);
        if self.filled > SMALL {
            activity.note_large_body();
        }
        if self.filled == PIECE && activity.copies_responses() {
            self.rest = if data.len() > room { Some(data.split_off(room)) } else { None };
            self.filled = 0;
            activity.await_flush();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;
    use crate::server::connection::activity::Clock;

    #[test]
    fn a_large_body_is_cut_only_on_the_connections_that_were_open_before() {
        let clock = Clock::new(&Config::default());
        assert!(!Activity::new(clock.clone()).copies_responses());
        clock.allow_copies();
        let cut = |pieces: &mut Pieces, length, activity: &Activity| {
            let mut data = Bytes::from(vec![0; length]);
            pieces.cut(&mut data, activity);
            (data.len(), pieces.rest.take().map(|rest| rest.len()), activity.flushed())
        };
        let pieces = &mut Pieces::default();
        let earlier = Activity::new(clock.clone());
        assert_eq!(cut(pieces, 10, &earlier), (10, None, false));
        assert!(Activity::new(clock.clone()).copies_responses());
        assert_eq!(cut(pieces, PIECE, &earlier), (PIECE - 10, Some(10), true));
        assert_eq!(cut(pieces, PIECE, &earlier), (PIECE, None, true));
        assert_eq!(cut(pieces, 3 * PIECE, &Activity::new(clock)), (3 * PIECE, None, false));
    }
}
