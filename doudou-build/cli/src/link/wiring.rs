//! Puts a client into the caller's code: a field of its state, discovery in `main`, a mock in tests.
//!
//! Only code in the shape that `doudou new` writes is edited: a struct that `main` creates. Any
//! other code stays as it is, because a partial edit wouldn't compile.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;

use doudou_build::syntax::segments_of;
use doudou_link::tooling::attributes;
use proc_macro2::{Group, TokenTree};
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{Fields, Item, ItemFn, ItemStruct, Type};

use super::tokens::{self, Literal};
use crate::files::{self, TextFile};
use crate::generate::methods::implementations;
use crate::generate::tree::{Crates, Definition};
use crate::outcome::Result;
use crate::project::{Declared, Package};

/// The client that the caller gets.
#[derive(Clone)]
pub(super) struct Callee {
    /// The path of its type.
    pub(super) client: String,
    /// The name of the function that creates it for a registry.
    pub(super) discover: String,
    /// The name of its field.
    pub(super) field: String,
    /// The caller's name for doudou-rt.
    pub(super) runtime: String,
    /// The name of its outbox, if the caller has jobs.
    pub(super) outbox: Option<String>,
}

impl Callee {
    /// Returns the expression for a client and the worker of its outbox.
    fn with_outbox(&self, client: &str) -> Option<String> {
        Some(format!("{}::client::outbox({:?}, {client})", self.runtime, self.outbox.as_ref()?))
    }
}

pub(super) enum Wiring {
    /// The files with their pending edits.
    Edits(Vec<TextFile>),
    /// The state has the client in this field.
    Present(String),
    /// The code can't be edited, for this reason.
    Manual(String),
}

/// The reason why the code can't be edited.
type Obstacle = String;

/// The package's Rust files.
type Sources = BTreeMap<PathBuf, TextFile>;

/// The struct that implements the caller's services.
struct State {
    /// The file that declares it.
    file: PathBuf,
    item: ItemStruct,
}

pub(super) fn plan(package: &Package, callee: &Callee) -> Result<Wiring> {
    if !package.doudou_crates().any(|dependency| dependency.name == "doudou-build") {
        return Ok(Wiring::Manual("it declares no service".to_owned()));
    }
    let mut crates = Crates::read(package)?;
    let Some(state) = find_state(&mut crates, &Declared::read(package.folder(), None)?)? else {
        return Ok(Wiring::Manual(
            "its services don't have exactly one struct as their state".into(),
        ));
    };
    let client = callee.client.rsplit("::").next().unwrap_or_default();
    let holds_client = |field: &&syn::Field| tokens::mentions(field.ty.to_token_stream(), client);
    if let Some(field) = state.item.fields.iter().find(holds_client) {
        return Ok(Wiring::Present(field.ident.to_token_stream().to_string()));
    }

    let mut sources = read_sources(package)?;
    if let Err(obstacle) = edit(package, &crates, &state, &mut sources, callee) {
        return Ok(Wiring::Manual(obstacle));
    }
    let edited = sources.into_values().filter(TextFile::is_edited);
    Ok(Wiring::Edits(edited.map(|file| crate::tools::formatted(file, &package.edition)).collect()))
}

/// Reads the Rust files in a package's folder, except those of nested packages.
fn read_sources(package: &Package) -> Result<Sources> {
    let mut sources = Sources::new();
    for path in files::rust_files(package.folder()) {
        let owner = path.ancestors().find(|ancestor| ancestor.join("Cargo.toml").is_file());
        if owner == Some(package.folder()) {
            let file = TextFile::read(&path)?;
            sources.insert(path, file);
        }
    }
    Ok(sources)
}

/// Returns the struct that implements the services, if there is exactly one.
fn find_state(crates: &mut Crates, services: &[Declared]) -> Result<Option<State>> {
    let mut found = Vec::new();
    for service in services {
        let Ok((home, _)) = crates.find_trait(&service.model) else { continue };
        for (scope, block) in implementations(crates, home, &service.model) {
            let Type::Path(ty) = &*block.self_ty else { return Ok(None) };
            let definition = crates.resolve(scope, &segments_of(&ty.path));
            if !found.contains(&definition) {
                found.push(definition);
            }
        }
    }
    let [Definition::Item(scope, index)] = found[..] else { return Ok(None) };
    let Item::Struct(state) = &*crates.item(scope, index) else { return Ok(None) };
    Ok(Some(State { file: crates.file(scope), item: state.clone() }))
}

/// Adds the client to the state, and to each place that creates the state.
fn edit(
    package: &Package,
    crates: &Crates,
    state: &State,
    sources: &mut Sources,
    callee: &Callee,
) -> Result<(), Obstacle> {
    let name = state.item.ident.to_string();
    let state_file = sources.get_mut(&state.file).ok_or("its state is outside of its folder")?;
    add_field(state_file, &state.item, callee)?;

    // These items are compiled into the library or a binary. All other code is for tests.
    let mut items = crates.items();
    items.retain(|(_, item)| !matches!(**item, Item::Mod(_)));
    if items.iter().any(|(_, item)| has_constructor(item, &name)) {
        return Err(format!("`{name}` has a constructor"));
    }

    // Tests get an outbox if and only if `main` does, so `.later` fails in both or in neither.
    let has_db = items
        .iter()
        .any(|(_, item)| matches!(&**item, Item::Fn(function) if serves_with_db(function, &name)));
    let mut callee = callee.clone();
    if !has_db {
        callee.outbox = None;
    }

    let mut is_served = false;
    for (path, file) in sources {
        let Ok(code) = file.parse_rust().map(|syntax| syntax.to_token_stream()) else { continue };
        let literals = match state.item.fields {
            Fields::Unit => tokens::unit_literals(code, &name),
            _ => tokens::literals(code, &name),
        };
        let is_example = path.starts_with(package.folder().join("examples"));
        for literal in literals {
            let enclosing = items.iter().find(|(scope, item)| {
                crates.file(*scope) == *path
                    && item.span().byte_range().contains(&literal.name.start)
            });
            let obstacle =
                || format!("{} creates `{name}` apart from its server", files::shown(path));
            match enclosing.map(|(_, item)| &**item) {
                None if !is_example => add_mock(file, &literal, &callee),
                Some(Item::Fn(function)) => {
                    discover(file, function, &literal, &callee).ok_or_else(obstacle)?;
                    is_served = true;
                }
                _ => return Err(obstacle()),
            }
        }
    }
    if !is_served {
        return Err(format!("`main` doesn't create `{name}` from its fields"));
    }
    Ok(())
}

/// Whether an item is an `impl` block of the state that contains `Self { … }`.
fn has_constructor(item: &Item, state: &str) -> bool {
    let Item::Impl(block) = item else { return false };
    tokens::mentions(block.self_ty.to_token_stream(), state)
        && !tokens::literals(block.to_token_stream(), "Self").is_empty()
}

/// Gives the state of a test a mock of the client.
fn add_mock(file: &mut TextFile, state: &Literal, callee: &Callee) {
    let Callee { client, field, .. } = callee;
    let mock = format!("{client}Mock::new().into()");
    let value = match callee.with_outbox(&mock) {
        Some(client_and_worker) => format!("{client_and_worker}.0"),
        None => mock,
    };
    add_value(file, state, &format!("{field}: {value}"));
}

fn add_field(file: &mut TextFile, state: &ItemStruct, callee: &Callee) -> Result<(), Obstacle> {
    let name = &state.ident;
    let Callee { client, field, .. } = callee;
    let derives = attributes::arguments(&state.attrs, "derive");
    if !derives.iter().all(|derive| attributes::ends_with(derive.path(), &["Clone", "Debug"])) {
        return Err(format!("`{name}` derives a trait that a client lacks"));
    }
    if state
        .fields
        .iter()
        .any(|existing| existing.ident.as_ref().is_some_and(|ident| ident == field))
    {
        return Err(format!("`{name}` has another field `{field}`"));
    }
    let declaration = format!("pub {field}: {client}");
    match (&state.fields, state.fields.to_token_stream().into_iter().next()) {
        (Fields::Named(_), Some(TokenTree::Group(braces))) => append(file, &braces, &declaration),
        (Fields::Unit, _) => {
            let semicolon = state.semi_token.span().byte_range();
            file.replace(semicolon, &format!(" {{\n    {declaration},\n}}"));
        }
        _ => return Err(format!("the fields of `{name}` have no names")),
    }
    Ok(())
}

fn add_value(file: &mut TextFile, literal: &Literal, value: &str) {
    match &literal.fields {
        Some(braces) => append(file, braces, value),
        None => file.insert(literal.name.end, &format!(" {{ {value} }}")),
    }
}

/// Adds an entry to a list in braces: on a line of its own if the closing brace has one.
fn append(file: &mut TextFile, braces: &Group, entry: &str) {
    let Range { start, end } = braces.span().byte_range();
    let close = end - 1;
    let tokens: Vec<_> = braces.stream().into_iter().collect();
    let after_last = tokens.last().map_or(start + 1, |last| last.span().byte_range().end);
    if tokens.last().is_some_and(|last| !tokens::is(last, ",")) {
        file.insert(after_last, ",");
    }
    let Some(outer) = file.indentation(close).map(str::to_owned) else {
        file.insert(after_last, &format!(" {entry}"));
        return;
    };
    let first = tokens.first().and_then(|token| file.indentation(token.span().byte_range().start));
    let inner = first.map_or(format!("{outer}    "), str::to_owned);
    file.insert(close - outer.len(), &format!("{inner}{entry},\n"));
}

/// Whether a function creates the state with `db: db.clone()`, and so has a `db` for a worker.
fn serves_with_db(function: &ItemFn, state: &str) -> bool {
    let literals = tokens::literals(function.to_token_stream(), state);
    let mut fields = literals.into_iter().filter_map(|literal| literal.fields);
    fields
        .any(|braces| !tokens::calls(braces.stream(), &["db", ":", "db", ".", "clone"]).is_empty())
}

/// Creates the client in the function that creates the state and the server. Returns `None` if the
/// function has another shape.
fn discover(
    file: &mut TextFile,
    function: &ItemFn,
    state: &Literal,
    callee: &Callee,
) -> Option<()> {
    let body = || function.block.to_token_stream();
    let [server] = &tokens::calls(body(), &["Server", ":", ":", "new"])[..] else { return None };
    let server_range = server.span().byte_range();
    // The new lines go before the first statement that creates the state or the server.
    let first_use = state.name.start.min(server_range.start);
    let statements = &function.block.stmts;
    let index = statements
        .iter()
        .position(|statement| statement.span().byte_range().contains(&first_use))?;

    let mut lines = Vec::new();
    let registry = match &tokens::calls(body(), &[".", "registry"])[..] {
        [] if !tokens::mentions(body(), "registry") => {
            lines.push(format!("let registry = {}::registry::Registry::new();", callee.runtime));
            file.insert(server_range.end, ".registry(registry)");
            "registry".to_owned()
        }
        [argument] => declared_variable(argument, &statements[..index])?,
        _ => return None,
    };

    let Callee { client, discover, field, .. } = callee;
    let can_fail = tokens::mentions(function.sig.output.to_token_stream(), "Result");
    let check = if can_fail { "?" } else { ".expect(\"can't create the HTTP client\")" };
    let value = format!("{client}::{discover}({registry}.clone()){check}");
    // Whether a variable with the field's name could hide something that the function uses.
    let is_taken = tokens::mentions(function.to_token_stream(), field) || *field == registry;
    if let Some(client_and_worker) = callee.with_outbox(&value) {
        let variable = if is_taken { format!("{field}_client") } else { field.clone() };
        lines.push(format!("let ({variable}, {field}_calls) = {client_and_worker};"));
        let entry = if is_taken { format!("{field}: {variable}") } else { variable };
        add_value(file, state, &entry);
        file.insert(server_range.end, &format!(".jobs({field}_calls, db.clone())"));
    } else if is_taken {
        add_value(file, state, &format!("{field}: {value}"));
    } else {
        lines.push(format!("let {field} = {value};"));
        add_value(file, state, field);
    }

    let start = statements[index].span().byte_range().start;
    let separator = match file.indentation(start) {
        Some(indentation) => format!("\n{indentation}"),
        None => " ".to_owned(),
    };
    for line in lines {
        file.insert(start, &format!("{line}{separator}"));
    }
    Some(())
}

/// Returns the variable with which an argument begins, if one of the `statements` declares it.
fn declared_variable(argument: &Group, statements: &[syn::Stmt]) -> Option<String> {
    let variable = argument.stream().into_iter().next()?.to_string();
    let is_declared = statements.iter().any(|statement| match statement {
        syn::Stmt::Local(local) => tokens::mentions(local.pat.to_token_stream(), &variable),
        _ => false,
    });
    if is_declared { Some(variable) } else { None }
}
