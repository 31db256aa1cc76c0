//! Replaces the image in an existing manifest. All other bytes are preserved.

use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use doudou_build::tooling::yaml_events;
use libyaml_safer::{EventData, Mark};

use crate::files::{self, TextFile};
use crate::outcome::{Context, Result, failure};

/// A scalar and its position. For an alias, the position is that of the anchored value.
struct Scalar {
    text: String,
    start: Mark,
    end: Mark,
}

struct Container {
    name: Option<Rc<Scalar>>,
    image: Rc<Scalar>,
    is_init: bool,
}

/// A YAML mapping or sequence whose end has not been parsed yet.
struct Collection {
    /// The key of this collection in its parent mapping.
    key: Option<Rc<Scalar>>,
    /// The children parsed so far. In a mapping, keys and values alternate. Nested collections are
    /// `None`.
    children: Vec<Option<Rc<Scalar>>>,
}

/// Plans the replacement of a service's image in all containers that use it.
pub(super) fn replace_image(file: &mut TextFile, name: &str, image: &str) -> Result<()> {
    let path = files::shown(&file.path);
    let containers = containers(&file.text).context(format_args!("{path} is not valid YAML"))?;
    let Some(service) = service_container(&containers, name, image) else {
        return Err(failure!("can't tell which container in {path} runs {name}")
            .help(format!("name it `{name}`")));
    };

    // Aliases share the position of their anchor, which must be replaced only once.
    let mut ranges = BTreeMap::new();
    for Container { image: old, .. } in &containers {
        if repository(&old.text) == repository(&service.image.text) {
            let start = offset(&file.text, old).ok_or_else(|| {
                failure!("{path}:{}: can't replace this image", old.start.line + 1)
                    .help("write it as `image: NAME:TAG`, on one line and without escapes")
            })?;
            ranges.insert(start, start + old.text.trim().len());
        }
    }
    for (start, end) in ranges {
        file.replace(start..end, image);
    }
    Ok(())
}

/// Finds the container of the service `name`: by the repository of its image, by its own name, by
/// the name of its image, or as the only container. Init containers don't count.
fn service_container<'a>(
    containers: &'a [Container],
    name: &str,
    image: &str,
) -> Option<&'a Container> {
    let candidates = || containers.iter().filter(|container| !container.is_init);
    let by_repository =
        candidates().find(|container| repository(&container.image.text) == repository(image));
    let by_name = candidates()
        .find(|container| container.name.as_ref().is_some_and(|scalar| scalar.text == name));
    let by_image_name = candidates()
        .find(|container| repository(&container.image.text).rsplit('/').next() == Some(name));
    let only = if candidates().count() == 1 { candidates().next() } else { None };
    by_repository.or(by_name).or(by_image_name).or(only)
}

/// Returns an image reference without its tag and digest.
fn repository(image: &str) -> &str {
    let image = image.trim().split('@').next().unwrap_or_default();
    match image.rsplit_once(':') {
        // A colon before a slash begins the port of the registry.
        Some((name, tag)) if !tag.contains('/') => name,
        _ => image,
    }
}

/// Returns the byte offset of a scalar's value, which follows its anchor, tag and quote.
fn offset(text: &str, scalar: &Scalar) -> Option<usize> {
    let start = scalar.start.index as usize;
    let end = scalar.end.index as usize;
    let written = text.get(start..end.min(text.len()))?.trim_end().trim_end_matches(['"', '\'']);
    let value = scalar.text.trim();
    if value.is_empty() {
        return None;
    }
    let before = written.trim_end().strip_suffix(value)?;
    let begins_with_escape = !before.is_empty() && !before.ends_with(['"', '\'', ' ', '\t']);
    if begins_with_escape { None } else { Some(start + before.len()) }
}

/// Lists the containers and init containers in all documents of a manifest.
fn containers(text: &str) -> Result<Vec<Container>, String> {
    let mut containers = Vec::new();
    let mut anchors = HashMap::new();
    let mut open: Vec<Collection> = Vec::new();
    for event in yaml_events(text)? {
        let child = match event.data {
            EventData::Scalar { value: text, anchor, .. } => {
                let scalar = Rc::new(Scalar { text, start: event.start_mark, end: event.end_mark });
                if let Some(anchor) = anchor {
                    anchors.insert(anchor, Rc::clone(&scalar));
                }
                Some(scalar)
            }
            EventData::Alias { anchor } => anchors.get(&anchor).cloned(),
            EventData::MappingStart { .. } | EventData::SequenceStart { .. } => {
                let key = open.last().and_then(|parent| parent.children.last()?.clone());
                open.push(Collection { key, children: Vec::new() });
                continue;
            }
            EventData::MappingEnd | EventData::SequenceEnd => {
                if let Some(closed) = open.pop()
                    && let Some(parent) = open.last()
                    && let Some(container) = closed.container(parent)
                {
                    containers.push(container);
                }
                None
            }
            _ => continue,
        };
        if let Some(parent) = open.last_mut() {
            parent.children.push(child);
        }
    }
    Ok(containers)
}

impl Collection {
    /// Reads this mapping as a container, if its parent is a list of containers.
    fn container(&self, parent: &Self) -> Option<Container> {
        let is_init = match &*parent.key.as_ref()?.text {
            "containers" => false,
            "initContainers" => true,
            _ => return None,
        };
        Some(Container { name: self.get("name"), image: self.get("image")?, is_init })
    }

    /// Returns the value of a key in this mapping, if it is a scalar.
    fn get(&self, key: &str) -> Option<Rc<Scalar>> {
        for pair in self.children.as_chunks().0 {
            if let [Some(name), value] = pair
                && name.text == key
            {
                return value.clone();
            }
        }
        None
    }
}
