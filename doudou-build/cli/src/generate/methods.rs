//! Appends missing methods to the implementation of a service.

use doudou_build::model::Service;
use doudou_build::syntax::{hold, ident_text, segments_of};
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{ImplItem, Item, ItemImpl, Signature, TraitItem, TraitItemFn, Type};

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
    let line = |signature: &Signature| signature.ident.span().start().line;
    let mut missing: Vec<&TraitItemFn> = declaration
        .items
        .iter()
        .filter_map(|item| match item {
            TraitItem::Fn(method) if hold(&method.attrs) => Some(method),
            _ => None,
        })
        .collect();

    let mut report = Vec::new();
    for item in &block.items {
        let own = match item {
            ImplItem::Fn(method) if hold(&method.attrs) => &method.sig,
            _ => continue,
        };
        let subject = format!("{path}:{}  {}", line(own), own.ident);
        let Some(index) = missing.iter().position(|method| method.sig.ident == own.ident) else {
            report.push(format!("{subject} is not in {trait_path}; rename or remove it"));
            continue;
        };
        let declared = &missing.remove(index).sig;
        if !signature::same(&mut crates, [(home, declared), (scope, own)]) {
            report.extend([
                format!(
                    "{subject} differs from {trait_path}:{}; change it by hand:",
                    line(declared)
                ),
                format!("    - {}", Written::new(&mut crates, own, scope, scope).on_one_line()),
                format!("    + {}", Written::new(&mut crates, declared, home, scope).on_one_line()),
            ]);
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
        for (method, line) in missing.iter().zip(append(&mut file, &block, &stubs)) {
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
    mut found: Vec<(Scope, ItemImpl)>,
    service: &Service,
    arguments: &Generate,
) -> Result<Option<(Scope, ItemImpl)>> {
    let type_name = |(_, block): &(Scope, ItemImpl)| match &*block.self_ty {
        Type::Path(ty) => segments_of(&ty.path).pop().unwrap_or_default(),
        other => other.to_token_stream().to_string(),
    };
    let name = &service.name;
    let wanted = arguments.implementation.as_deref();
    found.retain(|implementation| wanted.is_none_or(|wanted| type_name(implementation) == wanted));
    match found.len() {
        0 if wanted.is_none() && (arguments.doc.is_some() || arguments.client.is_some()) => {
            Ok(None)
        }
        0 => Err(failure!("found no `impl {name} for {}`", wanted.unwrap_or("…")).help(format!(
            "add `impl {name} for {} {{}}`, then try again",
            wanted.unwrap_or("App")
        ))),
        1 => Ok(found.pop()),
        _ => Err(failure!("`{name}` has several implementations").help(format!(
            "choose one with --impl: {}",
            output::list(found.iter().map(type_name))
        ))),
    }
}

/// Inserts methods before the closing brace, in the block's indentation. Returns their lines.
fn append(
    file: &mut TextFile,
    block: &ItemImpl,
    methods: &[(&TraitItemFn, Written)],
) -> Vec<usize> {
    let brace = block.brace_token.span.close();
    let close = brace.byte_range().start;
    let outer = file.indentation(block.span().byte_range().start).unwrap_or_default();
    let inner =
        block.items.first().and_then(|item| file.indentation(item.span().byte_range().start));
    let default = if file.text.contains("\n\t") { "\t" } else { "    " };
    let unit = inner.and_then(|inner| inner.strip_prefix(outer)).unwrap_or(default);

    let mut lines = Vec::new();
    let before_brace = file.indentation(close);
    if before_brace.is_none() {
        lines.push(String::new());
    }
    let mut numbers = Vec::new();
    for (method, signature) in methods {
        if !block.items.is_empty() || !numbers.is_empty() {
            lines.push(String::new());
        }
        numbers.push(brace.start().line + lines.len());
        let text = stub(method, signature, unit, outer.len() + unit.len());
        lines.extend(text.lines().map(|line| format!("{outer}{unit}{line}")));
    }
    lines.push(if before_brace.is_some() { "" } else { outer }.to_owned());
    file.insert(close - before_brace.map_or(0, str::len), &lines.join("\n"));
    numbers
}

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
