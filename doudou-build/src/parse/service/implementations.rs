//! Compares the implementations of a service with its trait.
//!
//! They may be in any crate of the package, and parsing all of those at each build would be slow.
//! So the files are searched as text, and only those with an implementation are parsed.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use syn::{FnArg, Ident, ImplItem, Item, ItemTrait, Pat, Signature};

use super::package_files::Files;
use crate::diagnostics::{Diagnostic, Span};
use crate::model::{Method, Verb, ident_text};
use crate::parse::habits::Habit;
use crate::parse::inspect::{derive_paths, last_name, words};
use crate::parse::modules::parse_file;
use crate::parse::state::Types;
use crate::parse::{attributes, cfg};

impl Types<'_> {
    /// Explains a `dyn` of the trait, which rustc refuses without naming the usual cure.
    fn warn_of_trait_objects(&mut self, name: &str, files: &Files) {
        for (_, path) in files.names_after("dyn ", "").into_iter().filter(|(own, _)| *own == name) {
            let Ok(file) = self.modules.sources.read(path) else { continue };
            let text = self.modules.sources.text(file);
            // Another crate may have a trait of this name.
            let is_ours = !text.lines().any(|line| {
                let is_local =
                    ["crate::", "super::", "svc::"].iter().any(|prefix| line.contains(prefix));
                line.starts_with("use ") && !is_local && word_at(line, name).is_some()
            });
            let mut start = 0;
            let found = text.split_inclusive('\n').find_map(|line| {
                start += line.len();
                let at = word_at(line.split(['"', '/']).next()?, &format!("dyn {name}"))?;
                Some(start - line.len() + at)
            });
            let Some(at) = found.filter(|_| is_ours) else { continue };
            let message = format!("`dyn {name}` is impossible, because its methods are `async`");
            let help =
                format!("take a type parameter `S: {name}`, or an enum of the implementations");
            self.warn_unless_kept(Span::new(file, at..at + "dyn".len()), message, &help);
        }
    }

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
        let has_twins = |method: &Method| {
            method.params.iter().map(|param| &param.ty.rust).collect::<BTreeSet<_>>().len()
                < method.params.len()
        };
        let is_watched = methods.iter().any(has_twins)
            || self.options.dependencies.iter().any(|name| {
                ["actix_web", "anyhow", "async_trait", "axum", "color_eyre", "eyre", "tonic"]
                    .contains(&&**name)
            });
        let methods: HashMap<_, _> = methods.iter().map(|method| (&*method.name, method)).collect();
        let responders = super::unused::responders(files);
        let declares_strays = |text: &str| {
            text.contains(&format!("trait {name}"))
                && ["OpenApi", "\n#[get", "\n#[post", "actix"]
                    .iter()
                    .any(|marker| text.contains(marker))
        };
        for (path, text) in files
            .iter()
            .filter(|(_, text)| text.contains(&format!("{name} for ")) || declares_strays(text))
        {
            if is_watched {
                self.modules.sources.watch(path);
            }
            let Ok(parsed) = parse_file(text, 0) else { continue };
            let mut file = None;
            let mut doubtful = BTreeMap::new();
            let mut warn =
                |at: &Ident, message: String, help: &str| {
                    file = file.or_else(|| self.modules.sources.read(path).ok());
                    let span = file.map(|file| Span::new(file, at.span().byte_range()));
                    self.modules.diagnostics.extend(span.map(|span| {
                        Diagnostic::error(message, span, "").with_help(help).tolerated()
                    }));
                };
            let mut pending: Vec<_> =
                parsed.items.iter().map(|item| (item, &parsed.items)).collect();
            while let Some((item, siblings)) = pending.pop() {
                if let Item::Mod(module) = item
                    && let Some((_, items)) = &module.content
                {
                    pending.extend(items.iter().map(|item| (item, items)));
                }
                for (ident, name, habit) in strays(item) {
                    let at = ident.span().byte_range();
                    doubtful.insert((at.start, at.end), (name, Habit::named(habit)));
                }
                let Item::Impl(block) = item else { continue };
                let functions: Vec<_> = block
                    .items
                    .iter()
                    .filter_map(|item| match item {
                        ImplItem::Fn(function) => {
                            Some((function, *methods.get(&*ident_text(&function.sig.ident))?))
                        }
                        _ => None,
                    })
                    .collect();
                // tonic generates a trait of the same name from the service's `.proto` file.
                if block.trait_.as_ref().is_none_or(|(path, _)| last_name(path) != name)
                    || functions
                        .iter()
                        .all(|(function, _)| words(&function.sig.output).contains("Response"))
                {
                    continue;
                }
                let lists = functions.iter().map(|(function, _)| &function.attrs);
                for written in lists.chain([&block.attrs]).flatten() {
                    for attribute in cfg::wrapped(written).iter().chain([written]) {
                        let name = last_name(attribute.path());
                        if !["instrument", "automock", "trace"].contains(&&*name)
                            && !attributes::is_ours(attribute, attributes::Target::Method)
                            && let Some(habit) = Habit::find(&format!("#{name}"))
                            && let Some(last) = attribute.path().segments.last()
                        {
                            let at = last.ident.span().byte_range();
                            doubtful.insert((at.start, at.end), (format!("#[{name}]"), habit));
                        }
                    }
                }
                let imports = super::anyhow::imports(siblings);
                for (function, method) in functions {
                    let lost = if method.error.is_none() { &responders } else { &BTreeSet::new() };
                    for input in &function.sig.inputs {
                        if let FnArg::Typed(param) = input
                            && let Pat::TupleStruct(pattern) = &*param.pat
                            && let Some(last) = pattern.path.segments.last()
                            && ["Extension", "Form", "Json", "Path", "Query", "State"]
                                .iter()
                                .any(|extractor| last.ident == extractor)
                            && method
                                .params
                                .iter()
                                .all(|own| !own.ty.rust.contains(&last.ident.to_string()))
                        {
                            let help =
                                "copy the trait's parameter, as in `id: u64`; state is in `self`";
                            warn(&last.ident, format!("`{}` is an extractor", last.ident), help);
                        }
                    }
                    let ours = function.attrs.iter().filter(|attribute| {
                        attributes::is_ours(attribute, attributes::Target::Method)
                    });
                    let of_params = function.sig.inputs.iter().flat_map(|input| match input {
                        FnArg::Typed(param) => &param.attrs[..],
                        FnArg::Receiver(_) => &[],
                    });
                    let ours = ours.chain(of_params.filter(|attribute| {
                        attributes::is_ours(attribute, attributes::Target::Parameter)
                    }));
                    for ident in ours.filter_map(|attribute| attribute.path().get_ident()) {
                        warn(
                            ident,
                            format!("the service doesn't read `#[{ident}]` in an implementation"),
                            "move it to the method in the trait",
                        );
                    }
                    for ident in super::anyhow::misuses(function, &imports) {
                        let habit = Habit::named(&ident.to_string());
                        let problem = if ident == "Result" {
                            "is anyhow's, whose error has no status"
                        } else {
                            habit.problem
                        };
                        let library = if text.contains("eyre::") { "eyre" } else { "anyhow" };
                        let [problem, cure] =
                            [problem, habit.cure].map(|text| text.replace("anyhow", library));
                        warn(&ident, format!("`{ident}` {problem}"), &cure);
                    }
                    for (ident, name, habit) in super::outcomes::foreign(function, siblings, lost) {
                        let at = ident.span().byte_range();
                        doubtful.insert((at.start, at.end), (name, habit));
                    }
                    if let Some((ident, declared)) = swapped(&function.sig, method) {
                        let order: Vec<_> =
                            method.params.iter().map(|param| &*param.name).collect();
                        let help = format!(
                            "parameters are passed by position; use the trait's order: `{}`",
                            order.join("`, `")
                        );
                        warn(
                            ident,
                            format!(
                                "the names are swapped: `{ident}` gets the value of `{declared}` in `{}`",
                                method.name
                            ),
                            &help,
                        );
                    }
                }
            }
            for ((start, end), (name, habit)) in doubtful {
                file = file.or_else(|| self.modules.sources.read(path).ok());
                let Some(file) = file else { break };
                let message = format!("`{name}` {}", habit.problem);
                self.warn_unless_kept(Span::new(file, start..end), message, habit.cure);
            }
        }
    }
}

/// Returns the offset of `words` in a line, unless a name continues after them.
fn word_at(line: &str, words: &str) -> Option<usize> {
    let continues =
        |rest: &str| rest.starts_with(|next: char| next.is_alphanumeric() || next == '_');
    line.match_indices(words).map(|(at, _)| at).find(|at| !continues(&line[at + words.len()..]))
}

/// Returns a parameter that has the name of another one in the trait, and its own name there.
fn swapped<'a>(signature: &'a Signature, method: &'a Method) -> Option<(&'a Ident, &'a str)> {
    let patterns = signature.inputs.iter().filter_map(|input| match input {
        FnArg::Typed(param) if cfg::hold(&param.attrs) => Some(&*param.pat),
        _ => None,
    });
    let patterns: Vec<_> = patterns.skip(method.context.iter().len()).collect();
    let pairs =
        patterns.iter().zip(&method.params).filter(|_| patterns.len() == method.params.len());
    pairs.into_iter().find_map(|(pattern, declared)| {
        let Pat::Ident(pattern) = pattern else { return None };
        let own = ident_text(&pattern.ident);
        let is_own = |name: &str| name.trim_start_matches('_') == own.trim_start_matches('_');
        (!is_own(&declared.name) && method.params.iter().any(|other| is_own(&other.name)))
            .then_some((&pattern.ident, &*declared.name))
    })
}

/// Lists the routes and documents that an item declares outside the trait: the place, name and
/// habit of each.
fn strays(item: &Item) -> Vec<(Ident, String, &'static str)> {
    let lists = match item {
        Item::Fn(function) => vec![&function.attrs],
        Item::Impl(block) if block.trait_.is_none() => block
            .items
            .iter()
            .filter_map(|item| match item {
                ImplItem::Fn(function) => Some(&function.attrs),
                _ => None,
            })
            .collect::<Vec<_>>(),
        Item::Struct(item)
            if derive_paths(&item.attrs).iter().any(|path| last_name(path) == "OpenApi") =>
        {
            return vec![(item.ident.clone(), item.ident.to_string(), "OpenApi")];
        }
        _ => Vec::new(),
    };
    let names = lists
        .into_iter()
        .flatten()
        .filter_map(|attribute| Some(&attribute.path().segments.last()?.ident));
    let routes = names.filter(|name| Verb::from_attribute(&name.to_string()).is_some());
    routes.map(|name| (name.clone(), format!("#[{name}]"), "#get")).collect()
}
