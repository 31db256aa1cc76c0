//! Generates the mock, which implements the trait with fake data derived from the document.

use super::code::{Code, lines};
use super::{Products, context_type, push_deprecation, replies};
use crate::model::{BodyFormat, Method, Response, Service, TypeRef, Wrapper};

/// The name of the mock's type.
pub(crate) fn type_name(service: &Service) -> String {
    format!("{}Mock", service.name)
}

/// Emits the mock. The trait is implemented only if the model has all its methods (`whole`),
/// because an error about a missing method would hide the real one.
pub(super) fn emit(
    service: &Service,
    products: &Products,
    whole: bool,
    document: &str,
    code: &mut Code,
) {
    push_type(service, products, code);
    push_constructors(service, document, code);
    if products.server {
        super::idempotency::push_mock(service, &type_name(service), code);
    }
    if whole {
        push_implementation(service, code);
    }
}

/// A field of the mock, which holds the fake value of one response body or header.
struct MockField {
    name: String,
    /// The Rust type of the value.
    ty: String,
    /// The expression that makes the value from the variable `mock`.
    initializer: String,
}

/// Returns the mock's fields for a method. Of a result enum, only the first variant is mocked.
fn mock_fields(service: &Service, method: &Method) -> Vec<MockField> {
    let name = &method.name;
    let Some(output) = &method.output else { return Vec::new() };
    let Some(&response) = method.responses(service).first() else {
        let initializer = format!("mock.answer({name:?})?");
        let body = body_field(method, output, BodyFormat::of(&output.ty), initializer);
        return body.into_iter().collect();
    };

    let reply = response.reply;
    let (body_function, header_function, arguments) = if response.is_basic() {
        ("answer", "header", format!("{name:?}"))
    } else {
        let media_type = reply.media_types().into_iter().next().unwrap_or_else(|| "*/*".to_owned());
        ("body_of", "header_of", format!("{name:?}, \"{}\", {media_type:?}", response.statuses))
    };

    let mut fields = Vec::new();
    for (index, header) in reply.headers.iter().enumerate() {
        fields.push(MockField {
            name: header_field(service, method, index),
            ty: header.ty.rust.clone(),
            initializer: format!("mock.{header_function}({arguments}, {:?})?", header.wire),
        });
    }
    if let Some(body) = &reply.body {
        let initializer = format!("mock.{body_function}({arguments})?");
        fields.extend(body_field(method, &body.ty, reply.format, initializer));
    }
    fields
}

/// Returns the mock's field for a response body. A file or bytes need none; see [`body_value`].
fn body_field(
    method: &Method,
    body: &TypeRef,
    format: BodyFormat,
    initializer: String,
) -> Option<MockField> {
    if matches!(format, BodyFormat::Download | BodyFormat::Bytes) {
        return None;
    }
    let ty = match body.wrappers.first() {
        Some(Wrapper::Events(event)) => event.clone(),
        _ => body.rust.clone(),
    };
    Some(MockField { name: method.ident.clone(), ty, initializer })
}

/// Returns the name of the mock's field for one response header of a method.
fn header_field(service: &Service, method: &Method, index: usize) -> String {
    let mut field = format!("{}_header_{index}", method.name);
    let names = || service.methods.iter().map(|other| other.name.clone()).collect();
    while service.method_names.get_or_init(names).contains(&field) {
        field.push('_');
    }
    field
}

fn push_type(service: &Service, products: &Products, code: &mut Code) {
    let name = &service.name;
    let mock = type_name(service);
    let rust = &service.rust;
    lines!(
        code,
        "
        /// Implements [`{name}`]({rust}) with fake data that fits the OpenAPI document.
        ///
        /// The same seed gives the same responses."
    );
    products.push_attributes(code, &mock);
    lines!(code, "#[derive(Debug, Clone)]\npub struct {mock} {{");
    for method in &service.methods {
        for MockField { name: field, ty, .. } in mock_fields(service, method) {
            push_deprecation(service, method, code);
            lines!(code, "{field}: ::doudou_rt::mock::Answer<{ty}>,");
        }
    }
    code.push("}");
}

fn push_constructors(service: &Service, document: &str, code: &mut Code) {
    let mock = type_name(service);
    let fields: Vec<_> =
        service.methods.iter().flat_map(|method| mock_fields(service, method)).collect();
    let seed = if fields.is_empty() { "_" } else { "seed" };
    lines!(
        code,
        "
        impl {mock} {{
            /// Creates a mock with the seed 0.
            ///
            /// # Errors
            /// See [`{mock}::with_seed`].
            pub fn new() -> ::core::result::Result<Self, ::doudou_rt::mock::MockError> {{
                Self::with_seed(0)
            }}

            /// Creates a mock whose data is derived from `seed`.
            ///
            /// # Errors
            /// Fails if a result type rejects data that matches its schema.
            pub fn with_seed({seed}: u64) -> ::core::result::Result<Self, ::doudou_rt::mock::MockError> {{"
    );
    if !fields.is_empty() {
        lines!(
            code,
            "let mock = ::doudou_rt::mock::Mock::new(::core::include_str!({document:?}), seed)?;"
        );
    }
    code.push("Ok(Self {");
    for MockField { name, initializer, .. } in fields {
        lines!(code, "{name}: {initializer},");
    }
    code.push("})\n}\n}");
}

fn push_implementation(service: &Service, code: &mut Code) {
    lines!(code, "\nimpl {} for {} {{", service.rust, type_name(service));
    for (number, method) in service.methods.iter().enumerate() {
        if number > 0 {
            code.push("\n");
        }
        push_deprecation(service, method, code);
        let output = method.output.as_ref().map_or("()", |output| &output.rust);
        let error = method.error.map_or("::doudou_rt::Error", |error| &service.errors[error].rust);
        let ident = &method.ident;
        let answer = answer(service, method);
        let context = method.context.iter().map(|caller| context_type(caller));
        let params = context.chain(method.params.iter().map(|param| param.ty.rust.clone()));
        let params: String = params.map(|rust| format!(", _: {rust}")).collect();
        lines!(
            code,
            "async fn {ident}(&self{params}) -> ::core::result::Result<{output}, {error}> {{
                Ok({answer})
            }}"
        );
    }
    code.push("}");
}

/// Returns the expression for the result of a mocked method.
fn answer(service: &Service, method: &Method) -> String {
    let Some(output) = &method.output else { return "()".to_owned() };
    let responses = method.responses(service);
    let Some(&response) = responses.first() else {
        return body_value(method, BodyFormat::of(&output.ty));
    };

    let reply = response.reply;
    let mut fields = Vec::new();
    if let Some(field) = &reply.status_field {
        let status = unclaimed_status(response, &responses).unwrap_or(method.status);
        fields.push(format!("{field}: {status}"));
    }
    for (index, header) in reply.headers.iter().enumerate() {
        let field = header_field(service, method, index);
        fields.push(format!("{}: self.{field}.get()", header.ident));
    }
    if let Some(body) = &reply.body {
        let value = match (reply.format, reply.declared_types.first()) {
            (BodyFormat::Download, Some(declared)) => {
                format!("::doudou_rt::mock::download_as({declared:?})")
            }
            (format, _) => body_value(method, format),
        };
        fields.push(format!("{}: {value}", body.ident));
    }
    format!("{} {{ {} }}", replies::path(output, response), fields.join(", "))
}

/// Returns the expression for the response body of a mocked method.
fn body_value(method: &Method, format: BodyFormat) -> String {
    let ident = &method.ident;
    match format {
        BodyFormat::Download => "::doudou_rt::mock::download()".to_owned(),
        BodyFormat::Bytes => "b\"made up\".to_vec().into()".to_owned(),
        BodyFormat::Events => {
            format!("::core::iter::FromIterator::from_iter([self.{ident}.get()])")
        }
        _ => format!("self.{ident}.get()"),
    }
}

/// Returns the first status of `response` that none of the `responses` declares exactly.
fn unclaimed_status(response: Response<'_>, responses: &[Response<'_>]) -> Option<u16> {
    let is_claimed =
        |status: u16| responses.iter().any(|other| other.statuses.range() == (status..=status));
    response.statuses.range().find(|&status| !is_claimed(status))
}
