//! `doudou requests`: the recorded requests of a running service.

use std::env;

use doudou_rt::Config;
use doudou_rt::client::Client;
use doudou_rt::http::Method;
use doudou_text::escape::OneLine;
use serde_json::Value;

use crate::arguments::Requests;
use crate::outcome::{Context, Outcome, Result, failure};
use crate::{output, port};

/// The number of characters for the time axis of a waterfall.
const AXIS: usize = 20;

pub(crate) fn requests(arguments: &Requests) -> Result<Outcome> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let found = runtime.context("can't read the requests")?.block_on(fetch(arguments))?;
    match (arguments.json, &arguments.id) {
        (true, _) => output::line(found),
        (false, Some(_)) => waterfall(&found),
        (false, None) => list(items(&found["requests"])),
    }
    Ok(Outcome::Done)
}

async fn fetch(arguments: &Requests) -> Result<Value> {
    let client = client(arguments.url.as_deref())?;
    let mut request = client.request(Method::GET).literal("/go-doudou/requests.json");
    let Requests { id, slow, status, route, limit, .. } = arguments;
    for (name, value) in
        [("show", id), ("slow", slow), ("status", status), ("route", route), ("limit", limit)]
    {
        if let Some(value) = value {
            request = request.query(name, value);
        }
    }
    request.send::<Value, doudou_rt::Error>().await.map_err(|error| {
        let failure = failure!("can't read the requests of {}: {error}", client.base_url());
        match error.status().map(|status| status.as_u16()) {
            Some(400) => failure,
            // The message says all that there is to do.
            Some(404) if error.to_string().contains("remembers") => failure,
            Some(401 | 403) => {
                failure.help("export the service's GDD_MANAGE_USER and GDD_MANAGE_PASS")
            }
            Some(_) => failure
                .help("the service needs GDD_MANAGE_ENABLE=on, and in production GDD_RECORD=on"),
            None => failure.help(
                "start the service and run this command in its folder, or give its address with --url",
            ),
        }
    })
}

/// Returns a client of `url`, or else of the service that the `.env` files describe. The password
/// in those files is sent only to that service.
fn client(url: Option<&str>) -> Result<Client> {
    let (url, user, password) = match url {
        Some(url) => {
            let exported = |name| env::var(name).unwrap_or_default();
            let scheme = if url.contains("://") { "" } else { "http://" };
            (format!("{scheme}{url}"), exported("GDD_MANAGE_USER"), exported("GDD_MANAGE_PASS"))
        }
        None => {
            let config = Config::from_env().context("can't read the settings")?;
            let host = port::specific_host(&config.host).unwrap_or_else(|| "localhost".to_owned());
            let port = config.manage_port.unwrap_or(config.port);
            let url = format!("http://{host}:{port}{}", config.route_root_path);
            (url, config.manage_user.clone(), config.manage_pass.expose().to_owned())
        }
    };
    let client = Client::new(&url).context("can't use the address")?;
    Ok(if password.is_empty() { client } else { client.with_basic(&user, &password) })
}

fn list(requests: &[Value]) {
    if requests.is_empty() {
        return output::note("no recorded request matches");
    }
    output::bold(format_args!("TIME      {:>11}  STATUS  {:36}  REQUEST", "DURATION", "ID"));
    for it in requests {
        let (time, route, path) = (text(&it["time"]), text(&it["route"]), text(&it["path"]));
        let path = if route.ends_with(&format!(" {path}")) { "" } else { &path };
        let (time, id) = (time.get(11..19).unwrap_or_default(), text(&it["id"]));
        let line = format!("{time}  {}  {:6}  {id:36}  {route}  {path}", took(it), status(it));
        output::line(line.trim_end());
    }
}

fn waterfall(found: &Value) {
    let number = |row: &Value, name| row[name].as_f64().unwrap_or_default();
    for tree in items(&found["spans"]).chunk_by(|_, next| next["depth"] != 0) {
        let ends = tree.iter().map(|row| number(row, "start_ms") + number(row, "duration_ms"));
        let scale = AXIS as f64 / ends.fold(0.001, f64::max);
        for row in tree {
            let start = ((number(row, "start_ms") * scale) as usize).min(AXIS - 1);
            let length =
                ((number(row, "duration_ms") * scale).round() as usize).clamp(1, AXIS - start);
            let bar = " ".repeat(start) + &"=".repeat(length);
            let indent = "  ".repeat((number(row, "depth") as usize).min(AXIS));
            let name = text(&row["name"]);
            let name = match row["kind"].as_str() {
                Some("request" | "job") => {
                    let (service, node) = (text(&row["service"]), text(&row["node"]));
                    format!("{service} {name} {} on {node}", status(row))
                }
                Some("missing") => format!("missing: {name}"),
                Some("log") => name,
                _ if row["failed"] == true => format!("{name} ({})", status(row)),
                _ if number(row, "count") > 1.0 => {
                    format!("{name} ({} times)", number(row, "count"))
                }
                _ => name,
            };
            output::line(format_args!("{}  |{bar:AXIS$}|  {indent}{name}", took(row)));
        }
    }
    for it in items(&found["repeated"]) {
        let (service, statement) = (text(&it["service"]), text(&it["statement"]));
        output::line(format_args!("\n{service} ran {} times: {statement}", number(it, "count")));
    }
    if number(found, "omitted") > 0.0 {
        output::line(format_args!("\n{} more spans didn't fit", number(found, "omitted")));
    }
    if found["curl"].is_string() {
        output::line(format_args!("\n{}", text(&found["curl"])));
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Returns a string with its control characters escaped, because callers chose parts of it.
fn text(value: &Value) -> String {
    OneLine(value.as_str().unwrap_or_default()).to_string()
}

fn took(row: &Value) -> String {
    format!("{:8.1} ms", row["duration_ms"].as_f64().unwrap_or_default())
}

fn status(row: &Value) -> String {
    let word = if row["failed"] == true { "failed" } else { "done" };
    row["status"].as_u64().map_or_else(|| word.to_owned(), |status| status.to_string())
}
