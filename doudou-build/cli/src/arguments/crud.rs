//! The arguments of the commands that generate CRUD methods.

use std::str::FromStr;

use clap::Args;
use doudou_ddl::parse::bindings::Mark;

use super::Selection;

#[derive(Args)]
#[command(after_help = "Examples:
  doudou crud Review                  from a struct in src/domain/
  doudou crud orders order_items      from tables of the service's database
  doudou crud users --local-time      beside GORM with loc=Local")]
#[command(after_long_help = include_str!("help/crud.txt"))]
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
    /// Columns that mark soft-deleted rows, preferred to the usual names; `none` ignores those. A
    /// delete writes VALUE: a number, null, id, time, seconds, millis or nanos
    #[arg(long, value_name = "[TABLE.]COLUMN[=VALUE]", value_delimiter = ',')]
    pub(crate) deleted: Vec<Choice>,
    /// Value of such a column in the rows that are not deleted: 0, 1 or null
    #[arg(long, value_name = "[TABLE.]COLUMN=VALUE", value_delimiter = ',', value_parser = Choice::of_live)]
    pub(crate) live: Vec<Choice>,
    /// Store times in the zone of the process, not in UTC. A new project gets it as `DB_TIME_ZONE`
    #[arg(long)]
    pub(crate) local_time: bool,
}

/// An item of `--deleted` or `--live`.
#[derive(Clone)]
pub(crate) struct Choice {
    /// `None` for all tables.
    pub(crate) table: Option<String>,
    pub(crate) column: String,
    pub(crate) value: Option<Mark>,
    /// The item as it was written.
    pub(crate) text: String,
}

impl Choice {
    pub(crate) fn of_live(text: &str) -> Result<Self, &'static str> {
        match text.parse::<Self>() {
            Ok(choice) if matches!(choice.value, Some(Mark::Null | Mark::Number(0 | 1))) => {
                Ok(choice)
            }
            _ => Err("write COLUMN=0, COLUMN=1 or COLUMN=null"),
        }
    }
}

impl FromStr for Choice {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        let text = text.trim();
        let (place, value) = match text.split_once('=') {
            Some((place, value)) => (place.trim(), Some(value.trim_matches([' ', '"']).parse()?)),
            None => (text, None),
        };
        let (table, column) = match place.rsplit_once('.') {
            Some((table, column)) => (Some(table.to_owned()), column),
            None => (None, place),
        };
        Ok(Self { table, column: column.to_owned(), value, text: text.to_owned() })
    }
}
