//! The documents that earlier releases wrote, which users commit as baselines.

mod documents;

use serde_json::{Value, json};

#[test]
fn clients_of_the_released_example_keep_working() {
    let mut released: Value = include_str!("example.openapi.json").parse().unwrap();
    // The released server enforced these rules, but its document had them only as descriptions.
    let name = json!({"minLength": 1, "maxLength": 64, "pattern": r"^\S([\s\S]*\S)?$"});
    for (schema, rules) in [
        ("/components/schemas/NewUser/properties/name", name),
        ("/components/schemas/Page/properties/orders", json!({"maxItems": 4})),
        ("/components/schemas/Page/properties/pageNo", json!({"minimum": 1})),
        ("/components/schemas/Page/properties/size", json!({"minimum": 1, "maximum": 100})),
        ("/paths/~1users/get/parameters/2/schema", json!({"minimum": 1, "maximum": 100})),
    ] {
        let schema = released.pointer_mut(schema).unwrap().as_object_mut().unwrap();
        schema.extend(rules.as_object().unwrap().clone());
    }
    let released = released.to_string();
    let breaking = doudou_build::compat(&released, example_svc::usersvc::OPENAPI).unwrap();
    assert!(breaking.is_empty(), "{breaking:#?}");
}
