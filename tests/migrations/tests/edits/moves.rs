//! Random edits that move values between tables, compared with a model of every value.
//!
//! Each table has the same rows, which the column `link` identifies. A sync makes several edits at
//! once, directly or from a saved plan, and is often killed and continued.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::engine::{ALL_ENGINES, Engine};
use super::project::Project;
use super::variable;

const ROWS: usize = 3;
const SYNCS: usize = 8;

#[derive(Debug, Clone)]
struct Column {
    name: String,
    ty: &'static str,
    /// The attributes that stay.
    attributes: Vec<String>,
    /// The attributes of this sync alone.
    history: Vec<String>,
    values: Vec<String>,
}

#[derive(Debug, Clone)]
struct Table {
    name: String,
    renamed_from: Option<String>,
    key: Column,
    columns: Vec<Column>,
}

impl Table {
    /// The name under which the fills of this sync read it.
    fn sql_name(&self) -> String {
        format!("north_{}", self.renamed_from.as_ref().unwrap_or(&self.name))
    }

    fn text(&self) -> String {
        let field = |Column { name, ty, attributes, history, .. }: &Column| {
            let all = [&attributes[..], history].concat();
            all.iter().map(|one| format!("#[dd({one})] ")).collect::<String>()
                + &format!("{name}: {ty}, ")
        };
        let former = self.renamed_from.iter().map(|name| format!("#[dd(rename_from = {name:?})] "));
        format!(
            "{}#[dd(name = {:?})] struct {} {{ {}link: i32, {}}}\n",
            former.collect::<String>(),
            self.name,
            self.name.to_uppercase(),
            field(&self.key),
            self.columns.iter().map(field).collect::<String>()
        )
    }
}

struct Model {
    random: StdRng,
    serial: usize,
    tables: Vec<Table>,
    /// The tables that the edits of this sync have written to, and so must keep.
    targets: BTreeSet<String>,
    /// The columns that they have added or read, and so must leave alone.
    used: BTreeSet<String>,
}

impl Model {
    fn name(&mut self, start: char) -> String {
        self.serial += 1;
        format!("{start}{}", self.serial)
    }

    /// Creates a table with its rows, as the first step of a split does.
    async fn add_table(&mut self, project: &mut Project, columns: usize) {
        let mut column = |start, ty, attributes: &[&str]| {
            let name = self.name(start);
            let end =
                if start == 'k' { format!("{}", self.serial) } else { format!("{name}-text") };
            let values = (1..=ROWS).map(|row| format!("{row}{end}")).collect();
            let attributes = attributes.iter().map(|text| (*text).to_owned()).collect();
            Column { name, ty, attributes, history: Vec::new(), values }
        };
        let key = column('k', "i64", &["pk"]);
        let columns: Vec<_> = (0..columns).map(|_| column('c', "String", &[])).collect();
        let table = Table { name: self.name('t'), renamed_from: None, key, columns };
        let rows = (0..ROWS).map(|row| {
            let texts = table.columns.iter().map(|column| format!(", '{}'", column.values[row]));
            format!("({}, {row}{})", table.key.values[row], texts.collect::<String>())
        });
        let insert = format!(
            "INSERT INTO {} VALUES {}",
            table.sql_name(),
            rows.collect::<Vec<_>>().join(", ")
        );
        self.tables.push(table);
        project.declare(&self.text());
        project.run("sync").ended(0);
        project.sql(&insert).await.unwrap();
    }

    fn text(&self) -> String {
        self.tables.iter().map(Table::text).collect()
    }

    /// Returns a `fill` for the table `to` that reads a column of the table `from`.
    fn fill(&mut self, from: usize, column: &str, to: usize, end: &str) -> String {
        let source = self.tables[from].sql_name();
        let target = self.tables[to].sql_name();
        let link = format!("link = {target}.link");
        let sql = match self.random.random_range(0..4) {
            0 => format!("(SELECT {source}.{column} FROM {source} WHERE {source}.{link})"),
            1 => format!("(SELECT {column} FROM {source} WHERE {source}.{link})"),
            2 => format!("(SELECT s.{column} FROM {source} s WHERE s.{link})"),
            _ => format!("(SELECT s.{column} FROM (SELECT * FROM {source}) s WHERE s.{link})"),
        };
        self.targets.insert(self.tables[to].name.clone());
        self.used.insert(column.to_owned());
        format!("fill = \"{sql}{end}\"")
    }

    /// Copies a column to another table, under its own name if `keeps_name`.
    fn copy(&mut self, from: usize, at: usize, to: usize, keeps_name: bool) {
        let Column { name: old, values, .. } = self.tables[from].columns[at].clone();
        let name = if keeps_name { old.clone() } else { self.name('c') };
        let history = vec![self.fill(from, &old, to, "")];
        let ty = *["String", "Option<String>"].choose(&mut self.random).unwrap();
        let rule = *[None, None, Some("unique"), Some("index")].choose(&mut self.random).unwrap();
        let attributes = rule.into_iter().map(str::to_owned).collect();
        self.used.insert(name.clone());
        self.tables[to].columns.push(Column { name, ty, attributes, history, values });
    }

    /// Makes one edit that reads `from` and writes `to`. Returns its kind, or `None` if it isn't possible.
    fn edit(&mut self, from: usize, to: usize) -> Option<&'static str> {
        let columns = &self.tables[from].columns;
        let free: Vec<_> =
            (0..columns.len()).filter(|at| !self.used.contains(&columns[*at].name)).collect();
        let is_untouched =
            free.len() == columns.len() && !self.targets.contains(&self.tables[from].name);
        let at = *free.choose(&mut self.random)?;
        let kind = *["move", "move", "merge", "key", "rename", "narrow", "chain", "table"]
            .choose(&mut self.random)?;
        let keeps_name = self.random.random();
        match kind {
            "move" | "chain" => {
                self.copy(from, at, to, keeps_name && kind == "move");
                self.tables[from].columns.remove(at);
                if kind == "chain" {
                    self.copy(to, self.tables[to].columns.len() - 1, from, false);
                }
            }
            "merge" if is_untouched && self.tables[from].renamed_from.is_none() => {
                free.into_iter().for_each(|at| self.copy(from, at, to, keeps_name));
                self.tables.remove(from);
            }
            "key" if [from, to].iter().all(|at| self.tables[*at].key.history.is_empty()) => {
                let old = self.tables[from].key.clone();
                let history = vec![self.fill(from, &old.name, to, " + 1000")];
                let values = old
                    .values
                    .iter()
                    .map(|value| (value.parse::<i64>().unwrap() + 1000).to_string());
                self.tables[to].key =
                    Column { name: self.name('k'), history, values: values.collect(), ..old };
            }
            "rename" => {
                self.copy(from, at, to, false);
                let name = self.name('c');
                self.used.insert(name.clone());
                let column = &mut self.tables[from].columns[at];
                let old = std::mem::replace(&mut column.name, name);
                column.history.push(format!("rename_from = {old:?}"));
            }
            "narrow" => {
                self.copy(from, at, to, false);
                let column = &mut self.tables[from].columns[at];
                column.attributes.retain(|attribute| !attribute.starts_with("type"));
                column.attributes.push(r#"type = "varchar(2)""#.to_owned());
                column.values.iter_mut().for_each(|value| value.truncate(2));
            }
            "table" if self.tables[from].renamed_from.is_none() => {
                self.copy(from, at, to, false);
                let name = self.name('t');
                self.targets.insert(name.clone());
                let table = &mut self.tables[from];
                table.renamed_from = Some(std::mem::replace(&mut table.name, name));
            }
            _ => return None,
        }
        Some(kind)
    }

    /// Returns the kinds of the edits for one sync.
    fn edits(&mut self) -> Vec<&'static str> {
        let mut kinds = Vec::new();
        let wanted = self.random.random_range(1..=3);
        for _ in 0..20 {
            let [from, to] = [(); 2].map(|()| self.random.random_range(0..self.tables.len()));
            if from != to && kinds.len() < wanted {
                kinds.extend(self.edit(from, to));
            }
        }
        kinds
    }

    fn forget_history(&mut self) {
        self.targets.clear();
        self.used.clear();
        for table in &mut self.tables {
            table.renamed_from = None;
            table
                .columns
                .iter_mut()
                .chain([&mut table.key])
                .for_each(|column| column.history.clear());
        }
    }

    async fn compare(&self, project: &mut Project) -> Result<(), String> {
        for table in &self.tables {
            for Column { name, values, .. } in table.columns.iter().chain([&table.key]) {
                let query = format!("SELECT {name} FROM north_{} ORDER BY link", table.name);
                let found =
                    project.query(&query).await.map_err(|error| error.to_string())?.concat();
                if !found.iter().map(Option::as_ref).eq(values.iter().map(Some)) {
                    return Err(format!("{query} gives {found:?}, not {values:?}"));
                }
            }
        }
        Ok(())
    }
}

/// Kills a sync after some lines of its progress, and waits until the server has ended its sessions.
async fn kill(project: &mut Project, arguments: &str, lines: usize) {
    let mut sync = project.start(arguments);
    let mut progress = BufReader::new(sync.stderr.take().unwrap()).lines();
    let seen: Vec<_> = progress.by_ref().take(lines).map(Result::unwrap).collect();
    sync.kill().unwrap();
    sync.wait().unwrap();
    project.log += &format!("$ {arguments}\n{}\nkilled\n", seen.join("\n"));
    let others = match project.engine {
        Engine::Sqlite => return,
        Engine::Postgres => {
            "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid() AND backend_type = 'client backend'"
        }
        _ => {
            "SELECT 1 FROM information_schema.processlist WHERE db = DATABASE() AND id <> connection_id()"
        }
    };
    while !project.query(others).await.unwrap().is_empty() {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn run(project: &mut Project, seed: usize, seen: &mut BTreeSet<&str>) -> Result<(), String> {
    let random = StdRng::seed_from_u64(seed as u64);
    let (targets, used) = Default::default();
    let mut model = Model { random, serial: 0, tables: Vec::new(), targets, used };
    for _ in 0..SYNCS {
        while model.tables.len() < 3 {
            // The columns that move to an empty table split theirs.
            let columns = if model.tables.len() == 2 { 0 } else { 2 };
            model.add_table(project, columns).await;
        }
        seen.extend(model.edits());
        project.log = model.text();
        project.declare(&model.text());
        let mut sync = "sync --allow-drop --allow-data-loss --prune".to_owned();
        if model.random.random() {
            project.run("plan --prune --out a.plan");
            sync += " --plan a.plan";
        }
        if model.random.random_ratio(2, 3) {
            kill(project, &sync, model.random.random_range(1..8)).await;
        }
        for arguments in [&sync, "check --prune"] {
            if project.run(arguments).code != Some(0) {
                return Err(format!("`{arguments}` fails"));
            }
        }
        model.compare(project).await?;
        model.forget_history();
    }
    Ok(())
}

#[tokio::test]
async fn random_moves_keep_every_value() {
    let first = variable("DOUDOU_SEED").unwrap_or(0);
    let seeds = variable("DOUDOU_SOAK").map_or(2, |edits| edits.div_ceil(2 * SYNCS));
    let mut failures = Vec::new();
    let mut seen = BTreeSet::new();
    for seed in first..first + seeds {
        for mut project in Project::on(ALL_ENGINES).await {
            if let Err(problem) = run(&mut project, seed, &mut seen).await {
                failures.push(format!(
                    "{}BROKEN with seed {seed} on `{}`: {problem}",
                    project.log, project.engine
                ));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
    assert!(first > 0 || seen.len() == 7, "the seeds reach only {seen:?}");
}
