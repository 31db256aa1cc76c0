//! The commands that build images and deploy them. The doc comments are the text of `--help`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::Selection;

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Build and push an image; write Kubernetes manifests
    Push(Push),
    /// Apply a manifest and wait until its pods are ready
    Deploy(Deploy),
    /// Delete the resources of a manifest
    Shutdown(Shutdown),
}

/// The same commands below `svc`, as go-doudou has them.
#[derive(Subcommand)]
pub(crate) enum Svc {
    /// Like `push`
    Push(Push),
    /// Like `deploy`, with the stateful set as the default
    Deploy(Deploy),
    /// Like `shutdown`, with the stateful set as the default
    Shutdown(Shutdown),
}

impl From<Svc> for Command {
    fn from(command: Svc) -> Self {
        match command {
            Svc::Push(push) => Self::Push(push),
            Svc::Deploy(mut deploy) => {
                deploy.manifest.stateful = true;
                Self::Deploy(deploy)
            }
            Svc::Shutdown(mut shutdown) => {
                shutdown.manifest.stateful = true;
                Self::Shutdown(shutdown)
            }
        }
    }
}

#[derive(Args)]
#[command(after_help = "Examples:
  doudou push -r registry.example.com/team
  doudou push -r registry.example.com/team --pre shop- --ver 1.4.0")]
pub(crate) struct Push {
    #[command(flatten)]
    pub(crate) selection: Selection,
    /// Registry and namespace; without it the image is only built
    #[arg(short, long)]
    pub(crate) repo: Option<String>,
    /// Prefix of the image's name
    #[arg(long, value_name = "PREFIX", requires = "repo")]
    pub(crate) pre: Option<String>,
    /// Tag of the image [default: v and the time in UTC]
    #[arg(long, value_name = "TAG", requires = "repo")]
    pub(crate) ver: Option<String>,
}

#[derive(Args)]
pub(crate) struct ManifestChoice {
    #[command(flatten)]
    pub(crate) selection: Selection,
    /// Manifest, or a folder of them [default: `NAME_deployment.yaml`; `NAME_statefulset.yaml` with
    /// `GDD_MODE=micro` or `svc`]
    #[arg(short, long, value_name = "FILE", conflicts_with = "package")]
    pub(crate) k8sfile: Option<PathBuf>,
    /// Whether the default is the stateful set in every mode.
    #[arg(skip)]
    pub(crate) stateful: bool,
}

#[derive(Args)]
#[command(after_help = "Examples:
  doudou deploy
  doudou deploy -k staging.yaml --timeout 10m")]
pub(crate) struct Deploy {
    #[command(flatten)]
    pub(crate) manifest: ManifestChoice,
    /// Maximum wait for each rollout
    #[arg(long, value_name = "DURATION", default_value = "2m")]
    pub(crate) timeout: String,
}

#[derive(Args)]
#[command(after_help = "Examples:
  doudou shutdown
  doudou shutdown -k staging.yaml -y")]
pub(crate) struct Shutdown {
    #[command(flatten)]
    pub(crate) manifest: ManifestChoice,
    /// Don't ask for confirmation on a terminal
    #[arg(short, long)]
    pub(crate) yes: bool,
}
