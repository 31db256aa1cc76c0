//! Log lines of a process that has no `tracing` subscriber yet, and the log settings that such
//! lines share with the server's subscriber.
//!
//! No subscriber is installed here, because the program may still install its own.

// After a global subscriber of ours, the program's own `init()` would panic. A scoped one would
// turn off the forwarding from `tracing` to `log`.

use std::fmt::{self, Debug, Write as _};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::panic::catch_unwind;
use std::path::Path;
use std::sync::OnceLock;
use std::time::SystemTime;

use serde_json::{Map, Value, json};

use crate::dotenv::{Environment, Files, process};
use crate::escape::{Escaping, OneLine};

/// Name of the log file in the directory `GDD_LOG_PATH`.
pub const FILE: &str = "app.log";

/// The levels, from the least verbose.
const LEVELS: [&str; 6] = ["off", "error", "warn", "info", "debug", "trace"];

/// Logs an event that may occur before `Server::run`, or in a program without a server.
///
/// The event goes to `tracing`. Without a subscriber, it is also written to standard error and to
/// the log file, as `GDD_LOG_FORMAT`, `GDD_LOG_LEVEL`, `RUST_LOG` and `GDD_LOG_PATH` say. Such a
/// line is not redacted. Text fields come before `?debug` fields.
///
/// ```text
/// log!(WARN, "{warning}");
/// log!(target: TARGET, INFO, table, object = name, ?sign, "syncing: {}", reason);
/// ```
#[macro_export]
macro_rules! log {
    (@text $name:ident) => { ::core::convert::AsRef::<str>::as_ref(&$name) };
    (@text $name:ident $text:expr) => { ::core::convert::AsRef::<str>::as_ref(&$text) };
    (
        target: $target:expr, $level:ident, $($name:ident $(= $text:expr)?,)* $(?$debug:ident,)*
        $format:literal $($arguments:tt)*
    ) => {{
        ::tracing::event!(
            target: $target,
            ::tracing::Level::$level,
            { $($name = $crate::log!(@text $name $($text)?),)* $(?$debug,)* },
            $format $($arguments)*
        );
        if ::tracing::dispatcher::get_default(|dispatcher| dispatcher.is::<::tracing::subscriber::NoSubscriber>()) {
            $crate::log::Line {
                level: stringify!($level),
                target: $target,
                message: format_args!($format $($arguments)*),
                texts: &[$((stringify!($name), $crate::log!(@text $name $($text)?))),*],
                values: &[$((stringify!($debug), &$debug)),*],
            }
            .write();
        }
    }};
    ($level:ident, $($event:tt)*) => { $crate::log!(target: module_path!(), $level, $($event)*) };
}

/// A log event, formatted as the server's subscriber formats it.
#[derive(Debug)]
pub struct Line<'a> {
    /// The level in upper case, such as `WARN`.
    pub level: &'a str,
    /// The module or topic that `RUST_LOG` selects.
    pub target: &'a str,
    /// The text of the event.
    pub message: fmt::Arguments<'a>,
    /// Fields that are strings.
    pub texts: &'a [(&'a str, &'a str)],
    /// Fields that are formatted with `Debug`.
    pub values: &'a [(&'a str, &'a dyn Debug)],
}

impl Line<'_> {
    /// Writes the line to standard error and to the log file, unless the settings filter it out.
    ///
    /// Standard output is left alone, because a program without a server may print its results there.
    #[allow(clippy::print_stderr, reason = "the test harness captures only `eprintln!`")]
    pub fn write(&self) {
        let settings = Settings::get();
        if !settings.enables(self.level, self.target) {
            return;
        }
        let line = self.json().unwrap_or_else(|| self.text());
        if !settings.folder.is_empty() {
            // `Server::run` reports a file that can't be opened.
            let _ = open(Path::new(&settings.folder))
                .and_then(|mut file| file.write_all(format!("{line}\n").as_bytes()));
        }
        // `eprintln!` panics if standard error is a closed pipe.
        let _ = catch_unwind(|| eprintln!("{line}"));
    }

    /// Formats the line as JSON. Returns `None` unless `GDD_LOG_FORMAT` is `json`.
    pub fn json(&self) -> Option<String> {
        if !Settings::get().is_json {
            return None;
        }
        let texts = self.texts.iter().map(|&(name, text)| (name, text.to_owned()));
        let values = self.values.iter().map(|&(name, value)| (name, format!("{value:?}")));
        let fields = [("message", self.message.to_string())].into_iter().chain(texts).chain(values);
        let fields: Map<_, Value> = fields.map(|(name, text)| (name.into(), text.into())).collect();
        let event = json!({
            "timestamp": now(), "level": self.level, "fields": fields, "target": self.target,
        });
        let mut line = String::new();
        write!(Escaping::json_lines(&mut line), "{event}").ok()?;
        Some(line)
    }

    fn text(&self) -> String {
        let mut line = format!("{} {:>5} {}: {}", now(), self.level, self.target, self.message);
        line.extend(self.texts.iter().map(|(name, text)| format!(" {name}={text:?}")));
        line.extend(self.values.iter().map(|(name, value)| format!(" {name}={value:?}")));
        OneLine(line).to_string()
    }
}

fn now() -> String {
    humantime::format_rfc3339_micros(SystemTime::now()).to_string()
}

/// The log settings. Invalid values count as unset; `Server::run` reports them.
struct Settings {
    is_json: bool,
    /// `GDD_LOG_PATH`.
    folder: String,
    directives: Vec<Directive>,
}

impl Settings {
    fn get() -> &'static Self {
        static SETTINGS: OnceLock<Settings> = OnceLock::new();
        SETTINGS.get_or_init(|| {
            let files = Files::find();
            Self::new(&|name| files.var(name), &process)
        })
    }

    fn new(variables: Environment<'_>, environment: Environment<'_>) -> Self {
        let get = |name| variables(name).unwrap_or_default().trim().to_owned();
        let rust_log =
            if overrides_rust_log(environment) { String::new() } else { get("RUST_LOG") };
        let items = rust_log.split(',').map(str::trim).filter(|item| !item.is_empty());
        let mut directives: Vec<_> = items.filter_map(Directive::parse).collect();
        if directives.is_empty() {
            let default_level = level(&get("GDD_LOG_LEVEL")).unwrap_or("info");
            directives.extend(Directive::parse(default_level));
        }

        let is_json = get("GDD_LOG_FORMAT").eq_ignore_ascii_case("json");
        Self { is_json, folder: get("GDD_LOG_PATH"), directives }
    }

    fn enables(&self, level: &str, target: &str) -> bool {
        let Some(rank) = rank(level) else { return true };
        let matching =
            self.directives.iter().filter(|directive| target.starts_with(&directive.prefix));
        let most_specific = matching.max_by_key(|directive| directive.prefix.len());
        most_specific.is_some_and(|directive| rank <= directive.max_rank)
    }
}

/// One item of `RUST_LOG`.
struct Directive {
    /// The start of the targets that it applies to. It is empty for all targets.
    prefix: String,
    /// The [`rank`] of the most verbose level that is written.
    max_rank: usize,
}

impl Directive {
    /// Parses `target=level`, `level`, or `target`, which enables all levels.
    fn parse(text: &str) -> Option<Self> {
        if let Some((target, level)) = text.split_once('=') {
            return Some(Self { prefix: target.to_owned(), max_rank: rank(level)? });
        }
        match rank(text) {
            Some(max_rank) => Some(Self { prefix: String::new(), max_rank }),
            None => Some(Self { prefix: text.to_owned(), max_rank: LEVELS.len() }),
        }
    }
}

/// Returns the index of a level in [`LEVELS`].
fn rank(level: &str) -> Option<usize> {
    LEVELS.iter().position(|name| name.eq_ignore_ascii_case(level))
}

/// Returns the canonical name of a value of `GDD_LOG_LEVEL`: `off`, `error`, `warn`, `info`,
/// `debug` or `trace`. go-doudou's `panic` and `fatal` mean `error`.
pub fn level(text: &str) -> Option<&'static str> {
    match text.to_ascii_lowercase().as_str() {
        "disabled" => Some("off"),
        "panic" | "fatal" => Some("error"),
        "warning" => Some("warn"),
        name => rank(name).map(|rank| LEVELS[rank]),
    }
}

/// Whether `GDD_LOG_LEVEL` in the environment overrides a `RUST_LOG` from a `.env` file.
pub fn overrides_rust_log(environment: Environment<'_>) -> bool {
    let is_exported = |name| environment(name).is_some_and(|value| !value.is_empty());
    !is_exported("RUST_LOG") && is_exported("GDD_LOG_LEVEL")
}

/// Opens the log file in `folder` for appending, and creates the folder if needed.
///
/// # Errors
///
/// Fails if the folder can't be created or the file can't be opened.
pub fn open(folder: &Path) -> io::Result<File> {
    fs::create_dir_all(folder)?;
    OpenOptions::new().append(true).create(true).open(folder.join(FILE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_filter_follows_the_level_and_rust_log() {
        // Each row: the environment, the `.env` file, and whether INFO and WARN are written.
        for (exported, file, expected) in [
            ("", "", [true, true]),
            ("GDD_LOG_LEVEL:Warning", "", [false, true]),
            ("", "GDD_LOG_LEVEL:disabled", [false, false]),
            ("GDD_LOG_LEVEL:loud", "", [true, true]),
            ("RUST_LOG:other=debug", "", [false, false]),
            ("RUST_LOG:doudou_db", "", [true, true]),
            ("RUST_LOG:doudou_db=warn,debug,doudou=off", "GDD_LOG_LEVEL:info", [false, true]),
            ("GDD_LOG_LEVEL:error", "RUST_LOG:info", [false, false]),
            ("", "RUST_LOG:warn", [false, true]),
        ] {
            let get =
                |variable: &str, name: &str| Some(variable.strip_prefix(name)?[1..].to_owned());
            let environment = |name: &str| get(exported, name);
            let settings =
                Settings::new(&|name| environment(name).or(get(file, name)), &environment);
            let found = ["INFO", "WARN"].map(|level| settings.enables(level, "doudou_db::schema"));
            assert_eq!(found, expected, "{exported}, {file}");
        }
    }
}
