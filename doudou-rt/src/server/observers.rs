//! Starts the parts that observe a server: metrics, health checks, the recording and the overview.

use std::net::SocketAddr;
use std::sync::Arc;

use super::ServeError;
use super::cluster::Cluster;
use super::jobs::Jobs;
use super::services::Services;
use crate::Config;
use crate::manage::{self, Check, Failures, Health, Manage, Sources, Watch};
use crate::metrics::Metrics;
use crate::recording::{Peers, Records};

/// The parts of a starting server that are observed.
#[derive(Clone, Copy)]
pub(super) struct Observed<'a> {
    pub(super) config: &'a Config,
    pub(super) services: &'a Services,
    pub(super) cluster: Option<&'a Cluster>,
    #[cfg_attr(not(feature = "jobs"), allow(dead_code, reason = "there are no queues to show"))]
    pub(super) jobs: &'a Jobs,
    /// Whether the databases of the process are this server's.
    pub(super) owns_process: bool,
}

pub(super) struct Observers {
    /// `None` without the management pages.
    pub(super) metrics: Option<Arc<Metrics>>,
    pub(super) health: Arc<Health>,
    /// `None` without the management pages and the recording.
    pub(super) failures: Option<Arc<Failures>>,
    /// Exports spans for as long as it lives.
    pub(super) records: Option<Arc<Records>>,
    /// Answers other members for as long as it lives, also without the management pages.
    watch: Option<Arc<Watch>>,
}

impl Observers {
    /// `keeps_records` is whether requests are recorded for the management pages.
    pub(super) fn start(
        observed: Observed<'_>,
        mut checks: Vec<Check>,
        keeps_records: bool,
    ) -> Result<Self, ServeError> {
        let Observed { config, services, cluster, .. } = observed;
        let descriptions = &services.descriptions;
        let service = crate::registry::service_name(config, descriptions);
        checks.extend(cluster.and_then(Cluster::check));

        let metrics = if config.manage_enable {
            let routes = services.routes().chain(manage::routes(descriptions));
            Some(Arc::new(Metrics::new(config, descriptions, routes)?))
        } else {
            None
        };
        if let (Some(metrics), Some(cluster)) = (&metrics, cluster) {
            metrics.show(cluster.metrics()?)?;
        }
        let health = Arc::new(Health::new(checks, config.ready_timeout));

        let peers =
            cluster.map(|cluster| Peers::new(config, cluster.registry(), cluster.questions()));
        // This call may log a warning, so it is made in any case.
        let exports_spans = Records::are_exported();
        let records = if keeps_records || exports_spans {
            // A recorder that only exports keeps nothing.
            let limit = if keeps_records { config.record_limit } else { 0 };
            let limit = usize::try_from(limit).unwrap_or(usize::MAX);
            let routes: Vec<_> = services.routes().collect();
            Some(Records::new(config, limit, service.clone(), &routes, peers.clone()))
        } else {
            None
        };

        let is_watched = config.manage_enable || keeps_records;
        let failures = if is_watched { Some(Failures::new(metrics.as_deref())?) } else { None };
        let watch = failures.clone().map(|failures| {
            Watch::start(Sources {
                failures,
                owns_process: observed.owns_process,
                service,
                peers,
                records: if keeps_records { records.clone() } else { None },
                export_error: records.as_ref().map(|records| records.export_error.clone()),
                metrics: metrics.clone(),
                health: health.clone(),
                #[cfg(feature = "jobs")]
                queues: observed.jobs.shown(observed.owns_process),
            })
        });
        Ok(Self { metrics, health, failures, records, watch })
    }

    /// Returns the management pages, if they are enabled. `address` is that of the service, and
    /// `has_own_port` says that the pages are on another port.
    pub(super) fn pages(
        &self,
        observed: Observed<'_>,
        address: SocketAddr,
        has_own_port: bool,
    ) -> Option<Manage> {
        // There are metrics if and only if the pages are enabled.
        let metrics = self.metrics.clone()?;
        let pages = Manage::new(
            observed.config,
            &observed.services.descriptions,
            address,
            has_own_port,
            metrics,
            self.health.clone(),
            observed.cluster.map(Cluster::registry),
        );
        #[cfg(feature = "jobs")]
        let pages = pages.with_jobs(observed.jobs.shown(observed.owns_process));
        Some(pages.with_watch(self.watch.clone()))
    }
}
