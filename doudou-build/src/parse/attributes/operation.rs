//! Trait and method attributes for security, documentation and annotations.

use proc_macro2::Span;
use syn::parse::{Parse, ParseStream, Parser};
use syn::punctuated::Punctuated;
use syn::spanned::Spanned;
use syn::{Attribute, Ident, LitInt, LitStr, Meta, Token};

use super::envelope::EnvelopeSyntax;
use crate::model::names::is_token;
use crate::model::{Exposure, IdempotencyKey, Scheme, annotation, closest, ident_text};
use crate::parse::finding::Finding;

/// The parsed attributes of a trait or method.
#[derive(Debug, Default, Clone)]
pub(crate) struct OperationSyntax {
    /// The accepted schemes; empty for `#[security(none)]`.
    pub(crate) security: Option<Vec<Scheme>>,
    /// Span of `#[security]`.
    pub(crate) security_at: Option<Span>,
    /// Whether `none` is among the schemes.
    pub(crate) has_none: bool,
    pub(crate) roles: Option<Vec<String>>,
    /// Span of `#[roles]`.
    pub(crate) roles_at: Option<Span>,
    pub(crate) scopes: Option<Vec<String>>,
    /// Span of `#[scopes]`.
    pub(crate) scopes_at: Option<Span>,
    pub(crate) callers: Option<Vec<String>>,
    /// Span of `#[callers]`.
    pub(crate) callers_at: Option<Span>,
    /// Span of the last `#[expose]` or `#[callers]` on the item itself, without inherited ones.
    expose_or_callers_at: Option<Span>,
    pub(crate) tags: Vec<String>,
    pub(crate) exposure: Option<Exposure>,
    pub(crate) envelope: Option<EnvelopeSyntax>,
    pub(crate) annotations: Vec<(String, String)>,
    pub(crate) idempotency_key: Option<IdempotencyKey>,
    /// The argument of `#[tool]`; empty if it has none.
    pub(crate) tool: Option<String>,
    pub(crate) summary: Option<String>,
    pub(crate) hidden: bool,
    /// Whether `#[undecided_access]` applies.
    pub(crate) is_undecided: bool,
    pub(crate) skips_grpc: bool,
}

impl OperationSyntax {
    /// Parses the attributes and appends errors to `findings`.
    pub(crate) fn read(attributes: &[Attribute], findings: &mut Vec<Finding>) -> Self {
        let mut parsed = Self::default();
        for attribute in attributes {
            let Some(name) = attribute.path().get_ident().map(ToString::to_string) else {
                continue;
            };
            if let Err(finding) = parsed.take(&name, attribute) {
                findings.push(finding);
            }
        }
        parsed
    }

    /// Parses one attribute called `name`. Attributes with other purposes are ignored.
    fn take(&mut self, name: &str, attribute: &Attribute) -> Result<(), Finding> {
        if matches!(name, "expose" | "callers") {
            self.expose_or_callers_at = Some(attribute.span());
        }
        match name {
            "security" => {
                let (schemes, has_none) = security(attribute)?;
                self.has_none = has_none;
                self.security_at = Some(attribute.span());
                once(&mut self.security, attribute, schemes)
            }
            "roles" => {
                self.roles_at = Some(attribute.span());
                once(&mut self.roles, attribute, texts(attribute)?)
            }
            "scopes" => {
                self.scopes_at = Some(attribute.span());
                once(&mut self.scopes, attribute, scopes(attribute)?)
            }
            "callers" => {
                self.callers_at = Some(attribute.span());
                once(&mut self.callers, attribute, callers(attribute)?)
            }
            "summary" => once(&mut self.summary, attribute, text(attribute)?),
            "idempotency_key" => {
                once(&mut self.idempotency_key, attribute, super::idempotency::read(attribute)?)
            }
            "tool" => match attribute.meta {
                Meta::Path(_) => once(&mut self.tool, attribute, String::new()),
                _ => once(&mut self.tool, attribute, text(attribute)?),
            },
            "tag" => {
                self.tags.push(text(attribute)?);
                Ok(())
            }
            "envelope" => once(&mut self.envelope, attribute, super::envelope::read(attribute)?),
            "expose" => once(&mut self.exposure, attribute, super::expose::read(attribute)?),
            "annotation" => self.take_annotations(attribute),
            "grpc" => match &attribute.meta {
                Meta::List(list) if list.tokens.to_string() == "skip" => {
                    self.skips_grpc = true;
                    Ok(())
                }
                _ => Err(Finding::over(attribute, "`#[grpc]` takes only `skip`", "")
                    .with_help("`.proto(…)` in build.rs serves all other methods as gRPC")),
            },
            "hidden" => flag(&mut self.hidden, name, attribute),
            "undecided_access" => flag(&mut self.is_undecided, name, attribute),
            _ => Ok(()),
        }
    }

    fn take_annotations(&mut self, attribute: &Attribute) -> Result<(), Finding> {
        for (key, value) in pairs(attribute)? {
            let name = ident_text(&key);
            if self.annotations.iter().any(|(known, _)| *known == name) {
                let message = format!("`{name}` is given twice");
                return Err(Finding::new(key.span(), message, ""));
            }
            let text = value.value();
            if let Some(instead) = annotation::refusal(&name, &text) {
                let message = format!("`{name}` is `{text}`, but must be {instead}");
                return Err(Finding::new(value.span(), message, ""));
            }
            self.annotations.push((name, text));
        }
        Ok(())
    }

    /// Merges a method's attributes with those of its trait, `inherited`.
    pub(crate) fn within(self, inherited: &Self) -> Self {
        let mut annotations = inherited.annotations.clone();
        annotations.retain(|(key, _)| self.annotations.iter().all(|(own, _)| own != key));
        annotations.extend(self.annotations);
        // The `none` of a trait may be older than a marked method, so it doesn't decide for that.
        let is_public =
            |security: &Option<Vec<Scheme>>| security.as_ref().is_some_and(Vec::is_empty);
        let is_marked =
            self.is_undecided || inherited.is_undecided && !is_public(&inherited.security);
        Self {
            is_undecided: is_marked && !is_public(&self.security),
            has_none: if self.security.is_some() { self.has_none } else { inherited.has_none },
            security: self.security.or_else(|| inherited.security.clone()),
            roles: self.roles.or_else(|| inherited.roles.clone()),
            scopes: self.scopes.or_else(|| inherited.scopes.clone()),
            callers: self.callers.or_else(|| inherited.callers.clone()),
            tags: if self.tags.is_empty() { inherited.tags.clone() } else { self.tags },
            annotations,
            exposure: self.exposure.or(inherited.exposure),
            envelope: self.envelope.or_else(|| inherited.envelope.clone()),
            ..self
        }
    }

    /// Rejects `#[roles]` and `#[scopes]` without `#[security]`, and `#[callers]` with `#[expose]`.
    pub(crate) fn check(&self, findings: &mut Vec<Finding>) {
        let is_exposed = self.exposure.is_some_and(|exposure| exposure != Exposure::Private);
        if is_exposed
            && self.callers.is_some()
            && let Some(span) = self.expose_or_callers_at
        {
            let message = "a method with `#[callers]` can't be public";
            let help = "give it `#[expose(false)]`, or put each attribute only on its own methods";
            findings.push(Finding::new(span, message, "").with_help(help));
        }

        let is_unauthenticated = self.security.as_ref().is_none_or(Vec::is_empty);
        for (span, kind) in [(self.roles_at, "role"), (self.scopes_at, "scope")] {
            let Some(span) = span else { continue };
            if is_unauthenticated {
                let message = format!(
                    "`#[{kind}s]` needs `#[security]`: unauthenticated callers have no {kind}s"
                );
                let help = "put `#[security(bearer)]` above it, or on the trait";
                findings.push(Finding::new(span, message, "").with_help(help));
            } else if self.has_none {
                let message = format!(
                    "`#[{kind}s]` can't restrict a method whose authentication is optional"
                );
                let help = format!(
                    "give it a `#[security]` without `none`, or check the {kind} in the method"
                );
                findings.push(Finding::new(span, message, "").with_help(help));
            }
        }
    }
}

/// Sets `place` for the attribute `name`, which takes no arguments.
fn flag(place: &mut bool, name: &str, attribute: &Attribute) -> Result<(), Finding> {
    if !matches!(attribute.meta, Meta::Path(_)) {
        return Err(Finding::over(attribute, format!("`#[{name}]` takes no arguments"), ""));
    }
    *place = true;
    Ok(())
}

/// Stores the value of an attribute, and fails if `place` had one already.
fn once<T>(place: &mut Option<T>, attribute: &Attribute, value: T) -> Result<(), Finding> {
    match place.replace(value) {
        None => Ok(()),
        Some(_) => Err(Finding::over(attribute, "this is given twice", "")),
    }
}

/// Parses the single non-blank string of an attribute such as `#[tag("accounts")]`.
fn text(attribute: &Attribute) -> Result<String, Finding> {
    match attribute.parse_args::<LitStr>().map(|text| text.value()) {
        Ok(text) if !text.trim().is_empty() => Ok(text),
        _ => Err(in_quotes(attribute, "a string")),
    }
}

/// Reads `#[roles("ADMIN", "OPERATOR")]`.
fn texts(attribute: &Attribute) -> Result<Vec<String>, Finding> {
    let texts = attribute.parse_args_with(Punctuated::<LitStr, Token![,]>::parse_terminated);
    let texts: Vec<String> = texts.iter().flatten().map(LitStr::value).collect();
    let is_valid = !texts.is_empty() && texts.iter().all(|text| !text.trim().is_empty());
    if is_valid { Ok(texts) } else { Err(in_quotes(attribute, "names")) }
}

/// Reads `#[scopes("books:read", "books:write")]`. The legal characters are those of RFC 6749,
/// section 3.3.
fn scopes(attribute: &Attribute) -> Result<Vec<String>, Finding> {
    let scopes = texts(attribute)?;
    let is_legal = |c: char| c.is_ascii_graphic() && c != '"' && c != '\\';
    if scopes.iter().all(|scope| scope.chars().all(is_legal)) {
        return Ok(scopes);
    }
    let message = "a scope is one word of ASCII characters, without quotes and backslashes";
    Err(Finding::over(attribute, message, "").with_help("write `#[scopes(\"read\", \"write\")]`"))
}

/// Reads `#[callers("orders", "billing")]`.
fn callers(attribute: &Attribute) -> Result<Vec<String>, Finding> {
    let callers = texts(attribute)?;
    let is_legal = |letter: char| letter.is_alphanumeric() || "-_".contains(letter);
    if callers.iter().all(|name| name.chars().all(is_legal)) {
        return Ok(callers);
    }
    Err(Finding::over(attribute, "a caller is the name of a package", "")
        .with_help("write `#[callers(\"orders\", \"billing\")]`"))
}

fn in_quotes(attribute: &Attribute, what: &str) -> Finding {
    let name = attribute.path().get_ident().map_or_default(ToString::to_string);
    Finding::over(attribute, format!("`#[{name}]` takes {what} in quotes"), "")
        .with_help(format!("write `#[{name}(\"…\")]`"))
}

/// Reads `#[annotation(key = "value", other = "value")]`.
fn pairs(attribute: &Attribute) -> Result<Vec<(Ident, LitStr)>, Finding> {
    struct Pair(Ident, LitStr);
    impl Parse for Pair {
        fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
            let key = input.parse()?;
            input.parse::<Token![=]>()?;
            Ok(Self(key, input.parse()?))
        }
    }
    let pairs = attribute.parse_args_with(Punctuated::<Pair, Token![,]>::parse_terminated);
    match pairs {
        Ok(pairs) if !pairs.is_empty() => {
            Ok(pairs.into_iter().map(|Pair(key, value)| (key, value)).collect())
        }
        _ => Err(Finding::over(attribute, "`#[annotation]` takes keys with string values", "")
            .with_help("write `#[annotation(key = \"value\")]`")),
    }
}

/// The syntax of one authentication scheme.
struct SchemeSyntax {
    name: Ident,
    key: Option<(Ident, LitStr)>,
}

impl Parse for SchemeSyntax {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        let name = input.parse()?;
        let mut key = None;
        if input.peek(syn::token::Paren) {
            let content;
            syn::parenthesized!(content in input);
            let place = content.parse()?;
            content.parse::<Token![=]>()?;
            key = Some((place, content.parse()?));
            if !content.is_empty() {
                return Err(content.error("one place"));
            }
        }
        Ok(Self { name, key })
    }
}

/// Reads `#[security(basic | bearer | api_key(header = "X-Api-Key"))]`. Also returns whether `none`
/// is listed.
fn security(attribute: &Attribute) -> Result<(Vec<Scheme>, bool), Finding> {
    let form = "write `#[security(basic | bearer | api_key(header = \"X-Api-Key\"))]`, or `#[security(none)]`";
    let parse = Punctuated::<SchemeSyntax, Token![|]>::parse_separated_nonempty;
    let tokens = match &attribute.meta {
        Meta::List(list) => list.tokens.clone(),
        _ => {
            return Err(Finding::over(attribute, "`#[security]` takes authentication schemes", "")
                .with_help(form));
        }
    };
    let written = parse.parse2(tokens).map_err(|error| {
        Finding::new(error.span(), "this isn't an authentication scheme", "").with_help(form)
    })?;
    let is_none = |scheme: &SchemeSyntax| scheme.name == "none" && scheme.key.is_none();
    let mut schemes = Vec::new();
    for written in written.iter().filter(|scheme| !is_none(scheme)) {
        let scheme = scheme(written)?;
        if schemes.contains(&scheme) {
            return Err(Finding::new(written.name.span(), "this is given twice", ""));
        }
        schemes.push(scheme);
    }
    Ok((schemes, written.iter().any(is_none)))
}

/// Reads the value in `bearer(prefix = "Token")`.
fn prefixed(text: &LitStr) -> Result<Scheme, Finding> {
    let prefix = text.value().trim().to_owned();
    match &*prefix.to_ascii_lowercase() {
        "bearer" => Ok(Scheme::Bearer),
        word if !word.is_empty() && word != "basic" && is_token(word) => {
            Ok(Scheme::Token { prefix })
        }
        _ => Err(Finding::new(text.span(), "the prefix must be one word other than `Basic`", "")
            .with_help("for `Authorization: Token …`, write `bearer(prefix = \"Token\")`")),
    }
}

fn scheme(SchemeSyntax { name, key }: &SchemeSyntax) -> Result<Scheme, Finding> {
    let text = ident_text(name);
    match (&*text, key) {
        ("basic", None) => Ok(Scheme::Basic),
        ("bearer", None) => Ok(Scheme::Bearer),
        ("bearer", Some((key, prefix))) if key == "prefix" => prefixed(prefix),
        ("api_key", Some((place, key))) => api_key(place, key),
        ("api_key", None) => Err(Finding::new(name.span(), "`api_key` needs a location", "")
            .with_help("write `api_key(header = \"X-Api-Key\")`")),
        ("basic" | "bearer", Some((place, _))) => {
            let message = format!("`{text}` always uses the `Authorization` header");
            let help =
                format!("write `{text}`, or `bearer(prefix = \"Token\")` for another scheme name");
            Err(Finding::new(place.span(), message, "").with_help(help))
        }
        ("none", _) => Err(Finding::new(name.span(), "`none` takes no arguments", "")),
        _ => {
            let message = format!("`{text}` isn't an authentication scheme");
            let help = match closest(&text, ["basic", "bearer", "api_key", "none"]) {
                Some(suggestion) => format!("did you mean `{suggestion}`?"),
                None => "expected one of `basic`, `bearer`, `api_key(…)` and `none`".to_owned(),
            };
            Err(Finding::new(name.span(), message, "").with_help(help))
        }
    }
}

/// Reads the argument in `api_key(header = "X-Api-Key")`.
fn api_key(place: &Ident, key: &LitStr) -> Result<Scheme, Finding> {
    let places = ["header", "query", "cookie"];
    let written = ident_text(place);
    let Some(place) = places.into_iter().find(|known| *known == written) else {
        let message = format!("an API key can't be sent in a `{written}`");
        let help = "write `header`, `query` or `cookie`";
        return Err(Finding::new(place.span(), message, "").with_help(help));
    };

    let name = key.value();
    if name.is_empty() || (place != "query" && !is_token(&name)) {
        return Err(Finding::new(key.span(), format!("this isn't a valid {place} name"), ""));
    }
    Ok(Scheme::ApiKey { place, name })
}

/// Reads `#[limit("10MiB")]` or `#[limit(4096)]`: a number of bytes.
pub(crate) fn limit(attribute: &Attribute) -> Result<u64, Finding> {
    let bytes = if let Ok(number) = attribute.parse_args::<LitInt>() {
        number.base10_parse::<u64>().ok()
    } else if let Ok(text) = attribute.parse_args::<LitStr>() {
        doudou_text::parse_size(&text.value())
    } else {
        None
    };
    bytes.filter(|bytes| *bytes > 0).ok_or_else(|| {
        Finding::over(attribute, "`#[limit]` takes a number of bytes", "")
            .with_help("write `#[limit(\"10MiB\")]`; the units are B, KiB, MiB, GiB, kB, MB and GB")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(attributes: &str) -> Result<OperationSyntax, String> {
        let item: syn::ItemTrait = syn::parse_str(&format!("{attributes} trait T {{}}")).unwrap();
        let mut findings = Vec::new();
        let parsed = OperationSyntax::read(&item.attrs, &mut findings);
        parsed.check(&mut findings);
        match findings.pop() {
            None => Ok(parsed),
            Some(finding) => {
                Err(format!("{}; {}", finding.message, finding.help.unwrap_or_default()))
            }
        }
    }

    #[test]
    fn security_alternatives_parse_and_invalid_attributes_are_rejected() {
        let parsed = read("#[security(basic | bearer | api_key(header = \"X-Api-Key\"))]").unwrap();
        let key = Scheme::ApiKey { place: "header", name: "X-Api-Key".into() };
        assert_eq!(parsed.security, Some(vec![Scheme::Basic, Scheme::Bearer, key]));
        assert_eq!(read("#[security(none)]").unwrap().security, Some(Vec::new()));
        for (wrong, expected) in [
            ("#[security]", "takes authentication schemes"),
            ("#[expose] #[callers(\"orders\")]", "can't be public"),
            ("#[callers(\"orders, stock\")]", "the name of a package"),
            ("#[security()]", "isn't an authentication scheme"),
            ("#[security(baerer)]", "did you mean `bearer`?"),
            ("#[security(basic | none)] #[roles(\"A\")]", "authentication is optional"),
            ("#[security(bearer(prefix = \"a b\"))]", "must be one word"),
            ("#[security(basic | basic)]", "given twice"),
            ("#[security(basic)] #[security(bearer)]", "given twice"),
            ("#[security(api_key)]", "`api_key` needs a location"),
            ("#[security(api_key(body = \"x\"))]", "can't be sent in a `body`"),
            ("#[security(api_key(header = \"x y\"))]", "valid header name"),
            ("#[security(bearer(header = \"x\"))]", "always uses the `Authorization` header"),
            ("#[roles(\"ADMIN\")]", "have no roles"),
            ("#[security(bearer)] #[roles(ADMIN)]", "takes names in quotes"),
            ("#[scopes(\"read\")]", "have no scopes"),
            ("#[security(bearer | none)] #[scopes(\"read\")]", "authentication is optional"),
            ("#[security(bearer)] #[scopes(\"read write\")]", "a scope is one word"),
            ("#[tag]", "takes a string in quotes"),
            ("#[hidden(true)]", "takes no arguments"),
            ("#[annotation(a)]", "takes keys with string values"),
            ("#[annotation(a = \"1\", a = \"2\")]", "`a` is given twice"),
            ("#[annotation(timeout = \"soon\")]", "must be a duration above zero"),
            ("#[annotation(idempotent = \"yes\")]", "must be `true` or `false`"),
        ] {
            let error = read(wrong).unwrap_err();
            assert!(error.contains(expected), "{wrong}: {error}");
        }
    }

    #[test]
    fn a_method_overrides_its_trait() {
        let inherited = read(
            "#[security(bearer)] #[roles(\"A\")] #[tag(\"t\")] #[annotation(a = \"1\", b = \"2\")]",
        );
        let inherited = inherited.unwrap();
        let own = read("#[annotation(b = \"3\")]").unwrap().within(&inherited);
        assert_eq!((own.security, own.roles), (Some(vec![Scheme::Bearer]), Some(vec!["A".into()])));
        assert_eq!(own.tags, ["t"]);
        assert_eq!(own.annotations, [("a".into(), "1".into()), ("b".into(), "3".into())]);
        let own = read("#[security(none)] #[tag(\"u\")]").unwrap().within(&inherited);
        assert_eq!((own.security, own.tags), (Some(Vec::new()), vec!["u".into()]));
    }

    #[test]
    fn limits_have_units() {
        let size = |text: &str| limit(&syn::parse_quote!(#[limit(#text)])).ok();
        assert_eq!(size("10mib"), Some(10 << 20));
        assert_eq!(size("10MiB"), Some(10 << 20));
        assert_eq!(size("3 kB"), Some(3_000));
        assert_eq!(size("7"), Some(7));
        for wrong in
            ["", "MiB", "1.5MiB", "1 parsec", "99999999999999999999", "18446744073709551615GiB"]
        {
            assert_eq!(size(wrong), None, "{wrong}");
        }
    }
}
