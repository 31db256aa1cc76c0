use super::*;

thread_local! {
    /// Number of tree nodes that searches have visited.
    pub(super) static VISITS: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
}

fn lookup(routes: &[(&'static str, &'static str)]) -> &'static Lookup {
    let routes = routes.iter().map(|(verb, path)| Route::new("", verb, path)).collect::<Vec<_>>();
    Box::leak(Box::new(Lookup::new(routes.leak())))
}

fn found<'p>(lookup: &'static Lookup, method: &Method, path: &'p str) -> (usize, [&'p str; 3]) {
    lookup.find(method, path).unwrap()
}

#[test]
fn a_fixed_text_beats_a_parameter_in_the_same_place() {
    let lookup = lookup(&[
        ("GET", "/a/{x}/c"),
        ("GET", "/a/b/{y}"),
        ("GET", "/{x}/b/c"),
        ("GET", "/a/b/e"),
        ("GET", "/{x}/{y}/{z}"),
    ]);
    for (path, operation, values) in [
        ("/a/b/c", 1, ["c", "", ""]),
        ("/a/b/e", 3, ["", "", ""]),
        ("/a/d/c", 0, ["d", "", ""]),
        ("/e/b/c", 2, ["e", "", ""]),
        ("/a/d/e", 4, ["a", "d", "e"]),
    ] {
        assert_eq!(found(lookup, &Method::GET, path), (operation, values), "{path}");
    }
}

#[test]
fn a_path_matches_whole() {
    let lookup = lookup(&[("GET", "/"), ("GET", "/a"), ("GET", "/a/{x}"), ("GET", "/{x}/b/{y}")]);
    assert_eq!(found(lookup, &Method::GET, "/").0, 0);
    assert_eq!(found(lookup, &Method::GET, "/a%2Fb/b/c").1, ["a%2Fb", "c", ""]);
    for path in ["", "*", "a", "//", "/a/", "//a", "/a//", "/b", "/a/b/", "/a/b/c/d", "/a/{x}/"] {
        assert_eq!(lookup.find::<2>(&Method::GET, path), Err(RouteError::NotFound), "{path}");
    }
    // A template doesn't match as a literal path.
    assert_eq!(found(lookup, &Method::GET, "/a/{x}").1, ["{x}", "", ""]);
}

#[test]
fn routes_match_by_path_first_and_then_by_method() {
    let lookup = lookup(&[
        ("POST", "/a"),
        ("GET", "/a"),
        ("DELETE", "/{x}"),
        ("GET", "/{y}"),
        ("HEAD", "/{z}"),
        ("GET", "/{same}"),
    ]);
    for (method, path, operation) in [
        (Method::POST, "/a", 0),
        (Method::HEAD, "/a", 1),
        (Method::DELETE, "/b", 2),
        (Method::GET, "/b", 3),
        (Method::HEAD, "/b", 4),
    ] {
        assert_eq!(found(lookup, &method, path).0, operation);
    }
    let miss = |method: Method, path| lookup.find::<1>(&method, path).unwrap_err();
    let allow = "POST, GET, HEAD, OPTIONS";
    assert_eq!(miss(Method::DELETE, "/a"), RouteError::Method { allow });
    assert_eq!(miss(Method::OPTIONS, "/a"), RouteError::Options { allow });
    let allow = "DELETE, GET, HEAD, OPTIONS";
    assert_eq!(miss(Method::from_bytes(b"PURGE").unwrap(), "/b"), RouteError::Method { allow });
    assert_eq!(miss(Method::OPTIONS, "/b/c"), RouteError::NotFound);
}

#[test]
fn a_layer_may_ask_with_any_spelling_of_the_path() {
    let lookup = lookup(&[("GET", "/users/{id}")]);
    assert_eq!(lookup.route(&Method::GET, "/%75sers/7"), Some(0));
    assert_eq!(lookup.route(&Method::GET, "/users"), None);
}

#[test]
fn paths_of_any_length_are_found() {
    let long = "/a/b/c/d/e/f/g/{x}/i/j";
    let lookup = lookup(&[("GET", long), ("GET", "/a/b/c/d/e/f/g/h/i/k")]);
    assert_eq!(found(lookup, &Method::GET, "/a/b/c/d/e/f/g/h/i/j"), (0, ["h", "", ""]));
    assert_eq!(found(lookup, &Method::GET, "/a/b/c/d/e/f/g/h/i/k"), (1, ["", "", ""]));
}

#[test]
fn an_empty_route_table_returns_not_found() {
    assert_eq!(lookup(&[]).find::<0>(&Method::GET, "/"), Err(RouteError::NotFound));
}

/// Reference implementation that tries every route.
fn plainly<'p>(
    routes: &[(&str, &str)],
    verb: &str,
    path: &'p str,
) -> Option<(usize, Vec<&'p str>)> {
    let segments = |path: &'p str| path.split('/').skip(1).collect::<Vec<_>>();
    let matches = |template: &str| {
        let template: Vec<&str> = template.split('/').skip(1).collect();
        let path = segments(path);
        template.len() == path.len()
            && template
                .iter()
                .zip(&path)
                .all(|(t, p)| if t.starts_with('{') { !p.is_empty() } else { t == p })
    };
    let shape = |path: &str| -> Vec<bool> { path.split('/').map(|s| s.starts_with('{')).collect() };
    let best = routes.iter().map(|route| route.1).filter(|path| matches(path)).map(shape).min()?;
    let has = |verb| {
        routes
            .iter()
            .position(|route| route.0 == verb && matches(route.1) && shape(route.1) == best)
    };
    let operation = has(verb).or_else(|| if verb == "HEAD" { has("GET") } else { None })?;
    let values = best.iter().skip(1).zip(segments(path)).filter(|(param, _)| **param);
    Some((operation, values.map(|(_, value)| value).collect()))
}

#[test]
fn the_look_up_finds_what_trying_every_route_finds() {
    let mut state = 7;
    let mut below = |end: usize| {
        state = mix(state);
        (state >> 33) as usize % end
    };
    let texts = ["a", "b", "ab", "a-long-segment", "a-long-segment2", "op1", "op2", "op12"];
    let mut hits = 0;
    for _ in 0..60 {
        let mut request = |values: &[&str], params: usize| {
            let path: String = (0..=below(4))
                .map(|number| {
                    if below(3) < params {
                        format!("/{{p{number}}}")
                    } else {
                        format!("/{}", values[below(values.len())])
                    }
                })
                .collect();
            (VERBS[below(VERBS.len())], path)
        };
        let routes: Vec<(&'static str, &'static str)> =
            (0..60).map(|_| request(&texts, 1)).map(|(verb, path)| (verb, &*path.leak())).collect();
        let lookup = lookup(&routes);
        let values: Vec<&str> = texts.into_iter().chain(["", "c", "op3", "op"]).collect();
        for _ in 0..100 {
            let (verb, path) = request(&values, 0);
            let method = Method::from_bytes(verb.as_bytes()).unwrap();
            let found = lookup.find::<4>(&method, &path).ok();
            let expected = plainly(&routes, verb, &path).map(|(operation, values)| {
                let mut filled = [""; 4];
                filled[..values.len()].copy_from_slice(&values);
                (operation, filled)
            });
            assert_eq!(found, expected, "{verb} {path} among {routes:?}");
            hits += usize::from(found.is_some());
        }
    }
    assert!(hits > 500, "{hits}");
}

#[test]
fn a_look_up_takes_few_steps_however_many_routes_there_are() {
    let paths = (0..5000).map(|number| match number % 3 {
        0 => format!("/service/operation{number}"),
        1 => format!("/things{number}/{{id}}"),
        _ => format!("/v1/{{tenant}}/things{number}"),
    });
    let routes: Vec<_> = paths.map(|path| ("GET", &*path.leak())).collect();
    let lookup = lookup(&routes);
    let index = lookup.index.get_or_init(|| Index::new(lookup.routes));
    let slots = &index.table.slots;
    let chains = slots.split(|slot| slot.tag == FREE).map(<[Slot]>::len);
    assert!(slots.len() >= 4 * routes.len());
    assert!(chains.max().unwrap() < 12);
}

/// Kinds of segments in order of precedence, for the reference implementation.
const KINDS: [&str; 8] = ["", "a", "ab", "{p}bb", "a{p}", "{p}", "{*p}", "end"];

/// Returns the parameters of `path` if it matches the template, by trying every split.
fn backtrack<'p>(template: &str, path: &'p str) -> Option<Vec<&'p str>> {
    let Some((text, after)) = template.split_once('{') else {
        return (template == path).then(Vec::new);
    };
    let path = path.strip_prefix(text)?;
    let (name, after) = after.split_once('}')?;
    (1..=path.len())
        .filter(|&end| name.starts_with('*') || !path[..end].contains('/'))
        .find_map(|end| Some([vec![&path[..end]], backtrack(after, &path[end..])?].concat()))
}

#[test]
fn all_kinds_of_segments_follow_the_documented_precedence() {
    let rank = |template: &str| {
        let (left, right) =
            template.split_at(template.find("*p}").map_or(template.len(), |at| at + 3));
        let mut segments: Vec<_> = right.split('/').skip(1).collect();
        segments.reverse();
        let segments = left.split('/').chain(segments).chain(["end"]);
        segments.map(|segment| KINDS.iter().position(|kind| *kind == segment)).collect::<Vec<_>>()
    };
    let mut state = 3;
    let mut path = |segments: &[&str]| {
        let mut below = |end: usize| {
            state = mix(state);
            (state >> 33) as usize % end
        };
        (0..=below(4)).flat_map(|_| ["/", segments[below(segments.len())]]).collect::<String>()
    };
    let mut hits = 0;
    for count in (1..40).cycle().take(200) {
        let templates =
            (0..count).map(|_| path(&["", "a", "a", "ab", "{p}bb", "a{p}", "{p}", "{p}", "{*p}"]));
        let valid = templates
            .filter(|template| !template.contains("//") && template.matches('*').count() < 2);
        let routes: Vec<_> = valid.map(|template| ("GET", &*template.leak())).collect();
        let lookup = lookup(&routes);
        for _ in 0..40 {
            let path = path(&["", "a", "a", "ab", "abb", "c"]);
            let matches =
                (0..routes.len()).filter_map(|at| Some((at, backtrack(routes[at].1, &path)?)));
            let expected = matches.min_by_key(|(at, _)| rank(routes[*at].1));
            let found = lookup.find::<4>(&Method::GET, &path).ok().map(|(at, values)| {
                (at, values.into_iter().take_while(|value| !value.is_empty()).collect())
            });
            assert_eq!(found, expected, "{path} among {routes:?}");
            assert_eq!(lookup.route(&Method::GET, &path), expected.map(|(at, _)| at));
            hits += usize::from(found.is_some());
        }
    }
    assert!(hits > 2000, "{hits}");
}

#[test]
fn the_tree_is_skipped_for_ordinary_routes_and_does_not_grow_with_the_request() {
    let paths = ["/a/{x}", "/a/{x}/", "/a/{x}/{y}", "/a/{*x}/b/{y}", "/{*x}/{y}-{z}/c"];
    let lookup = lookup(&paths.map(|path| ("GET", path)));
    let visits = |path: &str| {
        VISITS.set(0);
        lookup.route(&Method::GET, path);
        VISITS.get()
    };
    assert_eq!([visits("/a/1"), visits("/a/1/2")], [0, 0]);
    assert!(visits(&"/a/b".repeat(3)) > 0);
    assert_eq!(visits(&"/a/b".repeat(3)), visits(&"/a/b".repeat(3000)));
}

#[test]
fn texts_are_the_same_only_if_their_lengths_and_all_bytes_are() {
    for length in 0..=25 {
        let text = "a".repeat(length);
        for other in 0..=25 {
            assert_eq!(is_same(&text, &"a".repeat(other)), length == other, "{length}, {other}");
        }
        for at in 0..length {
            let other = format!("{}b{}", &text[..at], &text[at + 1..]);
            assert!(!is_same(&text, &other), "{other}");
        }
    }
}
