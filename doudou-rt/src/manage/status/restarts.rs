//! Notices members that start again without having left. A supervisor restarts a crashed process
//! before the cluster declares it dead.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use doudou_cluster::{MemberState, Members, Record};

use super::MEMORY;
use super::report::Finding;

#[derive(Default)]
pub(super) struct Restarts {
    /// The record of each member that hasn't begun to leave, and when it was last listed.
    known: BTreeMap<Arc<str>, (Arc<Record>, Instant)>,
    /// The time, the service and the name of each restart.
    seen: Vec<(Instant, String, Arc<str>)>,
}

impl Restarts {
    pub(super) fn observe(&mut self, members: &Members) {
        let now = Instant::now();
        for member in &members.all {
            let is_draining = member.record.as_ref().is_some_and(|record| record.draining);
            if is_draining || member.state == MemberState::Left {
                self.known.remove(&member.name);
            } else if let Some(record) = member.record.as_ref().filter(|record| record.port != 0)
                && let Some((old, _)) =
                    self.known.insert(member.name.clone(), (record.clone(), now))
                && old.registered_at != record.registered_at
            {
                self.seen.push((now, record.service.clone(), member.name.clone()));
            }
        }
        self.known
            .retain(|name, (_, listed)| now - *listed < MEMORY || members.get(name).is_some());
        self.seen.retain(|(time, ..)| now - *time < MEMORY);
    }

    pub(super) fn findings(&self) -> Vec<Finding> {
        let mut counts = BTreeMap::<_, (usize, Instant)>::new();
        for (time, service, name) in self.seen.iter().filter(|(time, ..)| time.elapsed() < MEMORY) {
            counts.entry((service, name)).or_insert((0, *time)).0 += 1;
        }
        let findings = counts.into_iter().map(|((service, name), (count, first))| {
            let times = if count == 1 { "once".to_owned() } else { format!("{count} times") };
            let text = format!("has restarted without a shutdown, {times} in five minutes");
            Finding {
                service: service.clone(),
                ..Finding::new("restarted", name, text, "registry").lasting(first.elapsed())
            }
        });
        findings.collect()
    }
}
