//! Notices members that start again without having left. A supervisor restarts a crashed process
//! before the cluster declares it dead.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use doudou_cluster::{MemberState, Members, Record};

use super::EVENT_RETENTION;
use super::report::Finding;

#[derive(Default)]
pub(super) struct Restarts {
    /// The members that haven't begun to leave, by name.
    known: BTreeMap<Arc<str>, KnownMember>,
    seen: Vec<Restart>,
}

struct KnownMember {
    record: Arc<Record>,
    last_listed: Instant,
}

struct Restart {
    time: Instant,
    name: Arc<str>,
    /// The record of the process that had the name before.
    old: Arc<Record>,
}

impl Restarts {
    pub(super) fn observe(&mut self, members: &Members) {
        let now = Instant::now();
        for member in &members.all {
            let is_draining = member.record.as_ref().is_some_and(|record| record.draining);
            if is_draining || member.state == MemberState::Left {
                self.known.remove(&member.name);
                continue;
            }
            let Some(record) = member.record.as_ref().filter(|record| record.port != 0) else {
                continue;
            };
            let current = KnownMember { record: record.clone(), last_listed: now };
            let Some(previous) = self.known.insert(member.name.clone(), current) else { continue };

            let old = previous.record;
            let is_new_process = old.registered_at != record.registered_at;
            // The services of a machine take the default name in turn.
            if is_new_process && old.service == record.service {
                self.seen.push(Restart { time: now, name: member.name.clone(), old });
            }
        }

        self.known.retain(|name, known| {
            now - known.last_listed < EVENT_RETENTION || members.get(name).is_some()
        });
        // A process that has only lost its name to another is listed again under a new one.
        self.seen.retain(|restart| {
            now - restart.time < EVENT_RETENTION && !is_running(&restart.old, members)
        });
    }

    pub(super) fn findings(&self) -> Vec<Finding> {
        let mut times_by_member = BTreeMap::<_, Vec<Instant>>::new();
        let recent = self.seen.iter().filter(|restart| restart.time.elapsed() < EVENT_RETENTION);
        for Restart { time, name, old } in recent {
            times_by_member.entry((&old.service, name)).or_default().push(*time);
        }

        let mut findings = Vec::new();
        for ((service, name), times) in times_by_member {
            let how_often = match times.len() {
                1 => "once".to_owned(),
                count => format!("{count} times"),
            };
            let text = format!("has restarted without a shutdown, {how_often} in five minutes");
            let since_first = times[0].elapsed();
            let finding = Finding::new("restarted", name, text, "registry").lasting(since_first);
            findings.push(Finding { service: service.clone(), ..finding });
        }
        findings
    }
}

/// Whether the process that published the record `old` is an active member, under any name.
fn is_running(old: &Record, members: &Members) -> bool {
    let mut records = members.active().filter_map(|member| member.record.as_ref());
    records.any(|record| record.registered_at == old.registered_at && record.port == old.port)
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use doudou_cluster::Member;

    use super::*;

    /// Returns the number of findings after lists of names, services and start times.
    fn findings_after(lists: &[&[(&str, &str, u64)]]) -> usize {
        let member = |&(name, service, start): &(&str, &str, u64)| {
            let mut record = Record::default();
            record.service = service.to_owned();
            record.port = 6060;
            record.registered_at = start;
            Member::new(name, ([10, 0, 0, 1], 7946).into(), SystemTime::UNIX_EPOCH, record)
        };
        let mut restarts = Restarts::default();
        for list in lists {
            restarts.observe(&Members { all: list.iter().map(member).collect(), this: "".into() });
        }
        restarts.findings().len()
    }

    #[test]
    fn a_default_name_that_changes_hands_is_no_restart() {
        let first = ("host", "stock", 1);
        let second = ("host", "stock", 2);
        assert_eq!(findings_after(&[&[first], &[second]]), 1);
        assert_eq!(findings_after(&[&[first], &[second], &[second, ("host-6060", "stock", 1)]]), 0);
        assert_eq!(findings_after(&[&[first], &[("host", "orders", 2)]]), 0);
    }
}
