//! The unmanaged triggers, views, routines, policies and grants on a table.

use crate::declared::TableName;
use crate::declared::names::same_name;
use crate::plan::Error;
use crate::{Connection, Kind};

/// An object that uses a table.
#[derive(Debug, Clone)]
pub(super) struct Attachment {
    /// Its kind and name: ``the view `sales` ``.
    pub(super) title: String,
    pub(super) tie: Tie,
    /// Its code, or the name of the column that it is tied to.
    text: String,
}

/// The way in which an object uses a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tie {
    /// The database tracks its use of a column.
    Bound,
    /// It is a right on a column.
    Grant,
    /// It is a trigger that runs only if a statement sets a column.
    Event,
    /// It is a view that may take columns out of whole rows by their names.
    Row,
    /// Its code names the table.
    Code,
    /// It is a trigger that can change a row before ours see it.
    Earlier,
    /// It is a trigger that can change a row after ours have seen it.
    Later,
    /// It is a trigger that sees the stored row.
    After,
    /// It is a trigger that may run before or after ours, which update the stored row.
    Unordered,
}

/// Reads the objects that use a table, which is to be called `next_name`.
pub(super) async fn read(
    connection: &mut Connection,
    table: &TableName,
    next_name: &str,
) -> Result<Vec<Attachment>, Error> {
    let query = connection.dialect().attachments(table, next_name);
    let mut attachments = Vec::new();
    for row in connection.query(&format!("reading the objects that use `{table}`"), &query).await? {
        let [kind, name, tie, text] = std::array::from_fn(|at| row[at].clone().unwrap_or_default());
        let tie = match &*tie {
            // Code in another database must qualify the table's name.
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
        let is_own_view = kind == "view" && name == next_name;
        if !is_own_view && (tie != Tie::Code || names(&text, &table.name)) {
            let text = if tie == Tie::Code {
                without_other_columns(&kind, &text, &table.name)
            } else {
                text
            };
            attachments.push(Attachment { title: format!("the {kind} `{name}`"), tie, text });
        }
    }
    Ok(attachments)
}

/// Removes the columns that are known to belong to another table than `table`: the rows of another
/// table's trigger, and the qualified names in which MySQL stores a view.
fn without_other_columns(kind: &str, code: &str, table: &str) -> String {
    let lower = code.to_lowercase();
    let is_other = |qualifier: &str| match kind {
        "trigger" => same_name(qualifier, "new") || same_name(qualifier, "old"),
        "view" => {
            qualifier.len() > 2
                && qualifier.starts_with('`')
                && qualifier.ends_with('`')
                && !same_name(qualifier.trim_matches('`'), table)
                && code.starts_with("select ")
                && !lower.contains(&format!("`{table}` {qualifier}").to_lowercase())
                && !lower.contains(" partition (")
        }
        _ => false,
    };
    let is_part = |letter: char| is_letter(letter) || ".`".contains(letter);
    let pieces = code.split_inclusive(|letter| !is_part(letter));
    pieces
        .map(|piece| match piece.rsplit('.').nth(1).is_some_and(is_other) && !names(piece, table) {
            true => piece.trim_start_matches(is_part),
            false => piece,
        })
        .collect()
}

/// Whether the trigger with this definition runs when a statement sets a column.
pub(super) fn fires(name: &str, definition: &str, column: &str) -> bool {
    // A quoted name may have the words that are looked for.
    let rest = definition.split_once(name).filter(|(start, _)| {
        words(start).last().is_some_and(|word| same_name(word, "trigger")) && !names(start, "on")
    });
    let head =
        words(rest.map_or(definition, |(_, rest)| rest)).take_while(|word| !same_name(word, "on"));
    match &Vec::from_iter(head.skip_while(|word| !same_name(word, "update")))[..] {
        [] => false,
        [_, of, columns @ ..] if same_name(of, "of") => {
            words(column).all(|part| columns.iter().any(|word| same_name(word, part)))
        }
        _ => true,
    }
}

impl Attachment {
    pub(super) fn is_grant(&self) -> bool {
        self.title.starts_with("the grant ")
    }

    /// Whether its code has a text as a literal.
    pub(super) fn quotes(&self, text: &str) -> bool {
        let (code, text) = (self.text.to_lowercase(), text.to_lowercase());
        self.is_code()
            && (code.contains(&format!("'{text}'")) || code.contains(&format!("\"{text}\"")))
    }

    /// Whether its code names an index in a hint.
    pub(super) fn hints(&self, index: &str) -> bool {
        let code = self.compact();
        let mut lists = code.split("index(").skip(1).filter_map(|rest| rest.split(')').next());
        lists.any(|list| names(list, index))
    }

    /// Returns the columns that each of its inserts into a table names, or `None` for one that
    /// goes by their positions.
    pub(super) fn inserts(&self, table: &str) -> Vec<Option<Vec<&str>>> {
        let all = Vec::from_iter(words(&self.text));
        let is_any = |word: &str, list: &[&str]| list.iter().any(|other| same_name(word, other));
        // A schema may stand between `INTO` and the table.
        let is_target = |at: &usize| {
            let start = all[*at].as_ptr().addr() - self.text.as_ptr().addr();
            let is_qualified = self.text[..start].trim_end_matches(['`', '"']).ends_with('.');
            let mut before = all[..*at - usize::from(is_qualified)].iter().rev();
            let verb =
                before.find(|word| !is_any(word, &["into", "low_priority", "high_priority"]));
            // `replace(item.name, …)` is a function.
            same_name(all[*at], table)
                && !self.text[..start].trim_end_matches(['`', '"', ' ']).ends_with('(')
                && verb.is_some_and(|verb| is_any(verb, &["insert", "ignore", "replace"]))
        };
        let columns = |at: usize| {
            let end = all[at].as_ptr().addr() - self.text.as_ptr().addr() + all[at].len();
            let has_list =
                self.text[end..].trim_start_matches(['`', '"']).trim_start().starts_with('(');
            let list = all[at + 1..].iter().copied().take_while(|word| {
                !is_any(word, &["values", "select"]) && (has_list || !same_name(word, "value"))
            });
            Some(Vec::from_iter(list)).filter(|list| !list.is_empty())
        };
        (1..all.len()).filter(is_target).map(columns).collect()
    }

    /// Whether it inserts whole rows of a table into another one.
    pub(super) fn copies_rows(&self, table: &str) -> bool {
        let code = self.text.to_lowercase().replace(['`', '"'], "");
        let copies = |statement: &str| {
            // Only the outermost list of values counts.
            let (head, rest) = statement.split_once("into")?.1.split_once("select")?;
            let (list, source) = rest.split_once("from")?;
            let source =
                source.trim_start().split(|letter| !is_letter(letter) && letter != '.').next()?;
            Some(
                !head.contains("exists")
                    && list.split(',').any(|item| item.trim().ends_with('*'))
                    && same_name(source.rsplit('.').next()?, table),
            )
        };
        self.counts_columns() || code.split(';').any(|statement| copies(statement) == Some(true))
    }

    /// Whether only its text shows which columns it uses.
    pub(super) fn is_code(&self) -> bool {
        !matches!(self.tie, Tie::Bound | Tie::Grant | Tie::Event)
    }

    pub(super) fn uses(&self, column: &str) -> bool {
        if self.tie == Tie::Row {
            self.hides(column)
        } else if self.is_code() {
            names(&self.text, column)
        } else {
            same_name(&self.text, column)
        }
    }

    /// Whether it takes a column out of whole rows, as in `to_jsonb(item) - 'password'`. It would
    /// show the values under their new name.
    fn hides(&self, column: &str) -> bool {
        let code = self.compact();
        let takes_list = code.contains("-array[") || code.contains("-'{");
        code.contains(&format!("-'{}'", column.to_lowercase()))
            || takes_list && names(&self.text, column)
    }

    /// Whether it is a trigger that passes on all columns by their position, and so fails with a new one.
    pub(super) fn counts_columns(&self) -> bool {
        let code = self.compact().replace("old.*", "new.*");
        matches!(self.tie, Tie::Earlier | Tie::Later | Tie::After)
            && ["selectnew.*", "values(new.*", ",new.*"].iter().any(|form| code.contains(form))
    }

    /// Returns its code in lower case, without spaces.
    fn compact(&self) -> String {
        self.text.to_lowercase().split_whitespace().collect()
    }

    /// Whether the database adapts it to a rename.
    pub(super) fn follows_renames(&self, kind: Kind) -> bool {
        match self.tie {
            Tie::Grant => kind.renames_in_grants(),
            _ => !self.is_code() || kind.renames_in_code(),
        }
    }

    /// Whether it would miss, undo or reveal a value that our trigger gives a column.
    pub(super) fn competes_for(&self, column: &str) -> bool {
        matches!(self.tie, Tie::Event | Tie::Earlier | Tie::Later | Tie::Unordered)
            && self.uses(column)
            || self.hides(column)
    }

    /// Whether it is a trigger that would take the update by one of ours for a request's.
    pub(super) fn sees_our_updates(&self) -> bool {
        let head = words(&self.text).take_while(|word| !same_name(word, "on"));
        self.tie == Tie::Unordered && head.last().is_some_and(|event| same_name(event, "update"))
    }
}

fn is_letter(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|letter| !is_letter(letter)).filter(|word| !word.is_empty())
}

/// Whether code has a name, other than as an alias. Literals count, because code may run them.
fn names(code: &str, name: &str) -> bool {
    if !name.chars().all(is_letter) {
        return code.contains(name);
    }
    let previous = std::iter::once("").chain(words(code));
    previous
        .zip(words(code))
        .any(|(previous, word)| same_name(word, name) && !same_name(previous, "as"))
}

/// Whether code names a table together with its database.
fn qualifies(code: &str, database: &str, table: &str) -> bool {
    let spaced = |text: &str| format!(" {} ", Vec::from_iter(words(text)).join(" ").to_lowercase());
    spaced(code).contains(&spaced(&format!("{database}.{table}")))
}
