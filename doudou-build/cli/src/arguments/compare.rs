//! The arguments of `doudou compare`.

use std::num::NonZeroU32;
use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::Selection;

#[derive(Args)]
#[command(after_help = "Examples:
  doudou compare http://old-shop:8080 http://localhost:6060 shop.har
  doudou compare http://old-shop:8080 http://localhost:6060 access.log --header 'token: abc'
  doudou compare http://localhost:8080 http://localhost:6060 orders.http --writes --ignore createTime

Exit code 1 if an answer differs.")]
#[command(after_long_help = include_str!("help/compare.txt"))]
pub(crate) struct Compare {
    /// Base URL of the old service
    #[arg(value_name = "OLD_URL")]
    pub(crate) old: String,
    /// Base URL of the new service
    #[arg(value_name = "NEW_URL")]
    pub(crate) new: String,
    /// A browser's HAR export, an .http file or an access log of nginx; - reads the standard input
    pub(crate) file: PathBuf,
    /// Header for every request, such as a token; it replaces that of the file
    #[arg(short = 'H', long, value_name = "NAME: VALUE")]
    pub(crate) header: Vec<String>,
    /// Send POST, PUT, PATCH and DELETE too; each service needs its own copy of the database
    #[arg(long)]
    pub(crate) writes: bool,
    /// Fields of JSON bodies, and headers, that may differ, separated by commas
    #[arg(long, value_name = "FIELDS", value_delimiter = ',')]
    pub(crate) ignore: Vec<String>,
    /// Most requests per second to each service
    #[arg(long, value_name = "NUMBER", default_value = "50")]
    pub(crate) rate: NonZeroU32,
    /// Format of the report
    #[arg(long, default_value = "text", ignore_case = true)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) selection: Selection,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub(crate) enum Format {
    Text,
    Json,
}
