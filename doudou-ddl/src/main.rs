//! The program `doudou-ddl`.

use std::process::ExitCode;

/// With glibc's allocator, a third of the parser's instructions manage memory.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    doudou_ddl::cli::run("doudou-ddl", std::env::args_os().skip(1))
}
