//! Parses the foreign key attributes `references`, `fk` and `foreign_key`.

use doudou_build::syntax::{ModuleId, ident_text};
use doudou_model::declared::{Action, ForeignKey};
use proc_macro2::TokenTree;

use super::index::defer;
use super::key_part;
use super::problem::{Declared, Problem, SourceSpan};
use super::registry::unknown_option;
use super::spans::Spans;
use super::syntax::{Item, Value, extent, items, items_of, split, text};

/// A foreign key declaration before its names are resolved.
#[derive(Debug, Clone)]
pub(super) struct ReferenceSyntax {
    /// The options, and the stated namespace of the parent.
    pub(super) key: ForeignKey,
    pub(super) spans: Spans,
    /// The referencing columns, by column or field name. Empty if the attribute is on a field.
    pub(super) columns: Vec<Declared<String>>,
    pub(super) target: Target,
    pub(super) references: Vec<Declared<String>>,
    pub(super) on_delete_sets: Vec<Declared<String>>,
}

/// A table that an attribute names.
#[derive(Debug, Clone)]
pub(super) enum Target {
    /// The path of the table's struct.
    Struct(Declared<Vec<String>>),
    /// The table name without prefix.
    Table(Declared<String>),
}

impl ReferenceSyntax {
    fn new(place: SourceSpan, target: Target) -> Self {
        let target_place = match &target {
            Target::Struct(path) => path.place,
            Target::Table(name) => name.place,
        };
        let mut spans = Spans::new(place);
        spans.set("references", target_place);
        Self {
            key: ForeignKey::default(),
            spans,
            columns: Vec::new(),
            target,
            references: Vec::new(),
            on_delete_sets: Vec::new(),
        }
    }

    /// Reads `references(Dept.id, on_delete = "cascade")`.
    pub(super) fn references(item: &Item, problems: &mut Vec<Problem>) -> Option<Self> {
        const HELP: &str = "write `references(Dept.id)` or `references(\"dept\".\"id\")`";
        let module = item.place.module;
        let Value::List(group) = &item.value else {
            item.refuse("takes a column in brackets", HELP, problems);
            return None;
        };
        let mut pieces = split(group.stream());
        if pieces.is_empty() {
            item.refuse("names no column", HELP, problems);
            return None;
        }
        let first = pieces.remove(0);
        let place = extent(module, &first, item.place);
        let Some((target, column)) = column_of(module, &first) else {
            let problem = Problem::error(place, "expected a table and its column");
            problems.push(problem.help(HELP));
            return None;
        };
        let mut reference = Self { references: vec![column], ..Self::new(place, target) };
        for option in items_of(module, pieces, problems) {
            reference.read_option(item, &option, problems);
        }
        Some(reference)
    }

    /// Reads `fk(table = "dept", column = "id", constraint = "x")`.
    pub(super) fn fk(item: &Item, problems: &mut Vec<Problem>) -> Option<Self> {
        const HELP: &str = "write `fk(table = \"dept\", column = \"id\")`";
        let Value::List(group) = &item.value else {
            item.refuse("takes its options in brackets", HELP, problems);
            return None;
        };

        // The other options can be applied only after the table is known.
        let mut table = None;
        let mut column = None;
        let mut rest = Vec::new();
        for option in items(item.place.module, group.stream(), problems) {
            match &*option.name {
                "table" => table = option.text(problems),
                "column" => column = option.text(problems),
                _ => rest.push(option),
            }
        }
        let Some(table) = table else {
            item.refuse("names no table", HELP, problems);
            return None;
        };

        let default_column = Declared { value: "id".to_owned(), place: table.place };
        let mut reference = Self::new(item.place, Target::Table(table));
        reference.references.push(column.unwrap_or(default_column));
        for option in rest {
            // Unlike the other two attributes, `fk` takes the key's name as `constraint`.
            match &*option.name {
                "constraint" => reference.read_name(&option, problems),
                "name" => unknown_option(&item.name, &option, &[], problems),
                _ => reference.read_option(item, &option, problems),
            }
        }
        Some(reference)
    }

    /// Reads `foreign_key(columns(a, b), references(Other(x, y)))`.
    pub(super) fn foreign_key(item: &Item, problems: &mut Vec<Problem>) -> Option<Self> {
        const HELP: &str = "write `foreign_key(columns(a, b), references(Other(x, y)))`";
        let module = item.place.module;
        let Value::List(group) = &item.value else {
            item.refuse("takes its options in brackets", HELP, problems);
            return None;
        };

        // The other options can be applied only after the target is known.
        let mut columns = Vec::new();
        let mut target = None;
        let mut rest = Vec::new();
        for option in items(module, group.stream(), problems) {
            match (&*option.name, &option.value) {
                ("columns", Value::List(group)) => {
                    columns = key_part::names_of(module, split(group.stream()), problems);
                }
                ("references", Value::List(group)) => {
                    let tokens: Vec<_> = group.stream().into_iter().collect();
                    target = table_of(module, tokens, problems);
                    if target.is_none() {
                        option.refuse("takes a table and its columns", HELP, problems);
                        return None;
                    }
                }
                _ => rest.push(option),
            }
        }

        let (target, references) = match target {
            Some(target_and_columns) if !columns.is_empty() => target_and_columns,
            _ => {
                let message = "a foreign key needs `columns` and `references`";
                problems.push(Problem::error(item.place, message).help(HELP));
                return None;
            }
        };
        let mut reference = Self { columns, references, ..Self::new(item.place, target) };
        for option in rest {
            reference.read_option(item, &option, problems);
        }
        Some(reference)
    }

    fn read_name(&mut self, option: &Item, problems: &mut Vec<Problem>) {
        let Some(name) = option.text(problems) else { return };
        self.key.is_named = true;
        self.key.name = name.value;
        self.spans.set("name", name.place);
    }

    fn read_option(&mut self, item: &Item, option: &Item, problems: &mut Vec<Problem>) {
        let key = &mut self.key;
        self.spans.record(option);
        match &*option.name {
            "name" => self.read_name(option, problems),
            "on_delete" => key.on_delete = action(option, problems),
            "on_delete_sets" => self.on_delete_sets = key_part::names(option, problems),
            "on_update" => key.on_update = action(option, problems),
            "database" | "schema" => key.parent.namespace = option.string(problems),
            "across_tenants" => _ = option.flag(problems),
            "match_full" => key.match_full = option.flag(problems),
            "deferrable" | "deferred" => defer(&mut key.deferral, option, problems),
            "not_valid" => key.not_valid = option.flag(problems),
            "not_enforced" => key.not_enforced = option.flag(problems),
            _ => unknown_option(&item.name, option, &[], problems),
        }
    }
}

/// Parses the referential action of `ON DELETE` or `ON UPDATE`.
fn action(option: &Item, problems: &mut Vec<Problem>) -> Option<Action> {
    let declared = option.text(problems)?;
    let words = declared.value.replace('_', " ").to_ascii_uppercase();
    let actions =
        [Action::Restrict, Action::NoAction, Action::Cascade, Action::SetNull, Action::SetDefault];
    let found = actions.into_iter().find(|action| action.as_sql() == words);
    if found.is_none() {
        problems.push(
            Problem::error(
                declared.place,
                format!("unknown foreign key action `{}`", declared.value),
            )
            .help("write one of `cascade`, `restrict`, `set null`, `no action`, `set default`"),
        );
    }
    found
}

/// Parses `Dept.id`, `super::Dept.id` or `"dept"."id"`.
fn column_of(module: ModuleId, piece: &[TokenTree]) -> Option<(Target, Declared<String>)> {
    let [table @ .., TokenTree::Punct(dot), column] = piece else { return None };
    if dot.as_char() != '.' {
        return None;
    }
    Some((target(module, table)?, name(module, column)?))
}

/// Parses `Other(x, y)` or `"other"("x", "y")`.
fn table_of(
    module: ModuleId,
    mut tokens: Vec<TokenTree>,
    problems: &mut Vec<Problem>,
) -> Option<(Target, Vec<Declared<String>>)> {
    let Some(TokenTree::Group(group)) = tokens.pop() else { return None };
    let columns = key_part::names_of(module, split(group.stream()), problems);
    if columns.is_empty() {
        return None;
    }
    Some((target(module, &tokens)?, columns))
}

/// Parses a struct path or a quoted table name.
pub(super) fn target(module: ModuleId, tokens: &[TokenTree]) -> Option<Target> {
    if let Some(declared) = text(module, tokens) {
        return Some(Target::Table(declared));
    }
    let place = SourceSpan::new(module, tokens.first()?.span());
    let mut path = Vec::new();
    for token in tokens {
        match token {
            TokenTree::Ident(segment) => path.push(ident_text(segment)),
            TokenTree::Punct(colon) if colon.as_char() == ':' => {}
            _ => return None,
        }
    }
    Some(Target::Struct(Declared { value: path, place: extent(module, tokens, place) }))
}

/// Parses a column name, with or without quotes.
fn name(module: ModuleId, token: &TokenTree) -> Option<Declared<String>> {
    match token {
        TokenTree::Ident(name) => {
            Some(Declared { value: ident_text(name), place: SourceSpan::new(module, name.span()) })
        }
        token => text(module, std::slice::from_ref(token)),
    }
}
