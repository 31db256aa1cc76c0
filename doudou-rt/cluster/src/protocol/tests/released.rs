//! Pins the bytes of protocol version 1. Never regenerate them: deployed nodes depend on them.

use std::convert::Infallible;

use foca::{Header, Member, Message, State};
use rand::TryRng;

use super::{addr, record};
use crate::Record;
use crate::hash::hash;
use crate::protocol::wire::{
    self, Answer, Body, Broadcast, Digest, Envelope, Hello, Id, Kind, Purpose, Request, Update,
    Verdict,
};

const RELEASED: &str = include_str!("../../../tests/released/gossip-v1.txt");

#[track_caller]
fn assert_released(name: &str, bytes: &[u8]) {
    let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();

    let released = RELEASED.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    assert_eq!(Some(&*hex), released, "{name}");
}

fn id() -> Id {
    Id::new("a", addr(0), 1_700_000_000_000).unwrap()
}

fn digest() -> Digest {
    Digest { key: id().key, generation: 1, version: 2, len: 3, hash: hash(b"abc") }
}

/// Produces a constant nonce.
struct Constant;

impl TryRng for Constant {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        Ok(9)
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        Ok(9)
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        bytes.fill(9);
        Ok(())
    }
}

#[test]
fn envelopes() {
    for (name, keys) in [("plain", &[][..]), ("sealed", &[[7; 32]])] {
        let envelope = Envelope::new(keys, "shop");
        let kinds = [(Kind::Datagram, &[][..]), (Kind::Request, &[]), (Kind::Answer, &[5; 24])];
        for (index, (kind, nonce)) in kinds.into_iter().enumerate() {
            let bytes = envelope.seal(kind, nonce, b"abc", &mut Constant);
            assert_released(&format!("{name}-{index}"), &bytes);
            assert_eq!(envelope.open(kind, nonce, &bytes).unwrap(), b"abc");
        }
    }
}

#[test]
fn datagrams() {
    let dst = Id::new("b", "[2001:db8::1]:1".parse().unwrap(), 2).unwrap();
    let messages = [
        Message::Ping(1),
        Message::Ack(1),
        Message::PingReq { target: id(), probe_number: 1 },
        Message::IndirectPing { origin: id(), probe_number: 1 },
        Message::IndirectAck { target: id(), probe_number: 1 },
        Message::ForwardedAck { origin: id(), probe_number: 1 },
        Message::Announce,
        Message::Feed,
        Message::Gossip,
        Message::Broadcast,
        Message::TurnUndead,
    ];
    for (index, message) in messages.into_iter().enumerate() {
        let header = Header { src: id(), src_incarnation: 300, dst: dst.clone(), message };
        let mut bytes = Vec::new();
        wire::encode_header(&header, &mut bytes).unwrap();
        assert_released(&format!("header-{index:02}"), &bytes);
        assert_eq!(wire::decode_header(&*bytes), Ok(header));
    }
    for (name, incarnation, state) in [
        ("alive", 1, State::Alive),
        ("suspect", 1, State::Suspect),
        ("dead", 1, State::Down),
        ("left", crate::protocol::swim::LEFT, State::Down),
    ] {
        let member = Member::new(id(), incarnation, state);
        assert_released(&format!("gossip-{name}"), &wire::gossip(&id(), 0, &dst, &member));
    }
    assert_released("broadcast-digest", &Broadcast::Digest(digest()).encode());
    assert_released("broadcast-record", &Broadcast::Record(digest(), b"abc").encode());
}

#[test]
fn tcp_messages() {
    use Verdict::{Full, Outdated, Same, Taken, Wait, Welcome, Yourself};

    let from = || Hello { id: id(), incarnation: 4, origin: 5 };
    let members = || {
        [State::Alive, State::Suspect, State::Down].map(|state| Update::new(id(), 6, state)).into()
    };
    let records = || vec![Body { digest: digest(), bytes: b"abc".to_vec() }];
    let syncs = [Purpose::Join, Purpose::Compare, Purpose::Push].map(|purpose| Request::Sync {
        from: from(),
        purpose,
        known: 7,
        members: members(),
        digests: vec![digest()],
        records: records(),
    });
    let others = [
        Request::Pull { keys: vec![1] },
        Request::Ping { packet: vec![2] },
        Request::Who,
        Request::Leave { id: id() },
        Request::Claim { from: from() },
    ];
    for (index, request) in syncs.into_iter().chain(others).enumerate() {
        assert_released(&format!("request-{index}"), &request.encode());
        assert_eq!(Request::decode(&request.encode()), Ok(request));
    }

    let syncs =
        [Welcome, Same, Yourself, Outdated, Wait, Taken, Full].map(|verdict| Answer::Sync {
            from: from(),
            verdict,
            seen: 7,
            members: members(),
            digests: vec![digest()],
            records: records(),
        });
    let others = [
        Answer::Records { records: records() },
        Answer::Pong { packet: vec![2] },
        Answer::Who { from: from() },
        Answer::Done,
        Answer::Claimed { from: from(), yields: true },
    ];
    for (index, answer) in syncs.into_iter().chain(others).enumerate() {
        assert_released(&format!("answer-{index:02}"), &answer.encode());
        assert_eq!(Answer::decode(&answer.encode()), Ok(answer));
    }
}

#[test]
fn a_record_with_every_field() {
    let full = Record {
        https: true,
        host: Some("a.svc".into()),
        manage_port: Some(9090),
        root_path: "/api".into(),
        weight: 70_000,
        zone: "eu-1".into(),
        draining: true,
        build_user: "ci".into(),
        build_time: "today".into(),
        data: "1".repeat(130),
        ..record("Users")
    };
    let bytes = full.encode().unwrap();
    assert_released("record", &bytes);
    assert_eq!(Record::decode(&bytes), Ok(full));
}
