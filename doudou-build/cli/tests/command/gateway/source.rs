//! The commands that only read the source.

use doudou_build::tooling::yaml_documents;
use serde_json::{Value, json};

use super::workspace;
use crate::support::{Folder, assert_has, repository};

/// Declares a method for each route, from line 2 on. A route is `[ATTRIBUTES]VERB PATH`.
fn declare(folder: &Folder, package: &str, routes: &[&str]) {
    let methods = routes.iter().enumerate().map(|(index, route)| {
        let (attributes, route) = route.split_at(route.rfind(']').map_or(0, |end| end + 1));
        let (verb, path) = route.split_once(' ').unwrap();
        let names = path.split(['{', '}']).skip(1).step_by(2);
        let params: String = names.map(|name| format!(", {}: String", name.replace('*', ""))).collect();
        format!("#[doc = \"A method.\"] {attributes} #[{verb}({path:?})] async fn m{index}(&self{params}) -> Result<()>;\n")
    });
    let methods: String = methods.collect();
    let source =
        format!("use doudou_rt::Result; #[doudou_rt::service] pub trait Api {{\n{methods}}}");
    folder.write(&format!("{package}/src/svc.rs"), &source);
}

#[test]
fn a_public_route_may_not_reach_a_private_one() {
    let folder = workspace("");
    for (public, private, conflicts) in [
        ("get /users/{id}", "get /users/export", true),
        ("get /users/{id}", "get /users/{id}.csv", true),
        ("get /users/{id}", "head /users/{id}", true),
        ("get /a/{x}/c", "get /a/b/{y}", true),
        ("get /a/{*x}", "get /a/{y}/keys", true),
        ("get /a/{*x}", "get /a/{*x}/keys", true),
        ("get /users/{id}", "post /users/export", false),
        ("get /users/{id}", "get /users/{id}/keys", false),
        ("get /users/me", "get /users/{id}", false),
        ("get /a/b/{y}", "get /a/{x}/c", false),
        ("get /a/{x}.json", "get /a/b.csv", false),
    ] {
        declare(&folder, "people", &[&format!("#[expose]{public}"), private]);
        if conflicts {
            folder.expect(2, "doudou routes", &[" people/src/svc.rs:2:", " people/src/svc.rs:3:"]);
        } else {
            assert!(!folder.run(0, "doudou routes").contains("m1"), "{public}");
        }
    }
    for path in ["/{page}", "/{user}/config", "/{*path}", "/go-{x}/{y}"] {
        declare(&folder, "wares", &[&format!("#[expose]get {path}")]);
        folder.expect(2, "doudou routes", &["/shop/go-doudou", "the management pages"]);
    }
}

#[test]
fn two_services_may_not_expose_one_route() {
    let folder = workspace("");
    declare(&folder, "wares", &["#[expose]get /a/{x}"]);
    declare(&folder, "people", &["#[expose]get /shop/a/{y}"]);
    for command in ["routes", "compose", "push --all -r team"] {
        let lines = ["people/src/svc.rs:2:", "wares/src/svc.rs:2:", "1 conflict"];
        folder.expect(2, &format!("doudou {command}"), &lines);
    }
    declare(&folder, "people", &["#[expose]put /shop/a/{y}", "#[expose]get /shop/a/b"]);
    let document: Value = folder.run(0, "doudou routes --format openapi").parse().unwrap();
    assert_eq!(document["paths"]["/shop/a/{y}"]["get"]["parameters"][0]["name"], "y");
    folder.expect(0, "doudou routes --format ts", &["peopleApi: PeopleApiClient", "waresApi:"]);
}

#[test]
fn only_what_an_image_exposes_is_listed() {
    let folder = workspace("");
    let conditional =
        ["#[cfg_attr(debug_assertions, expose)]get /debug", "#[cfg_attr(unix, expose)]get /unix"];
    declare(&folder, "people", &conditional);
    // The script of a package without the mark isn't interpreted.
    declare(&folder, "wares", &["get /"]);
    folder.write("wares/build.rs", "fn main() { doudou_build::compile(name()); }");
    assert_eq!(folder.run(0, "doudou routes"), "GET    /unix  people  anyone       Api::m1\n");
    declare(&folder, "people", &["#[expose(no)]get /"]);
    folder.expect(2, "doudou routes", &["#[expose(false)]"]);
    declare(&folder, "people", &["get /"]);
    for command in ["routes", "run --all --port 0 --public-port 0", "compose --web web:80"] {
        folder.expect(2, &format!("doudou {command}"), &["no method is public"]);
    }
}

#[test]
fn the_document_and_the_client_have_each_public_type_once() {
    let folder = workspace("");
    let [text, client] = ["openapi", "typescript"]
        .map(|format| folder.run(0, &format!("doudou routes --format {format}")));
    let document: Value = text.parse().unwrap();
    for name in ["Tree", "PeoplePage", "WaresPage", "PeopleItem", "WaresItem"] {
        assert!(document["components"]["schemas"][name].is_object(), "{name}");
        assert_eq!(client.matches(&format!("interface {name} ")).count(), 1, "{name}");
    }
    for absent in ["Salary", "costs", "WaresTree"] {
        assert!(!text.contains(absent) && !client.contains(absent), "{absent}");
    }
    assert_eq!(document["paths"]["/shop"]["get"]["operationId"], "wares_home");

    folder.replace("wares/src/svc.rs", "pub trait", "#[invalid(422)] pub trait");
    folder.expect(2, "doudou routes --format openapi", &["People and Wares differ"]);
    folder.run(0, "doudou routes");
}

#[test]
fn equal_enums_keep_the_codes_of_their_services() {
    let folder = workspace("");
    for (package, code) in [("people", 1001), ("wares", 2001)] {
        let source = format!(
            r#"#[doudou_rt::service]
            #[envelope(keys(code = "code", message = "msg", data = "data"), success(code = 0, message = "ok"))]
            pub trait Api{code} {{ #[expose] async fn get_{package}(&self) -> Result<u8, ApiError>; }}
            #[derive(thiserror::Error, doudou_rt::Problem)]
            pub enum ApiError {{ #[error("missing")] #[status(404, code = {code})] NotFound }}"#
        );
        folder.write(&format!("{package}/src/svc.rs"), &source);
    }
    for format in ["openapi", "typescript"] {
        let output =
            folder.run(0, &format!("doudou routes --format {format}")).replace("Api1001", "");
        assert_has(&output.replace("Api2001", ""), &["1001", "2001"]);
    }
}

#[test]
fn merging_changes_no_operation() {
    let folder = workspace("");
    let source = repository().join("tests/http/cases/kitchen_sink");
    for name in ["people", "wares"] {
        folder.run(0, &format!("cp -R {source:?}/. {name}/src"));
        folder.replace(&format!("{name}/src/svc.rs"), "pub trait", "#[expose] pub trait");
    }
    let own: Value = folder.read("people/src/openapi.json").parse().unwrap();
    let merged: Value = folder.run(0, "doudou routes --format openapi").parse().unwrap();
    for (path, item) in own["paths"].as_object().unwrap() {
        for (verb, operation) in item.as_object().unwrap() {
            let copy = &merged["paths"][format!("/shop{}", path.trim_end_matches('/'))][verb];
            for part in ["parameters", "requestBody", "responses", "security"] {
                assert_eq!(copy[part], operation[part], "{verb} {path}");
            }
        }
    }
    assert_eq!(merged["components"], own["components"]);
}

#[test]
fn diff_tells_public_breaks_from_internal_ones() {
    let folder = workspace("");
    folder.run(0, "git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm a");
    folder.replace("people/src/svc.rs", "pub private: u32", "");
    folder.expect(1, "doudou diff --all", &["(0 of the public API, 1 internal)"]);
    folder.replace("people/src/svc.rs", "pub name: String", "");
    folder.replace("wares/src/svc.rs", "#[expose]", "");
    let expected =
        ["`GET /` is no longer exposed [public API]", "(2 of the public API, 1 internal)"];
    folder.expect(1, "doudou diff --all", &expected);
}

#[test]
fn wrong_options_of_a_proxy_are_explained() {
    let folder = workspace("");
    folder.expect(
        0,
        "doudou routes --format nginx",
        &["GDD_SHUTDOWN_DELAY=3s", "GDD_TRUSTED_PROXIES", "name it with --balancer"],
    );
    let behind_balancer = folder.run(0, "doudou routes --format nginx --balancer 10.0.0.9");
    assert!(!behind_balancer.contains("name it with --balancer"), "{behind_balancer}");
    for (options, message) in [
        ("nginx --upstream other=a:1", "one of: people, wares"),
        ("nginx --upstream 'people=a;b:1'", "HOST:PORT"),
        ("nginx --upstream people=127.0.0.1:6061", "the same address"),
        ("nginx --listen '80;'", "HOST:PORT"),
        ("traefik --web http://localhost:6060", "private methods"),
        ("openapi --web a:1", "need `--format nginx`"),
        ("kubernetes", "DOUDOU_GATEWAY"),
    ] {
        folder.expect(2, &format!("doudou routes --format {options}"), &[message]);
    }
    folder.write(".env.prod", "DOUDOU_HOST=https://shop.example");
    folder.expect(2, "doudou routes --format traefik", &["without a scheme"]);
}

#[test]
fn the_names_in_a_proxys_file_stay_the_same() {
    let folder = workspace("");
    folder.expect(0, "doudou routes --format nginx", &["upstream doudou_84f0f211-people"]);
    folder.write(".env.prod", "DOUDOU_HOST=shop.example");
    let options = "--web web:80 --upstream people=a:1 --upstream people=b:1";
    folder.expect(
        0,
        &format!("doudou routes --format nginx {options}"),
        &["upstream doudou_a28b5243-people"],
    );
}

#[test]
fn deploy_refuses_a_root_path_that_the_pods_lack() {
    let folder = workspace("");
    folder.write(".env.prod", "DOUDOU_GATEWAY=public\nDOUDOU_HOST=shop.example");
    let release = "doudou push -p people -r team && doudou deploy -p people";
    folder.run(0, &format!("{release} && grep x-doudou-public \"$CALLS.json\""));
    folder.write("people/.env", "GDD_ROUTE_ROOT_PATH=/api");
    folder.expect(2, release, &["another GDD_ROUTE_ROOT_PATH"]);
}

#[test]
fn tools_are_published_only_on_request() {
    let folder = workspace("");
    declare(&folder, "wares", &["#[expose] #[tool]get /a"]);
    assert!(!folder.run(0, "doudou routes").contains("/shop/mcp"));
    declare(&folder, "wares", &["#[expose(mcp)] #[tool]get /a"]);
    folder.expect(0, "doudou routes", &["POST   /shop/mcp", "oauth-protected-resource/shop/mcp"]);
    for (routes, message) in [
        (["#[expose(mcp)]get /a", "#[tool]get /b"], "the private tool Api::m1"),
        (["#[expose(mcp)]get /a", "get /b"], "has no tools"),
        (["#[expose]post /m{x}", "#[tool]get /b"], "the MCP endpoint"),
    ] {
        declare(&folder, "wares", &routes);
        folder.expect(2, "doudou routes", &[message]);
    }
}

#[test]
fn compose_adds_a_proxy() {
    let folder = workspace("");
    folder.expect(2, "doudou compose --web localhost:5173", &["own container"]);
    folder.expect(0, "doudou compose --web http://web", &["public address: http://localhost:8080"]);
    let file = yaml_documents(&folder.read("compose.yaml")).unwrap().remove(0);
    assert_eq!(file["services"]["doudou-proxy"]["ports"], json!(["127.0.0.1:8080:80"]));
    assert!(file["services"]["wares"]["environment"]["GDD_TRUSTED_PROXIES"].is_string());
    let routes = file["configs"]["doudou-proxy"]["content"].as_str().unwrap();
    assert_has(routes, &["http://wares:6061", "http://web:80", "^/shop/find$$`"]);
}
