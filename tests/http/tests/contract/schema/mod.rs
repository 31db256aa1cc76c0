//! The schemas agree with serde: every serialized value is valid, and a value deserializes if and
//! only if it is valid.
//!
//! Values are random but seeded. `looseness.rs` lists the known exceptions.

mod looseness;
mod mutations;
mod servers;
mod types;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::documents::{Direction, Document};
use crate::random::Dice;
use mutations::{Mutated, Words};
use serde_json::Value;
use types::Described;

const CASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/cases");

/// The documents of a case, in one or two versions of OpenAPI.
fn documents(case: &str) -> Vec<Document> {
    let path = |file| Path::new(CASES).join(case).join(file);
    let texts =
        ["openapi.json", "openapi-3.1.json"].map(|file| std::fs::read_to_string(path(file)));
    texts.into_iter().flatten().map(|text| Document::new(&text)).collect()
}

/// Tries each type with the documents of its case.
fn for_every_type(mut attempt: impl FnMut(&Described, &[Document], &mut Dice)) {
    let mut documents_of = BTreeMap::new();
    for (number, described) in types::all().iter().enumerate() {
        let documents =
            documents_of.entry(described.case).or_insert_with(|| documents(described.case));
        attempt(described, documents, &mut Dice::new(number as u64));
    }
}

#[test]
fn serialised_values_match_the_schema() {
    for_every_type(|described, documents, dice| {
        for _ in 0..60 {
            let json = (described.write)(dice);
            let value: Value = serde_json::from_str(&json).unwrap();
            for document in documents {
                let found = document.differences(&described.pointer(), &value, Direction::Answer);
                assert!(found.is_empty(), "{described}: {found:#?}\n{json}");
            }
        }
    });
}

#[test]
fn deserialisation_accepts_exactly_the_values_that_match_the_schema() {
    let mut read = 0;
    let mut refused = 0;
    let mut wrong = BTreeMap::new();
    for_every_type(|described, documents, dice| {
        let words = Words::of(&documents[0].root);
        // Larger types get more rounds, so that mutations reach every part.
        let some: Value = serde_json::from_str(&(described.write)(dice)).unwrap();
        let rounds = 80 + 5 * mutations::pointers(&some).len().min(100);
        for number in 0..rounds {
            let value = serde_json::from_str(&(described.write)(dice)).unwrap();
            let value = as_a_request(&documents[0], described, value);
            let mutated = match number % 4 {
                0 => Mutated::nowhere(value),
                _ => mutations::mutate(value, &words, dice),
            };
            let json = mutated.value.to_string();
            let served = servers::send(described, &json);
            let excluded = if served.is_some() { looseness::IN_BUFFERS } else { &[] };
            let answer = served.unwrap_or_else(|| (described.read)(json.as_bytes()));
            *(if answer.is_ok() { &mut read } else { &mut refused }) += 1;
            for document in documents {
                let differences =
                    document.differences(&described.pointer(), &mutated.value, Direction::Request);
                if differences.is_empty() == answer.is_ok() {
                    continue;
                }
                let excuse = looseness::excuse(described, document, &mutated, &answer);
                if excuse.is_none_or(|excuse| excluded.contains(&excuse)) {
                    let text = format!(
                        "{described} in OpenAPI {}, changed at {:?}: {answer:?}, \
                         {differences:?}\n{json}",
                        document.root["openapi"], mutated.at
                    );
                    wrong.insert((described.to_string(), mutated.place()), text);
                }
            }
        }
    });
    let some: Vec<&str> = wrong.values().map(|text| &**text).take(20).collect();
    assert!(some.is_empty(), "{} places:\n{}", wrong.len(), some.join("\n\n"));
    assert!(read > 4000 && refused > 4000, "{read} were read, {refused} refused");
}

#[test]
fn every_allowed_schema_mismatch_still_occurs() {
    let all = types::all();
    for example in looseness::EXAMPLES {
        let described =
            all.iter().find(|one| (one.case, one.schema) == (example.case, example.schema));
        let described = described.unwrap();
        let document = &documents(example.case)[0];
        // The outcome also depends on the rest of the value, such as the fields of a variant.
        let is_needed = (0..50).any(|seed| {
            let value = serde_json::from_str(&(described.write)(&mut Dice::new(seed))).unwrap();
            let value = as_a_request(document, described, value);
            let now = serde_json::from_str(example.json).unwrap();
            let mutated = Mutated::at(value, example.pointer, now);
            let answer = (described.read)(mutated.value.to_string().as_bytes());
            let way = Direction::Request;
            let differences = document.differences(&described.pointer(), &mutated.value, way);
            let excuse = looseness::excuse(described, document, &mutated, &answer);
            differences.is_empty() != answer.is_ok() && excuse == Some(example.excuse)
        });
        assert!(is_needed, "{described}: {} at {}", example.json, example.pointer);
    }
}

/// Turns a serialized value into a request by removing read-only and adding write-only properties.
fn as_a_request(document: &Document, described: &Described, mut value: Value) -> Value {
    let schema = document.root.pointer(&described.pointer()).unwrap();
    for (name, property) in schema["properties"].as_object().into_iter().flatten() {
        if property["readOnly"] == true {
            value.as_object_mut().unwrap().remove(name);
        }
        if property["writeOnly"] == true {
            value[name] = "written".into();
        }
    }
    // `Value` holds integers of at most 64 bits, like most JSON parsers.
    if described.case == "types" && value["big"].is_f64() {
        value["big"] = 1.into();
    }
    value
}

#[test]
fn every_type_of_the_documents_is_tried() {
    let tried: BTreeSet<(String, String)> =
        types::all().iter().map(|one| (one.case.to_owned(), one.schema.to_owned())).collect();
    let mut described = BTreeSet::new();
    for entry in std::fs::read_dir(CASES).unwrap() {
        let case = entry.unwrap().file_name().into_string().unwrap();
        // `agreement` tests the wire format of these cases.
        if case.starts_with("api_")
            || ["envelope", "one_way", "ordinary", "requests", "responses", "taken_names"]
                .contains(&&*case)
        {
            continue;
        }
        for document in documents(&case) {
            described.extend(declared(&document).into_iter().map(|name| (case.clone(), name)));
        }
    }
    let forgotten: Vec<_> = described.difference(&tried).collect();
    assert!(forgotten.is_empty(), "{forgotten:?}");
}

/// Returns the schema names of a document, except those of errors and enum variants.
fn declared(document: &Document) -> BTreeSet<String> {
    let all = document.root["components"]["schemas"].as_object().unwrap();
    // The schema of a variant has the name of its enum as a prefix.
    let is_enum = |schema: &Value| {
        ["oneOf", "anyOf", "not", "maxProperties"]
            .iter()
            .any(|keyword| schema.get(keyword).is_some())
    };
    let is_variant = |name: &str| {
        all.iter()
            .any(|(other, schema)| name != other && name.starts_with(other) && is_enum(schema))
    };
    // A flattened enum leaves only its variants.
    let is_constant = |schema: &Value| {
        schema["const"].is_string()
            || schema["enum"].as_array().is_some_and(|values| values.len() == 1)
    };
    let has_tag = |schema: &Value| {
        schema["required"][0].as_str().is_some_and(|tag| is_constant(&schema["properties"][tag]))
    };
    let problem = "#/components/schemas/Problem";
    let is_error = |name: &str| {
        name == "Problem"
            || all[name]["discriminator"]["propertyName"] == "code"
            || all[name]["allOf"][0]["$ref"] == problem
    };
    let names =
        all.keys().filter(|name| !is_variant(name) && !has_tag(&all[*name]) && !is_error(name));
    // `Inside` cannot be named outside its module. It is tested as part of `Secret`.
    names.filter(|name| *name != "Inside").cloned().collect()
}
