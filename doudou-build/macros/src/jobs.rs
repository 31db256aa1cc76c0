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
    let package = match jobs_name(arguments).map_err(|error| errors.push(error)) {
        Ok(Some(name)) => quote!(#name),
        _ => quote!(::core::env!("CARGO_PKG_NAME")),
    };
    let errors = errors.iter().map(Error::to_compile_error);
    let ItemTrait { vis, ident, .. } = item;
    let store = format_ident!("{ident}Jobs");
    let worker = format_ident!("{ident}Worker");
    let store_doc =
        format!("The jobs of [`{ident}`]. `.later(&db)` stores the result of a function.");
    let worker_doc = format!("Runs the jobs of [`{ident}`]. Pass it to `Server::jobs`.");
    let name =
        |JobSyntax { name, .. }: &JobSyntax<'_>| quote!(::core::concat!(#package, ".", #name));
    let runtime = crate::package::runtime();
    let allow = crate::package::allow(LINTS, ident.span(), &[]);
    let functions = jobs.iter().map(|job| function(job, &name(job), &runtime));
    let kinds =
        jobs.iter().map(|job| kind(job, &name(job), job.hook(&jobs).map(name), ident, &runtime));
    let bound = item
        .generics
        .params
        .is_empty()
        .then_some(ident)
        .map_or(quote!(Sized), |ident| quote!(#ident));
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
    let doc =
        attributes(job, &["doc"]).is_empty().then(|| quote!(#[doc = "Makes a job to store."]));
    quote! {
        #(#kept)* #doc
        pub fn #ident(#(#params),*) -> ::#runtime::jobs::Job {
            ::#runtime::jobs::Arguments::new() #(#calls)* .into_job(#name)
        }
    }
}

/// Returns the statement that adds a job's handler to `worker`.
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
    let counts = job.counts.iter().map(|(key, count)| (format_ident!("{key}"), quote!(#count)));
    let durations = job.durations.iter().map(|(key, time)| {
        let millis = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        (format_ident!("{key}"), quote!(::core::time::Duration::from_millis(#millis)))
    });
    let options = counts.chain(durations).map(|(method, value)| quote!(.#method(#value)));
    let has_db = job.params.iter().any(|param| matches!(param, JobParam::Db));
    let transaction = has_db.then(|| quote!(.in_transaction()));
    let schedule = job.schedule.as_ref().map(|Schedule { cron, zone, skips_missed }| {
        let missed = if *skips_missed { quote!(Last) } else { quote!(All) };
        quote!(.schedule(#cron, #zone, ::#runtime::jobs::Missed::#missed))
    });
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
            worker.with(::#runtime::jobs::Kind::new(#name, handler) #(#options)* #transaction #schedule #hook)
        };
    }
}
