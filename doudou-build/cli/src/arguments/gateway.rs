//! The options of the public address. The doc comments are the text of `--help`.

use std::num::NonZeroU8;
use std::path::PathBuf;

use clap::{Args, ValueEnum};

#[derive(Args)]
#[command(after_help = "Examples:
  doudou routes
  doudou routes --format typescript --out web/src/api.ts
  doudou routes --format nginx --upstream stock=10.0.0.1:6061,10.0.0.2:6061")]
#[command(after_long_help = include_str!("help/routes.txt"))]
pub(crate) struct Routes {
    /// Format of the output
    #[arg(long, default_value = "table", ignore_case = true)]
    pub(crate) format: Format,
    /// File to write [default: the standard output]
    #[arg(long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// Profile: the settings are in .env.PROFILE [default: prod]
    #[arg(long = "env", value_name = "PROFILE")]
    pub(crate) profile: Option<String>,
    /// Replicas of a service, for nginx and Traefik [default: 127.0.0.1 and its `GDD_PORT`]
    #[arg(long, value_name = "SERVICE=HOST:PORT,…")]
    pub(crate) upstream: Vec<String>,
    /// Server that gets all other requests, such as a front end or an old service; for nginx and Traefik
    #[arg(long, value_name = "URL")]
    pub(crate) web: Option<String>,
    /// Load balancers in front of nginx or Traefik, whose forwarding headers pass
    #[arg(long, value_name = "IP[/BITS],…", value_delimiter = ',')]
    pub(crate) balancer: Vec<String>,
    /// Address of nginx [default: 8080]
    #[arg(long, value_name = "[HOST:]PORT")]
    pub(crate) listen: Option<String>,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub(crate) enum Format {
    /// The routes, with their services
    Table,
    /// A file for nginx's `http` block
    Nginx,
    /// A file for Traefik's file provider
    Traefik,
    /// The objects that `deploy` applies
    Kubernetes,
    /// The document of the public API, as JSON
    Openapi,
    /// Its documentation page, as one file
    Html,
    /// Its client
    #[value(alias = "ts")]
    Typescript,
}

#[derive(Args)]
pub(crate) struct Front {
    /// Port for all methods with `#[expose]`; 0 takes a free one [default: 8080]
    #[arg(long, value_name = "PORT", requires = "all")]
    pub(crate) public_port: Option<u16>,
    /// Development server or folder of the front end, which gets the other requests to that port
    #[arg(long, value_name = "URL|DIR", requires = "all")]
    pub(crate) web: Option<String>,
    /// TypeScript client of the public API, written after each build
    #[arg(long, value_name = "FILE.ts", requires = "all")]
    pub(crate) client: Option<PathBuf>,
    /// Number of processes of a service; may be repeated
    #[arg(long, value_name = "SERVICE=N", requires = "all", value_delimiter = ',', value_parser = replicas)]
    pub(crate) replicas: Vec<(String, NonZeroU8)>,
}

fn replicas(text: &str) -> Result<(String, NonZeroU8), &'static str> {
    text.split_once('=')
        .and_then(|(name, count)| Some((name.to_owned(), count.parse().ok()?)))
        .ok_or("write a service and a number from 1 to 255, as in `orders=2`")
}
