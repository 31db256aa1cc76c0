//! The service and the command choose the same database, and never silently another than the named
//! one. Random layouts of files, profiles, variables and flags are compared with a model.

use std::collections::BTreeMap;
use std::env;
use std::io::{self, Write as _};
use std::process::Command;

use doudou_db::{Db, Error};
use doudou_test_support::ddl_program::{Folder, Run};
use doudou_test_tables::dao;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::engine::ALL_ENGINES;
use super::project::Project;

/// Makes a test act as a service.
const AS_SERVICE: &str = "DOUDOU_AS_SERVICE";

/// The way in which a source names a database.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Form {
    Url,
    Parts,
    NameAlone,
}

/// The sources by descending precedence, with `P` for the profile.
const SOURCES: [&str; 5] = ["", ".env.P.local", ".env.local", ".env.P", ".env"];

#[derive(Debug, Clone, Copy, PartialEq)]
enum Selection {
    None,
    Variable,
    /// `GDD_ENV` with a name that has no files.
    Misspelt,
    Name,
    File,
}

#[derive(Debug)]
struct Layout {
    sources: [Option<(Form, &'static str)>; 5],
    selection: Selection,
}

impl Layout {
    fn random(random: &mut StdRng) -> Self {
        let forms = [Form::Url, Form::Url, Form::Parts, Form::NameAlone];
        let selections = [
            Selection::None,
            Selection::Variable,
            Selection::Misspelt,
            Selection::Name,
            Selection::File,
        ];
        let names = &["one", "two", "three"][..random.random_range(1..=3)];
        let sources = [0.3, 0.5, 0.3, 0.5, 0.8].map(|chance| {
            let source = (*forms.choose(random).unwrap(), *names.choose(random).unwrap());
            random.random_bool(chance).then_some(source)
        });
        Self { sources, selection: *selections.choose(random).unwrap() }
    }

    /// Returns the sources that are read, with their positions.
    fn read(&self) -> Vec<(usize, Form, &'static str)> {
        let positions: &[usize] = match self.selection {
            Selection::None | Selection::Misspelt => &[0, 2, 4],
            Selection::Variable => &[0, 1, 2, 3, 4],
            Selection::Name => &[0, 1, 3, 4],
            Selection::File => &[0, 1],
        };
        let source = |&at: &usize| self.sources[at].map(|(form, name)| (at, form, name));
        positions.iter().filter_map(source).collect()
    }

    /// Returns the database that the profile names.
    fn named(&self) -> Option<&'static str> {
        self.read().into_iter().find(|source| matches!(source.0, 1 | 3)).map(|source| source.2)
    }

    /// Returns the database by the documented precedence, or `None` for an error.
    fn chosen(&self) -> Option<&'static str> {
        let mut read = self.read();
        if self.selection == Selection::Name && self.named().is_some() {
            read.retain(|&(at, form, _)| (at, form) != (4, Form::Url));
        }
        let url = read.iter().find(|source| source.1 == Form::Url);
        match (read.first()?, url) {
            (&(0, Form::Url | Form::Parts, name), _) => Some(name),
            (&(0, Form::NameAlone, name), Some(url)) => (name == url.2).then_some(name),
            (_, Some(url)) => Some(url.2),
            (first, None) => read.iter().any(|source| source.1 == Form::Parts).then_some(first.2),
        }
    }

    /// Whether a user has reason to expect another database than `used`, or can't have one.
    fn is_doubtful(&self, used: &str) -> Option<bool> {
        let read = self.read();
        let is_exported = read[0].0 == 0;
        Some(match (self.selection, self.named()) {
            (_, Some(named)) if named != used => true,
            (Selection::Misspelt, _) | (Selection::File, None) => true,
            (Selection::Variable | Selection::Name, None) if !is_exported => true,
            _ if read[0].2 != used => true,
            // A name alone may only repeat that of development.
            (_, Some(_))
                if read
                    .iter()
                    .all(|source| !matches!(source.0, 1 | 3) || source.1 == Form::NameAlone) =>
            {
                return None;
            }
            // The environment may repeat the name of a file's URL, or hide a file's disagreement.
            (Selection::Variable | Selection::Name, None) if read[0].1 != Form::Url => return None,
            _ if read.iter().all(|source| source.2 == used)
                || read[0].1 == Form::Url && read[0].0 != 0 =>
            {
                false
            }
            _ => return None,
        })
    }

    /// Writes the files, and returns the environment and the flags.
    fn write(&self, folder: &Folder, port: u16) -> (BTreeMap<&'static str, String>, &'static str) {
        let mut environment = BTreeMap::new();
        for (file, source) in SOURCES.into_iter().zip(self.sources) {
            let mut variables = BTreeMap::new();
            match source {
                Some((Form::Url, name)) => {
                    variables.insert("DATABASE_URL", format!("mysql://u@127.0.0.1:{port}/{name}"));
                }
                Some((form, name)) => {
                    variables.insert("DB_SCHEMA", name.to_owned());
                    let rest = [
                        ("DB_HOST", "127.0.0.1"),
                        ("DB_PORT", &port.to_string()),
                        ("DB_USER", "u"),
                    ];
                    let rest = rest.map(|(name, value)| (name, value.to_owned()));
                    variables.extend(rest.into_iter().filter(|_| form == Form::Parts));
                }
                None => {}
            }
            let text = variables.iter().map(|(name, value)| format!("{name}={value}\n"));
            let text =
                text.collect::<String>() + if file == ".env" { "DB_PREFIX=shop_" } else { "" };
            match file {
                "" => environment = variables,
                file => folder.write(&file.replace('P', "staging"), &text),
            }
        }
        folder.write("Cargo.toml", "");
        let (profile, flags) = match self.selection {
            Selection::None => (None, ""),
            Selection::Variable => (Some("staging"), ""),
            Selection::Misspelt => (Some("stagign"), ""),
            Selection::Name => (None, "--env staging"),
            Selection::File => (None, "--env .env.staging.local"),
        };
        environment.extend(profile.map(|name| ("GDD_ENV", name.to_owned())));
        (environment, flags)
    }
}

/// Returns the name of the database in the line with `start`.
fn database<'a>(log: &'a str, start: &str) -> Option<&'a str> {
    log.split_once(start)?.1.split_once(", from ")?.0.rsplit('/').next()
}

#[tokio::test]
async fn random_settings_select_the_database_of_the_model() {
    if env::var_os(AS_SERVICE).is_some() {
        if let Err(Error::Config(refusal)) = Db::from_env().await {
            writeln!(io::stderr(), "refused: {refusal}").unwrap();
        }
        return;
    }
    // Nothing listens there, so both programs stop after they have named their database.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let mut doubts = [0, 0];
    for seed in 0..super::variable("DOUDOU_SOAK").unwrap_or(300) as u64 {
        let layout = Layout::random(&mut StdRng::seed_from_u64(seed));
        let folder = Folder::new();
        let (environment, flags) = layout.write(&folder, socket.local_addr().unwrap().port());
        let variables: Vec<_> = environment.iter().map(|(name, value)| (*name, &**value)).collect();
        let log = folder.run(&format!("-v {flags} --pre= lock-status"), &variables).err;
        let context = format!("seed {seed}: {layout:?}\n{log}");

        let chosen = layout.chosen();
        let used = database(&log, "connecting to ");
        let is_refused = chosen.is_some() && used.is_none();
        assert!(used == chosen || is_refused, "{context}");
        assert!(!log.contains("warning: "), "{context}");
        if let Some(is_doubtful) = chosen.and_then(|chosen| layout.is_doubtful(chosen)) {
            assert_eq!(is_refused, is_doubtful, "{context}");
            doubts[usize::from(is_doubtful)] += 1;
        }
        if let Some(chosen) = chosen.filter(|_| is_refused) {
            assert!(log.contains(&format!("/{chosen} is used, from ")), "{context}");
        }
        if !flags.is_empty() {
            folder
                .run(&format!("{flags} --pre lock-status"), &variables)
                .prints("prefix is `shop_`");
            continue;
        }
        let mut service = Command::new(env::current_exe().unwrap());
        service.args([std::thread::current().name().unwrap(), "--exact", "--nocapture"]);
        service.current_dir(&folder.0).env_clear().envs(variables).env(AS_SERVICE, "1");
        let log = Run::from(service.output().unwrap()).err;
        assert_eq!(database(&log, "the database is "), used, "{context}{log}");
        assert_eq!(log.contains("refused: "), used.is_none(), "{context}{log}");
        assert!(!log.contains("WARN"), "{context}{log}");
    }
    assert!(doubts.iter().all(|&count| count > 30), "{doubts:?}");
}

#[test]
fn only_a_sign_of_another_database_is_a_doubt() {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let port = socket.local_addr().unwrap().port();
    let parts = format!("DB_HOST=127.0.0.1\nDB_PORT={port}\nDB_USER=u\nDB_SCHEMA=shop");
    let postgres = format!("DATABASE_URL=postgres://u@127.0.0.1:{port}/shop\nDB_SCHEMA=public");
    let sample = "DATABASE_URL=sqlite://sample.db";
    let exported = "sqlite://exported.db";
    for (base, profile, url, conflict) in [
        (sample, "DB_PORT=1", "", "names no database"),
        (&*parts, "DB_SCHEMA=shop", "", "names no database"),
        (&*parts, "DB_SCHEMA=live", "", ""),
        (sample, "DATABASE_URL=${LIVE_URL}", exported, ".env.prod:1: DATABASE_URL is empty"),
        (sample, "DATABASE_URL=${DATABASE_URL}", exported, ""),
        (sample, "DATABASE_URL=${DATABASE_URL}\nDB_PORT=${DB_PORT}", exported, ""),
        (sample, "database_url=x", exported, "write DATABASE_URL"),
        (sample, "LB_HOST=a\nDB2_HOST=b\nGDD_HOST=c\nDB_PASS=d\nDATABASE_URL2=e", exported, ""),
        (sample, &*postgres, "", ""),
    ] {
        let folder = Folder::new().with(".env", base).with(".env.prod", profile);
        for (flag, name) in [("--env prod", ""), ("", "prod")] {
            let variables = [("GDD_ENV", name), ("DATABASE_URL", url)];
            let log = folder.run(&format!("-v {flag} lock-status"), &variables).err;
            assert_eq!(log.contains("connecting"), conflict.is_empty(), "{profile}: {log}");
            let refusal = log.lines().find(|line| line.contains(" is used, from "));
            let is_expected = refusal.map_or(conflict.is_empty(), |line| {
                !conflict.is_empty() && line.contains(conflict)
            });
            assert!(is_expected, "{profile}: {log}");
        }
    }
    let folder =
        Folder::new().with(".env.dev", sample).with(".env.local", "DATABASE_URL=sqlite://mine.db");
    folder.run("--env dev protect", &[]).ended(2).prints("two databases");
    folder
        .run(&format!("--env dev --url {exported} protect"), &[])
        .ended(2)
        .prints("--url selects");
}

#[test]
fn an_unset_variable_that_hides_a_setting_is_named() {
    for (name, database) in [("DATABASE_URL", ""), ("DB_TIME_ZONE", "DATABASE_URL=sqlite://own.db")]
    {
        let folder = Folder::new()
            .with(".env", "DATABASE_URL=sqlite://sample.db\nDB_TIME_ZONE=+08:00")
            .with(".env.prod", &format!("{name}=${{{name}}}\n{database}"));
        for (flag, profile) in [("--env prod", ""), ("", "prod")] {
            let run = folder.run(&format!("{flag} lock-status"), &[("GDD_ENV", profile)]);
            run.ended(2).prints(&format!("an unset variable empties {name} (.env.prod:1)"));
        }
    }
}

#[test]
fn a_zone_that_is_not_the_profiles_own_is_named() {
    for (local, own, exported, flags, expected) in [
        ("+09:00", "", "", "--env .env.prod", "in .env.local is +09:00, which doesn't reach"),
        ("", "+08:00", "+09:00", "--env prod", "is +09:00, which overrides +08:00 in .env.prod"),
        ("${ZONE}", "", "", "--url sqlite://a.db", "DB_TIME_ZONE is empty"),
        ("", "Local", "", "--env prod", "the zone of this machine"),
        ("", "${ZONE}", "", "--env prod --url sqlite://a.db", "an unset variable empties"),
        ("", "+08:00", "+08:00", "--env prod", ""),
    ] {
        let line = |zone: &str| {
            if zone.is_empty() { String::new() } else { format!("DB_TIME_ZONE={zone}") }
        };
        let folder = Folder::new()
            .with(".env.local", &line(local))
            .with(".env.prod", &format!("DATABASE_URL=sqlite://a.db\n{}", line(own)));
        let run = folder.run(&format!("{flags} lock-status"), &[("DB_TIME_ZONE", exported)]);
        assert!(!expected.is_empty() || !run.err.contains(", which"), "{run:?}");
        run.prints(expected);
    }
}

#[test]
fn a_named_profile_has_the_files_of_a_deployment_and_the_prefix() {
    let folder = Folder::new()
        .with(".env.prod.local", "DATABASE_URL=sqlite://root.db")
        .with("services/m/Cargo.toml", "[package]")
        .with(
            "services/m/.env.local",
            "DATABASE_URL=sqlite://mine.db\nDB_PREFIX=shop_\nDB_TIME_ZONE=+08:00",
        )
        .with("services/m/.env.prod", "DATABASE_URL=sqlite://member.db");
    for (manifest, chosen) in [("[workspace]", "root.db"), ("[package]\n[workspace]", "member.db")]
    {
        folder.write("Cargo.toml", manifest);
        let mut command = Command::new(crate::cli::executable());
        command.args(["-v", "--env", "prod", "--pre", "lock-status"]).env_clear();
        let run = Run::from(command.current_dir(folder.0.join("services/m")).output().unwrap());
        assert!(!run.err.contains("stay in UTC"), "{run:?}");
        let run = run.prints("DB_TIME_ZONE doesn't apply to the profile `prod`");
        run.prints(&format!("connecting to sqlite://{chosen}")).prints("prefix is `shop_`");
    }
}

#[tokio::test]
async fn a_profile_drops_nothing_in_another_database() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 7)").await;
        super::consent::declare(&project, "");
        for (profile, text) in
            [("staging", "DB_SCHEMA=other"), ("staging", "DATABSE_URL=x"), ("stagign", "")]
        {
            std::fs::write(project.root().join(".env.staging"), text).unwrap();
            for arguments in ["sync --allow-drop", "sync --reverse", "protect", "unprotect"] {
                let run = project.command(arguments).env("GDD_ENV", profile).output().unwrap();
                Run::from(run).ended(2).prints(".env.staging");
            }
        }
        project.run("--env stagign check").ended(2).prints(".env.stagign.local");
        project.run("check").ended(1).prints(", from DATABASE_URL in the environment");
    }
}

#[tokio::test]
async fn raw_sql_on_a_stand_in_for_the_server_warns_once() {
    if let Ok(kind) = env::var(AS_SERVICE) {
        let db = Db::test(dao::TABLES.with_logins().with_topics()).await;
        db.release(dao::TABLES, "shop", "1.0.0").once("step", async |_| Ok(())).await.unwrap();
        for _ in 0..2 {
            match &*kind {
                "query" => _ = db.query::<i64>("SELECT 1", ()).await.unwrap(),
                "execute" => _ = db.execute("DELETE FROM user", ()).await.unwrap(),
                "filter" => {
                    _ = db
                        .count(dao::user::ID.eq(1).and(doudou_db::Condition::raw("1 = 1", ())))
                        .await
                        .unwrap();
                }
                _ => _ = db.count(dao::user::ID.eq(1)).await.unwrap(),
            }
        }
        return;
    }
    let folder = Folder::new();
    for (kind, url, warnings) in [
        ("query", "", 1),
        ("execute", "", 1),
        ("filter", "", 1),
        ("typed", "", 0),
        ("query", "sqlite::memory:", 0),
    ] {
        // The harness captures the output, as it does for a user.
        let mut test = Command::new(env::current_exe().unwrap());
        test.args([std::thread::current().name().unwrap(), "--exact"]).current_dir(&folder.0);
        test.env_clear().env(AS_SERVICE, kind).env("DB_TEST_URL", url);
        let run = Run::from(test.output().unwrap()).ended(0).prints("1 passed");
        assert_eq!(run.err.matches("DB_TEST_URL").count(), warnings, "{kind}: {run:?}");
    }
}

#[tokio::test]
async fn a_production_server_with_one_settings_file_is_in_no_doubt() {
    for mut project in Project::on(ALL_ENGINES).await {
        project.begin("a: i32", "INSERT INTO north_item VALUES (1, 7)").await;
        std::fs::write(project.root().join(".env"), format!("DATABASE_URL={}", project.url))
            .unwrap();
        let sync = |project: &Project| {
            let mut command = project.command("sync --allow-drop");
            Run::from(command.env_remove("DATABASE_URL").env("GDD_ENV", "prod").output().unwrap())
        };
        super::consent::declare(&project, "b: Option<i32>");
        // A developer's own file may name another database.
        let local = project.root().join(".env.local");
        std::fs::copy(project.root().join(".env"), &local).unwrap();
        sync(&project).ended(2).prints("names no database");
        std::fs::remove_file(local).unwrap();
        let run = sync(&project).ended(0);
        assert!(!run.err.contains("names no database"), "{run:?}");
    }
}
