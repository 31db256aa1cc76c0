//! Starts the sample application on a database server.

use std::path::Path;

use doudou_connect::Target;
use doudou_schema::Kind;

use super::application::Application;
use super::database;
use super::names::Names;
use crate::arguments::New;
use crate::outcome::{Result, failure};
use crate::output;
use crate::template::{fill, template};

/// A kind of server, with the defaults of its official image.
pub(super) struct Server {
    features: &'static [&'static str],
    /// The URL of a local server, without the database.
    url: &'static str,
    image: &'static str,
    port: &'static str,
    /// The image's variable that allows a login without a password.
    no_password_variable: &'static str,
    no_password_value: &'static str,
    /// The image's variable for the name of the database.
    database: &'static str,
    /// A command that succeeds once the server accepts connections.
    probe: &'static str,
}

const MYSQL: Server = Server {
    features: &["db-mysql"],
    url: "mysql://root@127.0.0.1:3306/",
    image: "mysql:8.4",
    port: "3306",
    no_password_variable: "MYSQL_ALLOW_EMPTY_PASSWORD",
    no_password_value: "1",
    database: "MYSQL_DATABASE",
    probe: "mysqladmin ping -h 127.0.0.1",
};

const POSTGRES: Server = Server {
    features: &["db-pipeline", "db-postgres"],
    url: "postgres://postgres@127.0.0.1:5432/",
    image: "postgres:17",
    port: "5432",
    no_password_variable: "POSTGRES_HOST_AUTH_METHOD",
    no_password_value: "trust",
    database: "POSTGRES_DB",
    probe: "pg_isready -h 127.0.0.1",
};

/// The meaning of `--database`.
pub(super) enum Start<'a> {
    /// The sample on SQLite, or a document without a database.
    Default,
    /// The sample on a server, with the URL of an empty database if one was given.
    Sample(&'static Server, Option<&'a str>),
    /// The tables of the database at this URL or path.
    Tables(&'a str),
}

impl<'a> Start<'a> {
    pub(super) fn of(arguments: &'a New) -> Result<Self> {
        let Some(given) = arguments.database.as_deref() else { return Ok(Self::Default) };
        if Path::new(given).is_file() {
            return Ok(Self::Tables(given));
        }

        let needs_tables = arguments.from.is_some() || !arguments.tables.is_empty();
        let sample = match &*given.to_lowercase() {
            "mysql" | "mariadb" => Self::Sample(&MYSQL, None),
            "postgres" | "postgresql" => Self::Sample(&POSTGRES, None),
            "sqlite" => Self::Default,
            _ if needs_tables => return Ok(Self::Tables(given)),
            _ => return Self::of_url(given),
        };
        if needs_tables {
            return Err(failure!("--from and --tables need a database with tables")
                .help("give --database its URL"));
        }
        Ok(sample)
    }

    /// Chooses the sample for an empty database on a server, and otherwise the database's tables.
    fn of_url(url: &'a str) -> Result<Self> {
        let server = match Target::kind_of(url) {
            Some(Kind::MySql) => &MYSQL,
            Some(Kind::Postgres) => &POSTGRES,
            _ => return Ok(Self::Tables(url)),
        };
        if !database::is_empty(url)? {
            return Ok(Self::Tables(url));
        }
        output::line("The database has no tables, so the project starts with a sample");
        Ok(Self::Sample(server, Some(url)))
    }
}

impl Server {
    /// Moves the sample to this server.
    pub(super) fn host(&self, sample: &mut Application, url: Option<&str>, names: &Names) {
        let Self { image, port, no_password_variable, no_password_value, database, .. } = self;
        let name = &names.module;
        let run = format!(
            "docker run -d -p 127.0.0.1:{port}:{port} \
             -e {no_password_variable}={no_password_value} -e {database}={name} {image}"
        );
        let values = [("run", &*run), ("server", self.url), ("name", name)];
        sample.features = self.features.to_vec();
        sample.settings = fill(template!("books/server.env"), &values) + template!("books/env");
        match url.map(database::quoted_url) {
            Some(url) => {
                let text = format!("DATABASE_URL={url}\nDB_TEST_URL={url}\n");
                sample.files.insert(".env.local".into(), text);
            }
            None => output::note(format!(
                "the service needs the database {}{name}; .env says how to start or change it",
                self.url
            )),
        }
    }

    /// Returns the lines that give a job of GitHub Actions this server.
    pub(super) fn for_workflow(&self) -> String {
        let values = [
            ("image", self.image),
            ("port", self.port),
            ("open", self.no_password_variable),
            ("value", self.no_password_value),
            ("probe", self.probe),
        ];
        fill(template!("books/services.yml"), &values)
    }
}
