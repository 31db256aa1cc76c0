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
        if step.is_locked {
            return Some("a foreign key is dropped and added again under a lock".to_owned());
        }

        let has_timestamp =
            table.old.columns.iter().any(|column| matches!(column.ty, ColumnType::Timestamp(_)));
        let may_depend_on_zone =
            has_timestamp && table.new.columns.iter().any(|column| column.generated.is_some());
        if statement.setting.is_some() || (may_depend_on_zone && !self.is_in_utc) {
            return Some("the tool's `time_zone` could change generated values".to_owned());
        }

        if statement.table.contains([',', '=']) {
            return Some("the tool could misread the table's name".to_owned());
        }
        if let Some(name) = misread(&table.stored, server).or_else(|| misread(&table.new, server)) {
            return Some(format!(
                "the tool could leave `{name}` empty, because of a backtick in its name, or the \
                 word \"generated\" in its comment or definition; reword that in an earlier sync"
            ));
        }

        let mut triggers = table.stored.triggers.iter().filter(|name| !is_of_tool(name));
        if triggers.clone().any(|name| name.starts_with("doudou_link_")) {
            let reason = "a trigger keeps two columns equal for an unfinished rename or backfill";
            return Some(reason.to_owned());
        }
        let keeps_triggers = wrapper.mentions("-preserve-triggers")
            || (wrapper.mentions("-include-triggers") && wrapper.mentions("-trigger-suffix"));
        if !keeps_triggers && let Some(name) = triggers.next() {
            return Some(format!(
                "the trigger `{name}` needs `--preserve-triggers`, or with gh-ost \
                 `--include-triggers` and `--trigger-suffix`"
            ));
        }

        if let Some(reason) = self.of_table(statement) {
            return Some(reason.to_owned());
        }
        statement.changes.iter().find_map(|change| {
            let reason = self.of_change(change)?;
            Some(format!("{}: {reason}", change.object()))
        })
    }

    /// Whether the command names gh-ost, or may be a script around it. On MariaDB, which gh-ost
    /// doesn't support, a script is taken for pt-online-schema-change.
    fn may_be_gh_ost(&self) -> bool {
        !self.wrapper.mentions("pt-online-schema-change")
            && (!self.server.is_mariadb() || self.wrapper.mentions("gh-ost"))
    }

    /// Returns the reason why the tool can't copy the table, whichever of its parts change.
    fn of_table(&self, statement: &Statement) -> Option<&'static str> {
        let Altered { old, new, stored, .. } = self.table;
        let keeps_row_key =
            row_keys(old).any(|key| row_keys(new).any(|kept| kept.parts == key.parts));
        if !keeps_row_key {
            return Some(
                "the tool needs a primary key, or a unique index without NULL, that stays as it is",
            );
        }
        if stored.columns.iter().any(is_shown_wrongly) {
            return Some("the tool would misread an emoji or a byte in a variant or a default");
        }
        if self.has_implicit_timestamps && new.columns.iter().any(is_bare_timestamp) {
            return Some(
                "without `explicit_defaults_for_timestamp`, the tool would give a timestamp a default",
            );
        }
        if has_foreign_text(old) {
            return Some(
                "the tool would misread a text in an expression, beside a column that isn't UTF-8",
            );
        }

        if !self.wrapper.mentions("gh-ost") {
            let chunk_key = row_keys(old).next()?;
            let reason = chunk_key.columns().find_map(|name| self.of_chunk_key(old.column(name)?));
            if reason.is_some() {
                return reason;
            }
        }
        if self.may_be_gh_ost() { self.of_table_in_gh_ost(statement) } else { None }
    }

    /// Like [`Self::of_table`], for the reasons that only gh-ost has.
    fn of_table_in_gh_ost(&self, statement: &Statement) -> Option<&'static str> {
        let Altered { old, stored, key_columns, .. } = self.table;
        // gh-ost itself stops before the copy in these cases, so a script needn't be refused.
        if self.wrapper.mentions("gh-ost") {
            if self.server.is_mariadb() {
                return Some("gh-ost needs MySQL; use pt-online-schema-change on MariaDB");
            }
            if !key_columns.is_empty() {
                return Some("gh-ost supports no table on either side of a foreign key");
            }
        }

        // MySQL gives an unnamed check this prefix and a number.
        let generated_prefix = format!("{}_chk_", stored.name);
        let mut check_names = stored.checks.iter().filter_map(|check| check.name.as_ref());
        if !self.server.is_mariadb() && check_names.any(|name| !name.starts_with(&generated_prefix))
        {
            return Some("gh-ost would replace the names of the table's checks");
        }
        if old.columns.iter().any(|column| column.ty == ColumnType::Json) {
            return Some(
                "gh-ost changes numbers in JSON that is written during the copy, such as 1.0 to 1",
            );
        }
        // Only a quoted text or a comment has both words in one token.
        let mut tokens = lexer::with_comments(&statement.sql, Syntax::BACKTICKS);
        if tokens.any(|token| token.text.to_lowercase().contains("alter table")) {
            return Some(
                "gh-ost would take \"alter table\" in a comment or default for the statement",
            );
        }
        None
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
        if column.auto_increment {
            return Some(NUMBERS);
        }
        // A default depends on the zone if it converts between an instant and a local time.
        let is_instant = matches!(column.ty, ColumnType::Timestamp(_));
        let follows_zone = match &column.default {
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
        // The conversions for which gh-ost is known to write the same values as the server.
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
        if self.may_be_gh_ost() && !(is_known && keeps_bytes) {
            return Some("gh-ost may convert a concurrent write otherwise than the server does");
        }
        None
    }
}

/// Whether a column is a required `timestamp` without a default.
fn is_bare_timestamp(column: &Column) -> bool {
    matches!(column.ty, ColumnType::Timestamp(_)) && !column.nullable && column.default.is_none()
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
    for column in table.columns.iter().filter(|column| column.generated.is_none()) {
        let check = table.checks.iter().find(|check| check.column.as_ref() == Some(&column.name));
        let text = sql::column(column, check, server);
        let mut words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        if column.name.contains('`') || words.any(|word| word.eq_ignore_ascii_case("generated")) {
            return Some(&column.name);
        }
    }
    None
}

/// Whether the server shows `?` or raw bytes in a column's definition, from which the tools work.
fn is_shown_wrongly(column: &Column) -> bool {
    let has_emoji = |text: &String| text.chars().any(|letter| letter > '\u{ffff}');
    let in_labels = match &column.ty {
        ColumnType::Enum(labels) | ColumnType::Set(labels) => labels.iter().any(has_emoji),
        _ => false,
    };
    let in_default = match &column.default {
        Some(DefaultValue::Literal(text) | DefaultValue::Expression(text)) => has_emoji(text),
        Some(DefaultValue::Bytes(bytes)) => !bytes.is_ascii(),
        _ => false,
    };
    in_labels || in_default
}

/// Whether the server may show an expression of the table in another charset than UTF-8.
fn has_foreign_text(table: &Table) -> bool {
    let generated =
        table.columns.iter().filter_map(|column| Some(&column.generated.as_ref()?.expression));
    let mut expressions = table.checks.iter().map(|check| &check.expression).chain(generated);
    let mut charsets = table.columns.iter().filter_map(|column| column.charset.as_ref());
    expressions.any(|sql| !sql.is_ascii()) && charsets.any(|name| !name.starts_with("utf8"))
}
