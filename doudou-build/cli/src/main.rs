//! The `doudou` command: creates, runs and deploys services.
//!
//! `arguments` defines the command line, and each command has a module. `project` reads the user's
//! packages, `files` edits their files, and `tools` starts other programs.

mod arguments;
mod compare;
mod diff;
mod doctor;
mod files;
mod gateway;
mod generate;
mod go_doudou;
mod import;
mod keys;
mod link;
mod monitoring;
mod name;
mod new;
mod origin;
mod outcome;
mod output;
mod pages;
mod port;
mod production;
mod project;
mod random;
mod requests;
mod run;
mod seed;
mod source;
mod status;
mod template;
mod tools;

use std::process::ExitCode;

use clap::{CommandFactory, Parser};
use doudou_text::stack;

use arguments::{Arguments, Command};
use outcome::{Outcome, Result};

fn main() -> ExitCode {
    let run = || execute(Arguments::parse_from(go_doudou::command_line()).command);
    match stack::with_usual_size(run) {
        Ok(outcome) => outcome.into(),
        Err(failure) => {
            output::failure(&failure);
            ExitCode::from(2)
        }
    }
}

fn execute(command: Command) -> Result<Outcome> {
    match command {
        Command::New(arguments) => new::new(&arguments),
        Command::Crud(arguments) => new::crud(&arguments),
        Command::Import(arguments) => import::add(&arguments),
        Command::Link(arguments) => link::link(&arguments),
        Command::Source(arguments) => source::source(&arguments),
        Command::Run(arguments) => run::run(&arguments),
        Command::Generate(arguments) => generate::generate(&arguments),
        Command::Client(arguments) => import::client(&arguments),
        Command::Diff(arguments) => diff::diff(&arguments),
        Command::Compare(arguments) => compare::compare(&arguments),
        Command::Name(arguments) => name::name(&arguments),
        Command::Production(command) => production::execute(&command),
        Command::Ddl { arguments } => {
            Ok(Outcome::Exit(doudou_ddl::cli::run("doudou ddl", arguments)))
        }
        Command::Requests(arguments) => requests::requests(&arguments),
        Command::Status(arguments) => status::status(&arguments),
        Command::Monitoring(arguments) => monitoring::monitoring(&arguments),
        Command::Seed => seed::seed(),
        Command::Doctor => Ok(doctor::doctor()),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut Arguments::command(), "doudou", &mut script);
            output::line(String::from_utf8_lossy(&script).trim_end());
            Ok(Outcome::Done)
        }
        Command::Svc(command) => execute(go_doudou::translate(command)?),
    }
}
