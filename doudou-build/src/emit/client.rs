//! Generates the client, with one function per service method.

use std::collections::BTreeSet;

use super::code::{Code, lines};
use super::{Products, envelope, error_format, push_deprecation, replies};
use crate::model::{Method, Param, Place, Scheme, Service, Type, pascal};

/// The name of the client's type.
pub(crate) fn type_name(service: &Service) -> String {
    format!("{}Client", service.name)
}

pub(super) fn emit(service: &Service, products: &Products, code: &mut Code) {
    let name = &service.name;
    let client = type_name(service);
    let rust = &service.rust;
    let rivalled = super::rivals::emit(service, code);
    let variable = name.to_uppercase();
    let [new, from_env, discover] =
        ["new", "from_env", "discover"].map(|usual| service.client_function(usual));
    let field = if service.has_callers() {
        format!("client: client.calling({:?})", service.callee())
    } else {
        "client".to_owned()
    };
    lines!(
        code,
        "
        /// Calls [`{name}`]({rust}) over HTTP.
        ///
        /// A clone shares the connections."
    );
    products.push_attributes(code, &client);
    lines!(
        code,
        "#[derive(Debug, Clone)]
        pub struct {client} {{
            client: ::doudou_rt::client::Client,
        }}

        impl ::core::convert::From<::doudou_rt::client::Client> for {client} {{
            fn from(client: ::doudou_rt::client::Client) -> Self {{
                Self {{ {field} }}
            }}
        }}

        impl ::core::convert::From<{client}> for ::doudou_rt::client::Client {{
            fn from(client: {client}) -> Self {{
                client.client
            }}
        }}

        impl {client} {{
            /// Creates a client for a base URL such as `http://127.0.0.1:6060`.
            ///
            /// # Errors
            /// Fails if the URL is invalid.
            pub fn {new}(base_url: &str) -> ::core::result::Result<Self, ::doudou_rt::client::AddressError> {{
                ::doudou_rt::client::Client::new(base_url).map(|client| Self {{ {field} }})
            }}

            /// Creates a client for the comma-separated URLs in the environment variable `{variable}`.
            ///
            /// # Errors
            /// Fails if the variable is missing or contains an invalid URL.
            pub fn {from_env}() -> ::core::result::Result<Self, ::doudou_rt::client::AddressError> {{
                ::doudou_rt::client::Client::from_env({variable:?}).map(|client| Self {{ {field} }})
            }}

            /// Creates a client for the nodes found by a provider, such as a cluster or DNS.
            ///
            /// # Errors
            /// Fails if the HTTP client cannot be initialized.
            pub fn {discover}(
                provider: impl ::doudou_rt::registry::Discover,
            ) -> ::core::result::Result<Self, ::doudou_rt::client::AddressError> {{
                ::doudou_rt::client::Client::discover({name:?}, provider).map(|client| Self {{ {field} }})
            }}",
    );
    push_credentials(service, code);
    for method in &service.methods {
        push_method(service, method, &rivalled, code);
    }
    code.push("}");
}

/// Emits a setter for each authentication scheme, and `with_context`.
fn push_credentials(service: &Service, code: &mut Code) {
    let setters = service.credential_setters();
    for (scheme, function) in &setters {
        push_scheme_setter(scheme, &service.client_function(function), code);
    }

    let usual = "with_client_credentials";
    let takes_bearer = setters.iter().any(|(scheme, _)| **scheme == Scheme::Bearer);
    let is_name_free = setters.iter().all(|(_, function)| function != usual);
    if takes_bearer && is_name_free {
        let name = service.client_function(usual);
        push_setter(
            "fetches and renews its bearer token at a provider",
            &format!("{name}(self, credentials: ::doudou_rt::client::ClientCredentials)"),
            &format!("{usual}(credentials)"),
            code,
        );
    }

    let with_context = service.client_function("with_context");
    push_setter(
        "propagates the id and the trace of a request",
        &format!("{with_context}<P>(self, context: &::doudou_rt::Context<P>)"),
        "with_context(context)",
        code,
    );
}

/// Emits the setter named `function`, which takes the credentials of a scheme.
fn push_scheme_setter(scheme: &Scheme, function: &str, code: &mut Code) {
    match scheme {
        Scheme::Basic => push_setter(
            "uses HTTP Basic authentication",
            &format!("{function}(self, user: &str, password: &str)"),
            "with_basic(user, password)",
            code,
        ),
        Scheme::Bearer => push_setter(
            "sends a bearer token",
            &format!("{function}(self, token: &str)"),
            "with_bearer(token)",
            code,
        ),
        Scheme::Token { prefix } => push_setter(
            &format!("sends `Authorization: {prefix} …`"),
            &format!("{function}(self, token: &str)"),
            &format!(
                "with_api_key(::doudou_rt::KeyPlace::Header, \"authorization\", &[{prefix:?}, token].join(\" \"))"
            ),
            code,
        ),
        Scheme::ApiKey { place, name } => push_setter(
            &format!("sends an API key in the {place} `{}`", name.escape_debug()),
            &format!("{function}(self, key: &str)"),
            &format!("with_api_key(::doudou_rt::KeyPlace::{}, {name:?}, key)", pascal(place)),
            code,
        ),
    }
}

/// Emits a function that applies `call` to the runtime's client. `docs` completes the sentence
/// "Returns a client that …".
fn push_setter(docs: &str, signature: &str, call: &str, code: &mut Code) {
    lines!(code, "\n/// Returns a client that {docs}.\n#[must_use]");
    lines!(code, "pub fn {signature} -> Self {{");
    lines!(code, "let client = self.client.{call};\nSelf {{ client }}\n}}");
}

/// Emits the function that calls a method. `rivalled` names the methods whose path parameters could
/// select another route.
fn push_method(service: &Service, method: &Method, rivalled: &BTreeSet<&str>, code: &mut Code) {
    code.push("\n");
    code.docs(&method_docs(service, method));
    push_deprecation(service, method, code);
    if method.deprecated {
        code.push("#[deprecated]");
    }
    let output = method.output.as_ref().map_or("()", |output| &output.rust);
    let error = error_format::client_error(service, method);
    let params = method.params.iter().map(|param| format!(", {}: {}", param.ident, param.ty.rust));
    let signature = format!("{}(&self{})", method.ident, params.collect::<String>());
    // With this, rustc makes machine code only of the methods that a program calls.
    code.push("#[inline]");
    lines!(code, "pub fn {signature} -> ::doudou_rt::client::Call<{output}, {error}> {{");

    code.push("self.client");
    code.indent();
    lines!(code, ".request(::doudou_rt::http::Method::{})", method.verb.as_str());
    super::request::push_path(method, code);
    if rivalled.contains(&*method.name) {
        match &method.kept[..] {
            [] => lines!(code, ".check_route(&RIVAL_ROUTES, {:?})", method.name),
            kept => {
                lines!(code, ".check_route_keeping(&RIVAL_ROUTES, {:?}, &{kept:?})", method.name);
            }
        }
    }
    push_annotations(method, code);
    if let Some(constant) = envelope::constant(service, method) {
        lines!(code, ".enveloped(&{constant})");
    }

    let mut arguments: Vec<_> =
        method.params.iter().filter(|param| param.place != Place::Path).collect();
    // A body that may be a multipart form comes last, because the parts decide whether it is JSON.
    arguments.sort_by_key(|param| param.takes_parts());
    for param in arguments {
        push_argument(service, param, code);
    }

    push_send(service, method, code);
    replies::decode::push_expected(service, method, code);
    super::shapes::push_call_limit(service, method, code);
    code.dedent();
    code.push("}");
}

/// Returns the doc comment of a client's function: the method's own, its route, and its errors.
fn method_docs(service: &Service, method: &Method) -> String {
    // rustdoc takes the `#` of a raw identifier for the start of a fragment.
    let declaration = format!("{}::{}", service.rust.replace("r#", ""), method.name);
    let route =
        format!("`{} {}`, declared by\n[`{declaration}`].", method.verb.as_str(), method.path);
    let errors = "# Errors\nFails if the service is unreachable or returns an error.";
    let docs: Vec<&str> =
        [&*method.docs, &*route, errors].into_iter().filter(|part| !part.is_empty()).collect();
    docs.join("\n\n")
}

/// Emits the call options set by `#[annotation]`.
fn push_annotations(method: &Method, code: &mut Code) {
    if let Some(millis) = method.timeout() {
        lines!(code, ".timeout(::core::time::Duration::from_millis({millis}))");
    }
    if method.idempotency_key.is_some() {
        code.push(".with_new_idempotency_key()");
    }
    if let Some(idempotent) = method.idempotent() {
        lines!(code, ".idempotent({idempotent})");
    }
}

fn push_argument(service: &Service, param: &Param, code: &mut Code) {
    let ident = &param.ident;
    let wire = &param.wire;
    if let Some(separator) = param.separator {
        let place = if param.place == Place::Form { "form" } else { "query" };
        return lines!(code, ".{place}_separated({wire:?}, {separator:?}, &{ident})");
    }
    match param.place {
        Place::Path | Place::Query => lines!(code, ".query({wire:?}, &{ident})"),
        Place::QueryFields => lines!(code, ".query_struct(&{ident})"),
        Place::Header => lines!(code, ".header({wire:?}, &{ident})"),
        Place::Cookie => lines!(code, ".cookie({wire:?}, &{ident})"),
        Place::Form => lines!(code, ".form({wire:?}, &{ident})"),
        Place::Body | Place::Text | Place::Bytes => super::request::push_body(service, param, code),
        Place::Part => match &param.ty.ty {
            Type::Upload => lines!(code, ".part_upload({wire:?}, {ident})"),
            Type::Option(inner) if **inner == Type::Upload => {
                lines!(code, ".part_optional_upload({wire:?}, {ident})");
            }
            Type::List(inner, None) if **inner == Type::Upload => {
                lines!(code, ".part_uploads({wire:?}, {ident})");
            }
            // Other servers would keep the quotes of a JSON string.
            ty if ty.without_option().is_built_in("Decimal") => {
                lines!(code, ".part_decimal({wire:?}, &{ident})");
            }
            ty @ Type::Option(_) if service.is_json_part(ty) => {
                lines!(code, ".part_optional_json({wire:?}, {ident}.as_ref())");
            }
            ty if service.is_json_part(ty) => lines!(code, ".part_json({wire:?}, &{ident})"),
            _ => lines!(code, ".part_text({wire:?}, &{ident})"),
        },
    }
}

/// Emits the call that sends the request and decodes the response.
fn push_send(service: &Service, method: &Method, code: &mut Code) {
    let Some(output) = &method.output else { return code.push(".send_empty()") };
    if method.reply(service).is_some() {
        return replies::decode::push_send(service, method, output, code);
    }
    code.push(match output.ty {
        Type::Download => ".send_download()",
        Type::Events(_) => ".send_events()",
        _ => ".send()",
    });
}
