//! Reads the unmanaged objects that depend on a table: the triggers, views, routines, policies and
//! grants that doudou didn't create.

use crate::declared::TableName;
use crate::declared::names::same_name;
use crate::plan::Error;
use crate::release::model::expression::copies_rows;
use crate::{Connection, Kind};

/// An unmanaged trigger, view, routine, policy or grant that depends on a table.
#[derive(Debug, Clone)]
pub(crate) struct UnmanagedObject {
    /// The object's kind and name, for messages: ``the view `sales` ``.
    pub(crate) title: String,
    pub(crate) tie: Tie,
    /// Whether the object is a privilege, on a column or on the whole table.
    pub(crate) is_grant: bool,
    /// The object's SQL source or, if it depends on one particular column, that column's name.
    text: String,
}

/// The way in which an unmanaged object depends on a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tie {
    /// The database itself tracks the object's dependency on a column.
    Bound,
    /// The object is a privilege granted on a column.
    Grant,
    /// The object is a trigger that fires only if a statement sets a particular column.
    Event,
    /// The object is a view that uses whole rows, and may remove columns from them by name.
    Row,
    /// The object's SQL source contains the table's name.
    Code,
    /// The object is a trigger that runs before doudou's triggers, and can change the row that they
    /// see.
    Earlier,
    /// The object is a trigger that runs after doudou's triggers, and can still change the row.
    Later,
    /// The object is a trigger that runs after the row is stored, and sees its final values.
    After,
    /// The object is a trigger whose order relative to doudou's triggers is undefined. On such a
    /// database, doudou's triggers work by updating the row after it is stored.
    Unordered,
}

/// Reads the unmanaged objects that depend on `table`. `next_name` is the table's name after a
/// pending rename; a view with that name is doudou's own, and is left out.
pub(crate) async fn read(
    connection: &mut Connection,
    table: &TableName,
    next_name: &str,
) -> Result<Vec<UnmanagedObject>, Error> {
    let query = connection.dialect().unmanaged_objects(table, next_name);
    let naming = connection.naming();
    let mut unmanaged_objects = Vec::new();
    for row in connection.query(&format!("reading the objects that use `{table}`"), &query).await? {
        let [kind, name, tie, text] = std::array::from_fn(|at| row[at].clone().unwrap_or_default());
        let tie = match &*tie {
            // SQL in another database can refer to this table only as `database.table`, so skip
            // objects whose source lacks that form.
            "elsewhere" if !qualifies(&text, connection.database(), &table.name) => continue,
            "bound" => Tie::Bound,
            "row" => Tie::Row,
            "grant" => Tie::Grant,
            "event" => Tie::Event,
            "earlier" => Tie::Earlier,
            "later" => Tie::Later,
            "after" => Tie::After,
            "unordered" => Tie::Unordered,
            _ => Tie::Code,
        };

        let is_own_view =
            kind == "view" && naming.key_in(None, &name) == naming.key_in(None, next_name);
        let is_unrelated_code = tie == Tie::Code && !names(&text, &table.name);
        if is_own_view || is_unrelated_code {
            continue;
        }

        let text =
            if tie == Tie::Code { without_other_columns(&kind, &text, &table.name) } else { text };
        unmanaged_objects.push(UnmanagedObject {
            title: format!("the {kind} `{name}`"),
            tie,
            is_grant: kind == "grant",
            text,
        });
    }
    Ok(unmanaged_objects)
}

/// Removes from an object's SQL the column references that are known not to belong to `table`.
///
/// These are `NEW.x` and `OLD.x` in another table's trigger, and columns qualified with another
/// table in a view as MySQL stores it.
fn without_other_columns(kind: &str, code: &str, table: &str) -> String {
    let lower_code = code.to_lowercase();
    let is_in_path = |letter: char| is_letter(letter) || ".`".contains(letter);

    // Each piece is a path such as `shop.book.price`, with the character that ends it.
    let mut kept = String::new();
    for piece in code.split_inclusive(|letter| !is_in_path(letter)) {
        let is_of_other_table = match (kind, piece.rsplit('.').nth(1)) {
            ("trigger", Some(qualifier)) => {
                same_name(qualifier, "new") || same_name(qualifier, "old")
            }
            // Only in the form that MySQL stores is a qualifier known to be a table or an alias.
            ("view", Some(qualifier)) => {
                code.starts_with("select ") && is_other_table(qualifier, table, &lower_code)
            }
            _ => false,
        };
        if is_of_other_table && !names(piece, table) {
            kept.push_str(piece.trim_start_matches(is_in_path));
        } else {
            kept.push_str(piece);
        }
    }
    kept
}

/// Whether a qualifier in a view is known to be neither `table` nor an alias of it. `lower_code` is
/// the view's SQL as MySQL stores it, in lower case.
fn is_other_table(qualifier: &str, table: &str, lower_code: &str) -> bool {
    let is_quoted = qualifier.len() > 2 && qualifier.starts_with('`') && qualifier.ends_with('`');
    if !is_quoted || same_name(qualifier.trim_matches('`'), table) {
        return false;
    }
    // An alias follows its table directly, unless a list of partitions stands between them.
    let is_alias = lower_code.contains(&format!("`{table}` {qualifier}").to_lowercase());
    !is_alias && !lower_code.contains(" partition (")
}

/// Whether an `UPDATE` that sets `column` fires the trigger with this definition.
pub(crate) fn fires(name: &str, definition: &str, column: &str) -> bool {
    // Start parsing after the trigger's name, because a quoted name may contain `UPDATE` or `ON`.
    let mut rest = definition;
    if let Some((before_name, after_name)) = definition.split_once(name)
        && words(before_name).last().is_some_and(|word| same_name(word, "trigger"))
        && !names(before_name, "on")
    {
        rest = after_name;
    }

    // The events stand before `ON`, as in `AFTER UPDATE OF price, title ON book`.
    let events = words(rest).take_while(|word| !same_name(word, "on"));
    let from_update: Vec<_> = events.skip_while(|word| !same_name(word, "update")).collect();
    match &from_update[..] {
        [] => false,
        // A quoted column name may consist of several words.
        [_, of, columns @ ..] if same_name(of, "of") => {
            words(column).all(|part| columns.iter().any(|word| same_name(word, part)))
        }
        _ => true,
    }
}

impl UnmanagedObject {
    /// Whether the object's SQL contains `text` as a quoted string, ignoring case.
    pub(crate) fn quotes(&self, text: &str) -> bool {
        let code = self.text.to_lowercase();
        let text = text.to_lowercase();
        self.is_code()
            && (code.contains(&format!("'{text}'")) || code.contains(&format!("\"{text}\"")))
    }

    /// Whether the object's SQL names `index` in an index hint, such as `FORCE INDEX (…)`.
    pub(crate) fn hints(&self, index: &str) -> bool {
        let code = self.compact();
        let mut lists = code.split("index(").skip(1).filter_map(|rest| rest.split(')').next());
        lists.any(|list| names(list, index))
    }

    /// Returns the column list of each `INSERT` into `table` in the object's SQL. An entry is
    /// `None` for an insert without a column list, which relies on the order of the columns.
    pub(crate) fn inserts(&self, table: &str) -> Vec<Option<Vec<&str>>> {
        let all_words: Vec<&str> = words(&self.text).collect();
        let mut lists = Vec::new();
        for (at, &word) in all_words.iter().enumerate().skip(1) {
            if !same_name(word, table) {
                continue;
            }
            // The word is a slice of the text, so its address gives its position there.
            let start = word.as_ptr().addr() - self.text.as_ptr().addr();
            if precedes_insert_target(&self.text[..start], &all_words[..at]) {
                let text_after = &self.text[start + word.len()..];
                lists.push(inserted_columns(text_after, &all_words[at + 1..]));
            }
        }
        lists
    }

    /// Whether the object copies whole rows of `table` into another table, as `INSERT … SELECT *`
    /// does.
    pub(crate) fn copies_rows(&self, table: &str) -> bool {
        self.counts_columns() || copies_rows(&self.text, table)
    }

    /// Whether the columns that the object uses can be found only by searching its SQL text.
    pub(crate) fn is_code(&self) -> bool {
        !matches!(self.tie, Tie::Bound | Tie::Grant | Tie::Event)
    }

    /// Whether the object depends on the name of a column.
    pub(crate) fn uses(&self, column: &str) -> bool {
        if self.tie == Tie::Row {
            self.hides(column)
        } else if self.is_code() {
            names(&self.text, column)
        } else {
            same_name(&self.text, column)
        }
    }

    /// Whether the object removes `column` from whole rows by name, as in
    /// `to_jsonb(item) - 'password'`. After a rename, it would expose the values under the new
    /// name.
    fn hides(&self, column: &str) -> bool {
        let code = self.compact();
        let takes_list = code.contains("-array[") || code.contains("-'{");
        code.contains(&format!("-'{}'", column.to_lowercase()))
            || takes_list && names(&self.text, column)
    }

    /// Whether the object is a trigger that passes on all columns by position (`NEW.*` or `OLD.*`),
    /// and so fails once the table has another column.
    pub(crate) fn counts_columns(&self) -> bool {
        let code = self.compact().replace("old.*", "new.*");
        matches!(self.tie, Tie::Earlier | Tie::Later | Tie::After)
            && ["selectnew.*", "values(new.*", ",new.*"].iter().any(|form| code.contains(form))
    }

    /// Returns the object's SQL in lower case, without whitespace.
    fn compact(&self) -> String {
        self.text.to_lowercase().split_whitespace().collect()
    }

    /// Whether the database updates the object automatically when a name that it uses is renamed.
    pub(crate) fn follows_renames(&self, kind: Kind) -> bool {
        match self.tie {
            Tie::Grant => kind.renames_in_grants(),
            _ => !self.is_code() || kind.renames_in_code(),
        }
    }

    /// Whether the object conflicts with a doudou trigger that writes `column`: it would miss the
    /// written value, overwrite it, or expose a value that it is meant to hide.
    pub(crate) fn competes_for(&self, column: &str) -> bool {
        matches!(self.tie, Tie::Event | Tie::Earlier | Tie::Later | Tie::Unordered)
            && self.uses(column)
            || self.hides(column)
    }

    /// Whether the object is an update trigger that the `UPDATE` inside a doudou trigger would
    /// fire, as if the application had updated the row.
    pub(crate) fn sees_our_updates(&self) -> bool {
        let head = words(&self.text).take_while(|word| !same_name(word, "on"));
        self.tie == Tie::Unordered && head.last().is_some_and(|event| same_name(event, "update"))
    }
}

/// Whether the name that follows `text` is the table of an `INSERT` or a `REPLACE`. `words` are the
/// words of that text, and there is at least one.
fn precedes_insert_target(text: &str, words: &[&str]) -> bool {
    // A name directly after `(` is an argument of the function `replace(item.name, …)`, and not the
    // target of a `REPLACE` statement.
    if text.trim_end_matches(['`', '"', ' ']).ends_with('(') {
        return false;
    }

    // The table's name may be qualified, as in `INTO schema.table`, so skip the schema's name.
    let is_qualified = text.trim_end_matches(['`', '"']).ends_with('.');
    let words = if is_qualified { &words[..words.len() - 1] } else { words };
    let verb =
        words.iter().rfind(|word| !is_any_of(word, &["into", "low_priority", "high_priority"]));
    verb.is_some_and(|verb| is_any_of(verb, &["insert", "ignore", "replace"]))
}

/// Returns the columns that an `INSERT` lists, or `None` if it has no list. `text` is the SQL after
/// the name of its table, and `words` are the words of that text.
fn inserted_columns<'a>(text: &str, words: &[&'a str]) -> Option<Vec<&'a str>> {
    let has_list = text.trim_start_matches(['`', '"']).trim_start().starts_with('(');
    let mut columns = Vec::new();
    for &word in words {
        // `VALUE` is a synonym of `VALUES`, but in a list it may be the name of a column.
        if is_any_of(word, &["values", "select"]) || !has_list && same_name(word, "value") {
            break;
        }
        columns.push(word);
    }
    if columns.is_empty() { None } else { Some(columns) }
}

fn is_any_of(word: &str, keywords: &[&str]) -> bool {
    keywords.iter().any(|keyword| same_name(word, keyword))
}

fn is_letter(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|letter| !is_letter(letter)).filter(|word| !word.is_empty())
}

/// Whether SQL contains `name` as a word, other than as an alias after `AS`. String literals are
/// searched too, because they may be run as dynamic SQL.
fn names(code: &str, name: &str) -> bool {
    if !name.chars().all(is_letter) {
        return code.contains(name);
    }
    let previous = std::iter::once("").chain(words(code));
    previous
        .zip(words(code))
        .any(|(previous, word)| same_name(word, name) && !same_name(previous, "as"))
}

/// Whether SQL contains the qualified name `database.table`.
fn qualifies(code: &str, database: &str, table: &str) -> bool {
    let spaced =
        |text: &str| format!(" {} ", words(text).collect::<Vec<_>>().join(" ").to_lowercase());
    spaced(code).contains(&spaced(&format!("{database}.{table}")))
}
