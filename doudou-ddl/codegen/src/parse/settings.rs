//! Parses the attributes of a struct.

use doudou_build::syntax::{ModuleId, docs};
use doudou_model::declared::{Check, Exclusion, IndexKind, Table};
use doudou_model::lexer::{self, Syntax};
use syn::ItemStruct;

use super::index::{self, IndexSyntax};
use super::problem::{Problem, SourceSpan};
use super::reference::{self, ReferenceSyntax};
use super::registry::{Target, attribute_items, unknown_option};
use super::spans::Spans;
use super::syntax::{Item, Value, extent, items, items_of};

/// The `#[dd(…)]` attributes of a struct.
#[derive(Debug)]
pub(super) struct Settings {
    /// The properties that name no column and no other table. Names lack their prefix.
    pub(super) table: Table,
    pub(super) spans: Spans,
    pub(super) name: Option<String>,
    pub(super) primary_key: Option<IndexSyntax>,
    pub(super) indexes: Vec<IndexSyntax>,
    pub(super) foreign_keys: Vec<ReferenceSyntax>,
    /// The source of each of `table.checks`.
    pub(super) checks: Vec<Spans>,
    /// The parent, and the values that the partition holds.
    pub(super) partition_of: Option<(reference::Target, String)>,
    pub(super) inherits: Vec<reference::Target>,
    /// Whether the struct is only embedded and has no table.
    pub(super) skip: bool,
    pub(super) is_shared: bool,
}

impl Settings {
    pub(super) fn read(module: ModuleId, item: &ItemStruct, problems: &mut Vec<Problem>) -> Self {
        let mut settings = Self {
            table: Table { comment: docs(&item.attrs), ..Table::default() },
            spans: Spans::new(SourceSpan::new(module, item.ident.span())),
            name: None,
            primary_key: None,
            indexes: Vec::new(),
            foreign_keys: Vec::new(),
            checks: Vec::new(),
            partition_of: None,
            inherits: Vec::new(),
            skip: false,
            is_shared: false,
        };

        let items = attribute_items(module, &item.attrs, Target::Struct, problems);
        if let Some(skip) = items.iter().find(|item| item.name == "skip") {
            settings.skip = skip.flag(problems);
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

        for item in &items {
            settings.read_item(item, problems);
        }
        settings
    }

    /// Applies one argument of `#[dd(…)]` to the table.
    fn read_item(&mut self, item: &Item, problems: &mut Vec<Problem>) {
        if let Some(kind) = index::kind(&item.name) {
            let Some(read) = IndexSyntax::on_struct(item, kind, problems) else { return };
            match (kind, &self.primary_key) {
                (IndexKind::Primary, Some(first)) => problems.push(
                    Problem::error(read.spans.whole, "a table can have only one primary key")
                        .also(first.spans.whole, "the first"),
                ),
                (IndexKind::Primary, None) => self.primary_key = Some(read),
                _ => self.indexes.push(read),
            }
            return;
        }

        let table = &mut self.table;
        self.spans.record(item);
        match &*item.name {
            "name" => self.name = item.string(problems),
            "schema" => table.namespace = item.string(problems),
            "rename_from" => {
                (table.renamed_from, table.earlier_names) = item.first_and_rest(problems);
            }
            "comment" => table.comment = item.string(problems).unwrap_or_default(),
            "engine" => table.engine = item.string(problems),
            "charset" => table.charset = item.string(problems),
            "collation" => table.collation = item.string(problems),
            "row_format" => table.row_format = item.string(problems),
            "options" => table.options = table_options(item, problems),
            "view" => table.is_view = item.flag(problems),
            "shared" => self.is_shared = item.flag(problems),
            "unlogged" => table.is_unlogged = item.flag(problems),
            "partition_by" => table.partition_by = item.string(problems),
            "partition_of" => self.partition_of = partition_of(item, problems),
            "inherits" => {
                for piece in item.list("Parent", problems) {
                    self.inherits.extend(parent(item, &piece, problems));
                }
            }
            "exclude" => table.exclusions.extend(exclusion(item, problems)),
            "foreign_key" => self.foreign_keys.extend(ReferenceSyntax::foreign_key(item, problems)),
            "check" => {
                let Some((check, spans)) = check(item, problems) else { return };
                table.checks.push(check);
                self.checks.push(spans);
            }
            _ => {}
        }
    }
}

/// Returns the options in the brackets of an item.
fn options(item: &Item, problems: &mut Vec<Problem>) -> Vec<Item> {
    match &item.value {
        Value::List(group) => items(item.place.module, group.stream(), problems),
        _ => Vec::new(),
    }
}

/// Parses `check(name = "x", expr = "a < b", not_enforced)` or `check = "a < b"`.
fn check(item: &Item, problems: &mut Vec<Problem>) -> Option<(Check, Spans)> {
    let mut check = Check::default();
    let mut spans = Spans::new(item.place);
    let mut sql = None;
    if let Value::Assigned(_) = &item.value {
        sql = Some(item.text(problems)?);
    }
    for option in options(item, problems) {
        match &*option.name {
            "name" => check.name = option.string(problems),
            "expr" => sql = Some(option.text(problems)?),
            "not_enforced" => check.not_enforced = option.flag(problems),
            "not_valid" => check.not_valid = option.flag(problems),
            "no_inherit" => check.no_inherit = option.flag(problems),
            _ => unknown_option(&item.name, &option, &[], problems),
        }
    }
    let Some(sql) = sql else {
        item.refuse("has no condition", "write `check(name = \"x\", expr = \"a > 0\")`", problems);
        return None;
    };
    spans.set("expr", sql.place);
    Some((Check { expression: sql.value, ..check }, spans))
}

/// Parses `exclude(name = "x", sql = "USING gist (…)")`.
fn exclusion(item: &Item, problems: &mut Vec<Problem>) -> Option<Exclusion> {
    let mut name = None;
    let mut definition = None;
    for option in options(item, problems) {
        match &*option.name {
            "name" => name = Some(option.string(problems)?),
            "sql" => definition = Some(option.string(problems)?),
            _ => unknown_option(&item.name, &option, &[], problems),
        }
    }
    if name.is_none() || definition.is_none() {
        let help =
            "write `exclude(name = \"x\", sql = \"USING gist (room WITH =, days WITH &&)\")`";
        item.refuse("needs `name` and `sql`", help, problems);
    }
    Some(Exclusion { name: name?, definition: definition? })
}

/// Parses `partition_of(Parent, values = "FROM (1) TO (10)")`.
fn partition_of(item: &Item, problems: &mut Vec<Problem>) -> Option<(reference::Target, String)> {
    const EXAMPLE: &str = "Parent, values = \"FROM (1) TO (10)\"";
    let problems_before = problems.len();
    let mut pieces = item.list(EXAMPLE, problems).into_iter();
    let parent = pieces.next().and_then(|piece| parent(item, &piece, problems));
    let mut values = None;
    for option in items_of(item.place.module, pieces.collect(), problems) {
        match &*option.name {
            "values" => values = option.string(problems),
            _ => option.refuse("is unknown here", "`partition_of` takes only `values`", problems),
        }
    }

    // An earlier error already explains why the values are missing.
    if values.is_none() && problems.len() == problems_before {
        let help = format!("write `partition_of({EXAMPLE})`, or `values = \"DEFAULT\"`");
        item.refuse("needs a parent and `values`", &help, problems);
    }
    parent.zip(values)
}

/// Parses the struct path or the quoted name of a parent table.
fn parent(
    item: &Item,
    piece: &[proc_macro2::TokenTree],
    problems: &mut Vec<Problem>,
) -> Option<reference::Target> {
    let target = reference::target(item.place.module, piece);
    if target.is_none() {
        let place = extent(item.place.module, piece, item.place);
        problems.push(
            Problem::error(place, "expected a table")
                .help("name its struct, or write its name in quotes"),
        );
    }
    target
}

/// Reads `options = "…"`, and warns about the start of a counter, which no migration sets.
fn table_options(item: &Item, problems: &mut Vec<Problem>) -> Option<String> {
    let sql = item.string(problems)?;
    if lexer::code(&sql, Syntax::BACKTICKS).any(|token| token.is("AUTO_INCREMENT")) {
        problems.push(
            Problem::warning(item.place, "`AUTO_INCREMENT` in `options` has no effect")
                .help("remove it, and run `ALTER TABLE … AUTO_INCREMENT = …` once"),
        );
    }
    Some(sql)
}
