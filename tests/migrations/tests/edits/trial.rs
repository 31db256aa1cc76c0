//! A sequence of random edits of one project.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use super::costs::{self, storage};
use super::engine::Engine;
use super::guesses::all_are_named;
use super::project::{Project, Values, is_postponed};
use super::unmanaged::{drop_trigger, trigger};
use crate::cli::Run;

pub(super) const CATALOG: &str = include_str!("catalog.txt");

pub(super) const ROOT: &str = "mod item;
pub use item::Item;

use doudou_rt::Table;

#[derive(Table)]
pub struct Shelf {
    #[dd(pk)]
    pub id: i32,
    #[dd(embed)]
    pub base: Base,
}

DERIVES
#[derive(Table)]
#[dd(skip)]
pub struct Base {
    pub version: i32,
}

DERIVES
#[derive(Table)]
#[dd(skip)]
#[sqlx(transparent)]
pub struct Count {
    pub value: i32,
}

DERIVES
pub enum Mood {
    DEFAULT
    Calm,
    Glad,
}
";

const ITEM: &str = "use doudou_rt::Table;

use super::*;

DERIVES
#[derive(Table)]
pub struct Item {
    #[dd(pk)]
    pub id: i32,
    // Kept by hand.
    #[dd(index)]
    pub title: String, // as printed
    #[dd(embed)]
    pub base: Base,
    pub mood: Mood,
}
";

const DERIVES: [&str; 3] = [
    "#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize)]",
    "#[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize)]",
    "#[cfg_attr(all(), derive(serde::Serialize, Hash))]",
];

const ROWS: &str = "INSERT INTO north_shelf VALUES (1, 10), (2, 20);
    INSERT INTO north_item VALUES (1, 'Emma', 1, 'Calm'), (2, '12', 2, 'Glad');
    CREATE TABLE fired (n int)";

pub(super) const HEAD: &str = "pub struct Item {";

/// The broken promise.
type Outcome<T = ()> = Result<T, String>;

fn ensure(holds: bool, promise: &str) -> Outcome {
    if holds { Ok(()) } else { Err(promise.to_owned()) }
}

pub(super) struct Trial {
    pub(super) project: Project,
    /// The numbers of edits that were synced from the tables and from the structs.
    pub(super) synced: [usize; 2],
    seed: usize,
    draws: usize,
}

impl Trial {
    pub(super) async fn new(mut project: Project, seed: usize) -> Self {
        let derives = DERIVES[seed % DERIVES.len()];
        let default = if derives.contains("Default") { "#[default]" } else { "" };
        project.write("mod.rs", &ROOT.replace("DERIVES", derives).replace("DEFAULT", default));
        project.write("item.rs", &ITEM.replace("DERIVES", derives));
        project.run("sync").ended(0);
        project.sql(ROWS).await.unwrap();
        Self { project, synced: [0; 2], seed, draws: 0 }
    }

    pub(super) fn below(&mut self, end: usize) -> usize {
        self.draws += 1;
        let mut hasher = DefaultHasher::new();
        (self.seed, self.draws).hash(&mut hasher);
        usize::try_from(hasher.finish() % end as u64).unwrap()
    }

    /// Returns a new name of letters, which is the same for a struct and its table.
    fn name(&mut self) -> String {
        self.draws += 1;
        let letters = self.draws.to_string().into_bytes().into_iter();
        "xq".chars().chain(letters.map(|digit| char::from(digit - b'0' + b'a'))).collect()
    }

    /// Returns the entries of a section for this database: all, or `count` random ones.
    pub(super) fn entries(&mut self, section: &str, count: Option<usize>) -> Vec<String> {
        let lines = CATALOG.split_once(&format!("[{section}]\n")).unwrap().1.lines();
        let mut all: Vec<_> = (lines.map_while(|line| line.split_once(' ')))
            .filter(|(letters, _)| self.project.engine.is_listed_in(letters))
            .map(|(_, entry)| entry)
            .collect();
        if let Some(count) = count {
            all = (0..count).map(|_| all[self.below(all.len())]).collect();
        }
        let named = |entry: &str| {
            let name = self.name();
            entry.replace('$', &name).replace('@', &name.replace('x', "X"))
        };
        all.into_iter().map(named).collect()
    }

    async fn column(&mut self) -> String {
        let columns = self.project.values().await.into_keys();
        let mut columns: Vec<_> = columns
            .filter(|(table, name)| table == "north_item" && name != "id" && name != "version")
            .collect();
        if columns.is_empty() { self.name() } else { columns.remove(self.below(columns.len())).1 }
    }

    fn replace(&mut self, old: &str, new: &str) {
        self.project.log += &format!("edit: {new}\n");
        self.project.write("item.rs", &self.project.files()["item.rs"].replacen(old, new, 1));
    }

    /// Adds fields, structs and columns: `count` of each, or the whole catalog.
    pub(super) async fn grow(&mut self, count: Option<usize>) -> Outcome {
        // `fill` is an update, which would set a column with `on_update`.
        let mut fields = self.entries("fields", count);
        fields.retain(|field| self.synced == [0; 2] || !field.contains("fill"));
        self.replace(HEAD, &format!("{HEAD}\n    {}", fields.join("\n    ")));
        let structs = self.entries("structs", count.map(|_| 1)).join("\n#[derive(Table)] ");
        let root = &self.project.files()["mod.rs"];
        self.project.write("mod.rs", &format!("{root}#[derive(Table)] {structs}\n"));
        let values = self.project.values().await;
        ensure(self.forward(values).await?, "new fields are accepted")?;
        self.add_columns(count).await;
        self.reverse(false).await
    }

    async fn add_columns(&mut self, count: Option<usize>) {
        for entry in self.entries("columns", count) {
            let (definition, value) = entry.split_once(" | ").unwrap();
            let name = definition.split([' ', '(']).find(|word| word.starts_with("xq"));
            let name = name.map_or_else(|| self.name(), str::to_owned);
            let sql = format!(
                "ALTER TABLE north_item ADD {name} {}; UPDATE north_item SET {name} = {value} WHERE id = 1",
                if self.project.engine == Engine::Sqlite {
                    strict(definition)
                } else {
                    definition.to_owned()
                },
            );
            self.project.sql(&sql).await.expect(&sql);
        }
    }

    async fn has_enum_default(&mut self, column: &str) -> bool {
        let query = format!(
            "SELECT column_name FROM information_schema.columns WHERE table_name = 'north_item' \
             AND column_name = '{column}' AND column_default LIKE '%::north%'"
        );
        !self.project.query(&query).await.unwrap().is_empty()
    }

    /// Makes a random edit and syncs in its direction. The server or the sync may refuse an edit.
    pub(super) async fn step(&mut self) -> Outcome {
        let column = self.column().await;
        let before = self.project.files().remove("item.rs").unwrap();
        let field = format!("pub {column}:");
        let mut expected = self.project.values().await;
        let key = |name: &str| ("north_item".to_owned(), name.to_owned());
        match self.below(10) {
            0 => return self.grow(Some(1)).await,
            1..=5 => {
                // MySQL's `MODIFY` would change the case of the name, which a reverse sync leaves.
                let spelled = column.replace("upxq", "Upxq");
                let sql = self.entries("statements", Some(1))[0].replace('%', &spelled);
                // The default would stay a value of an enum with the prefix, which no struct names.
                if sql.ends_with("TYPE text") && self.has_enum_default(&column).await {
                    return Ok(());
                }
                return if self.project.sql(&sql).await.is_ok() {
                    self.reverse(false).await
                } else {
                    Ok(())
                };
            }
            6 => {
                let attribute = self.entries("attributes", Some(1))[0].replace('%', &column);
                self.replace(HEAD, &format!("{attribute}\n{HEAD}"));
            }
            7 => {
                self.replace(&field, &format!("#[dd(skip)]\n    {field} Option<u8>, //"));
                expected.remove(&key(&column));
            }
            _ if !before.contains(&field) => return Ok(()),
            // The attribute would keep the column's name.
            _ if before.to_lowercase().contains(&format!("sqlx(rename = {column:?})")) => {
                return Ok(());
            }
            _ => {
                let new = self.name();
                let text = rename_uses(&before, &column, &new);
                self.project.write("item.rs", &text);
                let field = format!("pub {new}:");
                self.replace(&field, &format!("#[dd(rename_from = {column:?})]\n    {field}"));
                // The table changes while the rename is pending.
                if self.project.run("plan").code == Some(0) {
                    self.add_columns(Some(1)).await;
                    self.reverse(true).await?;
                    expected = self.project.values().await;
                    let values = expected.remove(&key(&column)).unwrap();
                    expected.insert(key(&new), values);
                    return ensure(self.forward(expected).await?, "a pending rename is made");
                }
            }
        }
        if !self.forward(expected).await? {
            self.project.write("item.rs", &before);
            self.succeed("check")?;
        }
        Ok(())
    }

    pub(super) fn succeed(&mut self, arguments: &str) -> Outcome<String> {
        let run = self.project.run(arguments);
        ensure(run.code == Some(0), &format!("`{arguments}` succeeds")).map(|()| run.out)
    }

    /// Syncs the tables, which must then have the `expected` values. Returns `false` on a refusal.
    async fn forward(&mut self, expected: Values) -> Outcome<bool> {
        let before = storage(&mut self.project).await;
        let old = self.project.values().await;
        let Some(run) = self.sync_beside_unmanaged(&expected).await? else { return Ok(false) };
        costs::is_true(&mut self.project, &run, &before).await?;
        all_are_named(&mut self.project, &run.out, &old).await?;
        let values = self.project.values().await;
        for (column, rows) in &expected {
            let now = values.get(column);
            ensure(now == Some(rows), &format!("{column:?} keeps {rows:?}, not {now:?}"))?;
        }
        self.succeed("check")?;
        self.synced[1] += 1;
        self.is_settled().map(|()| true)
    }

    /// Syncs with a trigger, a view and a unique index on the table, and removes each that a refusal
    /// names. Returns the output of the runs.
    async fn sync_beside_unmanaged(&mut self, expected: &Values) -> Outcome<Option<Run>> {
        let engine = self.project.engine;
        let values = self.project.values().await;
        let lost =
            values.keys().find(|key| !expected.contains_key(key) && !key.1.starts_with("up"));
        let column = lost.filter(|_| self.below(2) == 0).map_or("id", |(_, column)| column);
        let log = format!(
            "INSERT INTO fired SELECT 1 FROM north_shelf WHERE NEW.{column} IS NULL OR 1 = 1"
        );
        let attach = format!(
            "CREATE UNIQUE INDEX unmanaged ON north_item (version, id);
             CREATE VIEW shown AS SELECT {column} FROM north_item; {}",
            trigger(engine, "UPDATE ON north_item", &log)
        );
        self.project.sql(&attach).await.expect(&attach);
        let mut earlier = String::new();
        if engine != Engine::Sqlite {
            // A sync that postpones a drop keeps all that is undeclared, and succeeds.
            let plain = self.project.refusable_unless("sync", is_postponed).await?;
            if plain.code == Some(0) || is_postponed(&plain) {
                let copy = self.project.sql("CREATE INDEX unmanaged ON north_item (id)").await;
                ensure(copy.is_err(), "an unmanaged index needs a flag")?;
                earlier = plain.out + "\n";
            }
        }
        let drop_index = format!(
            "DROP INDEX unmanaged{}",
            if engine.is_mysql_family() { " ON north_item" } else { "" }
        );
        let mut run = self.project.refusable_unless("sync --allow-drop", is_postponed).await?;
        let has_index = self.project.sql(&drop_index).await.is_ok();
        ensure(
            has_index || engine != Engine::Sqlite && run.out.contains("`unmanaged`"),
            "a dropped index is named",
        )?;
        ensure(
            self.project.query("SELECT * FROM fired").await.unwrap().is_empty(),
            "no trigger fires",
        )?;
        let uses = "BEGIN; SELECT * FROM shown; UPDATE north_item SET version = version; SELECT * FROM fired";
        let rows = self.project.query(uses).await;
        ensure(rows.is_ok_and(|rows| rows.len() == 6), "the trigger and the view still work")?;
        self.project
            .sql(&format!("ROLLBACK; DROP VIEW shown; {}", drop_trigger(engine)))
            .await
            .unwrap();
        if run.code != Some(0) && ["watch", "shown"].iter().any(|name| run.err.contains(name)) {
            ensure(self.project.values().await == values, "a failure changes no value")?;
            if is_postponed(&run) {
                earlier += &(run.out + "\n");
            }
            run = self.project.run("sync --allow-drop");
        }
        // Beside `fill`, a change that an object holds up is postponed.
        if run.out.contains("is used by") {
            let rest = self.project.run("sync --allow-drop");
            run = Run { out: run.out + &rest.out, ..rest };
        }
        Ok((run.code == Some(0)).then(|| Run { out: earlier + &run.out, ..run }))
    }

    async fn reverse(&mut self, is_renaming: bool) -> Outcome {
        let values = self.project.values().await;
        let before = self.project.declared();
        self.succeed("sync --reverse")?;
        ensure(self.project.values().await == values, "a reverse changes no value")?;
        let after = self.project.declared();
        for table in &before {
            let now = after.iter().find(|other| other.name == table.name).ok_or("structs stay")?;
            for field in &table.columns {
                let exists =
                    |name: &String| values.contains_key(&(table.name.clone(), name.to_lowercase()));
                let has_column = field.renamed_from.iter().chain([&field.name]).any(exists);
                ensure(
                    !has_column || now.column(&field.name).is_some(),
                    "fields keep their columns",
                )?;
            }
        }
        let text = self.project.text();
        ensure(
            text.contains("// Kept by hand.") && text.contains("// as printed"),
            "comments stay",
        )?;
        self.synced[0] += 1;
        self.is_settled()?;
        if is_renaming {
            return Ok(());
        }
        // SQLite records the type of a handwritten column with a rebuild.
        if self.project.engine == Engine::Sqlite {
            ensure(self.forward(values).await?, "a handwritten column is adopted")?;
            self.synced[1] -= 1;
        }
        self.succeed("check").map(drop)
    }

    fn is_settled(&mut self) -> Outcome {
        ensure(self.succeed("sync -r --dry-run")?.contains("nothing to do"), "no edit is left")
    }
}

/// Replaces a word, except as the name of an index.
fn rename_uses(text: &str, old: &str, new: &str) -> String {
    let is_separator = |letter: char| !letter.is_alphanumeric() && letter != '_';
    let words = text.split_inclusive(is_separator);
    let rename = |word: &str| {
        if word.trim_end_matches(is_separator) == old {
            word.replace(old, new)
        } else {
            word.to_owned()
        }
    };
    let index = |name| format!("index(name = \"{name}\"");
    // An enum's module may be named after its column.
    let module = |name| format!("super::{name}::");
    let text: String = words.map(rename).collect();
    text.replace(&index(new), &index(old)).replace(&module(new), &module(old))
}

/// Spells a definition with a type that SQLite's `STRICT` tables accept.
fn strict(definition: &str) -> String {
    let definition = definition.replace(" precision", "");
    let (ty, rest) = definition.split_once(' ').unwrap_or((&definition, ""));
    match &ty[..3] {
        "int" | "big" | "boo" => format!("INTEGER {rest}"),
        "dou" | "dec" => format!("REAL {rest}"),
        _ => format!("TEXT {rest}"),
    }
}
