//! Appends missing methods to the implementation of a service.

use doudou_build::model::Service;
use doudou_build::syntax::{hold, ident_text, segments_of};
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{ImplItem, Item, ItemImpl, ItemTrait, Signature, TraitItem, TraitItemFn, Type};

use super::signature::{self, Written};
use super::tree::{Crates, Definition, Scope};
use crate::arguments::Generate;
use crate::files::{self, TextFile};
use crate::outcome::{Result, failure};
use crate::output;
use crate::project::Package;

/// Maximum line width of the added methods. It is rustfmt's default.
const LINE_WIDTH: usize = 100;

/// Adds missing methods and reports changed ones. Returns whether there were any.
pub(super) fn complete(package: &Package, service: &Service, arguments: &Generate) -> Result<bool> {
    let mut crates = Crates::read(package)?;
    let (home, declaration) = crates.find_trait(service)?;
    let Some((scope, block)) =
        choose(implementations(&mut crates, home, service), service, arguments)?
    else {
        return Ok(false);
    };
    let mut file = TextFile::read(&crates.file(scope))?;
    let path = files::shown(&file.path);
    let trait_path = files::shown(&crates.file(home));
    if file.text != crates.text(scope) {
        return Err(failure!("{path} changed while it was being read").help("try again"));
    }

    // The loop below removes each method that is implemented.
    let mut missing = enabled_methods(&declaration);
    let mut report = Vec::new();
    for item in &block.items {
        let implemented = match item {
            ImplItem::Fn(method) if hold(&method.attrs) => &method.sig,
            _ => continue,
        };
        let subject = format!("{path}:{}  {}", line_of(implemented), implemented.ident);
        let position = missing.iter().position(|method| method.sig.ident == implemented.ident);
        let Some(position) = position else {
            report.push(format!("{subject} is not in {trait_path}; rename or remove it"));
            continue;
        };
        let declared = &missing.remove(position).sig;
        if !signature::same(&mut crates, [(home, declared), (scope, implemented)]) {
            let line = line_of(declared);
            let actual = Written::new(&mut crates, implemented, scope, scope);
            let expected = Written::new(&mut crates, declared, home, scope);
            report.push(format!("{subject} differs from {trait_path}:{line}; change it by hand:"));
            report.push(format!("    - {}", actual.on_one_line()));
            report.push(format!("    + {}", expected.on_one_line()));
        }
    }

    missing.retain(|method| method.default.is_none());
    if !missing.is_empty() && block.items.iter().any(|item| matches!(item, ImplItem::Macro(_))) {
        output::note(format_args!("{path}: no methods added, because a macro may define them"));
    } else if !missing.is_empty() {
        let stubs: Vec<_> = missing
            .iter()
            .map(|method| (*method, Written::new(&mut crates, &method.sig, home, scope)))
            .collect();
        let line_numbers = append(&mut file, &block, &stubs);
        for (method, line) in missing.iter().zip(line_numbers) {
            report.push(if arguments.check {
                format!("{path}  lacks {}", method.sig.ident)
            } else {
                format!("{path}:{line}  + {}", method.sig.ident)
            });
        }
    }

    if !arguments.check {
        file.save()?;
    }
    report.iter().for_each(output::line);
    Ok(!report.is_empty())
}

/// Returns the methods of a trait that no `#[cfg]` disables.
fn enabled_methods(declaration: &ItemTrait) -> Vec<&TraitItemFn> {
    let methods = declaration.items.iter().filter_map(|item| match item {
        TraitItem::Fn(method) if hold(&method.attrs) => Some(method),
        _ => None,
    });
    methods.collect()
}

fn line_of(signature: &Signature) -> usize {
    signature.ident.span().start().line
}

/// Returns the `impl` blocks of a service's trait, which is declared in `home`.
pub(crate) fn implementations(
    crates: &mut Crates,
    home: Scope,
    service: &Service,
) -> Vec<(Scope, ItemImpl)> {
    let mut found = Vec::new();
    for (scope, item) in crates.items() {
        let Item::Impl(block @ ItemImpl { trait_: Some((path, _)), .. }) = &*item else { continue };
        let is_service = match crates.resolve(scope, &segments_of(path)) {
            Definition::Item(scope, index) => {
                scope == home
                    && matches!(&*crates.item(scope, index), Item::Trait(declared) if declared.ident == service.name)
            }
            // A glob import from the library into a binary.
            Definition::Extern(path) => path == [&*service.name],
        };
        if is_service {
            found.push((scope, block.clone()));
        }
    }
    found
}

/// Chooses the implementation. A run that writes a document or a client needs none.
fn choose(
    mut candidates: Vec<(Scope, ItemImpl)>,
    service: &Service,
    arguments: &Generate,
) -> Result<Option<(Scope, ItemImpl)>> {
    let name = &service.name;
    let wanted = arguments.implementation.as_deref();
    if let Some(wanted) = wanted {
        candidates.retain(|(_, block)| type_name(block) == wanted);
    }

    let writes_other_files = arguments.doc.is_some() || arguments.client.is_some();
    match candidates.len() {
        0 if wanted.is_none() && writes_other_files => Ok(None),
        0 => Err(failure!("found no `impl {name} for {}`", wanted.unwrap_or("…")).help(format!(
            "add `impl {name} for {} {{}}`, then try again",
            wanted.unwrap_or("App")
        ))),
        1 => Ok(candidates.pop()),
        _ => Err(failure!("`{name}` has several implementations").help(format!(
            "choose one with --impl: {}",
            output::list(candidates.iter().map(|(_, block)| type_name(block)))
        ))),
    }
}

/// Returns the name by which `--impl` chooses an implementation.
fn type_name(block: &ItemImpl) -> String {
    match &*block.self_ty {
        Type::Path(ty) => segments_of(&ty.path).pop().unwrap_or_default(),
        other => other.to_token_stream().to_string(),
    }
}

/// Inserts methods before the closing brace, in the block's indentation. Returns the number of the
/// first line of each.
fn append(
    file: &mut TextFile,
    block: &ItemImpl,
    methods: &[(&TraitItemFn, Written)],
) -> Vec<usize> {
    let brace = block.brace_token.span.close();
    let brace_offset = brace.byte_range().start;
    // This is `None` unless the brace begins its line.
    let brace_indent = file.indentation(brace_offset);
    let outer = file.indentation(block.span().byte_range().start).unwrap_or_default();
    let unit = indentation_unit(file, block, outer);

    let mut lines = Vec::new();
    if brace_indent.is_none() {
        lines.push(String::new());
    }
    let mut line_numbers = Vec::new();
    for (method, signature) in methods {
        let follows_item = !block.items.is_empty() || !line_numbers.is_empty();
        if follows_item {
            lines.push(String::new());
        }
        line_numbers.push(brace.start().line + lines.len());
        let text = stub(method, signature, unit, outer.len() + unit.len());
        lines.extend(text.lines().map(|line| format!("{outer}{unit}{line}")));
    }

    // The inserted text ends on the line of the brace, which must stay indented.
    let offset = if let Some(indent) = brace_indent {
        lines.push(String::new());
        brace_offset - indent.len()
    } else {
        lines.push(outer.to_owned());
        brace_offset
    };
    file.insert(offset, &lines.join("\n"));
    line_numbers
}

/// Returns one level of indentation: that of the block's first item beyond `outer`, else a tab if
/// the file uses tabs, else four spaces.
fn indentation_unit<'a>(file: &'a TextFile, block: &ItemImpl, outer: &str) -> &'a str {
    if let Some(first) = block.items.first()
        && let Some(inner) = file.indentation(first.span().byte_range().start)
        && let Some(unit) = inner.strip_prefix(outer)
    {
        return unit;
    }
    if file.text.contains("\n\t") { "\t" } else { "    " }
}

/// Returns a method whose body is `todo!`. `unit` is one level of indentation, and `column` is the
/// width of the indentation that the method will get.
fn stub(method: &TraitItemFn, signature: &Written, unit: &str, column: usize) -> String {
    let conditions = method.attrs.iter().filter(|attribute| attribute.path().is_ident("cfg"));
    let conditions: String =
        conditions.filter_map(|condition| Some(condition.span().source_text()? + "\n")).collect();
    let mut head = signature.on_one_line();
    if column + head.chars().count() + " {".len() > LINE_WIDTH {
        head = signature.on_several_lines(unit);
    }
    // The `let` prevents warnings about unused parameters.
    let names: Vec<_> = signature::parameters(&method.sig)
        .map(|parameter| parameter.pat.to_token_stream())
        .collect();
    let uses = match &names[..] {
        [] => String::new(),
        [name] => format!("{unit}let _ = {name};\n"),
        names => format!("{unit}let _ = ({});\n", output::list(names)),
    };
    format!("{conditions}{head} {{\n{uses}{unit}todo!({:?})\n}}", ident_text(&method.sig.ident))
}
