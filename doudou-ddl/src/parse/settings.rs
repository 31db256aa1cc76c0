//! Parses the attributes of a struct.

use doudou_build::syntax::{ModuleId, docs};
use syn::ItemStruct;

use super::index::{self, IndexSyntax};
use super::problem::{Declared, Problem, SourceSpan};
use super::reference::ReferenceSyntax;
use super::registry::{Target, attribute_items, unknown_option};
use super::sql;
use super::syntax::{Item, Value, items};
use crate::model::{Check, TableOptions};

/// The `#[dd(…)]` attributes of a struct.
#[derive(Debug, Default)]
pub(super) struct Settings {
    pub(super) name: Option<Declared<String>>,
    pub(super) rename_from: Option<Declared<String>>,
    pub(super) options: TableOptions,
    pub(super) comment: Option<SourceSpan>,
    pub(super) partitioning: Option<String>,
    pub(super) primary_key: Option<IndexSyntax>,
    pub(super) indexes: Vec<IndexSyntax>,
    pub(super) foreign_keys: Vec<ReferenceSyntax>,
    pub(super) checks: Vec<Declared<Check>>,
    /// Whether the struct is only embedded and has no table.
    pub(super) skip: bool,
}

impl Settings {
    pub(super) fn read(module: ModuleId, item: &ItemStruct, problems: &mut Vec<Problem>) -> Self {
        let mut settings = Self::default();
        let items = attribute_items(module, &item.attrs, Target::Struct, problems);
        if let Some(skip) = items.iter().find(|item| item.name == "skip") {
            settings.skip = skip.flag(problems).is_some();
            if let Some(other) = items.iter().find(|item| item.name != "skip") {
                problems.push(
                    Problem::error(
                        other.place,
                        format!("`{}` is not a table, so this attribute has no effect", item.ident),
                    )
                    .also(skip.place, "no table of its own")
                    .help("move it to the structs that embed this one"),
                );
            }
            return settings;
        }
        // `options` is applied last, to detect conflicts with the other attributes.
        let (last, first): (Vec<_>, Vec<_>) = items.iter().partition(|item| item.name == "options");
        for item in first.into_iter().chain(last) {
            settings.read_item(item, problems);
        }
        if settings.comment.is_none() && settings.options.comment.is_empty() {
            settings.options.comment = docs(&item.attrs);
        }
        settings
    }

    fn read_item(&mut self, item: &Item, problems: &mut Vec<Problem>) {
        if let Some(kind) = index::kind(&item.name) {
            let Some(read) = IndexSyntax::on_struct(item, kind, problems) else { return };
            match (kind, &self.primary_key) {
                (crate::model::IndexKind::Primary, Some(first)) => problems.push(
                    Problem::error(read.place, "a table can have only one primary key")
                        .also(first.place, "the first"),
                ),
                (crate::model::IndexKind::Primary, None) => self.primary_key = Some(read),
                _ => self.indexes.push(read),
            }
            return;
        }
        let text = |problems: &mut Vec<Problem>| item.text(problems).map(|declared| declared.value);
        match &*item.name {
            "name" => self.name = item.text(problems),
            "rename_from" => self.rename_from = item.text(problems),
            "comment" => {
                self.options.comment = text(problems).unwrap_or_default();
                self.comment = Some(item.value_place());
            }
            "engine" => self.options.engine = text(problems),
            "charset" => self.options.charset = text(problems),
            "collation" => self.options.collation = text(problems),
            "row_format" => {
                self.options.row_format = text(problems).map(|format| format.to_ascii_uppercase());
            }
            "options" => {
                let Some(declared) = item.text(problems) else { return };
                if let Some(options) = sql::options(&declared, problems) {
                    self.add_options(options, declared.place, problems);
                }
            }
            "partition_by" => {
                let declared = item.text(problems);
                self.partitioning =
                    declared.and_then(|declared| sql::partitioning(&declared, problems));
            }
            "foreign_key" => self.foreign_keys.extend(ReferenceSyntax::foreign_key(item, problems)),
            "check" => self.checks.extend(check(item, problems)),
            _ => {}
        }
    }

    /// Applies `options`. An option that another attribute already sets is an error.
    fn add_options(&mut self, read: TableOptions, place: SourceSpan, problems: &mut Vec<Problem>) {
        let own = &mut self.options;
        for (name, mine, theirs) in [
            ("engine", &mut own.engine, read.engine),
            ("charset", &mut own.charset, read.charset),
            ("collation", &mut own.collation, read.collation),
            ("row_format", &mut own.row_format, read.row_format),
        ] {
            if theirs.is_some() && mine.is_some() {
                problems.push(
                    Problem::error(place, format!("`options` and `{name}` set the same option"))
                        .help("keep one of the two"),
                );
            }
            *mine = mine.take().or(theirs);
        }
        if !read.comment.is_empty() {
            own.comment = read.comment;
            self.comment = Some(place);
        }
        own.more = read.more;
    }
}

/// Parses `check(name = "x", expr = "a < b", not_enforced)` or `check = "a < b"`.
fn check(item: &Item, problems: &mut Vec<Problem>) -> Option<Declared<Check>> {
    let mut check = Check { name: None, expression: String::new(), enforced: true, column: None };
    if let Value::Assigned(_) = &item.value {
        let declared = item.text(problems)?;
        check.expression = sql::expression(&declared, problems)?;
        return Some(Declared { value: check, place: item.place });
    }
    let mut declared = None;
    if let Value::List(group) = &item.value {
        for option in items(item.place.module, group.stream(), problems) {
            match &*option.name {
                "name" => check.name = option.text(problems).map(|declared| declared.value),
                "expr" => declared = Some(option.text(problems)?),
                "not_enforced" => check.enforced = option.flag(problems).is_none(),
                _ => unknown_option(&item.name, &option, &[], problems),
            }
        }
    }
    let Some(declared) = declared else {
        item.refuse("has no condition", "write `check(name = \"x\", expr = \"a > 0\")`", problems);
        return None;
    };
    check.expression = sql::expression(&declared, problems)?;
    Some(Declared { value: check, place: item.place })
}
