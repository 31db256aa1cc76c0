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
    let mut applies =
        env::args_os().nth(1).is_some_and(|command| command == "svc" || command == "name");
    env::args_os().filter_map(move |word| {
        applies &= word != "--";
        let parts = word.to_str().and_then(|word| word.split_once('='));
        match parts.filter(|(flag, _)| applies && SWITCHES.contains(flag)) {
            Some((flag, "true")) => Some(flag.into()),
            Some((_, "false")) => None,
            _ => Some(word),
        }
    })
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
    client.env.iter().for_each(|name| output::note(env_note(name)));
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

fn generate(mut http: Http) -> Generate {
    if let Some(HttpCommand::Client(client)) = http.command {
        http.client = Some(client_target(&client));
        http.omitempty |= client.omit;
        http.env = client.env.or(http.env);
    }
    let in_build_script = |flag: &str, call: &str| {
        format!("{flag}: set it in build.rs: `doudou_build::configure().{call}`")
    };
    let notes = [
        http.handler.then(|| "--handler: every build generates the handlers".to_owned()),
        http.omitempty.then(|| "-o: `doudou name -o` omits fields that are `None`".to_owned()),
        (http.case == Some(Strategy::Snake))
            .then(|| in_build_script("--case", "case(Case::Snake)")),
        (http.route_pattern == Some(1))
            .then(|| in_build_script("-r", "route_style(RouteStyle::Method)")),
        http.env.map(|name| {
            if http.client.as_deref().is_some_and(typescript::is_target) {
                return format!("-e: create the client with `baseUrl: process.env[{name:?}]`");
            }
            env_note(&name)
        }),
    ];
    Generate {
        doc: http.doc.then_some(None),
        client: http.client.map(|dir| if dir == Path::new("go") { "client".into() } else { dir }),
        notes: notes.into_iter().flatten().collect(),
        ..Generate::default()
    }
}
