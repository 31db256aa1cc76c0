//! The macros of `svc.rs`. The build script generates the service's code. `#[service]` only makes
//! the methods' futures `Send` and reports errors, and the derives other than `Settings` mostly
//! declare attributes.
//!
//! Use them through `doudou_rt`, which re-exports them.
//!
//! ```
//! # use doudou_macros::service;
//! #[service]
//! pub trait Greeter {
//!     #[get("/greetings/{name}")]
//!     async fn greet(&self, name: String) -> Result<String, std::fmt::Error>;
//! }
//!
//! struct App;
//!
//! impl Greeter for App {
//!     async fn greet(&self, name: String) -> Result<String, std::fmt::Error> {
//!         Ok(format!("Hello, {name}!"))
//!     }
//! }
//!
//! // This compiles for every implementation, because the macro added `Send`.
//! fn greet_ada(greeter: &impl Greeter) -> impl Future + Send {
//!     greeter.greet("Ada".to_owned())
//! }
//! drop(greet_ada(&App));
//! ```

mod host;
mod hover;
mod jobs;
mod mentions;
mod package;
mod problem;
mod settings;

use std::io::Write as _;
use std::path::Path;

use doudou_build::syntax::{
    Finding, Inclusion, Lints, Report, check, inclusion, is_job_attribute, strip_attributes, take,
};
use proc_macro::TokenStream;
use quote::{ToTokens, quote};
use syn::parse::{ParseStream, Parser};
use syn::{Item, LitStr, TraitItem, TraitItemFn, parse_quote};

#[doc = include_str!("docs/service.md")]
#[proc_macro_attribute]
pub fn service(arguments: TokenStream, item: TokenStream) -> TokenStream {
    let explanations = hover::service(item.clone().into());
    let mut item = match syn::parse::<Item>(item) {
        Ok(Item::Trait(item)) => item,
        Ok(other) => {
            let message = "`#[service]` got an item that isn't a trait\n\
                           help: remove it here; it belongs on the trait only, above any macro that rewrites that";
            let error = syn::Error::new_spanned(&other, message);
            let error = error.to_compile_error();
            return quote!(#error #other).into();
        }
        // rustc has already reported this. Repeating it stops the build before code that uses the
        // trait causes follow-up errors.
        Err(error) => return error.to_compile_error().into(),
    };

    let mut errors: Vec<_> = check(&item).into_iter().map(compile_error).collect();
    // An editor would keep this expansion, and with it the errors of an earlier build. It gets the
    // current ones from its `cargo check`.
    if let Some(out_dir) = std::env::var_os("OUT_DIR")
        && !host::is_editor()
    {
        for (tokens, message) in take(Path::new(&out_dir), &item) {
            errors.push(syn::Error::new_spanned(tokens, message).to_compile_error());
        }
    }
    if !arguments.is_empty() {
        let arguments = proc_macro2::TokenStream::from(arguments);
        let message = "`#[service]` takes no arguments\n\
                       help: write a prefix in each route, or set `GDD_ROUTE_ROOT_PATH`; other options are in build.rs";
        errors.push(syn::Error::new_spanned(arguments, message).to_compile_error());
    }

    let mentions = [mentions::error_format(&item), mentions::constants(&item)];
    strip_attributes(&mut item);
    explain_missing_impl(&mut item);
    make_shareable(&mut item);
    quote!(#explanations #(#errors)* #item #(#mentions)*).into()
}

/// Adds advice to rustc's error for a type that lacks the trait, unless the trait has its own.
fn explain_missing_impl(item: &mut syn::ItemTrait) {
    let is_diagnostic =
        |path: &syn::Path| path.segments.first().is_some_and(|first| first.ident == "diagnostic");
    if !item.attrs.iter().any(|attribute| is_diagnostic(attribute.path())) {
        let server = format!("{}Server", syn::ext::IdentExt::unraw(&item.ident));
        let note = format!(
            "if the implementation is in an `Arc`, call `{server}::from` instead of `{server}::new`"
        );
        item.attrs.push(parse_quote!(#[diagnostic::on_unimplemented(note = #note)]));
    }
}

#[doc = include_str!("docs/jobs.md")]
#[proc_macro_attribute]
pub fn jobs(arguments: TokenStream, item: TokenStream) -> TokenStream {
    let explanations = hover::jobs(item.clone().into());
    let mut item = match syn::parse::<Item>(item) {
        Ok(Item::Trait(item)) => item,
        Ok(other) => {
            let error = syn::Error::new_spanned(&other, "`#[jobs]` belongs on a trait");
            let error = error.to_compile_error();
            return quote!(#error #other).into();
        }
        Err(error) => return error.to_compile_error().into(),
    };
    let generated = jobs::generate(arguments.into(), &item);
    for item in &mut item.items {
        if let TraitItem::Fn(function) = item {
            function.attrs.retain(|attribute| !is_job_attribute(attribute));
        }
    }
    make_shareable(&mut item);
    quote!(#explanations #item #generated).into()
}

/// Lets several threads call the methods of a trait, and move their futures.
fn make_shareable(item: &mut syn::ItemTrait) {
    item.supertraits.push(parse_quote!(::core::marker::Send));
    item.supertraits.push(parse_quote!(::core::marker::Sync));
    item.supertraits.push(parse_quote!('static));
    // An editor copies these signatures into its stubs. `todo!()` is a valid body only for an
    // `async fn`.
    if host::is_editor() {
        return;
    }
    for item in &mut item.items {
        if let TraitItem::Fn(function) = item {
            make_send(function);
        }
    }
}

/// Implements `include_service!`. The input is the name as a string, then the module's header.
#[doc(hidden)]
#[proc_macro]
pub fn include_generated(input: TokenStream) -> TokenStream {
    let parser = |input: ParseStream<'_>| Ok((input.parse()?, input.parse()?));
    let (name, header): (LitStr, proc_macro2::TokenStream) = match parser.parse(input) {
        Ok(parsed) => parsed,
        Err(error) => return error.to_compile_error().into(),
    };
    let out_dir = std::env::var_os("OUT_DIR");
    let Inclusion { file, lints } =
        match inclusion(out_dir.as_deref().map(Path::new), &name.value()) {
            Ok(inclusion) => inclusion,
            Err(message) => {
                let error = syn::Error::new(name.span(), message).to_compile_error();
                return quote!(#header { #error }).into();
            }
        };
    let allow = package::allow(Lints::GENERATED, name.span(), &lints);
    let base = if file.is_relative() { quote!(::core::env!("OUT_DIR"), "/",) } else { quote!() };
    let file = file.to_string_lossy();
    quote! {
        #allow #header {
            ::core::include!(::core::concat!(#base #file));
        }
    }
    .into()
}

/// Allows lints in the module of `include_tables!`.
#[doc(hidden)]
#[proc_macro]
pub fn allow_generated(module: TokenStream) -> TokenStream {
    let module: Vec<_> = proc_macro2::TokenStream::from(module).into_iter().collect();
    // The module ends with its name and its body.
    let name = module.iter().nth_back(1);
    let allow = name.map(|name| package::allow(Lints::GENERATED, name.span(), &[]));
    quote!(#allow #(#module)*).into()
}

/// Reports an error that a build script has written into a generated file, at the user's own line.
#[doc(hidden)]
#[proc_macro]
pub fn report_error(input: TokenStream) -> TokenStream {
    let literal = syn::parse::<LitStr>(input).ok();
    let Some(report) = literal.and_then(|literal| Report::decode(&literal.value())) else {
        return quote!(::core::compile_error!("doudou-build and doudou-rt differ in version");)
            .into();
    };
    // An editor gets the error from its `cargo check`.
    if host::is_editor() {
        return TokenStream::new();
    }
    let Some(rendering) = host::json_rendering() else {
        let message = report.as_message();
        return quote!(::core::compile_error!(#message);).into();
    };

    // If this fails, rustc can't print its own errors either. The generated file still fails the build.
    let _ = std::io::stderr().write_all(report.into_rustc_json(rendering).as_bytes());
    TokenStream::new()
}

/// Expands `{ FOR_EDITORS } else { FOR_THE_COMPILER }` to the contents of one of the blocks.
#[doc(hidden)]
#[proc_macro]
pub fn if_in_editor(input: TokenStream) -> TokenStream {
    let mut blocks = input.into_iter().filter_map(|token| match token {
        proc_macro::TokenTree::Group(block) => Some(block.stream()),
        _ => None,
    });
    let chosen = if host::is_editor() { blocks.next() } else { blocks.last() };
    chosen.unwrap_or_default()
}

/// Rewrites `async fn f(&self) -> T` to `fn f(&self) -> impl Future<Output = T> + Send`.
fn make_send(function: &mut TraitItemFn) {
    if function.sig.asyncness.take().is_none() {
        return;
    }
    let output = match &function.sig.output {
        syn::ReturnType::Default => quote!(()),
        syn::ReturnType::Type(_, ty) => ty.to_token_stream(),
    };
    function.sig.output =
        parse_quote!(-> impl ::core::future::Future<Output = #output> + ::core::marker::Send);
    if let Some(body) = &function.default {
        function.default = Some(parse_quote!({ async move #body }));
    }
}

fn compile_error(finding: Finding) -> proc_macro2::TokenStream {
    let Finding { tokens, mut message, label, help, .. } = finding;
    if !label.is_empty() {
        message.push_str(&format!(": {label}"));
    }
    if let Some(help) = help {
        message.push_str(&format!("\nhelp: {help}"));
    }
    syn::Error::new_spanned(tokens, message).to_compile_error()
}

/// Allows `#[status]`, `#[header]`, `#[body]` and `#[from_problem]` in an error enum.
///
/// `#[from_any]` on a variant's `doudou_rt::Error` lets `?` convert every error to that variant.
/// serde's attributes, such as `rename`, set the names of codes and fields.
///
/// The build script implements `ProblemType` for the enum. The macro `service` has the exact rules,
/// under "Error enums".
#[proc_macro_derive(Problem, attributes(status, header, body, from_problem, from_any, serde))]
pub fn problem(item: TokenStream) -> TokenStream {
    syn::parse(item).map_or_default(|item| problem::derive(&item).into())
}

#[doc = include_str!("docs/schema.md")]
#[proc_macro_derive(Schema, attributes(schema, example, header, body, status))]
pub fn schema(item: TokenStream) -> TokenStream {
    syn::parse(item).map_or_default(|item| mentions::wire_types(&item).into())
}

/// Implements `doudou_rt::Settings` for a struct. A field may have a `#[default(…)]`.
#[proc_macro_derive(Settings, attributes(default))]
pub fn settings(item: TokenStream) -> TokenStream {
    let derived = syn::parse(item).and_then(|item| settings::derive(&item));
    derived.unwrap_or_else(|error| error.to_compile_error()).into()
}

#[doc = include_str!("docs/table.md")]
#[proc_macro_derive(Table, attributes(dd, sqlx))]
pub fn table(item: TokenStream) -> TokenStream {
    hover::table(item.into()).into()
}

/// Allows `#[sqlx(…)]` on an enum or newtype that a column holds, without a dependency on sqlx.
///
/// It also allows `#[dd(rename_from = "…")]` on a variant.
/// It generates nothing: `doudou_ddl::compile` implements the trait.
#[proc_macro_derive(Value, attributes(dd, sqlx))]
pub fn value(item: TokenStream) -> TokenStream {
    hover::table(item.into()).into()
}
