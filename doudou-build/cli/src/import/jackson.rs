//! `--jackson`: writes into a document how its server's Jackson spells times and large integers.

use std::path::Path;

use clap::ValueEnum;
use doudou_build::syntax::package_settings;
use doudou_build::tooling::jackson_schema;
use doudou_ddl::parse::IMPORT_JACKSON;
use serde_json::{Value, json};

use super::document::members;
use super::envelope::Envelope;
use super::model::{JACKSON, Notes};
use super::schemas::{self, Role, remove};
use crate::arguments::import::Jackson;
use crate::outcome::{Result, failure};

const UNKNOWN_TIMES: &str = "written in RFC 3339, because the document doesn't show Jackson's \
    format of times; for another one, import with `--jackson`";
const UNKNOWN_LONGS: &str = "written as numbers; if the server writes a `Long` as a string, import \
    with `--jackson long-as-string`";

const TIMES: [Jackson; 4] =
    [Jackson::Datetime, Jackson::IsoLocal, Jackson::IsoUtc, Jackson::Timestamp];

/// Returns a setting as the command line spells it.
fn name(setting: Jackson) -> String {
    setting.to_possible_value().map_or_default(|value| value.get_name().to_owned())
}

/// Changes the schemas that the settings concern. `is_spring` asks for notes on missing settings.
pub(super) fn apply(
    document: &mut Value,
    settings: &[Jackson],
    envelope: Option<&Envelope>,
    is_spring: bool,
    notes: &mut Notes,
) -> Result<()> {
    let chosen: Vec<_> = TIMES.into_iter().filter(|time| settings.contains(time)).collect();
    if let [one, other, ..] = chosen[..] {
        return Err(failure!("`{}` and `{}` are both formats of times", name(one), name(other))
            .help("choose the usual one, and change the `with` of the other fields afterwards"));
    }
    schemas::each(document, |schema, origin, role| {
        // The trait declares the type of an envelope's code.
        if let Some(Envelope { keys, .. }) = envelope
            && schema["properties"].get(&keys.data).is_some()
            && let Some(properties) = schema.get_mut("properties")
            && let Some(code) = properties.get_mut(&keys.code)
        {
            remove(code, "format");
        }
        if schema["type"] == "string" && schema["format"] == "date-time" {
            match chosen.first() {
                Some(time) => set_time(schema, *time, role),
                None if is_spring && role == Role::Response => notes.add(origin, UNKNOWN_TIMES),
                None => {}
            }
        } else if schema["format"] == "int64"
            && schema["type"] == "integer"
            && role == Role::Response
        {
            if settings.contains(&Jackson::LongAsString) {
                set_format(schema, "long_as_string");
            } else if is_spring {
                notes.add("all 64-bit integers", UNKNOWN_LONGS);
            }
        }
    });
    Ok(())
}

fn set_time(schema: &mut Value, time: Jackson, role: Role) {
    // `#[lenient]` reads a parameter in any of the formats.
    if time == Jackson::IsoLocal || role == Role::Text {
        schema["format"] = json!("date-time-local");
    } else {
        set_format(schema, &name(time).replace('-', "_"));
    }
}

/// Gives a schema the keywords of a module of `doudou_rt::jackson`.
fn set_format(schema: &mut Value, module: &str) {
    remove(schema, "format");
    remove(schema, "example");
    // The Rust type has all values.
    remove(schema, "enum");
    let keywords = jackson_schema(module).unwrap_or_default();
    for (keyword, value) in members(&keywords).filter(|(keyword, _)| *keyword != "example") {
        schema[keyword] = value.clone();
    }
    schema[JACKSON] = json!(module);
}

/// Returns the lines of `[package.metadata.doudou]` that keep the settings for `doudou import`.
pub(super) fn metadata(settings: &[Jackson]) -> String {
    if settings.is_empty() {
        return String::new();
    }
    let names: Vec<_> = settings.iter().copied().map(name).collect();
    format!("{IMPORT_JACKSON} = {names:?} # for `doudou import`\n")
}

/// Returns the settings that [`metadata`] has kept in a package.
pub(super) fn remembered(folder: &Path) -> Result<Vec<Jackson>> {
    let mut settings = Vec::new();
    for (key, name) in package_settings(folder) {
        if key != IMPORT_JACKSON {
            continue;
        }
        let Ok(setting) = Jackson::from_str(&name, false) else {
            return Err(failure!("`{key}` in Cargo.toml has `{name}`")
                .help("`doudou new --help` lists the values of --jackson"));
        };
        settings.push(setting);
    }
    Ok(settings)
}
