//! Translates the `svc` command lines of go-doudou 0.7.2.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use crate::arguments::{
    Client, Command, Generate, Http, HttpClient, HttpCommand, New, Run, Strategy, Svc,
};
use crate::generate::typescript;
use crate::outcome::{Result, failure};
use crate::output;

/// The boolean flags of `svc` and `name`.
const SWITCHES: &[&str] = &["--doc", "--handler", "--omit", "--omitempty", "-o", "--watch", "-w"];

/// Returns the command line, with Go's `--flag=true` as `--flag` and without `--flag=false`.
pub(crate) fn command_line() -> impl Iterator<Item = OsString> {
    let mut uses_go_syntax =
        env::args_os().nth(1).is_some_and(|command| command == "svc" || command == "name");
    env::args_os().filter_map(move |word| {
        // The remaining words are no flags of this command.
        if word == "--" {
            uses_go_syntax = false;
        }
        if uses_go_syntax { translate_switch(word) } else { Some(word) }
    })
}

/// Returns `--flag` for `--flag=true`, `None` for `--flag=false`, and any other word unchanged.
fn translate_switch(word: OsString) -> Option<OsString> {
    match word.to_str().and_then(|word| word.split_once('=')) {
        Some((flag, "true")) if SWITCHES.contains(&flag) => Some(flag.into()),
        Some((flag, "false")) if SWITCHES.contains(&flag) => None,
        _ => Some(word),
    }
}

/// Returns the equivalent command.
pub(crate) fn translate(command: Svc) -> Result<Command> {
    Ok(match command {
        Svc::Init { dir } => Command::New(New { folder: dir, complete: true, ..New::default() }),
        Svc::Http(http) => match &http.command {
            Some(HttpCommand::Client(client @ HttpClient { file: Some(file), .. })) => {
                Command::Client(document_client(file.clone(), client)?)
            }
            _ => Command::Generate(generate(http)),
        },
        Svc::Run(run) => Command::Run(Run { once: !run.watch, ..run }),
        Svc::Production(command) => Command::Production(command.into()),
    })
}

/// Translates `svc http client --file`. `--omit` needs nothing: absent fields are always omitted.
fn document_client(file: PathBuf, client: &HttpClient) -> Result<Client> {
    if matches!(client.lang.as_deref(), Some("ts" | "typescript")) {
        return Err(failure!("doudou writes only Rust clients from a document").help(
            "run `doudou new NAME --from FILE`, and then `doudou generate -c ts` in that project",
        ));
    }
    if let Some(name) = &client.env {
        output::note(env_note(name));
    }
    let out = client.pkg.clone().unwrap_or_else(|| "client".into());
    Ok(Client {
        file,
        only: Vec::new(),
        infer: false,
        envelope: false,
        jackson: Vec::new(),
        name: None,
        out: Some(out),
        doudou: None,
    })
}

fn env_note(name: &str) -> String {
    format!("-e: create the client with `doudou_rt::client::Client::from_env({name:?})?.into()`")
}

/// Returns the value of `generate --client` for `svc http client`.
fn client_target(client: &HttpClient) -> PathBuf {
    match (client.lang.as_deref(), &client.pkg) {
        (Some("rust" | "go"), folder) => folder.clone().unwrap_or_else(|| "client".into()),
        (_, Some(folder)) => folder.join(typescript::DEFAULT_FILE),
        (_, None) => "ts".into(),
    }
}

/// Translates `svc http`, and `svc http client` without `--file`.
fn generate(mut http: Http) -> Generate {
    if let Some(HttpCommand::Client(client)) = http.command.take() {
        http.client = Some(client_target(&client));
        http.omitempty |= client.omit;
        http.env = client.env.or(http.env);
    }
    let notes = replacement_notes(&http);
    Generate {
        // `Some(None)` is `--doc` without a file name.
        doc: if http.doc { Some(None) } else { None },
        client: http.client.map(|dir| if dir == Path::new("go") { "client".into() } else { dir }),
        notes,
        ..Generate::default()
    }
}

/// Returns a note for each given flag that `doudou generate` lacks, which names its replacement.
fn replacement_notes(http: &Http) -> Vec<String> {
    let mut notes = Vec::new();
    if http.handler {
        notes.push("--handler: every build generates the handlers".to_owned());
    }
    if http.omitempty {
        notes.push("-o: `doudou name -o` omits fields that are `None`".to_owned());
    }
    if http.case == Some(Strategy::Snake) {
        notes.push(build_script_note("--case", "case(Case::Snake)"));
    }
    if http.route_pattern == Some(1) {
        notes.push(build_script_note("-r", "route_style(RouteStyle::Method)"));
    }
    if let Some(name) = &http.env {
        if http.client.as_deref().is_some_and(typescript::is_target) {
            notes.push(format!("-e: create the client with `baseUrl: process.env[{name:?}]`"));
        } else {
            notes.push(env_note(name));
        }
    }
    notes
}

fn build_script_note(flag: &str, call: &str) -> String {
    format!("{flag}: set it in build.rs: `doudou_build::configure().{call}`")
}
