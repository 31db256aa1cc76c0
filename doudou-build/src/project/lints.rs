//! Decides which lints generated code allows. Allowing a forbidden lint is an error, and so is
//! allowing its group.
//!
//! If a package forbids a lint, the compiler is asked for the members of its groups. Only then does
//! the generated code depend on the toolchain.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;
use std::{env, fs};

use super::{Manifest, Targets};

/// Groups that generated code can't always satisfy. rustc accepts the allowance of a lint that only
/// its group forbids, with a note about future versions.
const OVERRIDDEN: &str = "warnings unused clippy::all clippy::complexity clippy::nursery \
    clippy::pedantic clippy::perf clippy::restriction clippy::style";

/// The lints that a package forbids, with the members of forbidden groups.
#[derive(Debug, Default)]
pub struct Lints(BTreeSet<String>);

impl Lints {
    /// Lints that generated code may trigger. `warnings` covers only lints at the level `warn`, so
    /// those that crates commonly deny are listed too.
    pub const GENERATED: &str = "forbidden_lint_groups, warnings, deprecated, \
        missing_copy_implementations, missing_debug_implementations, missing_docs, \
        nonstandard_style, unreachable_pub, unused, unused_qualifications, unused_results, \
        clippy::all, clippy::nursery, clippy::pedantic, clippy::restriction, rustdoc::all";

    /// Reads the manifest and the crate roots in `dir`, `file`, and the compiler's flags. `known`
    /// has further forbidden lints.
    #[must_use]
    pub fn read(dir: &Path, file: &Path, known: &[String]) -> Self {
        let manifest = Manifest::read(dir);
        let mut names: Vec<_> = manifest.forbidden_lints().chain(in_flags()).collect();

        // A module may belong to any crate of the package, but a crate root only to its own.
        let mut sources = manifest.crate_roots(file, Targets::LibraryAndBinaries);
        if sources.iter().any(|root| root == file) {
            sources.clear();
        }
        sources.push(file.to_owned());
        for source in sources {
            names.extend(in_source(&fs::read_to_string(source).unwrap_or_default()));
        }

        // Many crates forbid only this lint, which is in no group. They needn't ask the compiler.
        let names = names.iter().chain(known).filter(|name| *name != "unsafe_code");
        let names = names.filter(|name| !OVERRIDDEN.split(' ').any(|group| group == *name));
        Self(names.flat_map(|name| members(name)).collect())
    }

    /// Whether generated code can allow every lint.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns those of the comma-separated lints that can be allowed. A group with a forbidden
    /// lint is replaced by its other members.
    #[must_use]
    pub fn allowed(&self, wanted: &str) -> Vec<String> {
        let can_allow = |lint: &String| !self.0.contains(lint);
        let mut allowed = Vec::new();
        for name in wanted.split(", ") {
            // If nothing is forbidden, the compiler isn't asked for the members.
            if self.is_empty() || members(name).iter().all(can_allow) {
                allowed.push(name.to_owned());
            } else {
                allowed.extend(members(name).into_iter().filter(can_allow));
            }
        }
        allowed
    }
}

/// Lists the arguments of `forbid(…)` outside of line comments, whatever their `cfg_attr` says.
fn in_source(text: &str) -> Vec<String> {
    let code: String = text.lines().filter_map(|line| line.split("//").next()).collect();
    let lists = code.split("forbid(").skip(1).filter_map(|rest| rest.split(')').next());
    lists.flat_map(|list| list.split(',')).map(|name| name.trim().to_owned()).collect()
}

/// Lists the values of `-F` and `--forbid`. In a macro, the process is the compiler.
fn in_flags() -> Vec<String> {
    let variables = ["CARGO_ENCODED_RUSTFLAGS", "CLIPPY_ARGS"].into_iter().filter_map(env::var_os);
    let flags = env::args_os().chain(variables).collect::<Vec<_>>().join(" ".as_ref());
    // Clippy's variable has its own separator, and cargo's has `\x1f`. After these replacements,
    // each flag reads ` -F name` or ` -Fname`.
    let flags = flags.to_string_lossy().replace("__CLIPPY_HACKERY__", " ");
    let flags = flags.replace(['\x1f', '='], " ").replace(" --forbid", " -F");
    let names = flags.split(" -F").skip(1).filter_map(|rest| rest.split_whitespace().next());
    names.map(|name| name.replace('-', "_")).collect()
}

/// Returns the members of a group, or the lint itself. Groups change with each version of Rust.
fn members(name: &str) -> Vec<String> {
    type Groups = LazyLock<BTreeMap<String, Vec<String>>>;
    static COMPILER: Groups =
        LazyLock::new(|| groups("clippy-driver").or_else(|| groups("rustc")).unwrap_or_default());
    static RUSTDOC: Groups = LazyLock::new(|| groups("rustdoc").unwrap_or_default());
    let known = if name == "rustdoc::all" { &RUSTDOC } else { &COMPILER };
    known.get(name).cloned().unwrap_or_else(|| vec![name.to_owned()])
}

/// Asks a program for its lint groups. Returns `None` if it isn't installed.
fn groups(program: &str) -> Option<BTreeMap<String, Vec<String>>> {
    let output = Command::new(program).args(["-W", "help"]).output().ok()?;
    if !output.status.success() {
        return None;
    }
    // The help spells lints with `-`, but source code with `_`.
    let help = String::from_utf8(output.stdout).ok()?.replace('-', "_");

    // A table of groups has the heading `name  sub-lints`, and ends at a blank line.
    let tables = help.split("sub_lints").skip(1).filter_map(|rest| rest.split("\n\n").next());
    let mut groups = BTreeMap::new();
    for row in tables.flat_map(str::lines) {
        let Some((name, lints)) = row.trim().split_once("  ") else { continue };
        // The row of `warnings` has a description instead of a list.
        if name != "warnings" {
            groups.insert(name.to_owned(), lints.split(", ").map(str::to_owned).collect());
        }
    }
    // The help doesn't list this group, which consists of these five.
    let parts = ["complexity", "correctness", "perf", "style", "suspicious"];
    let parts = parts.iter().filter_map(|part| groups.get(&format!("clippy::{part}")));
    let all: Vec<String> = parts.flatten().cloned().collect();
    if !all.is_empty() {
        groups.insert("clippy::all".to_owned(), all);
    }
    Some(groups)
}
