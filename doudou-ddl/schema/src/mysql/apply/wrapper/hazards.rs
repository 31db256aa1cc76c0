//! Finds the statements with which an online schema change tool could lose data or leave drift.
//!
//! Both tools copy rows with `INSERT IGNORE`, and pair columns by their names. To repeat the writes
//! of other sessions, pt-online-schema-change has triggers with `REPLACE`. gh-ost reads the binary
//! log, where an enum is a number and a text is bytes, and writes those values in UTC.
//!
//! A command that names neither tool may be a script around either, so it gets the rules of both,
//! except those for which gh-ost itself stops before the copy.

use super::leftovers::is_of_tool;
use crate::lexer::{self, Syntax};
use crate::mysql::model::{
    Column, ColumnType, DefaultValue, Index, IndexKind, Server, Table, same_name,
};
use crate::mysql::sql;
use crate::mysql::steps::{Altered, Step};
use crate::plan::{Allow, Attribute, Change, Edit, Object, Risk, Statement, Wrapper};

const NUMBERS: &str = "the tool could give a row another number each time that it writes it";
const ZONE: &str = "the tool would compute its values in the server's time zone, and that or the declared one isn't UTC";
const NAMES: &str = "constraints have other names in the tool's copy";

/// The copy of one table by a tool.
pub(super) struct Copying<'a> {
    pub(crate) wrapper: &'a Wrapper,
    pub(crate) table: &'a Altered,
    pub(crate) server: &'a Server,
    /// Whether both the tool and the sync work in UTC.
    pub(super) is_in_utc: bool,
    /// Whether `explicit_defaults_for_timestamp` is off in the tool's session, but on in ours.
    pub(super) has_implicit_timestamps: bool,
}

impl Copying<'_> {
    /// Returns the reason why a statement can't be handed to the wrapper.
    pub(super) fn hazard(&self, statement: &Statement, step: &Step) -> Option<String> {
        let Self { wrapper, table, server, .. } = *self;
        let mut triggers = table.stored.triggers.iter().filter(|name| !is_of_tool(name));
        let has_zone =
            table.old.columns.iter().any(|column| matches!(column.ty, ColumnType::Timestamp(_)));
        let may_shift =
            has_zone && table.new.columns.iter().any(|column| column.generated.is_some());
        let keeps_triggers = wrapper.mentions("-preserve-triggers")
            || wrapper.mentions("-include-triggers") && wrapper.mentions("-trigger-suffix");
        Some(if step.is_locked {
            "a foreign key is dropped and added again under a lock".to_owned()
        } else if statement.setting.is_some() || may_shift && !self.is_in_utc {
            "the tool's `time_zone` could change generated values".to_owned()
        } else if statement.table.contains([',', '=']) {
            "the tool could misread the table's name".to_owned()
        } else if let Some(name) =
            misread(&table.stored, server).or_else(|| misread(&table.new, server))
        {
            format!(
                "the tool could leave `{name}` empty, because of a backtick in its name, or the \
                 word \"generated\" in its comment or definition; reword that in an earlier sync"
            )
        } else if triggers.clone().any(|name| name.starts_with("doudou_link_")) {
            "a trigger keeps two columns equal for an unfinished rename or backfill".to_owned()
        } else if let Some(name) = triggers.next().filter(|_| !keeps_triggers) {
            format!(
                "the trigger `{name}` needs `--preserve-triggers`, or with gh-ost \
                 `--include-triggers` and `--trigger-suffix`"
            )
        } else if let Some(reason) = self.of_table(statement) {
            reason.to_owned()
        } else {
            let describe =
                |change: &Change| Some(format!("{}: {}", change.object(), self.of_change(change)?));
            statement.changes.iter().find_map(describe)?
        })
    }

    fn may_be_gh_ost(&self) -> bool {
        !self.wrapper.mentions("pt-online-schema-change")
            && (!self.server.is_mariadb() || self.wrapper.mentions("gh-ost"))
    }

    fn of_table(&self, statement: &Statement) -> Option<&'static str> {
        let Altered { old, new, stored, key_columns, .. } = self.table;
        let is_gh_ost = self.wrapper.mentions("gh-ost");
        let numbered = format!("{}_chk_", stored.name);
        let mut checks = stored.checks.iter().filter_map(|check| check.name.as_ref());
        let is_bare_timestamp = |column: &Column| {
            matches!(column.ty, ColumnType::Timestamp(_))
                && !column.nullable
                && column.default.is_none()
        };
        let mut texts = lexer::with_comments(&statement.sql, Syntax::BACKTICKS);
        Some(if !row_keys(old).any(|key| row_keys(new).any(|kept| kept.parts == key.parts)) {
            "the tool needs a primary key, or a unique index without NULL, that stays as it is"
        } else if stored.columns.iter().any(is_shown_wrongly) {
            "the tool would misread an emoji or a byte in a variant or a default"
        } else if self.has_implicit_timestamps && new.columns.iter().any(is_bare_timestamp) {
            "without `explicit_defaults_for_timestamp`, the tool would give a timestamp a default"
        } else if has_foreign_text(old) {
            "the tool would misread a text in an expression, beside a column that isn't UTF-8"
        } else if !is_gh_ost
            && let Some(reason) = row_keys(old)
                .next()?
                .columns()
                .find_map(|name| self.of_chunk_key(old.column(name)?))
        {
            reason
        } else if !self.may_be_gh_ost() {
            return None;
        } else if is_gh_ost && self.server.is_mariadb() {
            "gh-ost needs MySQL; use pt-online-schema-change on MariaDB"
        } else if is_gh_ost && !key_columns.is_empty() {
            "gh-ost supports no table on either side of a foreign key"
        } else if !self.server.is_mariadb() && checks.any(|name| !name.starts_with(&numbered)) {
            "gh-ost would replace the names of the table's checks"
        } else if old.columns.iter().any(|column| column.ty == ColumnType::Json) {
            "gh-ost changes numbers in JSON that is written during the copy, such as 1.0 to 1"
        } else if texts.any(|text| text.text.to_lowercase().contains("alter table")) {
            "gh-ost would take \"alter table\" in a comment or default for the statement"
        } else {
            return None;
        })
    }

    /// Judges a column of the key by which pt-online-schema-change divides the rows.
    fn of_chunk_key(&self, column: &Column) -> Option<&'static str> {
        match &column.ty {
            ColumnType::Enum(labels) if !labels.is_sorted() => {
                Some("pt-online-schema-change needs the variants of a key in alphabetical order")
            }
            ColumnType::Binary(_) | ColumnType::Varbinary(_) if !self.server.is_mariadb() => {
                Some("pt-online-schema-change sends a binary key as text; use gh-ost")
            }
            _ => None,
        }
    }

    fn of_change(&self, change: &Change) -> Option<&'static str> {
        if change.risk >= Risk::MayFail && change.allow != Some(Allow::Drop) {
            return Some("the tool would skip or cut a row that doesn't fit, instead of failing");
        }
        let name = match change.object() {
            Object::Column(name) => name,
            Object::ForeignKey(_) | Object::Check(_) => return Some(NAMES),
            _ => return None,
        };
        let Altered { old, new, .. } = self.table;
        match &change.edit {
            Edit::Add(_) => self.of_new_column(new.column(name)?),
            Edit::Type { .. } => self.of_conversion(old.column(name)?, new.column(name)?),
            Edit::Rename { .. } => Some("the tool could lose the values of a renamed column"),
            Edit::Relabel { .. } | Edit::FillNulls(_) => Some("the tool can't update rows"),
            Edit::Expression { from, to } => (from.is_none() || to.is_none())
                .then_some("the tool could lose the values of a generated column"),
            Edit::Attribute(Attribute::Auto(true)) => Some(NUMBERS),
            Edit::Suspend(_) | Edit::Restore(_) | Edit::Constraints { .. } => Some(NAMES),
            Edit::Drop(_)
            | Edit::Index { .. }
            | Edit::Move { .. }
            | Edit::Collation { .. }
            | Edit::Default { .. }
            | Edit::Nullability { .. }
            | Edit::NotNull { .. }
            | Edit::Check { .. }
            | Edit::Attribute(_)
            | Edit::Set { .. }
            | Edit::Verify(_)
            | Edit::Step(_) => None,
        }
    }

    fn of_new_column(&self, column: &Column) -> Option<&'static str> {
        let is_instant = matches!(column.ty, ColumnType::Timestamp(_));
        let follows_zone = match &column.default {
            _ if column.auto_increment => return Some(NUMBERS),
            None if !column.nullable && column.generated.is_none() => {
                return Some("without a default, all writes would fail during the copy");
            }
            None => false,
            Some(DefaultValue::CurrentTimestamp(_)) => !is_instant,
            Some(DefaultValue::Expression(_)) => true,
            Some(_) => is_instant,
        };
        (follows_zone && !self.is_in_utc).then_some(ZONE)
    }

    /// Judges a conversion in which every value fits.
    fn of_conversion(&self, old: &Column, new: &Column) -> Option<&'static str> {
        use ColumnType as T;
        let is_key = row_keys(&self.table.old)
            .flat_map(Index::columns)
            .any(|name| same_name(name, &old.name));
        let keeps_bytes = old.charset == new.charset
            || matches!(
                (old.charset.as_deref(), new.charset.as_deref()),
                (Some("ascii" | "utf8" | "utf8mb3"), Some("utf8mb4"))
            );
        let is_known = match (&old.ty, &new.ty) {
            (T::Set(_), _) => return Some("the tool could lose the values of a set"),
            (T::Timestamp(_), _) | (_, T::Timestamp(_)) if !self.is_in_utc => return Some(ZONE),
            (T::Integer { .. }, T::Integer { .. })
            | (T::Varchar(_), T::Varchar(_))
            | (T::Varbinary(_), T::Varbinary(_)) => true,
            _ if is_key => return Some("the tool could match other rows by a converted key"),
            (T::Integer { .. } | T::Decimal { .. }, T::Decimal { .. })
            | (
                T::Char(_) | T::Varchar(_) | T::Text(_) | T::Enum(_),
                T::Char(_) | T::Varchar(_) | T::Text(_),
            )
            | (T::Enum(_), T::Enum(_))
            | (T::Varbinary(_) | T::Blob(_), T::Blob(_))
            | (T::Date | T::DateTime(_), T::DateTime(_))
            | (T::Timestamp(_), T::Timestamp(_))
            | (T::Time(_), T::Time(_)) => true,
            _ => false,
        };
        (self.may_be_gh_ost() && !(is_known && keeps_bytes))
            .then_some("gh-ost may convert a concurrent write otherwise than the server does")
    }
}

/// Returns the indexes by which a tool can find a row.
fn row_keys(table: &Table) -> impl Iterator<Item = &Index> {
    let unique = table.indexes.iter().filter(|index| index.kind == IndexKind::Unique);
    table.primary_key.iter().chain(unique).filter(|index| {
        let columns = index.columns().filter_map(|name| table.column(name));
        columns.filter(|column| !column.nullable).count() == index.parts.len()
    })
}

/// Returns an ordinary column that pt-online-schema-change may not copy.
fn misread<'a>(table: &'a Table, server: &Server) -> Option<&'a str> {
    let found = table.columns.iter().filter(|column| column.generated.is_none()).find(|column| {
        let check = table.checks.iter().find(|check| check.column.as_ref() == Some(&column.name));
        let text = sql::column(column, check, server);
        let mut words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        column.name.contains('`') || words.any(|word| word.eq_ignore_ascii_case("generated"))
    });
    found.map(|column| &*column.name)
}

/// Whether the server shows `?` or raw bytes in a column's definition, from which the tools work.
fn is_shown_wrongly(column: &Column) -> bool {
    let has_emoji = |text: &String| text.chars().any(|letter| letter > '\u{ffff}');
    matches!(&column.ty, ColumnType::Enum(labels) | ColumnType::Set(labels) if labels.iter().any(has_emoji))
        || match &column.default {
            Some(DefaultValue::Literal(text) | DefaultValue::Expression(text)) => has_emoji(text),
            Some(DefaultValue::Bytes(bytes)) => !bytes.is_ascii(),
            _ => false,
        }
}

/// Whether the server may show an expression of the table in another charset than UTF-8.
fn has_foreign_text(table: &Table) -> bool {
    let generated =
        table.columns.iter().filter_map(|column| Some(&column.generated.as_ref()?.expression));
    let mut expressions = table.checks.iter().map(|check| &check.expression).chain(generated);
    let mut charsets = table.columns.iter().filter_map(|column| column.charset.as_ref());
    expressions.any(|sql| !sql.is_ascii()) && charsets.any(|name| !name.starts_with("utf8"))
}
