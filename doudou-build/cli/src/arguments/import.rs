//! The arguments of the commands that import an OpenAPI document.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::Selection;

#[derive(Args)]
#[command(after_help = "Examples:
  doudou import api-docs.json --only orders
  doudou import api-docs.json --only getCart,addToCart")]
#[command(after_long_help = include_str!("help/import.txt"))]
pub(crate) struct Import {
    /// OpenAPI 3 or Swagger 2 document, as JSON or YAML; - reads the standard input
    pub(crate) file: PathBuf,
    /// Tags or operation ids to add, separated by commas [default: all that the service lacks]
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub(crate) only: Vec<String>,
    /// Header with the caller's token, which becomes #[security] [default: that of earlier imports]
    #[arg(long, value_name = "NAME")]
    pub(crate) token_header: Option<String>,
    #[command(flatten)]
    pub(crate) selection: Selection,
    /// Service trait, if the package has several
    #[arg(long, value_name = "TRAIT")]
    pub(crate) service: Option<String>,
}

/// A value of `--jackson`.
#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub(crate) enum Jackson {
    /// Times are like "2026-01-31 10:00:00"
    Datetime,
    /// Times are like "2026-01-31T10:00:00", the default for LocalDateTime
    #[allow(clippy::doc_markdown, reason = "this is the text of --help")]
    IsoLocal,
    /// Times are like "2026-01-31T02:00:00.000+00:00", the default for Date
    IsoUtc,
    /// Times are milliseconds since 1970
    Timestamp,
    /// Responses have 64-bit integers as strings
    LongAsString,
    /// Responses leave out the fields that are null
    NonNull,
}
