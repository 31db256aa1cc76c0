//! Starts a server: settings, logging, signals and sockets.
//!
//! The entry points return boxed futures. The crate that awaits an `async fn` compiles its body, and
//! all futures within it.

use std::future::pending;
use std::sync::Arc;
use std::time::Instant;

use super::bound::Listening;
use super::listen::{self, Inherited};
use super::process::{exit, logging, signals};
use super::stack::Layers;
use super::{ServeError, Server, panic};
use crate::context::secrets::SecretNames;
use crate::service::BoxFuture;
use crate::{Config, config};

impl Server<Layers> {
    #[inline(never)]
    pub(super) fn run_boxed(self) -> BoxFuture<Result<(), ServeError>> {
        Box::pin(self.run_process())
    }

    #[inline(never)]
    pub(super) fn bind_boxed(mut self) -> BoxFuture<Result<Listening, ServeError>> {
        Box::pin(async move {
            let config = self.take_config()?;
            for warning in config::override_warnings(&config) {
                tracing::warn!("{warning}");
            }
            self.bind_to(config, Inherited::default()).await
        })
    }

    /// Returns the settings, with the changes of the builder methods.
    fn take_config(&mut self) -> Result<Config, ServeError> {
        let mut config = match self.config.take() {
            Some(config) => config,
            None => Config::from_env()?,
        };
        for change in self.options.changes.drain(..) {
            change(&mut config);
        }
        Ok(config)
    }

    async fn run_process(mut self) -> Result<(), ServeError> {
        let start = Instant::now();
        self.options.owns_process = true;
        let config = self.take_config().inspect_err(exit::log_early)?;
        let secret_names = Arc::new(SecretNames::new(&config.log_redact, &[]));
        logging::init(&config, secret_names.clone()).inspect_err(exit::log_early)?;
        let is_json = config.log_format == config::LogFormat::Json;
        panic::install_hook(secret_names, is_json);
        config::log_files();
        for variable in
            config::unknown_variables().into_iter().chain(config::misspelled_variables())
        {
            tracing::warn!("{variable}");
        }
        // `main` prints an error to standard error, which a log file or collector may miss.
        let logs_errors = is_json || !config.log_path.as_os_str().is_empty();
        self.serve_until_signal(config, start).await.inspect_err(|error| {
            if logs_errors {
                tracing::error!(?error, "the server failed");
            }
        })
    }

    async fn serve_until_signal(self, config: Config, start: Instant) -> Result<(), ServeError> {
        #[cfg(feature = "identity")]
        crate::identity::keys::check(self.services.routes())?;
        let mut signals = signals::Signals::install().map_err(ServeError::Signal)?;
        let sockets = inherited_sockets(&config)?;
        let bound = self.bind_to(config, sockets).await?;
        let reloads = signals::Hangups::install(bound.tls()).map_err(ServeError::Signal)?;
        bound.announce(start);

        let handle = bound.handle();
        let signalled = async {
            let name = signals.next().await;
            tracing::info!("{name} received, shutting down");
            handle.shutdown();
            let name = signals.next().await;
            tracing::warn!("{name} received again, ending at once");
            handle.shutdown_now();
            pending().await
        };
        // Only the last branch completes. `biased` lets the others observe every stage.
        tokio::select! {
            biased;
            never = report(&handle) => never,
            never = signalled => never,
            never = reloads.follow() => never,
            end = bound.serve() => end,
        }
    }

    /// Binds the ports. The address of [`Server::listen`] replaces the host and port of `config`.
    async fn bind_to(
        mut self,
        mut config: Config,
        sockets: Inherited,
    ) -> Result<Listening, ServeError> {
        let address = self.options.address.take();
        self.options.is_local_only = address.is_none() && config.is_local_only();
        if let Some(address) = &address {
            (config.host, config.port) = listen::split_address(address)?;
        }

        let bound =
            Listening::new(self.service, self.services, config, self.options, sockets).await;
        match (bound, address) {
            // The error must not advise setting `GDD_PORT`, which had no effect.
            (Err(ServeError::Bind { variable: "GDD_PORT", source, .. }), Some(address)) => {
                Err(ServeError::Listen { address, source })
            }
            (bound, _) => bound,
        }
    }
}

#[cfg(unix)]
use super::process::systemd::{report, sockets as inherited_sockets};

/// Returns no sockets, because this platform has no systemd.
#[cfg(not(unix))]
fn inherited_sockets(_: &Config) -> Result<Inherited, ServeError> {
    Ok(Inherited::default())
}

/// Reports nothing, because this platform has no systemd.
#[cfg(not(unix))]
async fn report(_: &super::Handle) -> Result<(), ServeError> {
    pending().await
}
