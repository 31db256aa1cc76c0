//! Reads a JSON-RPC message, and answers it unless it calls a tool.
//!
//! Arguments and results stay JSON text, so that large integers and decimals keep their digits.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderValue, StatusCode};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::{Endpoint, Tool};

/// The revision in which each request carries its version.
const CURRENT: &str = "2026-07-28";

/// The revisions that begin with `initialize`, the latest first.
const EARLIER: [&str; 2] = ["2025-11-25", "2025-06-18"];

const VERSION_HEADER: &str = "mcp-protocol-version";
const VERSION_KEY: &str = "io.modelcontextprotocol/protocolVersion";
const CAPABILITIES_KEY: &str = "io.modelcontextprotocol/clientCapabilities";

/// Time in milliseconds for which a client may keep the list of tools. A release can change it.
const CACHE_TIME: u32 = 60_000;

const PARSE_ERROR: i32 = -32700;
const INVALID_REQUEST: i32 = -32600;
const METHOD_NOT_FOUND: i32 = -32601;
const INVALID_PARAMS: i32 = -32602;
const HEADER_MISMATCH: i32 = -32020;
const UNSUPPORTED_VERSION: i32 = -32022;

/// A JSON object with unparsed values.
type Object<'a> = BTreeMap<String, &'a RawValue>;

/// The result of reading a message.
pub(crate) enum Message<'a> {
    Call(Call<'a>),
    Answered(http::Response<String>),
}

/// A call of a known tool.
pub(crate) struct Call<'a> {
    pub(crate) tool: &'static Tool,
    pub(crate) arguments: Object<'a>,
    pub(super) reply: Reply<'a>,
}

/// The facts about a request that its result needs.
pub(super) struct Reply<'a> {
    id: &'a RawValue,
    /// The server's name and version; `None` in the earlier revisions.
    identity: Option<Value>,
}

impl Reply<'_> {
    /// Whether the request has the current revision.
    pub(super) fn is_current(&self) -> bool {
        self.identity.is_some()
    }

    /// Encodes the response whose result has the members of the object `result`. `raw` is the name
    /// and the JSON text of one more member.
    pub(super) fn encode(&self, mut result: Value, raw: Option<(&str, &str)>) -> String {
        if let Some(identity) = &self.identity {
            result["resultType"] = json!("complete");
            result["_meta"] = json!({ "io.modelcontextprotocol/serverInfo": identity });
        }

        let mut members = Vec::new();
        if let Some(object) = result.as_object() {
            for (name, value) in object {
                members.push(format!(r#""{name}":{value}"#));
            }
        }
        if let Some((name, json)) = raw {
            members.push(format!(r#""{name}":{json}"#));
        }
        let members = members.join(",");
        format!(r#"{{"jsonrpc":"2.0","id":{},"result":{{{members}}}}}"#, self.id)
    }
}

/// A JSON-RPC error with its HTTP status.
struct Failure {
    status: StatusCode,
    error: Value,
}

impl Failure {
    fn new(code: i32, message: &str) -> Self {
        Self { status: StatusCode::BAD_REQUEST, error: json!({ "code": code, "message": message }) }
    }

    /// Creates the error for a well-formed request with a wrong parameter.
    fn of_params(message: &str) -> Self {
        Self { status: StatusCode::OK, ..Self::new(INVALID_PARAMS, message) }
    }

    fn into_message(self, id: Option<&RawValue>) -> Message<'static> {
        let id = id.map_or("null", RawValue::get);
        let text = format!(r#"{{"jsonrpc":"2.0","id":{id},"error":{}}}"#, self.error);
        Message::Answered(json_response(self.status, text))
    }
}

pub(super) fn json_response(status: StatusCode, text: String) -> http::Response<String> {
    let mut response = http::Response::new(text);
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// Returns a member; `None` if it is absent or of another type.
fn member<'a, T: Deserialize<'a>>(object: &Object<'a>, name: &str) -> Option<T> {
    serde_json::from_str(object.get(name)?.get()).ok()
}

impl Endpoint {
    /// Reads the message in the body of a request.
    pub(crate) fn message<'a>(&self, headers: &HeaderMap, body: &'a [u8]) -> Message<'a> {
        let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body);
        let message: Object<'_> = match serde_json::from_slice(body) {
            Ok(message) => message,
            // JSON that is no object is refused below, as an invalid request.
            Err(error) if error.is_data() => Object::new(),
            Err(error) => return Failure::new(PARSE_ERROR, &error.to_string()).into_message(None),
        };
        let valid_id = match member(&message, "id") {
            Some(Value::String(_) | Value::Number(_)) => message.get("id").copied(),
            _ => None,
        };

        if member::<&str>(&message, "jsonrpc") == Some("2.0")
            && let Some(method) = member::<String>(&message, "method")
        {
            if let Some(id) = valid_id {
                let params: Object<'_> = member(&message, "params").unwrap_or_default();
                return self
                    .request(headers, &method, &params, id)
                    .unwrap_or_else(|failure| failure.into_message(Some(id)));
            }
            if !message.contains_key("id") && method.starts_with("notifications/") {
                let mut accepted = http::Response::default();
                *accepted.status_mut() = StatusCode::ACCEPTED;
                return Message::Answered(accepted);
            }
        }
        let text = r#"send one object with `"jsonrpc": "2.0"`, an `id` and a `method`"#;
        Failure::new(INVALID_REQUEST, text).into_message(valid_id)
    }

    /// Answers a JSON-RPC request, or returns its call if it calls a tool.
    fn request<'a>(
        &self,
        headers: &HeaderMap,
        method: &str,
        params: &Object<'a>,
        id: &'a RawValue,
    ) -> Result<Message<'a>, Failure> {
        let is_current = is_current(headers, method, params)?;
        let identity = if is_current { Some(self.identity()) } else { None };
        let reply = Reply { id, identity };
        let mut result = if is_current {
            json!({ "ttlMs": CACHE_TIME, "cacheScope": "private" })
        } else {
            json!({})
        };
        let mut list = None;
        match method {
            "tools/call" => return self.call(params, reply).map(Message::Call),
            "tools/list" => {
                let definitions: Vec<_> = self.all_tools().map(|tool| tool.definition).collect();
                list = Some(format!("[{}]", definitions.join(",")));
            }
            "server/discover" if is_current => {
                result["supportedVersions"] = versions();
                self.describe(&mut result);
            }
            "initialize" if !is_current => {
                let wanted = member(params, "protocolVersion");
                let version = wanted.filter(|version| EARLIER.contains(version));
                result["protocolVersion"] = json!(version.unwrap_or(EARLIER[0]));
                result["serverInfo"] = self.identity();
                self.describe(&mut result);
            }
            "ping" if !is_current => {}
            _ => {
                // In the earlier revisions, a 404 means that a session has ended.
                let status = if is_current { StatusCode::NOT_FOUND } else { StatusCode::OK };
                let text = "unknown method; this server has only tools";
                return Err(Failure { status, ..Failure::new(METHOD_NOT_FOUND, text) });
            }
        }
        let text = reply.encode(result, list.as_deref().map(|list| ("tools", list)));
        Ok(Message::Answered(json_response(StatusCode::OK, text)))
    }

    /// Adds the server's capabilities and instructions to a result.
    fn describe(&self, result: &mut Value) {
        result["capabilities"] = json!({ "tools": {} });
        let docs: Vec<_> = self.services.iter().map(|service| service.docs).collect();
        result["instructions"] = json!(docs.join("\n\n").trim());
    }

    fn call<'a>(&self, params: &Object<'a>, reply: Reply<'a>) -> Result<Call<'a>, Failure> {
        let name: String = member(params, "name").unwrap_or_default();
        let Some(&(_, tool)) = self.tools.get(&*name) else {
            let text = format!("there is no tool `{name:.64}`; `tools/list` has the names");
            return Err(Failure::of_params(&text));
        };
        let arguments = params.get("arguments").map_or("null", |arguments| arguments.get());
        let arguments: Option<Object<'_>> = serde_json::from_str(arguments)
            .map_err(|_| Failure::of_params("`arguments` must be an object"))?;
        Ok(Call { tool, arguments: arguments.unwrap_or_default(), reply })
    }
}

fn versions() -> Value {
    [CURRENT].into_iter().chain(EARLIER).collect()
}

/// Checks the version and the headers of a request. Returns whether it has the current revision.
fn is_current(headers: &HeaderMap, method: &str, params: &Object<'_>) -> Result<bool, Failure> {
    let meta: Object<'_> = member(params, "_meta").unwrap_or_default();
    let declared: Option<String> = member(&meta, VERSION_KEY);
    let version = declared.clone().or_else(|| header(headers, VERSION_HEADER));
    let is_current = version.as_deref() == Some(CURRENT);
    if is_current && (declared.is_none() || !meta.contains_key(CAPABILITIES_KEY)) {
        let text = format!("`params._meta` needs `{VERSION_KEY}` and `{CAPABILITIES_KEY}`");
        return Err(Failure::new(INVALID_PARAMS, &text));
    }

    // These headers repeat values of the body. Only the current revision requires them. But a
    // gateway may decide by them, so in every revision they must be true if they are present.
    let tool: Option<String> = if method == "tools/call" { member(params, "name") } else { None };
    let expected_headers =
        [(VERSION_HEADER, declared), ("mcp-method", Some(method.into())), ("mcp-name", tool)];
    for (name, value) in expected_headers {
        if let Some(value) = value
            && (is_current || headers.contains_key(name))
            && header(headers, name).as_ref() != Some(&value)
        {
            let text = format!("the header `{name}` must be `{value:.64}`, as in the body");
            return Err(Failure::new(HEADER_MISMATCH, &text));
        }
    }

    // `initialize` negotiates the version, so it may name an unknown one.
    if let Some(version) = version
        && !is_current
        && !EARLIER.contains(&version.as_str())
        && method != "initialize"
    {
        let mut failure = Failure::new(UNSUPPORTED_VERSION, "unsupported protocol version");
        failure.error["data"] = json!({ "supported": versions(), "requested": version });
        return Err(failure);
    }
    Ok(is_current)
}

/// Returns the decoded value of a header that occurs once.
fn header(headers: &HeaderMap, name: &str) -> Option<String> {
    let mut values = headers.get_all(name).into_iter();
    let value = values.next()?;
    if values.next().is_some() {
        return None;
    }
    let text = value.to_str().ok()?.trim();
    match text.strip_prefix("=?base64?").and_then(|rest| rest.strip_suffix("?=")) {
        Some(encoded) => String::from_utf8(BASE64_STANDARD.decode(encoded).ok()?).ok(),
        None => Some(text.to_owned()),
    }
}
