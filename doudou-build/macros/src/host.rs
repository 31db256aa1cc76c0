//! The program in which the macros run: the compiler, or an editor's language server.

use doudou_build::syntax::Rendering;

/// Whether rust-analyzer expands the macro. What it sees is never compiled.
///
/// `cfg(rust_analyzer)` would tell that too, but rustc warns of this option in every package whose
/// build script doesn't declare it. rust-analyzer runs macros in `rust-analyzer-proc-macro-srv`.
pub(crate) fn is_editor() -> bool {
    let program = std::env::current_exe().unwrap_or_default();
    program.file_name().is_some_and(|name| name.to_string_lossy().contains("rust-analyzer"))
}

/// Returns how the compiler renders its errors, if it prints them as JSON. Cargo always asks for
/// that.
pub(crate) fn json_rendering() -> Option<Rendering> {
    let arguments: Vec<String> =
        std::env::args_os().map(|argument| argument.to_string_lossy().into_owned()).collect();
    if !arguments.iter().any(|argument| argument == "--error-format=json") {
        return None;
    }

    let lists = arguments.iter().filter_map(|argument| argument.strip_prefix("--json="));
    let options: Vec<&str> = lists.flat_map(|list| list.split(',')).collect();
    Some(if options.contains(&"diagnostic-short") {
        Rendering::Short
    } else if options.contains(&"diagnostic-rendered-ansi") {
        Rendering::Coloured
    } else {
        Rendering::Plain
    })
}
