//! Generates the mock, which implements the trait with fake data derived from the document.

use super::code::{Code, lines};
use super::{Products, context_type, push_deprecation, replies};
use crate::model::{BodyFormat, Method, Service, TypeRef, Wrapper};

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

/// Returns the name, type and initializer of each of the mock's fields for a method.
fn answers(service: &Service, method: &Method) -> Vec<(String, String, String)> {
    let ident = &method.ident;
    let name = &method.name;
    let Some(output) = &method.output else { return Vec::new() };
    let body = |ty: &TypeRef, format, made| match (format, ty.wrappers.first()) {
        (BodyFormat::Download | BodyFormat::Bytes, _) => None,
        (_, Some(Wrapper::Events(event))) => Some((ident.clone(), event.clone(), made)),
        _ => Some((ident.clone(), ty.rust.clone(), made)),
    };
    let Some(&response) = method.responses(service).first() else {
        return body(output, BodyFormat::of(&output.ty), format!("mock.answer({name:?})?"))
            .into_iter()
            .collect();
    };
    let reply = response.reply;
    let (of_body, of_header, place) = if response.is_basic() {
        ("answer", "header", format!("{name:?}"))
    } else {
        let media_type = reply.media_types().into_iter().next().unwrap_or_else(|| "*/*".to_owned());
        ("body_of", "header_of", format!("{name:?}, \"{}\", {media_type:?}", response.statuses))
    };
    let headers = reply.headers.iter().enumerate().map(|(index, header)| {
        let made = format!("mock.{of_header}({place}, {:?})?", header.wire);
        (header_field(service, method, index), header.ty.rust.clone(), made)
    });
    let made = format!("mock.{of_body}({place})?");
    headers
        .chain(reply.body.as_ref().and_then(|field| body(&field.ty, reply.format, made)))
        .collect()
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
        for (field, rust, _) in answers(service, method) {
            push_deprecation(service, method, code);
            lines!(code, "{field}: ::doudou_rt::mock::Answer<{rust}>,");
        }
    }
    code.push("}");
}

fn push_constructors(service: &Service, document: &str, code: &mut Code) {
    let mock = type_name(service);
    let answers: Vec<_> =
        service.methods.iter().flat_map(|method| answers(service, method)).collect();
    let seed = if answers.is_empty() { "_" } else { "seed" };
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
    if !answers.is_empty() {
        lines!(
            code,
            "let mock = ::doudou_rt::mock::Mock::new(::core::include_str!({document:?}), seed)?;"
        );
    }
    code.push("Ok(Self {");
    for (field, _, made) in answers {
        lines!(code, "{field}: {made},");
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
    let ident = &method.ident;
    let Some(output) = &method.output else { return "()".to_owned() };
    let value = |format| match format {
        BodyFormat::Download => "::doudou_rt::mock::download()".to_owned(),
        BodyFormat::Bytes => "b\"made up\".to_vec().into()".to_owned(),
        BodyFormat::Events => {
            format!("::core::iter::FromIterator::from_iter([self.{ident}.get()])")
        }
        _ => format!("self.{ident}.get()"),
    };
    let responses = method.responses(service);
    let Some(&response) = responses.first() else { return value(BodyFormat::of(&output.ty)) };
    let reply = response.reply;
    let is_free = |status: &u16| {
        responses.iter().all(|response| response.statuses.range() != (*status..=*status))
    };
    let free = response.statuses.range().find(is_free).unwrap_or(method.status);
    let status = reply.status_field.iter().map(|field| format!("{field}: {free}"));
    let headers = reply.headers.iter().enumerate().map(|(index, header)| {
        format!("{}: self.{}.get()", header.ident, header_field(service, method, index))
    });
    let body = reply.body.iter().map(|body| match (reply.format, reply.declared_types.first()) {
        (BodyFormat::Download, Some(declared)) => {
            format!("{}: ::doudou_rt::mock::download_as({declared:?})", body.ident)
        }
        (format, _) => format!("{}: {}", body.ident, value(format)),
    });
    let fields = status.chain(headers).chain(body).collect::<Vec<_>>().join(", ");
    format!("{} {{ {fields} }}", replies::path(output, response))
}
