//! Finds the `cfg` options that a build script always sets. Cargo reports them only to rustc.

use quote::ToTokens;
use syn::{Item, LitStr, Stmt};

use crate::parse::cfg;

/// Lists the options of the literal `println!("cargo::rustc-cfg=…")` statements that `main` runs
/// unconditionally.
pub(super) fn constant_cfgs(script: &str) -> Vec<String> {
    if !script.contains("rustc-cfg") {
        return Vec::new();
    }
    let Ok(file) = syn::parse_file(script) else { return Vec::new() };

    let mut options = Vec::new();
    for statement in file.items.iter().flat_map(main_statements) {
        // The statements after a `return` may not run.
        if statement.to_token_stream().to_string().contains("return") {
            break;
        }
        options.extend(printed_option(statement));
    }
    options
}

/// Returns the statements of an item if it is the function `main` and no `cfg` disables it.
fn main_statements(item: &Item) -> &[Stmt] {
    match item {
        Item::Fn(main) if main.sig.ident == "main" && cfg::hold(&main.attrs) => &main.block.stmts,
        _ => &[],
    }
}

/// Returns the option that a `println!("cargo::rustc-cfg=…")` without attributes sets.
fn printed_option(statement: &Stmt) -> Option<String> {
    let Stmt::Macro(call) = statement else { return None };
    if !call.attrs.is_empty() || !call.mac.path.is_ident("println") {
        return None;
    }
    let line = call.mac.parse_body::<LitStr>().ok()?.value();
    // Cargo accepts both `cargo:` and `cargo::`.
    let instruction = line.strip_prefix("cargo:")?.trim_start_matches(':');
    cfg::canonical(instruction.strip_prefix("rustc-cfg=")?)
}
