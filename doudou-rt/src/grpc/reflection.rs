//! Implements gRPC server reflection (`grpc/reflection/v1/reflection.proto`), through which tools
//! discover the services and their types.

use bytes::Bytes;
use connectrpc::{ConnectError, ErrorCode};
use prost::Message;
use prost_reflect::{DescriptorPool, FileDescriptor};

use super::endpoint::Endpoint;

#[derive(Message)]
struct Request {
    #[prost(string, tag = "1")]
    host: String,
    #[prost(string, optional, tag = "3")]
    file_by_filename: Option<String>,
    #[prost(string, optional, tag = "4")]
    file_containing_symbol: Option<String>,
    #[prost(string, optional, tag = "6")]
    all_extension_numbers_of_type: Option<String>,
    #[prost(string, optional, tag = "7")]
    list_services: Option<String>,
}

#[derive(Message)]
struct Response {
    #[prost(string, tag = "1")]
    valid_host: String,
    #[prost(bytes = "bytes", tag = "2")]
    original_request: Bytes,
    #[prost(message, optional, tag = "4")]
    files: Option<List>,
    /// An `ExtensionNumberResponse` with only the type's name. Its list of numbers is always empty,
    /// because no type has extensions.
    #[prost(message, optional, tag = "5")]
    extension_numbers: Option<String>,
    #[prost(message, optional, tag = "6")]
    services: Option<List>,
    #[prost(message, optional, tag = "7")]
    error: Option<Failure>,
}

/// A message with one repeated field of encoded messages: file descriptors, or service names.
#[derive(Message)]
struct List {
    #[prost(bytes = "vec", repeated, tag = "1")]
    items: Vec<Vec<u8>>,
}

#[derive(Message)]
struct Failure {
    #[prost(uint32, tag = "1")]
    code: u32,
    #[prost(string, tag = "2")]
    message: String,
}

pub(crate) fn answer(endpoint: &Endpoint, original_request: Bytes) -> Result<Bytes, ConnectError> {
    let request = Request::decode(&*original_request)
        .map_err(|error| ConnectError::invalid_argument(error.to_string()))?;
    let file = requested_file(&endpoint.pool, &request);
    let mut response =
        Response { valid_host: request.host, original_request, ..Response::default() };
    if let Some(file) = file {
        // The direct imports are enough, because the imported files have no imports of their own.
        let files = [file.clone()].into_iter().chain(file.dependencies());
        response.files = Some(List { items: files.map(|file| file.encode_to_vec()).collect() });
    } else if request.list_services.is_some() {
        let names = endpoint.services.iter().map(|name| (*name).to_owned().encode_to_vec());
        response.services = Some(List { items: names.collect() });
    } else if let Some(name) = request.all_extension_numbers_of_type
        && endpoint.pool.get_message_by_name(&name).is_some()
    {
        response.extension_numbers = Some(name);
    } else {
        let message = "the server has no such file or symbol".to_owned();
        response.error = Some(Failure { code: ErrorCode::NotFound.grpc_code(), message });
    }
    Ok(response.encode_to_vec().into())
}

/// Finds the `.proto` file that a request asks for, by the file's name or by a symbol in it.
fn requested_file(pool: &DescriptorPool, request: &Request) -> Option<FileDescriptor> {
    if let Some(name) = &request.file_by_filename
        && let Some(file) = pool.get_file_by_name(name)
    {
        return Some(file);
    }
    file_of_symbol(pool, request.file_containing_symbol.as_deref()?)
}

/// Finds the `.proto` file that defines a symbol: a service, message or enum, or one of their
/// methods, fields or values.
fn file_of_symbol(pool: &DescriptorPool, symbol: &str) -> Option<FileDescriptor> {
    if let Some(file) = file_of_type(pool, symbol) {
        return Some(file);
    }
    if let Some((parent, _member)) = symbol.rsplit_once('.')
        && let Some(file) = file_of_type(pool, parent)
    {
        return Some(file);
    }
    // In protobuf, an enum value's full name is `package.VALUE`, without the enum's name, so search
    // all enums for it.
    pool.all_enums()
        .find(|enumeration| enumeration.values().any(|value| value.full_name() == symbol))
        .map(|enumeration| enumeration.parent_file())
}

/// Finds the `.proto` file that defines the service, message or enum with this full name.
fn file_of_type(pool: &DescriptorPool, name: &str) -> Option<FileDescriptor> {
    if let Some(service) = pool.get_service_by_name(name) {
        return Some(service.parent_file());
    }
    if let Some(message) = pool.get_message_by_name(name) {
        return Some(message.parent_file());
    }
    Some(pool.get_enum_by_name(name)?.parent_file())
}
