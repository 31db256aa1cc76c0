//! Generates structs from tables, as new files or as edits of existing files.
//!
//! These are the rules of `doudou-ddl sync --reverse`.
//!
//! # New files
//!
//! The files use `chrono`, `rust_decimal`, `bigdecimal`, `serde_json` and `uuid` where columns need
//! them, and `doudou_rt::Table`, which is the same derive as `doudou_ddl::Table`. The command names
//! each of these crates that the service lacks. The types also derive sqlx's `FromRow` and `Type`,
//! except in a package that depends on doudou-rt and not on sqlx.
//!
//! # Edits and names
//!
//! - A struct means the same in another spelling: it is unchanged.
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
//! # Types that fit the rows
//!
//! Each table whose columns can hold the following values is scanned once. The values decide the
//! type of the field:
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
pub use mysql::{emit, emit_wide, update, update_understood};
#[doc(hidden)]
pub use types::type_path;
pub use update::{EmitError, FileEdit, write};
#[doc(hidden)]
pub use update::{update_declared, update_for_rows};
