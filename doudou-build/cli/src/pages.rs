//! Reads the management pages of running services.

use std::env;
use std::fmt::Write as _;

use doudou_rt::Config;
use doudou_rt::client::Client;
use doudou_rt::http::Method;
use doudou_text::escape::{Escaping, OneLine};
use serde_json::Value;

use crate::arguments::Pages;
use crate::outcome::{Context, Failure, Result, failure};
use crate::project::{Package, Workspace};
use crate::{files, output, port};

/// The responses of all services that were asked.
pub(crate) struct Answers {
    /// The pages of the services that answered. There is at least one.
    pub(crate) pages: Vec<Page>,
    /// The name and the error of each other service.
    pub(crate) failures: Vec<(String, Failure)>,
}

/// The response of one service.
pub(crate) struct Page {
    /// The service's base URL, without a slash at its end.
    pub(crate) base_url: String,
    pub(crate) json: Value,
}

/// Reads a page of each service. It fails if none answers. `needs` is the advice for a 404.
pub(crate) fn read(
    pages: &Pages,
    path: &'static str,
    query: &[(&'static str, &Option<String>)],
    needs: &str,
) -> Result<Answers> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.context("can't start a client")?;
    let _entered = runtime.enter();
    let mut answers = Answers { pages: Vec::new(), failures: Vec::new() };
    for (name, client) in clients(pages.url.as_deref())? {
        let mut request = client.request(Method::GET).literal(path);
        for (name, value) in query {
            if let Some(value) = value {
                request = request.query(name, value);
            }
        }
        let base = client.base_url().to_string().trim_end_matches('/').to_owned();
        match runtime.block_on(request.send::<Value, doudou_rt::Error>()) {
            Ok(json) => answers.pages.push(Page { base_url: base, json }),
            Err(error) => {
                let failure = failure!("can't read {base}{path}: {}", OneLine(&error));
                let problem = error.body().and_then(|body| serde_json::from_slice(body).ok());
                let problem: Value = problem.unwrap_or_default();
                let failure = match error.status().map(|status| status.as_u16()) {
                    Some(400) => return Err(failure),
                    // The message says all that there is to do.
                    Some(404) if problem["code"] == "unknown_request" => failure,
                    Some(401 | 403) => {
                        failure.help("export the service's GDD_MANAGE_PASS, and its GDD_MANAGE_USER if it has one")
                    }
                    Some(_) => failure.help(format!("the service needs {needs}")),
                    None => failure.help("start the service, or give its address with --url"),
                };
                answers.failures.push((name, failure));
            }
        }
    }
    // If no service answered, the last failure is returned, and the others are printed before it.
    if answers.pages.is_empty()
        && let Some((_, last)) = answers.failures.pop()
    {
        answers.failures.iter().for_each(|(_, failure)| output::failure(failure));
        return Err(last);
    }
    Ok(answers)
}

/// Returns a client of `url`, or else of each service that the `.env` files describe, with its
/// package's name. The password in those files is sent only to their service.
fn clients(url: Option<&str>) -> Result<Vec<(String, Client)>> {
    if let Some(url) = url {
        let [user, password] =
            ["GDD_MANAGE_USER", "GDD_MANAGE_PASS"].map(|name| env::var(name).unwrap_or_default());
        let scheme = if url.contains("://") { "" } else { "http://" };
        let url = url.trim_end_matches('/').trim_end_matches("/go-doudou");
        return Ok(vec![(String::new(), client(&format!("{scheme}{url}"), &user, &password)?)]);
    }
    let config = Config::from_env().context("can't read the settings")?;
    let names_a_port = ["GDD_PORT", "GDD_MANAGE_PORT"]
        .into_iter()
        .any(|name| doudou_rt::config::var(name).is_some());
    let workspace = if names_a_port { None } else { Workspace::load().ok() };
    let mut services: Vec<&Package> = workspace.iter().flat_map(Workspace::services).collect();

    // In the folder of a service, only that one is asked. Of nested folders, the innermost counts.
    let current = files::current_dir()?;
    let enclosing = services.iter().filter(|package| current.starts_with(package.folder()));
    if let Some(&innermost) = enclosing.max_by_key(|package| package.folder()) {
        services = vec![innermost];
    }

    if services.is_empty() {
        return Ok(vec![(String::new(), configured(&config)?)]);
    }
    services
        .iter()
        .map(|package| Ok((package.name.clone(), configured(&package.settings()?)?)))
        .collect()
}

/// Returns a client for the management pages of a service with these settings.
fn configured(config: &Config) -> Result<Client> {
    let host = port::specific_host(&config.host).unwrap_or_else(|| "localhost".to_owned());
    let port = config.manage_port.unwrap_or(config.port);
    let url = format!("http://{host}:{port}{}", config.route_root_path);
    client(&url, &config.manage_user, config.manage_pass.expose())
}

fn client(url: &str, user: &str, password: &str) -> Result<Client> {
    let client = Client::new(url).context("can't use the address")?;
    Ok(if password.is_empty() { client } else { client.with_basic(user, password) })
}

impl Answers {
    /// Joins a list of all answers. Members of one cluster return the same items, so an item is
    /// left out if an earlier answer has one with equal `keys`, or without keys an equal one.
    pub(crate) fn joined(&self, list: &str, keys: &[&str]) -> Vec<Value> {
        let mut joined: Vec<Value> = Vec::new();
        for page in &self.pages {
            let earlier = joined.len();
            for item in items(&page.json[list]) {
                if !joined[..earlier].iter().any(|other| is_same_item(other, item, keys)) {
                    joined.push(item.clone());
                }
            }
        }
        joined
    }
}

/// Whether two items have equal values for all `keys`, or without keys are equal as a whole.
fn is_same_item(one: &Value, other: &Value, keys: &[&str]) -> bool {
    if keys.is_empty() { one == other } else { keys.iter().all(|key| one[key] == other[key]) }
}

pub(crate) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Returns a string with its control characters escaped, because callers chose parts of it.
pub(crate) fn text(value: &Value) -> String {
    OneLine(value.as_str().unwrap_or_default()).to_string()
}

/// Prints JSON with its control characters escaped.
pub(crate) fn print_json(json: &Value) {
    let mut line = String::new();
    let _ = write!(Escaping::json_lines(&mut line), "{json}");
    output::line(line);
}
