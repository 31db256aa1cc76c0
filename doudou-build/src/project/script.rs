//! Finds the `cfg` options that a build script always sets. Cargo reports them only to rustc.

use quote::ToTokens;
use syn::{Item, LitStr, Stmt};

use crate::parse::cfg;

/// Lists the options of the literal `println!("cargo::rustc-cfg=…")` statements that `main` runs
/// unconditionally.
pub(super) fn constant_cfgs(script: &str) -> Vec<String> {
    let file = script.contains("rustc-cfg").then(|| syn::parse_file(script).ok()).flatten();
    let statements = file.iter().flat_map(|file| &file.items).flat_map(|item| match item {
        Item::Fn(main) if main.sig.ident == "main" && cfg::hold(&main.attrs) => &*main.block.stmts,
        _ => &[],
    });
    statements
        .take_while(|statement| !statement.to_token_stream().to_string().contains("return"))
        .filter_map(|statement| {
            let Stmt::Macro(call) = statement else { return None };
            let is_print = call.attrs.is_empty() && call.mac.path.is_ident("println");
            let line = call.mac.parse_body::<LitStr>().ok().filter(|_| is_print)?.value();
            let instruction = line.strip_prefix("cargo:")?.trim_start_matches(':');
            cfg::canonical(instruction.strip_prefix("rustc-cfg=")?)
        })
        .collect()
}
