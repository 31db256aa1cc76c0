//! The syntax of a `#[jobs]` trait. The macro generates code from it, and `doudou diff` compares it.

use std::time::Duration;

use proc_macro2::TokenStream;
use syn::meta::ParseNestedMeta;
use syn::parse::{ParseStream, Parser as _};
use syn::{
    Attribute, Error, FnArg, Ident, ItemTrait, LitInt, LitStr, Pat, PatType, ReceiverKind, Result,
    ReturnType, Token, TraitItem, TraitItemFn, Type,
};

use super::attribute_table::{Spec, spec};
use crate::model::ident_text;

/// The attributes of a job's method.
pub const JOB_ATTRIBUTES: &[Spec<()>] = &[
    spec(
        "job",
        &[],
        "#[job(attempts = 5, timeout = \"30s\")]",
        "The options of a job: `attempts`, `backoff`, `timeout`, `concurrency`, `per_key`, `keep`, \
         `on_failure` and `name`.",
    ),
    spec(
        "schedule",
        &[],
        "#[schedule(\"0 3 * * *\", zone = \"Asia/Shanghai\")]",
        "Runs the job at the times of a cron expression, on one of the instances.",
    ),
];

/// A method of the trait.
#[derive(Debug)]
pub struct JobSyntax<'a> {
    /// The declaration.
    pub function: Declared<'a, TraitItemFn>,
    /// The stored name, without that of the package.
    pub name: String,
    /// The parameters after `&self`.
    pub params: Vec<JobParam<'a>>,
    /// The options `attempts`, `concurrency` and `per_key`, by name.
    pub counts: Vec<(String, u32)>,
    /// The options `timeout`, `backoff` and `keep`, by name.
    pub durations: Vec<(String, Duration)>,
    /// The arguments of `#[schedule]`.
    pub schedule: Option<Schedule>,
    /// The method that the option `on_failure` names.
    pub on_failure: Option<Ident>,
}

impl JobSyntax<'_> {
    /// Returns the job that runs after the last failure of this one.
    pub fn hook<'a>(&self, jobs: &'a [Self]) -> Option<&'a Self> {
        let name = ident_text(self.on_failure.as_ref()?);
        jobs.iter().find(|job| ident_text(&job.function.0.sig.ident) == name)
    }

    fn arguments(&self) -> impl Iterator<Item = &Ident> {
        self.params.iter().filter_map(|param| match param {
            JobParam::Argument(name, _) => Some(*name),
            _ => None,
        })
    }

    /// Returns an error if `on_failure` names a job that can't run after this one.
    fn mistake_in_hook(&self, jobs: &[Self]) -> Option<Error> {
        let name = self.on_failure.as_ref()?;
        let message = match self.hook(jobs) {
            None => format!("this trait has no job `{name}`\nhelp: declare it like any other"),
            Some(hook) if hook.on_failure.is_some() => {
                format!("`{name}` runs after a failure, so it can't have `on_failure` itself")
            }
            Some(hook) => {
                let is_extra = |wanted: &&Ident| self.arguments().all(|given| given != *wanted);
                let extra = hook.arguments().find(is_extra)?;
                format!(
                    "`{name}` gets the arguments of this job, which has no `{extra}`\nhelp: \
                     `Attempt::failure` returns the error"
                )
            }
        };
        Some(Error::new_spanned(name, message))
    }
}

/// A part of the trait. syn's types have no `Debug` here.
#[derive(Clone, Copy)]
pub struct Declared<'a, T>(pub &'a T);

impl<T> std::fmt::Debug for Declared<'_, T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("…")
    }
}

/// A parameter of a job.
#[derive(Debug)]
pub enum JobParam<'a> {
    /// A value that is stored under the parameter's name.
    Argument(&'a Ident, Declared<'a, Type>),
    /// The job's transaction.
    Db,
    /// The description of the attempt.
    Attempt,
}

/// The arguments of `#[schedule]`.
#[derive(Debug)]
pub struct Schedule {
    /// The cron expression.
    pub cron: String,
    /// The name of the time zone.
    pub zone: String,
    /// Whether only the last of the missed ticks runs.
    pub skips_missed: bool,
}

/// Whether an attribute of a method belongs to `#[jobs]`.
pub fn is_job_attribute(attribute: &Attribute) -> bool {
    JOB_ATTRIBUTES.iter().any(|spec| attribute.path().is_ident(spec.name))
}

/// Reads the arguments of `#[jobs]`, and returns the name that replaces that of the package.
pub fn jobs_name(arguments: TokenStream) -> Result<Option<String>> {
    let mut name = None;
    let parser = syn::meta::parser(|meta| {
        if !meta.path.is_ident("name") {
            return Err(meta.error("`#[jobs]` takes only `name = \"…\"`"));
        }
        name = Some(read_name(&meta)?);
        Ok(())
    });
    parser.parse2(arguments)?;
    Ok(name)
}

/// Returns the valid methods of a trait, and the errors in all others.
pub fn read_jobs(item: &ItemTrait) -> (Vec<JobSyntax<'_>>, Vec<Error>) {
    if !item.generics.params.is_empty() {
        let message =
            "a trait of jobs can't be generic\nhelp: make the type that implements it generic";
        return (Vec::new(), vec![Error::new_spanned(&item.generics, message)]);
    }
    let mut jobs = Vec::new();
    let mut errors = Vec::new();
    for item in &item.items {
        match item {
            TraitItem::Fn(function) => match read_job(function) {
                Ok(job) => jobs.push(job),
                Err(error) => errors.push(error),
            },
            other => {
                errors.push(Error::new_spanned(other, "a trait of jobs can contain only methods"));
            }
        }
    }
    errors.extend(jobs.iter().filter_map(|job| job.mistake_in_hook(&jobs)));
    (jobs, errors)
}

fn read_job(function: &TraitItemFn) -> Result<JobSyntax<'_>> {
    let sig = &function.sig;
    check_signature(sig)?;
    let mut params = Vec::new();
    for input in &sig.inputs {
        if let FnArg::Typed(param) = input {
            params.push(read_param(param)?);
        }
    }

    let mut job = JobSyntax {
        function: Declared(function),
        name: ident_text(&sig.ident),
        params,
        counts: Vec::new(),
        durations: Vec::new(),
        schedule: None,
        on_failure: None,
    };
    for attribute in function.attrs.iter().filter(|attribute| is_job_attribute(attribute)) {
        if attribute.path().is_ident("job") {
            attribute.parse_nested_meta(|meta| read_option(&meta, &mut job))?;
            continue;
        }
        let schedule = attribute.parse_args_with(read_schedule)?;
        if job.schedule.is_some() {
            let message = "a job can have only one schedule\nhelp: declare a second method";
            return Err(Error::new_spanned(attribute, message));
        }
        job.schedule = Some(schedule);
    }

    if job.schedule.is_some()
        && let Some(name) = job.arguments().next()
    {
        let message = format!(
            "a schedule has no value for `{name}`\nhelp: a scheduled job can take only a `Db` \
             and an `Attempt`"
        );
        return Err(Error::new_spanned(name, message));
    }
    Ok(job)
}

fn check_signature(sig: &syn::Signature) -> Result<()> {
    let takes_self = sig.receiver().is_some_and(|receiver| {
        matches!(&receiver.kind, ReceiverKind::Reference(_, _, mutable) if mutable.is_none())
    });
    let returns = matches!(sig.output, ReturnType::Type(..));
    if sig.asyncness.is_none() || !takes_self || !returns || !sig.generics.params.is_empty() {
        let message = format!(
            "a job is an `async fn` without generics that takes `&self` and returns `Result<()>`\n\
             help: write `async fn {}(&self, …) -> Result<()>`",
            sig.ident
        );
        return Err(Error::new_spanned(&sig.ident, message));
    }
    Ok(())
}

fn read_param(param: &PatType) -> Result<JobParam<'_>> {
    let error = |message: &str| Error::new_spanned(param, message);
    if param.attrs.iter().any(|attribute| !attribute.path().is_ident("allow")) {
        return Err(error("a parameter of a job takes no attributes"));
    }

    let mut ty = &*param.ty;
    while let Type::Group(group) = ty {
        ty = &group.elem;
    }
    if is_named(ty, "Db") {
        return Ok(JobParam::Db);
    }
    if is_named(ty, "Attempt") {
        return Ok(JobParam::Attempt);
    }
    if is_named(ty, "Context") {
        return Err(error(
            "a job has no request\nhelp: take a `jobs::Attempt`, which has the request's id and trace",
        ));
    }
    if matches!(ty, Type::Reference(_) | Type::ImplTrait(_)) {
        return Err(error(
            "a job owns its parameters\nhelp: take `String` for `&str`, `Vec<T>` for `&[T]`, and \
             `Db` for `&Db`",
        ));
    }

    let Pat::Ident(pattern) = &*param.pat else {
        return Err(error("a parameter needs a name, under which its value is stored"));
    };
    Ok(JobParam::Argument(&pattern.ident, Declared(ty)))
}

/// Whether a type is a path that ends in `name`.
fn is_named(ty: &Type, name: &str) -> bool {
    let Type::Path(named) = ty else { return false };
    named.path.segments.last().is_some_and(|segment| segment.ident == name)
}

fn read_name(meta: &ParseNestedMeta<'_>) -> Result<String> {
    let name: LitStr = meta.value()?.parse()?;
    let is_valid = |c: char| c.is_alphanumeric() || "_-.".contains(c);
    match name.value() {
        text if !text.is_empty() && text.chars().all(is_valid) => Ok(text),
        _ => Err(Error::new_spanned(name, "a name consists of letters, digits, `_`, `-` and `.`")),
    }
}

fn read_option(meta: &ParseNestedMeta<'_>, job: &mut JobSyntax<'_>) -> Result<()> {
    let key = meta.path.get_ident().map_or_default(ToString::to_string);
    let is_repeated = job.counts.iter().any(|(name, _)| *name == key)
        || job.durations.iter().any(|(name, _)| *name == key);
    if is_repeated {
        return Err(meta.error("this is given twice"));
    }

    match &*key {
        "name" => job.name = read_name(meta)?,
        "on_failure" => {
            let literal: LitStr = meta.value()?.parse()?;
            let method: Ident = literal.parse()?;
            if job.on_failure.is_some() {
                return Err(meta.error("this is given twice"));
            }
            job.on_failure = Some(method);
        }
        "attempts" | "concurrency" | "per_key" => job.counts.push((key, read_count(meta)?)),
        "timeout" | "backoff" | "keep" => job.durations.push((key, read_duration(meta)?)),
        _ => {
            return Err(meta.error(
                "unknown option\nhelp: `#[job]` takes `attempts`, `backoff`, `concurrency`, `keep`, \
                 `name`, `on_failure`, `per_key` and `timeout`",
            ));
        }
    }
    Ok(())
}

fn read_count(meta: &ParseNestedMeta<'_>) -> Result<u32> {
    let number: LitInt = meta.value()?.parse()?;
    match number.base10_parse::<u32>() {
        Ok(count @ 1..=1_000_000) => Ok(count),
        _ => Err(Error::new_spanned(&number, "expected a number from 1 to 1000000")),
    }
}

fn read_duration(meta: &ParseNestedMeta<'_>) -> Result<Duration> {
    let text: LitStr = meta.value()?.parse()?;
    let allowed = Duration::from_millis(1)..=Duration::from_hours(24 * 365);
    match doudou_text::parse_duration(&text.value()) {
        Some(duration) if allowed.contains(&duration) => Ok(duration),
        _ => Err(Error::new_spanned(&text, "expected a time such as \"30s\", \"5m\" or \"2h\"")),
    }
}

fn read_schedule(input: ParseStream<'_>) -> Result<Schedule> {
    let cron: LitStr = input.parse().map_err(|error| {
        Error::new(error.span(), "expected a cron expression, as in `#[schedule(\"0 3 * * *\")]`")
    })?;
    let mut schedule = Schedule { cron: cron.value(), zone: "UTC".into(), skips_missed: false };
    if !input.is_empty() {
        input.parse::<Token![,]>()?;
    }
    let parser = syn::meta::parser(|meta| {
        if meta.path.is_ident("zone") {
            schedule.zone = meta.value()?.parse::<LitStr>()?.value();
        } else if meta.path.is_ident("missed") {
            let rule: LitStr = meta.value()?.parse()?;
            schedule.skips_missed = match &*rule.value() {
                "all" => false,
                "last" => true,
                _ => return Err(Error::new_spanned(rule, "expected \"all\" or \"last\"")),
            };
        } else {
            return Err(meta.error("unknown option\nhelp: `#[schedule]` takes `zone` and `missed`"));
        }
        Ok(())
    });
    parser.parse2(input.parse()?)?;
    Ok(schedule)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hook_must_fit_its_job() {
        for (hook, expected) in [("a", "itself"), ("b", "has no `extra`"), ("c", "no job `c`")] {
            let source = format!(
                "trait Chores {{
                    #[job(on_failure = {hook:?})] async fn a(&self, id: u8) -> Result<()>;
                    async fn b(&self, id: u8, extra: u8) -> Result<()>;
                }}"
            );
            let errors = read_jobs(&syn::parse_str(&source).unwrap()).1;
            assert!(errors[0].to_string().contains(expected), "{errors:?}");
        }
    }

    #[test]
    fn each_mistake_names_its_cure() {
        for (method, expected) in [
            ("fn a(&self) -> Result<()>;", "write `async fn a(&self"),
            ("async fn a(&mut self) -> Result<()>;", "takes `&self`"),
            ("async fn a(&self);", "returns `Result<()>`"),
            ("async fn a(&self, b: &str) -> Result<()>;", "take `String`"),
            ("async fn a(&self, _: u8) -> Result<()>;", "needs a name"),
            ("async fn a(&self, b: Context) -> Result<()>;", "`jobs::Attempt`"),
            ("async fn a(&self, #[garde(skip)] b: u8) -> Result<()>;", "no attributes"),
            ("#[job(retries = 1)] async fn a(&self) -> Result<()>;", "takes `attempts`"),
            ("#[job(attempts = 0)] async fn a(&self) -> Result<()>;", "from 1 to"),
            ("#[job(attempts = 1, attempts = 2)] async fn a(&self) -> Result<()>;", "twice"),
            ("#[job(timeout = \"soon\")] async fn a(&self) -> Result<()>;", "such as \"30s\""),
            ("#[job(name = \"a b\")] async fn a(&self) -> Result<()>;", "letters, digits"),
            ("#[schedule(zone = \"UTC\")] async fn a(&self) -> Result<()>;", "cron expression"),
            ("#[schedule(\"@daily\", tz = \"UTC\")] async fn a(&self) -> Result<()>;", "`zone`"),
            ("#[schedule(\"@daily\")] async fn a(&self, b: u8) -> Result<()>;", "no value for `b`"),
            ("const A: u8;", "only methods"),
        ] {
            let item = syn::parse_str(&format!("trait Chores {{ {method} }}")).unwrap();
            let (jobs, errors) = read_jobs(&item);
            assert!(
                jobs.is_empty() && errors[0].to_string().contains(expected),
                "{method}: {errors:?}"
            );
        }
    }
}
