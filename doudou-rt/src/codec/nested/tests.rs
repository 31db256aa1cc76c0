use serde_json::{Value, json};

use super::{Shape, form_as_json};

static NUMBER: Shape = Shape::Integer(0, 99);
static OWNER: Shape = Shape::Struct(&[(&["name"], &Shape::Text), (&["age"], &NUMBER)], &[]);
static PET: Shape = Shape::Struct(
    &[
        (&["name"], &Shape::Text),
        (&["v1.2"], &NUMBER),
        (&["age"], &Shape::Optional(&NUMBER)),
        (&["tags"], &Shape::List(&Shape::Text)),
        (&["owner"], &OWNER),
        (&["friends"], &Shape::List(&OWNER)),
        (&["traits"], &Shape::Map(&Shape::Any)),
        (&["labels"], &Shape::Map(&Shape::Text)),
        (&["pair"], &Shape::Tuple(&[&Shape::Text, &NUMBER])),
        (&["id"], &Shape::Untagged(&[&NUMBER, &Shape::Text])),
    ],
    &[],
);
static LOGIN: Shape = Shape::Internal(
    "method",
    &[
        (&["pin"], &Shape::Struct(&[(&["code"], &NUMBER)], &[])),
        (&["word"], &Shape::Struct(&[(&["code"], &Shape::Text)], &[])),
    ],
);

fn read(form: &str, shape: &'static Shape) -> Value {
    serde_json::from_slice(&form_as_json(form.as_bytes(), shape).unwrap()).unwrap()
}

#[test]
fn the_shape_says_what_a_text_means() {
    for (form, expected) in [
        ("name=7&age=7&v1.2=3", json!({"name": "7", "age": 7, "v1.2": 3})),
        ("name=null&age=null", json!({"name": "null", "age": null})),
        ("name=&age=", json!({"name": ""})),
        ("name={}&tags=[1]", json!({"name": "{}", "tags": ["[1]"]})),
        ("age=old", json!({"age": "old"})),
        ("tags=a&tags=b", json!({"tags": ["a", "b"]})),
        ("tags[]=a", json!({"tags": ["a"]})),
        ("tags[10]=b&tags[2]=a", json!({"tags": ["a", "b"]})),
        ("owner[name]=1&owner.age=2", json!({"owner": {"name": "1", "age": 2}})),
        (r#"owner={"age":2}"#, json!({"owner": {"age": 2}})),
        (r#"friends=[{"age":2}]"#, json!({"friends": [{"age": 2}]})),
        (r#"friends={"age":2}&friends={}"#, json!({"friends": [{"age": 2}, {}]})),
        ("friends[0][age]=2&friends[1].age=3", json!({"friends": [{"age": 2}, {"age": 3}]})),
        ("traits.name.first=1", json!({"traits": {"name": {"first": "1"}}})),
        ("labels.a.b=1&labels[0]=2", json!({"labels": {"a.b": "1", "0": "2"}})),
        ("pair=1&pair=2", json!({"pair": ["1", 2]})),
        (r#"pair=["1",2]"#, json!({"pair": ["1", 2]})),
        ("id=7", json!({"id": 7})),
        ("id=1.50", json!({"id": "1.50"})),
    ] {
        assert_eq!(read(form, &PET), expected, "{form}");
    }
    assert_eq!(read("code=1&method=pin", &LOGIN), json!({"method": "pin", "code": 1}));
    assert_eq!(read("code=1&method=word", &LOGIN), json!({"method": "word", "code": "1"}));
}

#[test]
fn contradictions_and_excesses_are_refused() {
    for (form, reason) in [
        ("owner={}&owner.age=2".to_owned(), "both as a whole and in parts"),
        (format!("traits{}=1", "[a]".repeat(40)), "nested too deeply"),
        ("tags=a&".repeat(10_001), "more than 10000 fields"),
        ("name=%ff".to_owned(), "UTF-8"),
    ] {
        let rejection = form_as_json(form.as_bytes(), &PET).unwrap_err();
        let problem = rejection.problem().unwrap();
        assert!(problem.status == 400 && problem.to_string().contains(reason), "{problem}");
    }
}
