//! Parses `#[envelope(…)]`, and the `code` in the `#[status]` of an error variant.

use std::collections::BTreeSet;

use proc_macro2::{Span, TokenStream, TokenTree};
use syn::meta::ParseNestedMeta;
use syn::parse::{Parse, ParseStream, Parser};
use syn::spanned::Spanned;
use syn::{Attribute, Error, LitInt, LitStr, Meta, Token};

use super::statuses::ERRORS;
use crate::model::{Envelope, EnvelopeCode, ErrorDefault, NoData};
use crate::parse::finding::Finding;

/// An example of the attribute on a trait.
pub(super) const FORM: &str = "#[envelope(keys(code = \"code\", message = \"msg\", data = \"data\"), \
                               success(code = 0, message = \"ok\"), error_status = 200)]";

/// One `#[envelope(…)]`.
#[derive(Debug, Clone)]
pub(crate) enum EnvelopeSyntax {
    Declared(Envelope),
    /// `#[envelope(false)]`.
    OptOut,
}

pub(super) fn read(attribute: &Attribute) -> Result<EnvelopeSyntax, Finding> {
    if matches!(&attribute.meta, Meta::List(list) if list.tokens.to_string() == "false") {
        return Ok(EnvelopeSyntax::OptOut);
    }
    let mut options = Options::default();
    let parsed = attribute.parse_nested_meta(|option| options.take(&option));
    match parsed.and_then(|()| options.finish(attribute.span())) {
        Ok(envelope) => Ok(EnvelopeSyntax::Declared(envelope)),
        Err(error) => Err(Finding::new(error.span(), error.to_string(), "")
            .with_help(format!("write, for example, `{FORM}`"))),
    }
}

/// Splits `#[status(404, code = 1001)]` into `#[status(404)]` and the code.
pub(crate) fn split_code(status: &Attribute) -> Result<(Attribute, Option<EnvelopeCode>), Finding> {
    let mut plain = status.clone();
    let Meta::List(list) = &mut plain.meta else { return Ok((plain, None)) };
    let tokens: Vec<TokenTree> = list.tokens.clone().into_iter().collect();
    let [status, TokenTree::Punct(_), TokenTree::Ident(name), value @ ..] = &tokens[..] else {
        return Ok((plain, None));
    };
    if name != "code" {
        return Ok((plain, None));
    }
    let code = assigned_code.parse2(value.iter().cloned().collect()).map_err(|_| {
        Finding::new(name.span(), "`code` takes an integer or a string", "")
            .with_help("write `#[status(404, code = 1001)]`")
    })?;
    list.tokens = TokenStream::from(status.clone());
    Ok((plain, Some(code)))
}

/// Parses the `= 1001` after `code`, with an optional trailing comma.
fn assigned_code(input: ParseStream<'_>) -> syn::Result<EnvelopeCode> {
    input.parse::<Token![=]>()?;
    let code = input.parse()?;
    input.parse::<Option<Token![,]>>()?;
    Ok(code)
}

impl Parse for EnvelopeCode {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        if input.peek(LitStr) {
            return Ok(Self::Text(input.parse::<LitStr>()?.value()));
        }
        let number: LitInt = input
            .parse()
            .map_err(|error| Error::new(error.span(), "a code is an integer or a string"))?;
        number.base10_parse().map(Self::Integer)
    }
}

/// The options that have been read so far.
#[derive(Default)]
struct Options {
    code_key: Option<String>,
    message_key: Option<String>,
    data_key: Option<String>,
    success_code: Option<EnvelopeCode>,
    success_message: Option<String>,
    no_data: Option<NoData>,
    error_status: Option<u16>,
    kept_statuses: Option<BTreeSet<u16>>,
    defaults: Vec<(Span, ErrorDefault)>,
}

impl Options {
    fn take(&mut self, option: &ParseNestedMeta<'_>) -> syn::Result<()> {
        match &*name(option) {
            "keys" => option.parse_nested_meta(|key| match &*name(&key) {
                "code" => once(&mut self.code_key, &key, text(&key)?),
                "message" => once(&mut self.message_key, &key, text(&key)?),
                "data" => once(&mut self.data_key, &key, text(&key)?),
                _ => Err(key.error("`keys` takes `code`, `message` and `data`")),
            }),
            "success" => option.parse_nested_meta(|part| match &*name(&part) {
                "code" => once(&mut self.success_code, &part, part.value()?.parse()?),
                "message" => once(&mut self.success_message, &part, text(&part)?),
                _ => Err(part.error("`success` takes `code` and `message`")),
            }),
            "error" => {
                self.defaults.push((option.path.span(), error_default(option)?));
                Ok(())
            }
            "error_status" => {
                match option.value()?.parse::<LitInt>()?.base10_parse()? {
                    200 => once(&mut self.error_status, option, 200),
                    _ => Err(option
                        .error("`error_status` must be 200; without it, errors keep their own")),
                }
            }
            "keep_status" => once(&mut self.kept_statuses, option, statuses(option)?),
            "no_data" => match &*text(option)? {
                "null" => once(&mut self.no_data, option, NoData::Null),
                "absent" => once(&mut self.no_data, option, NoData::Absent),
                "{}" => once(&mut self.no_data, option, NoData::EmptyObject),
                _ => Err(option.error("`no_data` takes \"null\", \"absent\" or \"{}\"")),
            },
            _ => Err(option.error(
                "`#[envelope]` takes `keys`, `success`, `error`, `error_status`, `keep_status` and \
                 `no_data`",
            )),
        }
    }

    /// Checks the options against each other. `span` is that of the attribute.
    fn finish(self, span: Span) -> syn::Result<Envelope> {
        let missing = |what: &str| Error::new(span, format!("`#[envelope]` needs {what}"));
        let envelope = Envelope {
            code_key: self.code_key.ok_or_else(|| missing("the key of its code"))?,
            message_key: self.message_key,
            data_key: self.data_key.ok_or_else(|| missing("the key of its data"))?,
            success_code: self.success_code.ok_or_else(|| missing("the code of success"))?,
            success_message: self.success_message,
            no_data: self.no_data.unwrap_or_default(),
            sends_errors_as_ok: self.error_status.is_some(),
            kept_statuses: self.kept_statuses.unwrap_or_default(),
            defaults: self.defaults.iter().map(|(_, default)| default.clone()).collect(),
        };

        let other_keys = [Some(&envelope.code_key), Some(&envelope.data_key)];
        if envelope.code_key == envelope.data_key
            || other_keys.contains(&envelope.message_key.as_ref())
        {
            return Err(missing("different keys"));
        }
        if !envelope.kept_statuses.is_empty() && !envelope.sends_errors_as_ok {
            return Err(missing("`error_status = 200` for `keep_status`"));
        }
        let has_messages = envelope.success_message.is_some()
            || envelope.defaults.iter().any(|default| default.message.is_some());
        if has_messages && envelope.message_key.is_none() {
            return Err(missing("the key of its message"));
        }

        for (position, (span, default)) in self.defaults.iter().enumerate() {
            if envelope.defaults[..position].iter().any(|other| other.status == default.status) {
                return Err(Error::new(*span, "this is given twice"));
            }
            if let Some(reason) = default.code.as_ref().and_then(|code| envelope.refusal_of(code)) {
                return Err(Error::new(*span, reason));
            }
        }
        let is_taken_for_success =
            |status: &u16| envelope.default_code(*status) == envelope.success_code;
        if let Some(status) = ERRORS.into_iter().find(is_taken_for_success) {
            return Err(missing(&format!(
                "`error(code = …)`, or status {status} would mean success"
            )));
        }
        Ok(envelope)
    }
}

/// Reads `error(status = 401, code = 4010, message = "…")`.
fn error_default(option: &ParseNestedMeta<'_>) -> syn::Result<ErrorDefault> {
    let mut default = ErrorDefault::default();
    option.parse_nested_meta(|part| match &*name(&part) {
        "status" => once(&mut default.status, &part, error_status(part.value()?)?),
        "code" => once(&mut default.code, &part, part.value()?.parse()?),
        "message" => once(&mut default.message, &part, text(&part)?),
        _ => Err(part.error("`error` takes `status`, `code` and `message`")),
    })?;
    if default.code.is_none() && default.message.is_none() {
        return Err(option.error("`error` needs a `code` or a `message`"));
    }
    Ok(default)
}

/// Reads the list of `keep_status(400, 401)`.
fn statuses(option: &ParseNestedMeta<'_>) -> syn::Result<BTreeSet<u16>> {
    let list;
    syn::parenthesized!(list in option.input);
    Ok(list.parse_terminated(error_status, Token![,])?.into_iter().collect())
}

fn error_status(input: ParseStream<'_>) -> syn::Result<u16> {
    let number: LitInt = input.parse()?;
    let status = number.base10_parse().ok().filter(|status| ERRORS.contains(status));
    status.ok_or_else(|| {
        Error::new(number.span(), "the status of an error is a number from 400 to 599")
    })
}

fn name(option: &ParseNestedMeta<'_>) -> String {
    option.path.get_ident().map_or_default(ToString::to_string)
}

fn text(option: &ParseNestedMeta<'_>) -> syn::Result<String> {
    Ok(option.value()?.parse::<LitStr>()?.value())
}

/// Stores the value of an option, and fails if `place` had one already.
fn once<T>(place: &mut Option<T>, option: &ParseNestedMeta<'_>, value: T) -> syn::Result<()> {
    match place.replace(value) {
        None => Ok(()),
        Some(_) => Err(option.error("this is given twice")),
    }
}
