use super::*;

thread_local! {
    /// Number of tree nodes that searches have visited.
    pub(super) static VISITS: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
}

/// Creates the look-up of these verbs and templates.
fn lookup(routes: &[(&'static str, &'static str)]) -> &'static Lookup {
    let routes = routes.iter().map(|(verb, path)| Route::new("", verb, path)).collect::<Vec<_>>();
    Box::leak(Box::new(Lookup::new(routes.leak())))
}

/// Returns the index and the parameters of the route that must match.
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

/// Pseudo-random numbers that are the same in every run.
struct Random {
    state: u64,
}

impl Random {
    fn below(&mut self, end: usize) -> usize {
        self.state = mix(self.state);
        (self.state >> 33) as usize % end
    }

    fn pick<'t>(&mut self, texts: &[&'t str]) -> &'t str {
        texts[self.below(texts.len())]
    }

    /// Returns a path of one to four of these segments.
    fn path(&mut self, segments: &[&str]) -> String {
        let mut path = String::new();
        for _ in 0..=self.below(4) {
            path.push('/');
            path.push_str(self.pick(segments));
        }
        path
    }

    /// Returns a verb, and a path of one to four segments. Of three segments, `parameters_in_three`
    /// are parameters on average, and the others are among `texts`.
    fn verb_and_path(
        &mut self,
        texts: &[&str],
        parameters_in_three: usize,
    ) -> (&'static str, String) {
        let mut path = String::new();
        for number in 0..=self.below(4) {
            if self.below(3) < parameters_in_three {
                path += &format!("/{{p{number}}}");
            } else {
                path.push('/');
                path.push_str(self.pick(texts));
            }
        }
        (self.pick(&VERBS), path)
    }
}

/// Returns the segments of a path or a template.
fn segments_of(path: &str) -> Vec<&str> {
    path.split('/').skip(1).collect()
}

/// Returns for each segment of a template whether it is a parameter. Of two templates that match
/// a path, the one with the lesser list wins.
fn parameter_mask(template: &str) -> Vec<bool> {
    segments_of(template).iter().map(|segment| segment.starts_with('{')).collect()
}

/// Whether a path matches a template in which each parameter is a whole segment.
fn matches_by_segments(template: &str, path: &str) -> bool {
    let expected = segments_of(template);
    let sent = segments_of(path);
    expected.len() == sent.len()
        && expected.iter().zip(&sent).all(|(expected, sent)| {
            if expected.starts_with('{') { !sent.is_empty() } else { expected == sent }
        })
}

/// Reference implementation that tries every route. Returns the index and the parameters of the
/// route that wins.
fn try_every_route<'p>(
    routes: &[(&str, &str)],
    verb: &str,
    path: &'p str,
) -> Option<(usize, Vec<&'p str>)> {
    // The path is matched first, and the verb only among the routes with the best template.
    let best_mask = routes
        .iter()
        .filter(|(_, template)| matches_by_segments(template, path))
        .map(|(_, template)| parameter_mask(template))
        .min()?;
    let route_with = |wanted: &str| {
        routes.iter().position(|&(declared, template)| {
            declared == wanted
                && matches_by_segments(template, path)
                && parameter_mask(template) == best_mask
        })
    };
    let operation = match route_with(verb) {
        Some(operation) => operation,
        None if verb == "HEAD" => route_with("GET")?,
        None => return None,
    };

    let mut values = Vec::new();
    for (segment, &is_parameter) in segments_of(path).into_iter().zip(&best_mask) {
        if is_parameter {
            values.push(segment);
        }
    }
    Some((operation, values))
}

#[test]
fn the_look_up_finds_what_trying_every_route_finds() {
    let mut random = Random { state: 7 };
    let texts = ["a", "b", "ab", "a-long-segment", "a-long-segment2", "op1", "op2", "op12"];
    // Requests also have segments that no route has.
    let sent_texts: Vec<&str> = texts.into_iter().chain(["", "c", "op3", "op"]).collect();

    let mut hits = 0;
    for _ in 0..60 {
        let mut routes: Vec<(&'static str, &'static str)> = Vec::new();
        for _ in 0..60 {
            let (verb, template) = random.verb_and_path(&texts, 1);
            routes.push((verb, &*template.leak()));
        }
        let lookup = lookup(&routes);

        for _ in 0..100 {
            let (verb, path) = random.verb_and_path(&sent_texts, 0);
            let method = Method::from_bytes(verb.as_bytes()).unwrap();
            let found = lookup.find::<4>(&method, &path).ok();
            let expected = try_every_route(&routes, verb, &path).map(|(operation, values)| {
                let mut padded = [""; 4];
                padded[..values.len()].copy_from_slice(&values);
                (operation, padded)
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

    // A search steps through a run of occupied slots, so the longest run bounds its work.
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
    let Some((prefix, from_name)) = template.split_once('{') else {
        return if template == path { Some(Vec::new()) } else { None };
    };
    let from_value = path.strip_prefix(prefix)?;
    let (name, later_template) = from_name.split_once('}')?;
    let is_rest = name.starts_with('*');

    // The shortest value that lets the remainder match wins.
    for end in 1..=from_value.len() {
        let (value, later_path) = from_value.split_at(end);
        if !is_rest && value.contains('/') {
            break;
        }
        if let Some(mut values) = backtrack(later_template, later_path) {
            values.insert(0, value);
            return Some(values);
        }
    }
    None
}

/// Returns the position in [`KINDS`] of each segment of a template. Of two templates that match a
/// path, the one with the lesser list wins. Segments after a rest parameter count from the right.
fn precedence(template: &str) -> Vec<Option<usize>> {
    let rest_end = match template.find("*p}") {
        Some(start) => start + "*p}".len(),
        None => template.len(),
    };
    let (up_to_rest, after_rest) = template.split_at(rest_end);

    let mut segments: Vec<&str> = up_to_rest.split('/').collect();
    segments.extend(segments_of(after_rest).into_iter().rev());
    segments.push("end");
    segments.into_iter().map(|segment| KINDS.iter().position(|kind| *kind == segment)).collect()
}

#[test]
fn all_kinds_of_segments_follow_the_documented_precedence() {
    let mut random = Random { state: 3 };
    let mut hits = 0;
    for count in (1..40).cycle().take(200) {
        let mut routes: Vec<(&'static str, &'static str)> = Vec::new();
        for _ in 0..count {
            let template =
                random.path(&["", "a", "a", "ab", "{p}bb", "a{p}", "{p}", "{p}", "{*p}"]);
            // Only the last segment may be empty, and only one may be a rest parameter.
            let is_valid = !template.contains("//") && template.matches('*').count() < 2;
            if is_valid {
                routes.push(("GET", &*template.leak()));
            }
        }
        let lookup = lookup(&routes);

        for _ in 0..40 {
            let path = random.path(&["", "a", "a", "ab", "abb", "c"]);
            let mut matching = Vec::new();
            for (index, &(_, template)) in routes.iter().enumerate() {
                if let Some(values) = backtrack(template, &path) {
                    matching.push((index, values));
                }
            }
            let expected = matching.into_iter().min_by_key(|&(index, _)| {
                let (_, template) = routes[index];
                precedence(template)
            });

            // The look-up pads the parameters with empty strings.
            let found = lookup.find::<4>(&Method::GET, &path).ok().map(|(index, padded)| {
                let values: Vec<&str> =
                    padded.into_iter().take_while(|value| !value.is_empty()).collect();
                (index, values)
            });
            assert_eq!(found, expected, "{path} among {routes:?}");
            assert_eq!(lookup.route(&Method::GET, &path), expected.map(|(index, _)| index));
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
