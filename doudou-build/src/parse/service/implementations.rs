//! Compares the implementations of a service with its trait.
//!
//! They may be in any crate of the package, and parsing all of those at each build would be slow.
//! So the files are searched as text, and only those with an implementation are parsed.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::path::Path;

use syn::{
    Attribute, FnArg, Ident, ImplItem, ImplItemFn, Item, ItemImpl, ItemTrait, Pat, Signature,
};

use super::outcomes::HabitUse;
use super::package_files::Files;
use crate::diagnostics::{Diagnostic, Span};
use crate::model::{Method, Verb, ident_text};
use crate::parse::attributes::{Target, is_ours};
use crate::parse::cfg;
use crate::parse::habits::Habit;
use crate::parse::inspect::{derive_paths, last_name, words};
use crate::parse::modules::parse_file;
use crate::parse::state::Types;

/// The crates whose habits an implementation is checked for.
const FOREIGN_CRATES: [&str; 7] =
    ["actix_web", "anyhow", "async_trait", "axum", "color_eyre", "eyre", "tonic"];

impl Types<'_> {
    /// Explains a `dyn` of the trait, which rustc refuses without naming the usual cure.
    fn warn_of_trait_objects(&mut self, name: &str, files: &Files) {
        for (trait_name, path) in files.names_after("dyn ", "") {
            if trait_name != name {
                continue;
            }
            let Ok(file) = self.modules.sources.read(path) else { continue };
            let text = self.modules.sources.text(file);
            // Another crate may have a trait of this name.
            if imports_from_other_crate(text, name) {
                continue;
            }
            let Some(at) = find_in_code(text, &format!("dyn {name}")) else { continue };

            let message = format!("`dyn {name}` is impossible, because its methods are `async`");
            let help =
                format!("take a type parameter `S: {name}`, or an enum of the implementations");
            self.warn_unless_kept(Span::new(file, at..at + "dyn".len()), message, &help);
        }
    }

    /// Warns of mistakes and of other frameworks' habits in the implementations of the trait.
    pub(super) fn check_implementations(
        &mut self,
        service: &ItemTrait,
        methods: &[Method],
        files: &Files,
    ) {
        let name = ident_text(&service.ident);
        // Without resolving paths, the implementations of two such traits can't be told apart.
        if files.names_after("trait ", "").iter().filter(|(other, _)| *other == name).count() > 1 {
            return;
        }
        if !methods.is_empty() {
            self.warn_of_trait_objects(&name, files);
        }

        // Watching a file runs the build script after each of its edits, so that needs a reason.
        let is_watched = methods.iter().any(has_params_of_same_type)
            || self.options.dependencies.iter().any(|name| FOREIGN_CRATES.contains(&name.as_str()));
        let declared = DeclaredService {
            name: &name,
            methods: methods.iter().map(|method| (&*method.name, method)).collect(),
            responders: super::unused::responders(files),
        };
        for (path, text) in files.iter().filter(|(_, text)| needs_check(text, &name)) {
            if is_watched {
                self.modules.sources.watch(path);
            }
            let Ok(parsed) = parse_file(text, 0) else { continue };
            let mut check = FileCheck {
                service: &declared,
                text,
                mistakes: Vec::new(),
                habits: BTreeMap::new(),
            };
            check.check_items(&parsed.items);
            self.report_file_check(path, check);
        }
    }

    /// Reports the results of a check. The file is added to the sources only if there are any.
    fn report_file_check(&mut self, path: &Path, check: FileCheck<'_>) {
        if check.mistakes.is_empty() && check.habits.is_empty() {
            return;
        }
        let Ok(file) = self.modules.sources.read(path) else { return };

        for Mistake { bytes, message, help } in check.mistakes {
            let warning = Diagnostic::warning(message, Span::new(file, bytes), "");
            self.modules.diagnostics.push(warning.with_help(help));
        }
        for ((start, end), HabitUse { name, habit, .. }) in check.habits {
            let message = format!("`{name}` {}", habit.problem);
            self.warn_unless_kept(Span::new(file, start..end), message, habit.cure);
        }
    }
}

/// The trait that implementations are compared with.
struct DeclaredService<'a> {
    name: &'a str,
    /// The trait's methods by name.
    methods: HashMap<&'a str, &'a Method>,
    /// The names of the package's types that have statuses.
    responders: BTreeSet<&'a str>,
}

/// A warning about an implementation, which is reported without an offer to silence it.
struct Mistake {
    bytes: Range<usize>,
    message: String,
    help: String,
}

/// Collects the warnings for one file.
struct FileCheck<'a> {
    service: &'a DeclaredService<'a>,
    text: &'a str,
    mistakes: Vec<Mistake>,
    /// Code that may be intended, by its start and end. The key removes duplicates, because
    /// several methods may call the same function.
    habits: BTreeMap<(usize, usize), HabitUse>,
}

impl FileCheck<'_> {
    fn add_mistake(&mut self, at: &Ident, message: String, help: &str) {
        self.mistakes.push(Mistake {
            bytes: at.span().byte_range(),
            message,
            help: help.to_owned(),
        });
    }

    fn add_habit(&mut self, habit_use: HabitUse) {
        let bytes = habit_use.ident.span().byte_range();
        self.habits.insert((bytes.start, bytes.end), habit_use);
    }

    /// Checks the items of the file and of its inline modules.
    fn check_items(&mut self, items: &[Item]) {
        let mut pending: Vec<_> = items.iter().map(|item| (item, items)).collect();
        while let Some((item, siblings)) = pending.pop() {
            if let Item::Mod(module) = item
                && let Some((_, items)) = &module.content
            {
                pending.extend(items.iter().map(|item| (item, items.as_slice())));
            }
            for stray in strays(item) {
                self.add_habit(stray);
            }
            if let Item::Impl(block) = item {
                self.check_impl(block, siblings);
            }
        }
    }

    /// Checks an `impl` block if it implements the service. `siblings` are the items of its module.
    fn check_impl(&mut self, block: &ItemImpl, siblings: &[Item]) {
        let service = self.service;
        if block.trait_.as_ref().is_none_or(|(path, _)| last_name(path) != service.name) {
            return;
        }

        let mut functions: Vec<(&ImplItemFn, &Method)> = Vec::new();
        for item in &block.items {
            if let ImplItem::Fn(function) = item
                && let Some(&method) = service.methods.get(&*ident_text(&function.sig.ident))
            {
                functions.push((function, method));
            }
        }
        // tonic generates a trait of the same name from the service's `.proto` file.
        if functions.iter().all(|(function, _)| words(&function.sig.output).contains("Response")) {
            return;
        }

        for (function, _) in &functions {
            self.check_foreign_attributes(&function.attrs);
        }
        self.check_foreign_attributes(&block.attrs);

        let anyhow_imports = super::anyhow::imports(siblings);
        for (function, method) in functions {
            self.check_extractor_patterns(&function.sig, method);
            self.check_service_attributes(function);
            self.check_anyhow(function, &anyhow_imports);
            self.check_outcomes(function, method, siblings);
            self.check_param_order(&function.sig, method);
        }
    }

    /// Finds the attributes of other frameworks, also inside `cfg_attr`.
    fn check_foreign_attributes(&mut self, attributes: &[Attribute]) {
        for written in attributes {
            for attribute in cfg::wrapped(written).iter().chain([written]) {
                let name = last_name(attribute.path());
                if !["instrument", "automock", "trace"].contains(&&*name)
                    && !is_ours(attribute, Target::Method)
                    && let Some(habit) = Habit::find(&format!("#{name}"))
                    && let Some(last) = attribute.path().segments.last()
                {
                    let name = format!("#[{name}]");
                    self.add_habit(HabitUse { ident: last.ident.clone(), name, habit });
                }
            }
        }
    }

    /// Finds patterns such as `Path(id)`, unless a parameter in the trait has a type of that name.
    fn check_extractor_patterns(&mut self, signature: &Signature, method: &Method) {
        const EXTRACTORS: [&str; 6] = ["Extension", "Form", "Json", "Path", "Query", "State"];

        for input in &signature.inputs {
            let FnArg::Typed(param) = input else { continue };
            let Pat::TupleStruct(pattern) = &*param.pat else { continue };
            let Some(last) = pattern.path.segments.last() else { continue };
            let name = last.ident.to_string();
            let is_in_trait = method.params.iter().any(|declared| declared.ty.rust.contains(&name));
            if EXTRACTORS.contains(&name.as_str()) && !is_in_trait {
                let help = "copy the trait's parameter, as in `id: u64`; state is in `self`";
                self.add_mistake(&last.ident, format!("`{name}` is an extractor"), help);
            }
        }
    }

    /// Finds doudou's attributes on a method and its parameters. They belong in the trait.
    fn check_service_attributes(&mut self, function: &ImplItemFn) {
        let mut misplaced: Vec<&Attribute> =
            function.attrs.iter().filter(|attribute| is_ours(attribute, Target::Method)).collect();
        for input in &function.sig.inputs {
            let FnArg::Typed(param) = input else { continue };
            misplaced.extend(
                param.attrs.iter().filter(|attribute| is_ours(attribute, Target::Parameter)),
            );
        }

        for attribute in misplaced {
            let Some(ident) = attribute.path().get_ident() else { continue };
            let message = format!("the service doesn't read `#[{ident}]` in an implementation");
            self.add_mistake(ident, message, "move it to the method in the trait");
        }
    }

    /// Finds the `Result`, `bail!` and `ensure!` of anyhow or eyre.
    fn check_anyhow(&mut self, function: &ImplItemFn, imports: &BTreeSet<String>) {
        for ident in super::anyhow::misuses(function, imports) {
            let habit = Habit::named(&ident.to_string());
            let problem = if ident == "Result" {
                "is anyhow's, whose error has no status"
            } else {
                habit.problem
            };
            let library = if self.text.contains("eyre::") { "eyre" } else { "anyhow" };
            let message = format!("`{ident}` {}", problem.replace("anyhow", library));
            self.add_mistake(&ident, message, &habit.cure.replace("anyhow", library));
        }
    }

    /// Finds the errors and responses of other frameworks that a method returns.
    fn check_outcomes(&mut self, function: &ImplItemFn, method: &Method, siblings: &[Item]) {
        // A type loses its statuses only if it is converted to `doudou_rt::Error`.
        let losing_status =
            if method.error.is_none() { &self.service.responders } else { &BTreeSet::new() };
        for outcome in super::outcomes::foreign(function, siblings, losing_status) {
            self.add_habit(outcome);
        }
    }

    fn check_param_order(&mut self, signature: &Signature, method: &Method) {
        let Some((ident, declared)) = swapped(signature, method) else { return };
        let message = format!(
            "the names are swapped: `{ident}` gets the value of `{declared}` in `{}`",
            method.name
        );
        let order: Vec<_> = method.params.iter().map(|param| &*param.name).collect();
        let help = format!(
            "parameters are passed by position; use the trait's order: `{}`",
            order.join("`, `")
        );
        self.add_mistake(ident, message, &help);
    }
}

/// Whether two parameters have the same type, so that rustc can't notice if they are swapped.
fn has_params_of_same_type(method: &Method) -> bool {
    let types: BTreeSet<_> = method.params.iter().map(|param| &param.ty.rust).collect();
    types.len() < method.params.len()
}

/// Whether a file may implement the trait `name`, or declare [`strays`] next to it.
fn needs_check(text: &str, name: &str) -> bool {
    const STRAY_MARKERS: [&str; 4] = ["OpenApi", "\n#[get", "\n#[post", "actix"];

    if text.contains(&format!("{name} for ")) {
        return true;
    }
    text.contains(&format!("trait {name}"))
        && STRAY_MARKERS.iter().any(|marker| text.contains(marker))
}

/// Whether a file has a `use` of `name` with a path that doesn't look local.
fn imports_from_other_crate(text: &str, name: &str) -> bool {
    text.lines().any(|line| {
        let is_local = ["crate::", "super::", "svc::"].iter().any(|prefix| line.contains(prefix));
        line.starts_with("use ") && !is_local && word_at(line, name).is_some()
    })
}

/// Returns the offset of `words` in a file. Each line is searched only up to its first `"` or `/`,
/// which may start a string or a comment.
fn find_in_code(text: &str, words: &str) -> Option<usize> {
    let mut line_start = 0;
    for line in text.split_inclusive('\n') {
        let code = line.split(['"', '/']).next().unwrap_or_default();
        if let Some(at) = word_at(code, words) {
            return Some(line_start + at);
        }
        line_start += line.len();
    }
    None
}

/// Returns the offset of `words` in a line, unless a name continues after them.
fn word_at(line: &str, words: &str) -> Option<usize> {
    let continues =
        |rest: &str| rest.starts_with(|next: char| next.is_alphanumeric() || next == '_');
    line.match_indices(words).map(|(at, _)| at).find(|at| !continues(&line[at + words.len()..]))
}

/// Returns the first parameter that has the name of another one in the trait, and the name that the
/// trait has in its position. Leading underscores are ignored.
fn swapped<'a>(signature: &'a Signature, method: &'a Method) -> Option<(&'a Ident, &'a str)> {
    let patterns = signature.inputs.iter().filter_map(|input| match input {
        FnArg::Typed(param) if cfg::hold(&param.attrs) => Some(&*param.pat),
        _ => None,
    });
    // `method.params` doesn't include the `Context`.
    let patterns: Vec<_> = patterns.skip(usize::from(method.context.is_some())).collect();
    if patterns.len() != method.params.len() {
        return None;
    }

    for (pattern, declared) in patterns.into_iter().zip(&method.params) {
        let Pat::Ident(pattern) = pattern else { continue };
        let written = ident_text(&pattern.ident);
        let is_same = |name: &str| name.trim_start_matches('_') == written.trim_start_matches('_');
        if !is_same(&declared.name) && method.params.iter().any(|other| is_same(&other.name)) {
            return Some((&pattern.ident, &*declared.name));
        }
    }
    None
}

/// Lists the routes and OpenAPI documents that an item declares outside the trait.
fn strays(item: &Item) -> Vec<HabitUse> {
    match item {
        Item::Fn(function) => stray_routes(&function.attrs),
        Item::Impl(block) if block.trait_.is_none() => {
            let mut routes = Vec::new();
            for item in &block.items {
                if let ImplItem::Fn(function) = item {
                    routes.extend(stray_routes(&function.attrs));
                }
            }
            routes
        }
        Item::Struct(item)
            if derive_paths(&item.attrs).iter().any(|path| last_name(path) == "OpenApi") =>
        {
            let habit = Habit::named("OpenApi");
            vec![HabitUse { ident: item.ident.clone(), name: item.ident.to_string(), habit }]
        }
        _ => Vec::new(),
    }
}

/// Lists the route attributes of a function, such as `#[get("/users")]`.
fn stray_routes(attributes: &[Attribute]) -> Vec<HabitUse> {
    let mut routes = Vec::new();
    for attribute in attributes {
        if let Some(last) = attribute.path().segments.last()
            && Verb::from_attribute(&last.ident.to_string()).is_some()
        {
            let name = format!("#[{}]", last.ident);
            routes.push(HabitUse { ident: last.ident.clone(), name, habit: Habit::named("#get") });
        }
    }
    routes
}
