//! The samples of the documentation page, checked against the golden documents.

use serde_json::json;

use crate::documents::{Direction, Document};

#[test]
fn every_sample_matches_its_schema() {
    let mut faults = Vec::new();
    for case in ["constraints", "defaults", "enums", "external", "flatten", "kitchen_sink", "types"]
    {
        for file in ["openapi.json", "openapi-3.1.json"] {
            let path = format!("{}/cases/{case}/{file}", env!("CARGO_MANIFEST_DIR"));
            let document = Document::new(&std::fs::read_to_string(&path).unwrap());
            let mut samples = doudou_rt::mock::samples(&document.root);
            samples.retain(|(pointer, _)| !pointer.ends_with("problem+json"));
            assert!(!samples.is_empty(), "{path}");
            for (mut pointer, sample) in samples {
                if document.root.pointer(&pointer).unwrap().get("schema").is_some() {
                    pointer += "/schema";
                }
                let is_response = pointer.contains("/responses/");
                let direction = if is_response { Direction::Answer } else { Direction::Request };
                let differences = document.differences(&pointer, &sample, direction);
                faults.extend(
                    differences.iter().map(|difference| format!("{path} {pointer} {difference}")),
                );
            }
        }
    }
    assert!(faults.is_empty(), "{faults:#?}");
}

#[test]
fn examples_and_defaults_come_before_small_numbers() {
    let integer = json!({"type": "integer"});
    for (schema, expected) in [
        (json!({"type": "integer", "example": 7, "default": 20}), json!(7)),
        (json!({"type": "integer", "examples": [7]}), json!(7)),
        (json!({"type": "integer", "default": 20}), json!(20)),
        (json!({"type": "integer", "default": 0, "minimum": 18}), json!(18)),
        (json!({"type": ["integer", "null"], "maximum": u64::MAX}), json!(1)),
        (json!({"type": "integer", "minimum": i64::MIN, "maximum": -5}), json!(-5)),
        (json!({"type": "number", "maximum": 0.5}), json!(0.5)),
        (json!({"type": "array", "items": integer, "default": [], "minItems": 2}), json!([1, 2])),
    ] {
        let parameters = json!([{"required": true, "schema": schema}, {"schema": integer}]);
        let document = json!({"paths": {"/a": {"get": {"parameters": parameters}}}});
        let samples = doudou_rt::mock::samples(&document);
        assert_eq!(samples[0], ("/paths/~1a/get/parameters/0".to_owned(), expected));
        assert!(!samples.iter().any(|(pointer, _)| pointer.ends_with("/1")), "{samples:?}");
    }
}
