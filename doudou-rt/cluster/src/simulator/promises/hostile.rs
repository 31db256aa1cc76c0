//! Foreign, corrupted and replayed packets.

use std::net::SocketAddr;

use foca::{Member, State};
use rand::RngExt as _;
use rand::rngs::StdRng;

use super::super::cluster::{KEY, LABEL, Process, name};
use super::super::{Capture, report};
use super::{Cluster, Duration, SECOND};
use crate::protocol::settings::Settings;
use crate::protocol::wire::{Envelope, Id, Kind, Rejected, gossip};
use crate::{EventKind, MemberState, Members};

/// Returns a source address outside the cluster.
fn stranger() -> SocketAddr {
    SocketAddr::from(([10, 66, 6, 6], 6666))
}

/// The id of a member, as others know it.
fn id(cluster: &mut Cluster, machine: usize) -> Id {
    let member = cluster.member(machine, machine).unwrap();
    Id::new(&member.name, member.address, member.generation).unwrap()
}

/// Builds a packet for node `to` that says node `of` has left. A leave is not verified.
fn leave_notice(cluster: &mut Cluster, to: usize, of: usize, envelope: &Envelope) -> Vec<u8> {
    let source = id(cluster, (of + 1) % 3);
    let to = id(cluster, to);
    let of = id(cluster, of);
    let packet = gossip(&source, 0, &to, &Member::new(of, u16::MAX, State::Down));
    envelope.seal(Kind::Datagram, &[], &packet, cluster.world.rng())
}

/// Returns the member lists of all running nodes.
fn views(cluster: &mut Cluster) -> Vec<Members> {
    let running = cluster.running();
    running.into_iter().map(|machine| (*cluster.members(machine)).clone()).collect()
}

/// Returns the number of messages that a node has rejected.
fn rejected(cluster: &mut Cluster, machine: usize) -> u64 {
    let node = cluster.world.machines[machine].process.as_ref().unwrap();
    Rejected::ALL.iter().map(|&why| node.counters().rejected(why)).sum()
}

/// Sends packets to three nodes and asserts that they are counted and change nothing.
fn assert_ignored(mut attack: impl FnMut(&mut Cluster, usize) -> Vec<Vec<u8>>) {
    let mut cluster = Cluster::sealed(1, 3);
    let before = views(&mut cluster);
    for to in 0..3 {
        let packets = attack(&mut cluster, to);
        let counted = rejected(&mut cluster, to);
        for packet in &packets {
            let from = cluster.world.machines[(to + 1) % 3].address;
            cluster.world.inject(stranger(), to, packet);
            cluster.world.inject(from, to, packet);
            let answer = cluster.world.call(to, |node| node.requested(stranger(), packet));
            assert_eq!(answer, Some(None), "it was answered");
        }
        let now = rejected(&mut cluster, to);
        assert_eq!(now - counted, 3 * packets.len() as u64, "not all were counted");
    }
    assert!(views(&mut cluster) == before);
    cluster.world.run(30 * SECOND);
    assert!(views(&mut cluster) == before);
    for kind in [EventKind::Joined, EventKind::Died, EventKind::Suspected, EventKind::Left] {
        assert_eq!(cluster.noticed(kind), []);
    }
}

#[test]
#[ignore = "needs an optimised build"]
fn packets_with_a_wrong_key_are_ignored() {
    let envelope = Envelope::new(&[[8; 32]], LABEL);
    assert_ignored(|cluster, to| vec![leave_notice(cluster, to, (to + 2) % 3, &envelope)]);
}

#[test]
#[ignore = "needs an optimised build"]
fn packets_without_a_key_are_ignored() {
    let envelope = Envelope::new(&[], LABEL);
    assert_ignored(|cluster, to| vec![leave_notice(cluster, to, (to + 2) % 3, &envelope)]);
}

#[test]
#[ignore = "needs an optimised build"]
fn packets_from_another_cluster_with_the_same_key_are_ignored() {
    let envelope = Envelope::new(&[KEY], "another");
    assert_ignored(|cluster, to| vec![leave_notice(cluster, to, (to + 2) % 3, &envelope)]);
}

#[test]
#[ignore = "needs an optimised build"]
fn tampered_packets_are_ignored() {
    let envelope = Envelope::new(&[KEY], LABEL);
    assert_ignored(|cluster, to| {
        let packet = leave_notice(cluster, to, (to + 2) % 3, &envelope);
        let changed = (0..packet.len()).map(|at| {
            let mut packet = packet.clone();
            packet[at] ^= 1 << (at % 8);
            packet
        });
        let cut = (0..packet.len()).map(|end| packet[..end].to_vec());
        changed.chain(cut).collect()
    });
}

#[test]
#[ignore = "needs an optimised build"]
fn random_packets_are_ignored() {
    assert_ignored(|cluster, _| {
        let rng = cluster.world.rng();
        let mut junk: Vec<Vec<u8>> = (0..2_000)
            .map(|_| (0..rng.random_range(0..1500)).map(|_| rng.random()).collect())
            .collect();
        junk.push(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n".to_vec());
        junk.push(vec![0; 65_507]);
        junk
    });
}

/// Control case: the same packet is accepted with the right key and label.
#[test]
#[ignore = "needs an optimised build"]
fn packets_with_the_right_key_are_accepted() {
    let envelope = Envelope::new(&[KEY], LABEL);
    let mut cluster = Cluster::sealed(1, 3);
    let packet = leave_notice(&mut cluster, 0, 1, &envelope);
    cluster.world.inject(stranger(), 0, &packet);
    cluster.world.run(SECOND);
    let left = cluster.noticed(EventKind::Left);
    assert!(left.iter().any(|(_, at, of)| (*at, of) == (0, &name(1))), "{left:?}");
    // The node then rejoins.
    assert!(cluster.all_see_all(SECOND / 10, 30 * SECOND).is_some());
}

#[test]
#[ignore = "needs an optimised build"]
fn packets_of_the_past_change_nothing() {
    let mut cluster = Cluster::sealed(1, 5);
    cluster.world.capture = Some(Capture::default());
    let leaver = 4;
    cluster.world.run(10 * SECOND);
    // Record a death that a restart supersedes, and a permanent leave.
    cluster.world.kill(3);
    cluster.world.run(30 * SECOND);
    cluster.start(3);
    cluster.world.run(10 * SECOND);
    cluster.world.call(leaver, Process::leave);
    cluster.world.run(5 * SECOND);
    cluster.world.kill(leaver);
    let capture = cluster.world.capture.take().unwrap();
    let running = cluster.running();
    let states = |cluster: &mut Cluster| {
        let mut states = Vec::new();
        for &at in &running {
            for of in 0..5 {
                let member = cluster.member(at, of).unwrap();
                states.push((member.state, member.generation, member.address));
            }
        }
        states
    };
    let before = states(&mut cluster);
    for (count, (to, bytes)) in capture.datagrams.iter().enumerate() {
        let to = cluster.world.machines.iter().position(|machine| machine.address == *to).unwrap();
        cluster.world.inject(stranger(), to, bytes);
        if count % 50 == 0 {
            cluster.world.run(Duration::from_millis(20));
        }
    }
    for (to, frame) in &capture.frames {
        let to = cluster.world.machines.iter().position(|machine| machine.address == *to).unwrap();
        cluster.world.call(to, |node| node.requested(stranger(), frame));
    }
    cluster.world.run(SECOND);
    assert!(states(&mut cluster) == before);
    report(&format!(
        "{} datagrams and {} frames were sent again",
        capture.datagrams.len(),
        capture.frames.len()
    ));
}

#[test]
#[ignore = "needs an optimised build"]
fn arbitrary_envelope_contents_do_not_panic() {
    const ROUNDS: usize = 20_000;
    let envelope = Envelope::new(&[KEY], LABEL);
    let mut cluster = Cluster::new(1);
    cluster.world.capture = Some(Capture::default());
    cluster.keys.push(KEY);
    cluster.start_within(4, SECOND);
    cluster.world.run(10 * SECOND);
    cluster.world.kill(3);
    cluster.world.run(15 * SECOND);
    let capture = cluster.world.capture.take().unwrap();
    let open = |kind, bytes: &[u8]| envelope.open(kind, &[], bytes).unwrap();
    let packets: Vec<_> = capture
        .datagrams
        .iter()
        .map(|(_, bytes)| open(Kind::Datagram, bytes))
        .chain(capture.frames.iter().map(|(_, bytes)| open(Kind::Request, bytes)))
        .collect();
    let from = cluster.world.machines[3].address;
    for round in 0..ROUNDS {
        let rng = cluster.world.rng();
        let mut packet = packets[rng.random_range(0..packets.len())].clone();
        change(&mut packet, rng);
        let to = rng.random_range(0..3);
        let datagram = envelope.seal(Kind::Datagram, &[], &packet, rng);
        let frame = envelope.seal(Kind::Request, &[], &packet, rng);
        cluster.world.inject(from, to, &datagram);
        cluster.world.call(to, |node| node.requested(from, &frame));
        if round % 100 == 0 {
            cluster.world.run(Duration::from_millis(500));
        }
    }
    cluster.world.run(60 * SECOND);
    // Authenticated garbage may add members, but the real nodes must stay available.
    for machine in 0..3 {
        let members = cluster.members(machine);
        assert!(members.all.len() <= 10_000);
        assert!(members.get(&name(machine)).is_some_and(|this| this.state == MemberState::Alive));
    }
    assert!((0..3).all(|at| (0..3).all(|of| cluster.offers(at, of))));
}

/// Applies random mutations to a packet.
fn change(packet: &mut Vec<u8>, rng: &mut StdRng) {
    for _ in 0..rng.random_range(1..4) {
        if packet.is_empty() {
            return;
        }
        let at = rng.random_range(0..packet.len());
        match rng.random_range(0..5) {
            0 => packet[at] = rng.random(),
            1 => packet[at] = [0, 1, 0x7f, 0x80, 0xff][rng.random_range(0..5)],
            2 => packet.truncate(at),
            3 => packet.insert(at, rng.random()),
            _ => {
                packet.remove(at);
            }
        }
    }
}

/// Asserts that a fourth node with changed settings stays separate from the cluster.
fn stay_apart(change: impl FnOnce(&mut Settings)) {
    let mut cluster = Cluster::sealed(1, 3);
    let fourth = cluster.add_machine();
    let mut settings = cluster.settings(fourth);
    change(&mut settings);
    cluster.start_with(fourth, settings);
    cluster.world.run(60 * SECOND);
    for machine in 0..3 {
        assert_eq!(cluster.members(machine).all.len(), 3, "at {machine}");
    }
    assert_eq!(cluster.members(fourth).all.len(), 1);
    assert!((0..3).any(|machine| rejected(&mut cluster, machine) > 0));
}

#[test]
#[ignore = "needs an optimised build"]
fn a_node_with_another_key_stays_alone() {
    stay_apart(|settings| settings.keys = vec![[8; 32]]);
}

#[test]
#[ignore = "needs an optimised build"]
fn a_node_without_a_key_stays_alone() {
    stay_apart(|settings| settings.keys.clear());
}

#[test]
#[ignore = "needs an optimised build"]
fn a_node_of_another_cluster_stays_alone() {
    stay_apart(|settings| settings.cluster = "another".to_owned());
}

#[test]
#[ignore = "needs an optimised build"]
fn a_key_is_replaced_without_a_moment_in_which_nodes_do_not_hear_each_other() {
    let old = KEY;
    let new = [9; 32];
    let mut cluster = Cluster::sealed(1, 5);
    let mut slowest = Duration::ZERO;
    for keys in [vec![old, new], vec![new, old], vec![new]] {
        for machine in 0..5 {
            cluster.world.call(machine, Process::leave);
            cluster.world.run(SECOND);
            let settings = Settings { keys: keys.clone(), ..cluster.settings(machine) };
            cluster.start_with(machine, settings);
            let took = cluster.all_see_all(SECOND / 100, 10 * SECOND);
            slowest = slowest.max(took.unwrap_or(Duration::MAX));
        }
    }
    report(&format!("a node with another key is seen by all within {slowest:.2?}"));
    assert!(slowest <= 2 * SECOND, "{slowest:?}");
    for kind in [EventKind::Died, EventKind::Suspected] {
        assert_eq!(cluster.noticed(kind), []);
    }
}
