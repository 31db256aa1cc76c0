//! Snake-case method names yield the same routes as their equivalents in go-doudou.

use std::fmt::Write as _;
use std::path::Path;

use doudou_build::{Error, RouteStyle};
use serde_json::Value;

/// Go name, Rust name, HTTP method, path with `RouteStyle::Words` and path with
/// `RouteStyle::Method`.
///
/// Only the last column can differ from go-doudou, which produces `/usersvc/select_books` and
/// `/usersvc/_user` for Go names with underscores, and `/usersvc/` for an empty name.
const VECTORS: &[(&str, &str, &str, &str, &str)] = &[
    ("GetBooks", "get_books", "get", "/books", "/usersvc/books"),
    ("PageUsers", "page_users", "post", "/page/users", "/usersvc/pageusers"),
    ("PostSelect_Books", "post_select_books", "post", "/select/books", "/usersvc/selectbooks"),
    ("Get", "get", "get", "/", "/usersvc"),
    ("GetUserByID", "get_user_by_id", "get", "/user/by/id", "/usersvc/userbyid"),
    ("GetHTTPServer", "get_http_server", "get", "/http/server", "/usersvc/httpserver"),
    ("GETUser", "get_user", "get", "/user", "/usersvc/user"),
    ("GETuser", "ge_tuser", "post", "/ge/tuser", "/usersvc/getuser"),
    ("Getaway", "getaway", "post", "/getaway", "/usersvc/getaway"),
    ("GetV2Users", "get_v_2_users", "get", "/v/2/users", "/usersvc/v2users"),
    ("GetUserV1", "get_user_v_1", "get", "/user/v/1", "/usersvc/userv1"),
    ("ListAPIKeys", "list_api_keys", "post", "/list/api/keys", "/usersvc/listapikeys"),
    ("PatchUser", "patch_user", "post", "/patch/user", "/usersvc/patchuser"),
    ("OAuth2Login", "o_auth_2_login", "post", "/o/auth/2/login", "/usersvc/oauth2login"),
    ("Get2FA", "get_2_fa", "get", "/2/fa", "/usersvc/2fa"),
    ("A1B2", "a_1_b_2", "post", "/a/1/b/2", "/usersvc/a1b2"),
    ("Get_User", "get__user", "get", "/user", "/usersvc/user"),
    ("DeleteUser", "delete_user", "delete", "/user", "/usersvc/user"),
    ("PutUser", "put_user", "put", "/user", "/usersvc/user"),
];

/// The document of a service with these methods.
fn document(style: RouteStyle, names: &[&str]) -> Result<Value, Error> {
    let home = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!(
        "routes-{}-{style:?}-{}",
        std::process::id(),
        names.concat()
    ));
    let out = home.join("out");
    std::fs::create_dir_all(&out).unwrap();
    let mut text = "#[doudou_rt::service]\npub trait Usersvc {\n".to_owned();
    for name in names {
        writeln!(text, "    async fn {name}(&self) -> Result<()>;").unwrap();
    }
    std::fs::write(home.join("svc.rs"), text + "}\n").unwrap();
    let builder = doudou_build::configure().root(&home).out_dir(&out).route_style(style);
    let result = builder.try_compile("svc.rs");
    let document = std::fs::read(out.join("svc.openapi.json")).unwrap();
    std::fs::remove_dir_all(&home).unwrap();
    result.map(|_| serde_json::from_slice(&document).unwrap())
}

/// Generates a service with these methods. Returns the HTTP method, path and operation of each
/// documented route.
fn routes(style: RouteStyle, names: &[&str]) -> Vec<[String; 3]> {
    let document = document(style, names).unwrap_or_else(|error| panic!("{error}"));
    let mut routes = Vec::new();
    for (path, operations) in document["paths"].as_object().unwrap() {
        for (verb, operation) in operations.as_object().unwrap() {
            let name = operation["operationId"].as_str().unwrap();
            routes.push([verb.clone(), path.clone(), name.to_owned()]);
        }
    }
    routes
}

#[test]
fn method_names_map_to_the_same_routes_as_in_go_doudou() {
    // Names with the same route would conflict, so each gets its own service.
    for (go, name, verb, words, method) in VECTORS {
        for (style, path) in [(RouteStyle::Words, words), (RouteStyle::Method, method)] {
            let expected = [(*verb).to_owned(), (*path).to_owned(), (*name).to_owned()];
            assert_eq!(routes(style, &[name]), [expected], "{go}, {style:?}");
        }
    }
}

#[test]
fn two_names_of_one_route_are_refused() {
    let error = document(RouteStyle::Words, &["get_user", "get__user"]).unwrap_err().to_string();
    assert!(error.contains("`get_user` and `get__user` have the same route"), "{error}");
}
