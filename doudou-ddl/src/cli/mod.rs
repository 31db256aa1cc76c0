//! The command-line program, which is both `doudou-ddl` and `doudou ddl`. Not a stable API.

mod arguments;
mod check;
mod compare;
mod compared;
mod diagram;
mod document;
mod domain;
mod dropped_tables;
mod edits;
mod inspect;
#[cfg(test)]
mod manual;
mod markdown;
mod outcome;
mod output;
mod overview;
mod pending;
mod plan;
mod plan_file;
mod prefix;
mod progress;
mod records;
mod reverse;
mod script;
mod selection;
mod session;
mod settings;
mod sync;
mod text;
mod wrap;

use std::ffi::OsString;
use std::io;
use std::process::ExitCode;

use clap::CommandFactory as _;
use clap::error::ErrorKind;

use arguments::{Arguments, Command, Common};
use outcome::{Failure, Outcome};
use session::Session;

/// Parses the arguments and runs the command. `program` is its name in help texts.
pub fn run(program: &str, arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    doudou_schema::Program::set(program);
    let words = std::iter::once(program.into()).chain(arguments);
    let Arguments { common, command, .. } = match arguments::parse(words) {
        Ok(arguments) => arguments,
        Err(error) => return usage(program, &error),
    };
    output::set_color(common.color);
    if common.dao {
        output::tell_error(
            "`-d` is not needed: the build generates the DAO. Omit `-d`. If your project has \
             no module `dao` yet, enable doudou-rt's feature `db`, and add\n  \
             to build.rs: doudou_ddl::compile(\"domain\");\n  \
             to lib.rs:   doudou_rt::include_tables!(pub mod dao, \"domain\");",
        );
        return ExitCode::from(2);
    }
    let Some(command) = command else { return usage(program, &no_command(&common)) };
    match execute(&command, &common) {
        Ok(outcome) => outcome.code().into(),
        // The reader closed the pipe, as `head` does.
        Err(Failure::Output(error)) if error.kind() == io::ErrorKind::BrokenPipe => {
            ExitCode::SUCCESS
        }
        Err(failure) => {
            output::tell_error(&without_url_arguments(failure.to_string()));
            ExitCode::from(2)
        }
    }
}

/// Removes the credentials of URLs that were passed in place of a path.
fn without_url_arguments(mut message: String) -> String {
    for argument in std::env::args_os() {
        if let Some(argument) = argument.to_str()
            && let Some(start) = argument.find("://")
            && let Some(url) = argument.get(start..)
        {
            message = message.replace(url, &doudou_text::secret::without_accounts(url));
        }
    }
    message
}

fn no_command(common: &Common) -> clap::Error {
    let mut message = "a command is missing: sync, plan, check, inspect or lock-status".to_owned();
    if let Some(Some(prefix)) = &common.pre {
        message = format!("{message} (`{prefix}` was read as the prefix)");
    }
    Arguments::command().error(ErrorKind::MissingSubcommand, message)
}

/// Prints help or a usage error. Credentials in quoted URLs are removed.
fn usage(program: &str, error: &clap::Error) -> ExitCode {
    let text = error.render().ansi().to_string().replace("doudou-ddl", program);
    if !error.use_stderr() {
        let _ = output::print(&text);
        return ExitCode::SUCCESS;
    }
    output::tell(doudou_text::secret::without_accounts(&text).trim_end());
    ExitCode::from(2)
}

fn execute(command: &Command, common: &Common) -> Result<Outcome, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| Failure::new(format!("can't start the async runtime: {error}")))?;
    runtime.block_on(async {
        let session = Session::begin(common, command).await?;
        match command {
            Command::Sync(sync) if sync.reverse => reverse::reverse(&session, sync).await,
            Command::Sync(sync) => sync::sync(&session, sync).await,
            Command::Plan(arguments) => plan::run(&session, arguments).await,
            Command::Check(compare) => check::run(&session, compare).await,
            Command::Inspect(inspect) => inspect::inspect(&session, inspect).await,
            Command::LockStatus => inspect::lock_status(&session).await,
            Command::History { limit } => records::history(&session, *limit).await,
            Command::Versions => records::versions(&session).await,
            Command::Reader { name, columns } => records::reader(&session, name, columns).await,
            Command::Forget { name, zone } => records::forget(&session, name, *zone).await,
            Command::Protect => records::protect(&session).await,
            Command::Unprotect { yes } => records::unprotect(&session, *yes).await,
        }
    })
}
