//! The program `doudou-ddl`.

mod cli;

use std::process::ExitCode;

/// With glibc's allocator, a third of the parser's instructions manage memory.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    cli::run()
}
