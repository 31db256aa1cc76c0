//! Generates structs from tables, as new files or as edits of existing files.
//!
//! These are the rules of `doudou-ddl sync --reverse`.
//!
//! # Selected tables
//!
//! The command reads all tables with all their columns. `--tables 'author,book*'` selects some
//! tables, and leaves other structs unchanged. You can also select a prefix with `--pre`, or exclude
//! tables with `ignore-tables`, where `"auth.*"` ignores a whole schema of PostgreSQL. To read a
//! table without migrating it, mark its struct with `#[dd(view)]`. A migration covers all other table
//! structs together.
//!
//! # New files
//!
//! Each table that has no struct gets a new file, which is listed in `mod.rs`. The table
//! `order_items` becomes the struct `OrderItems` in `order_items.rs`: the prefix from `--pre` is
//! stripped, and a plural isn't made singular. Nullable columns become `Option`s.
//!
//! The files use `chrono`, `rust_decimal`, `bigdecimal`, `serde_json` and `uuid` where columns need
//! them, and `doudou_rt::Table`, which is the same derive as `doudou_ddl::Table`. The command names
//! each of these crates that the service lacks. The types also derive sqlx's `FromRow` and `Type`,
//! except in a package that depends on doudou-rt and not on sqlx.
//!
//! # Edits and names
//!
//! - A struct that already describes its table stays unchanged, even if the command would have
//!   written its attributes differently.
//! - A `rename_from` is pending, or a field differs from its column only in letter case: the field
//!   keeps its column, and the next `sync` renames that.
//! - The columns have another order: the fields move, with their comments. On PostgreSQL they stay.
//! - A field gets an enum: the enum gets the struct's derives of the standard library, serde,
//!   schemars, utoipa, ts-rs, borsh, arbitrary and fake. It is re-exported with the struct.
//! - A field's type lacks a standard trait, as `f64` lacks `Eq`: the struct loses that derive.
//! - A field gets another type: it loses the attributes that need the old one, such as `sqlx(json)`
//!   and `serde(with)`.
//! - A column is dropped: its field is marked with `skip`, and the type gets `Default` or else
//!   becomes an `Option`. The mark goes if the column returns with that type.
//! - On PostgreSQL with a table prefix, an enum column has become text, but its default is still a
//!   value of the enum: the field gets the plain text as its default, and the next `sync` sets that.
//! - An embedded column changes: the embedded struct is edited if all its tables agree.
//! - An `ENUM` column of MySQL or SQLite: it gets an enum of its own. A variant that the column
//!   loses is marked.
//! - An enum type of PostgreSQL: all its columns share one enum in its own file. Variants are
//!   added, moved and removed to match the type.
//! - A PostgreSQL type without a Rust type, such as a range: the field is a `String` with
//!   `type = "…"`.
//! - A partition is a struct without fields: `pub struct Event2025;`.
//! - Beside a table `user`, the table `auth.user` becomes `AuthUser`, and `"User"` becomes `User2`.
//! - Beside a column `created_at`, `"createdAt"` becomes `created_at_2`, with `#[sqlx(rename)]`.
//!
//! With `--dry-run`, the command only shows the edits, as a diff. On a terminal, it asks before it
//! removes an index, a constraint, a default or a wider type, because those may await their first
//! sync.
//!
//! A new field that awaits its sync looks like a dropped column. So before marking a field, the
//! command warns, and on a terminal asks, unless doudou's records show that the column existed.
//!
//! `--overwrite` doesn't regenerate the domain's root file, or a file that has a struct with
//! `tenant`, `shared`, `view` or `deleted`.
//!
//! # Field types on MySQL and MariaDB
//!
//! | Type of the column | Type of the field |
//! |---|---|
//! | `tinyint(1)`, `bit(1)` | `bool` |
//! | `tinyint` … `bigint` | `i8` … `i64`; if `unsigned`, `u8` … `u64` |
//! | `mediumint` | `i32`; if `unsigned`, `u32` |
//! | `year` | `u16` |
//! | `bit(n)` | `u64` |
//! | `float`, `double` | `f32`, `f64` |
//! | `decimal(p,s)` | `Decimal`; with more than 28 digits, `bigdecimal::BigDecimal` |
//! | `char`, `varchar`, `text`, `set` | `String` |
//! | `binary`, `varbinary`, `blob`, `geometry` | `Vec<u8>` |
//! | `date` | `NaiveDate` |
//! | `time` | `TimeDelta` |
//! | `datetime` | `NaiveDateTime` |
//! | `timestamp` | `DateTime<Utc>` |
//! | `uuid`, `inet6` | `String` |
//! | `json` | `serde_json::Value` |
//! | `enum('…')` | a generated enum |
//!
//! Where a field's default column type differs, the command adds an attribute such as
//! `#[dd(type = "text")]`.
//!
//! # Types that fit the rows
//!
//! `sync --reverse`, `doudou new --database` and `doudou crud` scan a table once if its columns can
//! hold the following values. The values decide the type of the field:
//!
//! - Other numbers than 0 and 1 in a `tinyint(1)`, or as its default: an integer; an existing
//!   `bool` stays, with a warning.
//! - `0000-00-00` in a `NOT NULL` column, or as its default: an `Option` with `not_null`, which
//!   reads them as `None`.
//! - `''` in an `ENUM`, or texts that a field's enum lacks: new variants; a `String` if more than
//!   16 are missing or other columns share the enum.
//! - Values beyond a narrower field, such as 300 for a `u8` in an `int`: the column's usual type.
//! - On PostgreSQL, infinite dates, NaN and oversized decimals, intervals with months, networks,
//!   nested arrays and arrays with `NULL`: a `String`.
//! - Dates that don't exist, such as `2024-00-10`: unchanged, with a warning.
//!
//! The rules of your own types are unknown to the scan: JSON structs, `try_from`, and enums with a
//! `repr`.
//!
//! # SQLite
//!
//! `sync --reverse` reads doudou's own tables exactly: the next plan is empty. SQLite doesn't store
//! comments, `on_update`, the names and options of full-text indexes, unused members of a `set`, or
//! the name of a collation. An existing struct keeps these, and a new one lacks them. A column that
//! was added by hand gets its field, and the next `sync` rebuilds the table once to record its
//! type.
//!
//! `sync --reverse` scans another tool's table once and chooses types that fit its values. An
//! existing field keeps its type if that is stored in the same way. Checks, collations, and partial
//! and expression indexes stay in the table without being declared.
//!
//! # Limits
//!
//! - On PostgreSQL, these properties aren't written into the structs: the storage, compression and
//!   statistics settings of columns, `CLUSTER ON`, the replica identity, comments on constraints, and
//!   the temporal keys of PostgreSQL 18.
//! - During a postponed change, `sync --reverse` describes the tables as they are. For an unfinished
//!   rename, that means both the old and the new column.
//! - With a prefix, names that belong to only one installation, such as `north_book_ibfk_1`, aren't
//!   written into the structs.

mod attribute;
mod describe;
#[cfg(feature = "commands")]
mod external;
mod fresh;
mod keys;
mod module;
mod mysql;
mod names;
mod naming;
mod package;
mod render;
mod types;
mod update;

#[cfg(test)]
mod tests;

#[cfg(feature = "commands")]
#[doc(hidden)]
pub use external::list_as_external;
#[doc(hidden)]
pub use fresh::File;
#[doc(hidden)]
pub use fresh::{emit_declared, emit_for_service};
pub use mysql::{emit, emit_wide, update};
#[doc(hidden)]
pub use types::type_path;
pub use update::{EmitError, FileEdit, write};
#[doc(hidden)]
pub use update::{update_declared, update_for_rows};
