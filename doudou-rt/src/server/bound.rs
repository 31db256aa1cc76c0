//! A bound server: startup, serving and graceful shutdown.

use std::fmt;
use std::future::pending;
use std::io;
use std::marker::PhantomData;
use std::net::{SocketAddr, TcpListener};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures_util::future::join;
use http::HeaderName;
use tokio::sync::{oneshot, watch};
use tokio::task::{JoinSet, yield_now};
use tokio::time::timeout;

use super::cluster::{self, Cluster};
use super::connection::port::{PortOptions, Shared};
use super::connection::tls::Tls;
use super::handle::{Command, EndGuard, Handle, Stage};
use super::jobs::Jobs;
use super::listen::{self, Inherited, Listeners, Sockets};
use super::observers::{Observed, Observers};
use super::panic::catch_panic;
use super::pipeline::Pipeline;
use super::pipeline::cors::Cors;
use super::process::announce::Announcement;
use super::process::unused::Usage;
use super::registration::Registrations;
use super::services::Services;
use super::stack::Layers;
use super::worker::cores::Workers;
use super::worker::ticks::Ticks;
use super::{Options, ServeError, Stack, worker};
use crate::Config;
use crate::context::propagation;
use crate::layer::Defaults;
use crate::manage::{self, Endpoints};
use crate::recording::Records;
use crate::service::BoxFuture;

/// Time for worker threads to abort their connections. A blocked thread is not waited for longer.
const ABORT_TIMEOUT: Duration = Duration::from_secs(1);

/// Minimum time for each shutdown hook, even if requests have used up `GDD_GRACE_TIMEOUT`.
const MIN_HOOK_TIME: Duration = Duration::from_secs(3);

/// A shutdown hook.
pub(super) type Hook = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A server whose sockets are bound. [`serve`](Self::serve) starts answering requests.
pub struct Bound<S> {
    pub(super) inner: Listening,
    pub(super) stack: PhantomData<S>,
}

impl<S> Bound<S> {
    /// Returns a handle to observe and stop the server.
    pub fn handle(&self) -> Handle {
        self.inner.handle()
    }

    /// Returns the listening address, with the actual port.
    pub fn local_addr(&self) -> SocketAddr {
        self.inner.address
    }
}

impl<S: Stack> Bound<S> {
    /// Serves until `shutdown` completes or [`Handle::shutdown`] is called, then [shuts down
    /// gracefully](super::Server#graceful-shutdown).
    ///
    /// # Errors
    ///
    /// Fails if a thread or listener cannot be started, if the grace timeout expires, if a shutdown
    /// hook fails, or if the shutdown is forced.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future closes the listener, and each connection at its next await point.
    pub async fn serve(self, shutdown: impl Future<Output = ()>) -> Result<(), ServeError> {
        let handle = self.handle();
        let stop = async {
            tokio::select! {
                () = shutdown => handle.shutdown(),
                () = handle.stopping() => {}
            }
            pending().await
        };
        tokio::select! {
            biased;
            end = self.inner.serve_boxed() => end,
            never = stop => never,
        }
    }
}

/// A [`Bound`] without the type of its layers, so that its code is compiled only in this crate.
pub(super) struct Listening {
    end_guard: EndGuard,
    listeners: Listeners,
    address: SocketAddr,
    layers: Layers,
    services: Services,
    shared: Arc<Shared>,
    manage: Option<ManagePort>,
    hooks: Vec<Hook>,
    jobs: Jobs,
    discovery: Discovery,
    /// They must live as long as the server.
    _observers: Observers,
    usage: Usage,
}

/// The means by which clients find a server.
struct Discovery {
    cluster: Option<Cluster>,
    registrations: Registrations,
}

/// The separate port of the management.
struct ManagePort {
    listeners: Vec<TcpListener>,
    shared: Arc<Shared>,
}

/// The parts from which each port of a server gets its own [`Pipeline`].
struct PipelineParts<'a> {
    config: &'a Config,
    services: &'a Services,
    observers: &'a Observers,
    defaults: Defaults,
    timeouts: Box<[Option<Duration>]>,
    propagated: Box<[HeaderName]>,
    ready_path: Option<String>,
    /// Whether a layer, a fallback or a method may read the header with the request's id.
    reads_ids: bool,
}

impl PipelineParts<'_> {
    fn build(&self) -> Pipeline {
        let mut pipeline = Pipeline::new(
            self.config,
            self.defaults,
            self.observers.metrics.clone(),
            self.services.router.clone(),
            self.services.routes().collect(),
            manage::routes(&self.services.descriptions),
            self.timeouts.clone(),
        );
        pipeline.propagated.clone_from(&self.propagated);
        pipeline.ready_path.clone_from(&self.ready_path);
        pipeline.failures.clone_from(&self.observers.failures);
        if let Some(records) = &self.observers.records {
            pipeline.record_to(records.recorder.clone());
        }
        if self.config.load_shedding {
            pipeline.shed_load();
        }
        if !self.reads_ids {
            pipeline.omit_id_header();
        }
        pipeline
    }
}

impl Listening {
    /// Binds the service and management ports, unless `sockets` provides them.
    pub(super) async fn new(
        layers: Layers,
        services: Services,
        config: Config,
        options: Options,
        sockets: Inherited,
    ) -> Result<Self, ServeError> {
        // Check the services, and read the settings.
        config.check()?;
        services.check()?;
        services.check_access(&config)?;
        let timeouts = services.timeouts()?;
        let Options { end_guard, defaults, layered, mut hooks, mut checks, per_core, .. } = options;
        let cancel_on_disconnect = options.cancel_on_disconnect;
        #[cfg(feature = "mcp")]
        let tools = crate::mcp::Endpoint::new(&services.router.tools, &config)?;
        let cors = Cors::new(&config)?;
        let fallback = options.fallback;
        let keeps_records = config.records(options.owns_process)?;
        let propagated = propagation::names(&config, services.routes())?;
        let reads_ids = layered || fallback.is_some() || services.need_peer();
        // Without the pages, a service may implement the health checks itself.
        let has_own_health = services.routes().any(|route| Endpoints::is_health(route.path));
        let usage = Usage {
            defaults,
            has_registry: options.metadata.registry.is_some(),
            is_announced: !options.announcers.is_empty(),
            has_checks: !checks.is_empty(),
            has_tools: services.tool_route().is_some(),
            has_fallback: fallback.is_some(),
            serves_health: config.health_enable && (config.manage_enable || !has_own_health),
        };
        let ready_path = Endpoints::ready_path(&config, services.routes(), usage.serves_health)?;
        #[cfg(feature = "grpc")]
        let rpcs = crate::grpc::endpoint::Endpoint::new(
            &services.router.rpcs,
            config.health_enable,
            config.body_limit,
        )
        .map_err(ServeError::Grpc)?;
        config.publish_output();
        config.publish_zone();

        // Report certificate errors before any port is opened.
        let tls = Tls::new(&config)?;
        let mut jobs = options.jobs;
        jobs.prepare(&config).await?;

        // Open the ports.
        let host = if options.is_local_only { "localhost" } else { &config.host };
        let Sockets { service: listeners, address, manage: manage_listeners } =
            listen::open(host, &config, per_core, sockets).await?;
        let manage_address = match &manage_listeners {
            Some(listeners) => Some(listeners[0].local_addr().map_err(ServeError::Listener)?),
            None => None,
        };
        end_guard.0.set_addresses(address, manage_address);
        if let Some(tls) = &tls {
            end_guard.0.set_tls(tls.clone());
        }

        // Prepare service discovery. Nothing is announced until the server serves.
        let descriptions = &services.descriptions;
        let metadata = options.metadata;
        let registrations =
            Registrations::start(options.announcers, &end_guard.0, metadata.registry.as_ref());
        checks.extend(registrations.check(&config));
        let (cluster, callees) =
            Cluster::bind(&config, descriptions, metadata, address, manage_address).await?;

        // Start the metrics, the health checks and the recording.
        let observed = Observed {
            config: &config,
            services: &services,
            cluster: cluster.as_ref(),
            jobs: &jobs,
            owns_process: options.owns_process,
        };
        let observers = Observers::start(observed, checks, keeps_records)?;
        let Observers { health, records, .. } = &observers;
        end_guard.0.set_health(health);
        hooks.extend(records.as_ref().and_then(Records::export));
        let endpoints = Endpoints {
            pages: observers.pages(observed, address, manage_address.is_some()),
            health: if usage.serves_health { Some(health.clone()) } else { None },
            ready_path: ready_path.clone(),
        };

        // Build the state of each port. The management endpoints go to exactly one of them.
        let parts = PipelineParts {
            config: &config,
            services: &services,
            observers: &observers,
            defaults,
            timeouts,
            propagated,
            ready_path,
            reads_ids,
        };
        let (manage, service_endpoints) = match manage_listeners {
            Some(listeners) => {
                // The management port stays reachable when the service is at its limit.
                let config = Config { max_connections: 0, ..config.clone() };
                let options = PortOptions { only_manage: true, ..PortOptions::default() };
                let shared = Shared::new(
                    config,
                    parts.build(),
                    Some(endpoints),
                    health.clone(),
                    options,
                    tls.clone(),
                );
                (Some(ManagePort { listeners, shared: Arc::new(shared) }), None)
            }
            None => (None, Some(endpoints)),
        };
        let options = PortOptions {
            cancel_on_disconnect,
            per_core,
            needs_peer: services.need_peer(),
            only_manage: false,
            cors,
            fallback,
            callees,
        };
        let pipeline = parts.build();
        let shared = Shared::new(config, pipeline, service_endpoints, health.clone(), options, tls);
        #[cfg(feature = "mcp")]
        let shared = shared.with_tools(tools);
        #[cfg(feature = "grpc")]
        let shared = shared.with_rpcs(rpcs);
        let shared = Arc::new(shared);

        Ok(Self {
            end_guard,
            listeners,
            address,
            layers,
            services,
            shared,
            manage,
            hooks,
            jobs,
            discovery: Discovery { cluster, registrations },
            _observers: observers,
            usage,
        })
    }

    pub(super) fn handle(&self) -> Handle {
        self.end_guard.0.clone()
    }

    pub(super) fn tls(&self) -> Option<Arc<Tls>> {
        self.shared.tls.clone()
    }

    /// Shows the banner and the routes, and logs that the server has started.
    pub(super) fn announce(&self, start: Instant) {
        if let Listeners::PerCore(listeners) = &self.listeners {
            tracing::info!("{} runtimes, one for each core", listeners.len());
        }
        let management = self.manage.as_ref().map_or(&self.shared, |port| &port.shared);
        let announcement = Announcement {
            config: &self.shared.config,
            services: &self.services,
            endpoints: management.manage.as_deref(),
            usage: self.usage,
            scheme: self.shared.scheme(),
            addresses: self.listeners.distinct().iter().flat_map(TcpListener::local_addr).collect(),
            manage_address: self.end_guard.0.manage_addr(),
            gossip_address: self.discovery.cluster.as_ref().map(Cluster::local_addr),
        };
        announcement.write(start);
    }

    /// Boxes the future of [`serve`](Self::serve), which the caller's crate would compile again.
    #[inline(never)]
    fn serve_boxed(self) -> BoxFuture<Result<(), ServeError>> {
        Box::pin(self.serve())
    }

    /// Serves until [`Handle::shutdown`] is called, then shuts down gracefully.
    pub(super) async fn serve(self) -> Result<(), ServeError> {
        let Self { end_guard, listeners, layers, shared, manage, hooks, jobs, discovery, .. } =
            self;
        let handle = end_guard.0.clone();
        let work = run_workers(listeners, layers, &shared, &handle);
        let stop = handle.commanded(Command::Stop);
        tokio::select! {
            biased;
            () = handle.commanded(Command::StopAtOnce) => Err(ServeError::EndedAtOnce),
            end = serve_and_stop(work, stop, &shared, &handle, discovery, jobs, hooks) => end,
            error = serve_management(manage) => Err(ServeError::Listener(error)),
        }
    }
}

/// Runs the accept loops of the service port until they have drained. Returns the number of
/// connections that were aborted.
async fn run_workers(
    listeners: Listeners,
    layers: Layers,
    shared: &Arc<Shared>,
    handle: &Handle,
) -> io::Result<usize> {
    match listeners {
        Listeners::One(listeners) => {
            // A spawned task accepts on a worker thread, so a new connection wakes no other thread.
            let ticks = Ticks::start(&shared.config)?;
            let work = worker::serve(listeners, layers, Arc::clone(shared), ticks, handle.stage());
            let mut tasks = JoinSet::new();
            tasks.spawn(work);
            match tasks.join_next().await {
                Some(end) => end.map_err(io::Error::other)?,
                None => Ok(0),
            }
        }
        Listeners::PerCore(listeners) => {
            let workers = Workers::start(listeners, &layers, shared, handle)?;
            workers.ended().await
        }
    }
}

/// Serves by polling `work` until shutdown, finishes the open requests and the running jobs, and runs
/// the shutdown hooks.
async fn serve_and_stop(
    work: impl Future<Output = io::Result<usize>>,
    stop: impl Future<Output = ()>,
    shared: &Shared,
    handle: &Handle,
    discovery: Discovery,
    jobs: Jobs,
    hooks: Vec<Hook>,
) -> Result<(), ServeError> {
    let mut drain_start = None;
    // A failed listener ends the serving without a shutdown. The jobs learn of that when `serving`
    // is dropped.
    let (serving, ended) = oneshot::channel::<()>();
    let serve = async {
        let _serving = serving;
        serve_and_drain(work, stop, shared, handle, discovery, &mut drain_start).await
    };
    let stop_jobs = async {
        tokio::select! {
            () = handle.stopping() => {}
            _ = ended => {}
        }
    };
    let (drained, ()) = tokio::join!(serve, jobs.run(stop_jobs, shared.config.grace_timeout));

    // The hooks run even if the draining has failed.
    let grace_start = drain_start.unwrap_or_else(Instant::now);
    let closed = run_hooks(hooks, grace_start, shared.config.grace_timeout).await;
    drained?;
    closed?;
    tracing::info!("stopped");
    Ok(())
}

/// Serves by polling `work` until shutdown, then finishes the open requests. Sets `drain_start`
/// when the grace timeout begins.
async fn serve_and_drain(
    work: impl Future<Output = io::Result<usize>>,
    stop: impl Future<Output = ()>,
    shared: &Shared,
    handle: &Handle,
    discovery: Discovery,
    drain_start: &mut Option<Instant>,
) -> Result<(), ServeError> {
    let Config { shutdown_delay, grace_timeout, mem_drain, .. } = shared.config;
    let Discovery { cluster, registrations } = discovery;
    let mut work = pin!(work);

    // A node with readiness checks joins as unready, until their first result is announced.
    let is_ready_at_once = !shared.health.has_announced_checks();
    let registry = cluster.as_ref().map(Cluster::registry);
    let membership = cluster.map(|cluster| cluster.start(is_ready_at_once));
    shared.health.set_ready(true);
    handle.enter(Stage::Serving);
    tokio::select! {
        biased;
        () = stop => {}
        _ = shared.health.keep_announcing(registry.as_ref()) => {}
        end = &mut work => return end.map(drop).map_err(ServeError::Listener),
    }

    shared.health.set_ready(false);
    // From now on, each HTTP/1 response closes its connection.
    shared.draining.store(true, Ordering::Relaxed);
    handle.enter(Stage::Leaving);
    // The systemd notification runs in this task, and must see this stage.
    yield_now().await;
    let leave = join(cluster::leave(membership, shutdown_delay), registrations.leave(mem_drain));
    tokio::select! {
        biased;
        _ = leave => {}
        end = &mut work => return end.map(drop).map_err(ServeError::Listener),
    }

    *drain_start = Some(Instant::now());
    handle.enter(Stage::Draining);
    let aborted = match timeout(grace_timeout, &mut work).await {
        Ok(end) => end.map_err(ServeError::Listener)?,
        Err(_) => {
            handle.enter(Stage::Aborting);
            match timeout(ABORT_TIMEOUT, work).await {
                Ok(end) => end.map_err(ServeError::Listener)?,
                // A handler is blocking its thread.
                Err(_) => 1,
            }
        }
    };
    if aborted > 0 {
        tracing::warn!(
            connections = aborted,
            "aborted connections after GDD_GRACE_TIMEOUT; end endless responses when \
             `Handle::stopping` returns"
        );
        return Err(ServeError::CutOff { connections: aborted });
    }
    Ok(())
}

/// Runs the hooks in order. Each gets the rest of the grace timeout that began at `grace_start`.
async fn run_hooks(
    hooks: Vec<Hook>,
    grace_start: Instant,
    grace_timeout: Duration,
) -> Result<(), ServeError> {
    let mut end = Ok(());
    for mut hook in hooks {
        let remaining = grace_timeout.saturating_sub(grace_start.elapsed());
        match timeout(remaining.max(MIN_HOOK_TIME), catch_panic(hook.as_mut())).await {
            Ok(Ok(())) => {}
            Ok(Err(panic)) => {
                tracing::error!(error = panic.message(), "a shutdown hook panicked");
                end = Err(ServeError::NotClosed);
            }
            Err(_) => {
                tracing::warn!("a shutdown hook exceeded GDD_GRACE_TIMEOUT");
                end = Err(ServeError::NotClosed);
            }
        }
    }
    end
}

/// Serves the management on its own port, as long as it is polled.
async fn serve_management(manage: Option<ManagePort>) -> io::Error {
    let Some(ManagePort { listeners, shared }) = manage else { return pending().await };
    // The management port stays open until the service has stopped.
    let (_serving, stage) = watch::channel(Stage::Serving);
    let work = async {
        let ticks = Ticks::start(&shared.config)?;
        worker::serve(listeners, Layers::default(), shared, ticks, stage).await
    };
    match work.await {
        Ok(_) => pending().await,
        Err(error) => error,
    }
}

impl<S> fmt::Debug for Bound<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Bound")
            .field("services", &self.inner.services.names())
            .field("address", &self.inner.address)
            .finish_non_exhaustive()
    }
}
