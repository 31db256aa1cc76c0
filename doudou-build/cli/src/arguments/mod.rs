//! The command line. The doc comments are the text of `--help`.
//!
//! The rules of each command are in `help/`, with one line per paragraph, which clap wraps. `-h`
//! doesn't show them. In `--help`, the file replaces `after_help`, so it begins with the examples.

pub(crate) mod compare;
pub(crate) mod crud;
pub(crate) mod gateway;
pub(crate) mod import;
pub(crate) mod production;

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{ArgAction, Args, Parser, Subcommand, ValueEnum};

/// Creates, runs and deploys services.
#[derive(Parser)]
#[command(name = "doudou", version, disable_version_flag = true, max_term_width = 100)]
#[command(after_help = "Examples:
  doudou new bookshop; cd bookshop; doudou run
  doudou new shop --workspace; cd shop; doudou new stock; doudou new orders
  doudou link orders stock; doudou run --all
  doudou push -r registry.example.com/team
  doudou deploy

Exit codes: 0 done; 1 a check found something; 2 an error")]
#[command(after_long_help = include_str!("help/doudou.txt"))]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(crate) command: Command,
    /// Print version
    #[arg(short = 'V', short_alias = 'v', long, action = ArgAction::Version)]
    version: (),
}

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Create a service that runs at once, or a workspace for several
    New(New),
    /// Add CRUD methods for a table to this service
    Crud(crud::Crud),
    /// Add operations of an OpenAPI document to this service
    Import(import::Import),
    /// Let a service of the workspace call another
    Link(Link),
    /// Show or change where the project gets the doudou crates
    Source(SourceArguments),
    /// Build and run, with a hot reload after every change
    Run(Run),
    /// Show the latest requests of a running service, or the trace of one
    Requests(Requests),
    /// Show the current problems of the whole cluster
    #[command(after_help = "Examples:
  doudou status                           exit code 1 if there is a problem
  doudou status --url http://shop:6060    another cluster; reads GDD_MANAGE_USER and _PASS")]
    #[command(after_long_help = include_str!("help/status.txt"))]
    Status(Pages),
    /// Write alert rules for Prometheus and a dashboard for Grafana
    Monitoring(Monitoring),
    /// Add missing methods to the implementation; write the .proto file, the document or a client
    Generate(Generate),
    /// Write a Rust client crate from an OpenAPI document
    Client(Client),
    /// Show the breaking changes of the API
    Diff(Diff),
    /// Send real requests to an old and a new service, and show where their answers differ
    Compare(compare::Compare),
    /// Add serde names to the fields of structs
    Name(Name),
    #[command(flatten)]
    Production(production::Command),
    /// Run schema migrations from the structs, or write structs from the tables
    #[command(disable_help_flag = true)]
    Ddl {
        /// Arguments; see `doudou ddl --help`
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
    /// Run a seed node, through which other nodes join for service discovery
    #[command(after_help = "Examples:
  doudou seed   gossip on port 56199, HTTP on port 56200

The variable GDD_MANAGE_ENABLE=on adds the page /go-doudou/registry, and GDD_MEM_PORT sets
another gossip port.")]
    #[command(after_long_help = include_str!("help/seed.txt"))]
    Seed,
    /// Check this machine and this project
    #[command(after_help = "Examples:\n  doudou doctor   exit code 1 if there is a problem")]
    #[command(after_long_help = include_str!("help/doctor.txt"))]
    Doctor,
    /// Print a completion script for a shell
    #[command(after_help = "Examples:
  source <(doudou completions bash)
  doudou completions powershell | Out-String | Invoke-Expression")]
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// The command lines of go-doudou
    #[command(subcommand, after_help = "Examples:\n  doudou svc http --handler -c go -o --doc")]
    #[command(after_long_help = include_str!("help/svc.txt"))]
    Svc(Svc),
}

#[derive(Args, Default)]
pub(crate) struct Selection {
    /// Package of the workspace [default: the one in the current folder]
    #[arg(short, long, value_name = "NAME")]
    pub(crate) package: Option<String>,
}

#[derive(Args, Default)]
#[command(after_help = "Examples:
  doudou new bookshop
  doudou new bookshop --database mysql
  doudou new shop --workspace     for several services; `doudou new NAME` inside it adds one
  doudou new shop --database mysql://user:password@localhost/shop --tables orders,items
  doudou new crm --database postgres://user:password@localhost/crm
  doudou new blog --database sqlite://blog.db
  doudou new petshop --from openapi.yaml
  doudou new petshop --from openapi.yaml --database mysql://user:password@localhost/pets
  doudou new shop --from api-docs.json --only orders --jackson datetime,long-as-string
  doudou new .          add the missing files to the current folder")]
#[command(after_long_help = include_str!("help/new.txt"))]
#[command(mut_group("Conventions", |group| group.requires("database")))]
pub(crate) struct New {
    /// Folder to create; its name is the name of the package
    #[arg(value_name = "NAME")]
    pub(crate) folder: PathBuf,
    /// Create a workspace without a service
    #[arg(long, conflicts_with_all = ["database", "from"])]
    pub(crate) workspace: bool,
    /// mysql, postgres or sqlite [default], or the URL of a database. If that has tables, the
    /// service gets their structs and, without --from, a CRUD API
    #[arg(long, value_name = "KIND|URL")]
    pub(crate) database: Option<String>,
    /// Tables to use, separated by commas [default: all]
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "database")]
    pub(crate) tables: Vec<String>,
    #[command(flatten)]
    pub(crate) conventions: crud::Conventions,
    /// OpenAPI or Swagger document (JSON or YAML) whose API the service declares
    #[arg(long, value_name = "FILE")]
    pub(crate) from: Option<PathBuf>,
    /// Tags or operation ids to import, separated by commas [default: all]
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "from")]
    pub(crate) only: Vec<String>,
    /// Jackson's settings in the old server, which its document doesn't show
    #[arg(long, value_name = "SETTINGS", value_delimiter = ',', requires = "from")]
    pub(crate) jackson: Vec<import::Jackson>,
    /// Header with the caller's token, which becomes #[security] instead of a parameter
    #[arg(long, value_name = "NAME", requires = "from")]
    pub(crate) token_header: Option<String>,
    /// Checkout or git repository of the doudou crates [default: the source of this command]
    #[arg(long, value_name = "PATH|URL")]
    pub(crate) doudou: Option<String>,
    /// Whether the folder may already contain files.
    #[arg(skip)]
    pub(crate) complete: bool,
}

#[derive(Args)]
#[command(after_help = "Examples:
  doudou link orders stock     orders gets a client of stock, and a mock for its tests")]
#[command(after_long_help = include_str!("help/link.txt"))]
pub(crate) struct Link {
    /// Package that makes the calls
    pub(crate) caller: String,
    /// Package that answers them
    pub(crate) callee: String,
    /// Service trait, if the callee has several
    #[arg(long, value_name = "TRAIT")]
    pub(crate) service: Option<String>,
}

#[derive(Args)]
#[command(after_help = "Examples:
  doudou source
  doudou source https://git.example.com/team/doudou#COMMIT
  doudou source ../doudou")]
#[command(after_long_help = include_str!("help/source.txt"))]
pub(crate) struct SourceArguments {
    /// Git repository or checkout of the doudou crates; without it, the current one is printed
    #[arg(value_name = "URL|PATH")]
    pub(crate) source: Option<String>,
}

#[derive(Args)]
#[command(after_help = "Examples:
  doudou client openapi.json
  doudou client swagger.yaml --name docker --out crates/docker-client")]
#[command(after_long_help = include_str!("help/client.txt"))]
pub(crate) struct Client {
    /// OpenAPI 3 or Swagger 2 document, as JSON or YAML; - reads the standard input
    pub(crate) file: PathBuf,
    /// Tags or operation ids to import, separated by commas [default: all]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) only: Vec<String>,
    /// Infer what the document lacks: the types of a Spring service, and an envelope
    #[arg(long)]
    pub(crate) infer: bool,
    /// Take results and errors out of the envelope of a doudou service
    #[arg(long)]
    pub(crate) envelope: bool,
    /// Jackson's settings in the server, which its document doesn't show
    #[arg(long, value_name = "SETTINGS", value_delimiter = ',')]
    pub(crate) jackson: Vec<import::Jackson>,
    /// Name of the API; the crate is NAME-client [default: from the document's title]
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// Folder of the crate [default: NAME-client]
    #[arg(short, long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// Checkout or git repository of the doudou crates [default: the source of this command]
    #[arg(long, value_name = "PATH|URL")]
    pub(crate) doudou: Option<String>,
}

#[derive(Args)]
#[command(after_help = "Examples:
  doudou run
  doudou run --port 7070 --release --features search
  doudou run --all         all services of the workspace, as one cluster
  doudou run --all --web http://localhost:5173 --client web/src/api.ts --replicas orders=2")]
#[command(after_long_help = include_str!("help/run.txt"))]
pub(crate) struct Run {
    #[command(flatten)]
    pub(crate) selection: Selection,
    /// Run all services of the workspace as nodes of one cluster
    #[arg(long, conflicts_with_all = ["package", "bin"])]
    pub(crate) all: bool,
    /// Binary to run, if the package has several
    #[arg(long, value_name = "NAME")]
    pub(crate) bin: Option<String>,
    /// Port instead of `GDD_PORT`; 0 takes a free one. With --all, the first port
    #[arg(long)]
    pub(crate) port: Option<u16>,
    #[command(flatten)]
    pub(crate) front: gateway::Front,
    /// Build with optimisations
    #[arg(long)]
    pub(crate) release: bool,
    /// Cargo features to enable, separated by commas; with --all also `PACKAGE/FEATURE`
    #[arg(short = 'F', long, value_name = "NAMES")]
    pub(crate) features: Vec<String>,
    /// Don't watch for changes; exit when a service exits
    #[arg(long)]
    pub(crate) once: bool,
    /// Watch for changes (the default, except for `svc run`)
    #[arg(short, long, conflicts_with = "once")]
    pub(crate) watch: bool,
    /// Arguments for the service
    #[arg(last = true)]
    pub(crate) arguments: Vec<OsString>,
}

#[derive(Args, Default)]
#[command(after_help = "Examples:
  doudou generate
  doudou generate --doc openapi.json -c client
  doudou generate -c web/src/api.ts
  doudou generate --doc openapi.json --check     for CI")]
#[command(after_long_help = include_str!("help/generate.txt"))]
pub(crate) struct Generate {
    #[command(flatten)]
    pub(crate) selection: Selection,
    /// Service trait, if the package has several
    #[arg(long, value_name = "TRAIT")]
    pub(crate) service: Option<String>,
    /// Type whose implementation gets the methods, if there are several
    #[arg(long = "impl", value_name = "TYPE")]
    pub(crate) implementation: Option<String>,
    /// Write the OpenAPI document, as YAML if FILE ends in .yaml [default: `NAME_openapi3.json`]
    #[arg(long, value_name = "FILE")]
    pub(crate) doc: Option<Option<PathBuf>>,
    /// Write a client: a Rust crate in DIR, or TypeScript for `ts` or a file that ends in .ts
    #[arg(short, long, value_name = "DIR|ts|FILE.ts")]
    pub(crate) client: Option<PathBuf>,
    /// Write nothing; exit with 1 if something is out of date
    #[arg(long)]
    pub(crate) check: bool,
    /// Notes on flags of go-doudou, printed before the work starts.
    #[arg(skip)]
    pub(crate) notes: Vec<String>,
}

#[derive(Args)]
#[command(after_help = "Examples:
  doudou diff                     the last commit and the working tree
  doudou diff main                a branch and the working tree
  doudou diff --all main          all services of the workspace
  doudou diff old.json new.json   two documents")]
#[command(after_long_help = include_str!("help/diff.txt"))]
pub(crate) struct Diff {
    /// Git revision or OpenAPI document (JSON or YAML) that callers know
    #[arg(default_value = "HEAD")]
    pub(crate) old: String,
    /// Git revision or OpenAPI document to compare it with [default: the working tree]
    pub(crate) new: Option<String>,
    #[command(flatten)]
    pub(crate) selection: Selection,
    /// Compare all services of the workspace
    #[arg(long, conflicts_with_all = ["package", "service"])]
    pub(crate) all: bool,
    /// Service trait, if the package has several
    #[arg(long, value_name = "TRAIT")]
    pub(crate) service: Option<String>,
}

#[derive(Args)]
#[command(after_help = "Examples:
  doudou name -f src/svc.rs -o
  doudou name -f src/domain -s snake --overwrite")]
#[command(after_long_help = include_str!("help/name.txt"))]
pub(crate) struct Name {
    /// Rust file, or a folder of Rust files
    #[arg(short, long)]
    pub(crate) file: PathBuf,
    /// Case of the names on the wire
    #[arg(short, long, default_value = "lowerCamel", ignore_case = true)]
    pub(crate) strategy: Strategy,
    /// Omit `Option` fields that are `None`
    #[arg(short, long)]
    pub(crate) omitempty: bool,
    /// Replace existing `rename` and `rename_all` attributes
    #[arg(long)]
    pub(crate) overwrite: bool,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub(crate) enum Strategy {
    #[value(name = "lowerCamel")]
    LowerCamel,
    Snake,
}

#[derive(Subcommand)]
pub(crate) enum Svc {
    /// Like `new`, but the folder may contain files
    Init {
        /// Folder of the service
        #[arg(default_value = ".")]
        dir: PathBuf,
    },
    /// Like `generate`
    Http(Http),
    /// Like `run --once`; with -w, like `run`
    Run(Run),
    #[command(flatten)]
    Production(production::Svc),
}

#[derive(Args)]
pub(crate) struct Http {
    #[command(subcommand)]
    pub(crate) command: Option<HttpCommand>,
    /// Write a client, as `generate -c` does; `go` means the folder `client`
    #[arg(short, long, value_name = "DIR")]
    pub(crate) client: Option<PathBuf>,
    /// Write `NAME_openapi3.json`
    #[arg(long)]
    pub(crate) doc: bool,
    /// Not needed: every build generates the handlers
    #[arg(long)]
    pub(crate) handler: bool,
    /// Replaced by `doudou name -o`
    #[arg(short, long)]
    pub(crate) omitempty: bool,
    /// Replaced by `.case(…)` in build.rs
    #[arg(long)]
    pub(crate) case: Option<Strategy>,
    /// Replaced by `Client::from_env(…)`
    #[arg(short, long)]
    pub(crate) env: Option<String>,
    /// Replaced by `.route_style(…)` in build.rs
    #[arg(short, long = "routePattern", value_name = "0|1")]
    pub(crate) route_pattern: Option<u8>,
}

#[derive(Subcommand)]
pub(crate) enum HttpCommand {
    /// Write a client of the service in this package, or of a document
    Client(HttpClient),
}

#[derive(Args)]
pub(crate) struct HttpClient {
    /// Language of the client; `go` means Rust [default: ts; with --file, rust]
    #[arg(short, long, value_parser = ["ts", "typescript", "rust", "go"])]
    pub(crate) lang: Option<String>,
    /// Folder of the client [default: `client` for Rust, as `generate -c ts` for TypeScript]
    #[arg(short, long, value_name = "DIR")]
    pub(crate) pkg: Option<PathBuf>,
    /// OpenAPI document, as for `doudou client`
    #[arg(short, long)]
    pub(crate) file: Option<PathBuf>,
    /// Replaced by an option of the client
    #[arg(short, long)]
    pub(crate) env: Option<String>,
    /// Replaced by `doudou name -o`
    #[arg(short, long)]
    pub(crate) omit: bool,
}

#[derive(Args)]
#[command(after_help = "Examples:
  doudou requests --slow 100ms              the slow ones
  doudou requests --status failed --json    for a script
  doudou requests ID                        what one request did, on every node
  doudou requests --url http://shop:6060    another service; reads GDD_MANAGE_USER and _PASS")]
#[command(after_long_help = include_str!("help/requests.txt"))]
pub(crate) struct Requests {
    /// A request id; shows its waterfall instead of the list
    #[arg(conflicts_with_all = ["slow", "status", "route", "service", "tenant", "caller", "limit"])]
    pub(crate) id: Option<String>,
    /// Only requests that took at least this long, like 100ms
    #[arg(long, value_name = "DURATION")]
    pub(crate) slow: Option<String>,
    /// Only requests with this status: 404, 5xx or failed
    #[arg(long)]
    pub(crate) status: Option<String>,
    /// Only requests whose route contains this text
    #[arg(long, value_name = "TEXT")]
    pub(crate) route: Option<String>,
    /// Only requests of this service or node
    #[arg(long, value_name = "NAME")]
    pub(crate) service: Option<String>,
    /// Only requests for this tenant
    #[arg(long)]
    pub(crate) tenant: Option<String>,
    /// Only requests from this service or address
    #[arg(long)]
    pub(crate) caller: Option<String>,
    /// The number of requests, up to 1000 [default: 100]
    #[arg(long, value_name = "NUMBER")]
    pub(crate) limit: Option<String>,
    #[command(flatten)]
    pub(crate) pages: Pages,
}

#[derive(Args)]
#[command(after_help = "Examples:\n  doudou monitoring    writes alerts.yml and dashboard.json")]
pub(crate) struct Monitoring {
    /// Folder for the files
    #[arg(default_value = "monitoring")]
    pub(crate) folder: PathBuf,
    /// Replace files that differ
    #[arg(long)]
    pub(crate) force: bool,
}

#[derive(Args)]
pub(crate) struct Pages {
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// The address of the service's management pages [default: as in .env]
    #[arg(long)]
    pub(crate) url: Option<String>,
}
