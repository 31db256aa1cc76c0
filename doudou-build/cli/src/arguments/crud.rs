//! The arguments of the commands that generate CRUD methods.

use clap::Args;

use super::Selection;

#[derive(Args)]
#[command(after_help = "Examples:
  doudou crud Review                  from a struct in src/domain/
  doudou crud orders order_items      from tables of the service's database
  doudou crud users --local-time      beside GORM with loc=Local")]
pub(crate) struct Crud {
    /// Structs, or tables of the database that have no struct yet
    #[arg(required = true, value_name = "TABLE", value_delimiter = ',')]
    pub(crate) tables: Vec<String>,
    #[command(flatten)]
    pub(crate) selection: Selection,
    /// Service trait, if the package has several
    #[arg(long, value_name = "TRAIT")]
    pub(crate) service: Option<String>,
    #[command(flatten)]
    pub(crate) conventions: Conventions,
}

#[derive(Args, Clone, Default)]
pub(crate) struct Conventions {
    /// Table prefix that structs and routes omit [default: the one that all tables share]
    #[arg(long)]
    pub(crate) prefix: Option<String>,
    /// Columns that mark soft-deleted rows, preferred to the usual names; `none` ignores those
    #[arg(long, value_name = "COLUMNS", value_delimiter = ',')]
    pub(crate) deleted: Vec<String>,
    /// Write local time instead of UTC into timestamps without a time zone
    #[arg(long)]
    pub(crate) local_time: bool,
}
