//! Prometheus metrics of a node.
//!
//! `docs/reference/metrics.md` shows this table.
//!
//! | Metric | Type | Labels | Meaning |
//! |---|---|---|---|
//! | `gdd_mem_members` | gauge | `state` | The number of members in each state, as this node sees them, including itself. |
//! | `gdd_mem_view_hash` | gauge | | A hash of this node's member list. Nodes that agree on the members have the same value. |
//! | `gdd_mem_probe_total` | counter | `result` | Failure detection probes of other nodes, by result: `ack` (a direct reply), `indirect` (a reply through another node), `tcp` (a reply only over TCP) or `fail`. Many `tcp` results suggest that a firewall blocks UDP. |
//! | `gdd_mem_rejected_total` | counter | `reason` | Rejected gossip messages, by reason: `protocol`, `version`, `auth` (a wrong key), `label` (another cluster name), `decode`, `size`, `cidr` (an address outside the allowed networks) or `full` (too many members). |
//! | `gdd_mem_health_score` | gauge | | 0 on a healthy node. It rises, up to 8, while the probes that this node sends fail. |
//! | `gdd_mem_suspicions_total` | counter | | Members that came under suspicion. |
//! | `gdd_mem_false_suspicions_total` | counter | | Suspected members that responded before they would have been declared dead. |
//! | `gdd_mem_deaths_total` | counter | | Members that were declared dead. |
//! | `gdd_mem_rejoins_total` | counter | | Times that this node joined again. |
//! | `gdd_mem_name_conflicts_total` | counter | | Name conflicts between live nodes. |
//! | `gdd_mem_push_pull_total` | counter | `result` | Full state syncs: `ok` or `fail`. |
//! | `gdd_mem_last_sync_timestamp` | gauge | | Unix time of the last successful sync. |
//! | `gdd_mem_exchange_seconds` | histogram | | Duration of successful TCP exchanges. |
//! | `gdd_mem_backlog` | gauge | `kind` | Updates that are waiting to be gossiped: `member` (membership changes) or `meta` (node records). |
//! | `gdd_mem_meta_pending` | gauge | | Node records (the metadata of other nodes) that this node has yet to fetch. |
//! | `gdd_mem_meta_pulled_total` | counter | | Node records that were fetched over TCP. |
//! | `gdd_mem_meta_refused_total` | counter | | Invalid node records that were received. |
//! | `gdd_mem_udp_packets_total` | counter | `dir` | Datagrams: `in`, `out` or `unsent`. |
//! | `gdd_mem_udp_bytes_total` | counter | `dir` | Bytes of datagrams: `in` or `out`. |
//! | `gdd_mem_tcp_frames_total` | counter | `dir` | Frames over TCP: `in` or `out`. |
//! | `gdd_mem_tcp_bytes_total` | counter | `dir` | Bytes of the frames over TCP. |
//! | `gdd_mem_streams_refused_total` | counter | `reason` | Rejected TCP connections: `cidr`, `crowd` (too many), `frame` or `slow`. |

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{Gauge, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Opts};

use super::metrics_snapshot::MetricsSnapshot;
use crate::protocol::Counters;
use crate::protocol::wire::Rejected;
use crate::{MemberState, Registry};

/// Collects a node's metrics at scrape time. Label values are fixed, so peers cannot add series.
#[derive(Debug)]
pub struct ClusterMetrics {
    registry: Registry,
    stats: Arc<MetricsSnapshot>,
    descriptions: Vec<Desc>,
}

/// Truncates a hash to a value that an `f64` represents exactly.
const HASH_BITS: u64 = (1 << 52) - 1;

impl ClusterMetrics {
    pub(crate) fn new(registry: Registry, stats: Arc<MetricsSnapshot>) -> prometheus::Result<Self> {
        let mut metrics = Self { registry, stats, descriptions: Vec::new() };
        for metric in metrics.metrics()? {
            metrics.descriptions.extend(metric.desc().into_iter().cloned());
        }
        Ok(metrics)
    }

    fn metrics(&self) -> prometheus::Result<Vec<Box<dyn Collector>>> {
        let (counters, unsent) = self.stats.counts();
        let mut all = self.gauges(&counters)?;
        all.extend(self.labeled_counters(&counters, unsent)?);
        all.extend(Self::unlabeled_counters(&counters)?);
        Ok(all)
    }

    fn labeled_counters(
        &self,
        counts: &Counters,
        unsent: u64,
    ) -> prometheus::Result<Vec<Box<dyn Collector>>> {
        let rejections = self.stats.rejections();
        let mut all: Vec<Box<dyn Collector>> = Vec::new();
        for (name, help, label, values) in [
            (
                "gdd_mem_probe_total",
                "Failure detector probes, by result.",
                "result",
                &[
                    ("ack", counts.probes_acked),
                    ("indirect", counts.probes_indirect),
                    ("tcp", counts.probes_tcp),
                    ("fail", counts.probes_failed),
                ] as &[(&str, u64)],
            ),
            (
                "gdd_mem_push_pull_total",
                "Push/pull state syncs, by result.",
                "result",
                &[("ok", counts.syncs), ("fail", counts.syncs_failed)],
            ),
            (
                "gdd_mem_udp_packets_total",
                "Datagrams.",
                "dir",
                &[
                    ("in", counts.datagrams_received),
                    ("out", counts.datagrams_sent),
                    ("unsent", unsent),
                ],
            ),
            (
                "gdd_mem_udp_bytes_total",
                "Bytes of datagrams.",
                "dir",
                &[("in", counts.datagram_bytes_received), ("out", counts.datagram_bytes_sent)],
            ),
            (
                "gdd_mem_tcp_frames_total",
                "Frames over TCP.",
                "dir",
                &[("in", counts.frames_received), ("out", counts.frames_sent)],
            ),
            (
                "gdd_mem_tcp_bytes_total",
                "Bytes of frames over TCP.",
                "dir",
                &[("in", counts.frame_bytes_received), ("out", counts.frame_bytes_sent)],
            ),
            (
                "gdd_mem_streams_refused_total",
                "Rejected TCP connections, by reason.",
                "reason",
                &[
                    ("cidr", rejections.address.load(Relaxed)),
                    ("crowd", rejections.over_limit.load(Relaxed)),
                    ("frame", rejections.frame.load(Relaxed)),
                    ("slow", rejections.slow.load(Relaxed)),
                ],
            ),
            (
                "gdd_mem_rejected_total",
                "Rejected messages, by reason.",
                "reason",
                &Rejected::ALL.map(|why| (why.as_str(), counts.rejected(why))),
            ),
        ] {
            let counter = IntCounterVec::new(Opts::new(name, help), &[label])?;
            for (value, count) in values {
                counter.with_label_values(&[*value]).inc_by(*count);
            }
            all.push(Box::new(counter));
        }
        Ok(all)
    }

    fn unlabeled_counters(counts: &Counters) -> prometheus::Result<Vec<Box<dyn Collector>>> {
        let mut all: Vec<Box<dyn Collector>> = Vec::new();
        for (name, help, count) in [
            ("gdd_mem_suspicions_total", "Members that came under suspicion.", counts.suspicions),
            (
                "gdd_mem_false_suspicions_total",
                "Members under suspicion that answered in time.",
                counts.suspicions_refuted,
            ),
            ("gdd_mem_deaths_total", "Members declared dead.", counts.deaths),
            (
                "gdd_mem_rejoins_total",
                "Rejoins of this node with a new generation.",
                counts.rejoins,
            ),
            (
                "gdd_mem_name_conflicts_total",
                "Name conflicts between live nodes.",
                counts.name_conflicts,
            ),
            ("gdd_mem_meta_pulled_total", "Records fetched over TCP.", counts.records_pulled),
            ("gdd_mem_meta_refused_total", "Invalid records received.", counts.records_refused),
        ] {
            let counter = IntCounter::new(name, help)?;
            counter.inc_by(count);
            all.push(Box::new(counter));
        }
        Ok(all)
    }

    fn gauges(&self, counters: &Counters) -> prometheus::Result<Vec<Box<dyn Collector>>> {
        let members = Opts::new("gdd_mem_members", "Members by state, including this node.");
        let members = IntGaugeVec::new(members, &["state"])?;
        let known = self.registry.members();
        for state in
            [MemberState::Alive, MemberState::Suspect, MemberState::Left, MemberState::Dead]
        {
            let count = known.all.iter().filter(|member| member.state == state).count();
            members.with_label_values(&[state.as_str()]).set(signed(count as u64));
        }

        let backlog = Opts::new("gdd_mem_backlog", "Updates queued for gossip.");
        let backlog = IntGaugeVec::new(backlog, &["kind"])?;
        backlog.with_label_values(&["member"]).set(signed(counters.backlog_updates));
        backlog.with_label_values(&["meta"]).set(signed(counters.backlog_news));

        let sync = Gauge::new(
            "gdd_mem_last_sync_timestamp",
            "Time of the last successful push/pull sync, in Unix seconds.",
        )?;
        sync.set(counters.last_sync as f64 / 1_000.0);

        let mut all: Vec<Box<dyn Collector>> =
            vec![Box::new(members), Box::new(backlog), Box::new(sync)];
        all.push(Box::new(self.stats.times.clone()));
        for (name, help, value) in [
            (
                "gdd_mem_health_score",
                "Local health from 0 (best) to 8. Rises when this node's probes fail.",
                counters.health_score,
            ),
            ("gdd_mem_meta_pending", "Records that are to be fetched.", counters.records_pending),
            (
                "gdd_mem_view_hash",
                "Hash of the active members. Equal on all nodes that agree.",
                counters.view_hash & HASH_BITS,
            ),
        ] {
            let gauge = IntGauge::new(name, help)?;
            gauge.set(signed(value));
            all.push(Box::new(gauge));
        }
        Ok(all)
    }
}

fn signed(count: u64) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

impl Collector for ClusterMetrics {
    fn desc(&self) -> Vec<&Desc> {
        self.descriptions.iter().collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let metrics = self.metrics().unwrap_or_default();
        metrics.iter().flat_map(|metric| metric.collect()).collect()
    }
}
