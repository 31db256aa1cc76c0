//! `#[jobs]`: generates the functions that store a trait's jobs, and the worker that runs them.

use doudou_build::syntax::{
    Declared, JobParam, JobSyntax, Schedule, ident_text, jobs_name, read_jobs,
};
use proc_macro2::TokenStream;
use quote::{format_ident, quote, quote_spanned};
use syn::spanned::Spanned;
use syn::{Attribute, Error, Ident, ItemTrait};

const LINTS: &str = "forbidden_lint_groups, dead_code, deprecated, unused_variables, \
    clippy::needless_pass_by_value, clippy::too_many_arguments";

/// Returns the items that follow the trait, and the errors in it.
pub(crate) fn generate(arguments: TokenStream, item: &ItemTrait) -> TokenStream {
    let (jobs, mut errors) = read_jobs(item);
    let mut package = quote!(::core::env!("CARGO_PKG_NAME"));
    match jobs_name(arguments) {
        Ok(Some(name)) => package = quote!(#name),
        Ok(None) => {}
        Err(error) => errors.push(error),
    }
    let errors = errors.iter().map(Error::to_compile_error);

    let ItemTrait { vis, ident, .. } = item;
    let store = format_ident!("{ident}Jobs");
    let worker = format_ident!("{ident}Worker");
    let store_doc =
        format!("The jobs of [`{ident}`]. `.later(&db)` stores the result of a function.");
    let worker_doc = format!("Runs the jobs of [`{ident}`]. Pass it to `Server::jobs`.");
    let runtime = crate::package::runtime();
    let allow = crate::package::allow(LINTS, ident.span(), &[]);

    let mut functions = Vec::new();
    let mut kinds = Vec::new();
    for job in &jobs {
        let name = stored_name(job, &package);
        let hook = job.hook(&jobs).map(|hook| stored_name(hook, &package));
        functions.push(function(job, &name, &runtime));
        kinds.push(kind(job, &name, hook, ident, &runtime));
    }

    // A generic trait already has an error, and can't be a bound without its arguments.
    let bound = if item.generics.params.is_empty() { quote!(#ident) } else { quote!(Sized) };
    quote! {
        #(#errors)*

        #[doc = #store_doc]
        #[derive(::core::fmt::Debug)]
        #allow
        #vis struct #store;

        #allow
        impl #store {
            #(#functions)*
        }

        #[doc = #worker_doc]
        #[derive(::core::fmt::Debug)]
        #allow
        #vis struct #worker(::#runtime::jobs::Worker);

        #allow
        impl #worker {
            /// Creates a worker that calls the methods of `jobs`.
            #[must_use]
            pub fn new(jobs: impl #bound) -> Self {
                let jobs = ::std::sync::Arc::new(jobs);
                let worker = <::#runtime::jobs::Worker as ::core::default::Default>::default();
                #(#kinds)*
                Self(worker)
            }
        }

        impl ::core::convert::From<#worker> for ::#runtime::jobs::Worker {
            fn from(worker: #worker) -> Self {
                worker.0
            }
        }
    }
}

/// Returns the expression for the name under which a job is stored: `PACKAGE.JOB`.
fn stored_name(job: &JobSyntax<'_>, package: &TokenStream) -> TokenStream {
    let name = &job.name;
    quote!(::core::concat!(#package, ".", #name))
}

/// Returns the attributes of a job's method that have one of the `names`.
fn attributes<'a>(job: &JobSyntax<'a>, names: &[&str]) -> Vec<&'a Attribute> {
    let all = job.function.0.attrs.iter();
    all.filter(|attribute| names.iter().any(|name| attribute.path().is_ident(name))).collect()
}

/// Returns the function that makes a job of its arguments.
fn function(job: &JobSyntax<'_>, name: &TokenStream, runtime: &Ident) -> TokenStream {
    let ident = &job.function.0.sig.ident;
    let kept = attributes(job, &["cfg", "deprecated", "doc"]);
    let mut params = Vec::new();
    let mut calls = Vec::new();
    for param in &job.params {
        if let JobParam::Argument(ident, Declared(ty)) = param {
            let key = ident_text(ident);
            params.push(quote!(#ident: #ty));
            calls.push(quote_spanned!(ty.span()=> .with::<#ty>(#key, &#ident)));
        }
    }
    let has_doc = !attributes(job, &["doc"]).is_empty();
    let doc = if has_doc { quote!() } else { quote!(#[doc = "Makes a job to store."]) };
    quote! {
        #(#kept)* #doc
        pub fn #ident(#(#params),*) -> ::#runtime::jobs::Job {
            ::#runtime::jobs::Arguments::new() #(#calls)* .into_job(#name)
        }
    }
}

/// Returns the statement that adds a job's handler to `worker`. `hook` is the stored name of the
/// job that runs after its last failure, and `owner` is the trait.
fn kind(
    job: &JobSyntax<'_>,
    name: &TokenStream,
    hook: Option<TokenStream>,
    owner: &Ident,
    runtime: &Ident,
) -> TokenStream {
    let sig = &job.function.0.sig;
    let cfg = attributes(job, &["cfg"]);
    let values = job.params.iter().map(|param| match param {
        JobParam::Argument(ident, _) => {
            let key = ident_text(ident);
            quote!(arguments.get(#key)?)
        }
        JobParam::Db => quote!(attempt.db()),
        JobParam::Attempt => quote!(::core::clone::Clone::clone(&attempt)),
    });
    let options = options(job, runtime);
    let hook = hook.map(|name| quote!(.on_failure(#name)));
    let method = &sig.ident;
    let call = quote!(#owner::#method(&*jobs, #(#values),*).await);
    let outcome = quote_spanned!(sig.output.span()=> ::#runtime::jobs::outcome(#call));
    quote! {
        #(#cfg)*
        let worker = {
            let jobs = ::std::sync::Arc::clone(&jobs);
            let handler = move |attempt: ::#runtime::jobs::Attempt| {
                let jobs = ::std::sync::Arc::clone(&jobs);
                async move {
                    let arguments = ::#runtime::jobs::Arguments::of(&attempt)?;
                    #outcome
                }
            };
            worker.with(::#runtime::jobs::Kind::new(#name, handler) #options #hook)
        };
    }
}

/// Returns the method calls that set a job's options and schedule on its `Kind`.
fn options(job: &JobSyntax<'_>, runtime: &Ident) -> TokenStream {
    let mut calls = TokenStream::new();
    for (option, count) in &job.counts {
        let method = format_ident!("{option}");
        calls.extend(quote!(.#method(#count)));
    }
    for (option, duration) in &job.durations {
        let method = format_ident!("{option}");
        let millis = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        calls.extend(quote!(.#method(::core::time::Duration::from_millis(#millis))));
    }
    if job.params.iter().any(|param| matches!(param, JobParam::Db)) {
        calls.extend(quote!(.in_transaction()));
    }
    if let Some(Schedule { cron, zone, skips_missed }) = &job.schedule {
        let missed = if *skips_missed { quote!(Last) } else { quote!(All) };
        calls.extend(quote!(.schedule(#cron, #zone, ::#runtime::jobs::Missed::#missed)));
    }
    calls
}
