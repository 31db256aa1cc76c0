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
///
/// The service's container is found by the repository of its image, by its own name, by the name
/// of its image, or as the only container.
pub(super) fn replace_image(file: &mut TextFile, name: &str, image: &str) -> Result<()> {
    let path = files::shown(&file.path);
    let containers = containers(&file.text).context(format_args!("{path} is not valid YAML"))?;
    let main: Vec<&Container> = containers.iter().filter(|container| !container.is_init).collect();
    let rules: [&dyn Fn(&Container) -> bool; 4] = [
        &|container| repository(&container.image.text) == repository(image),
        &|container| container.name.as_ref().is_some_and(|own| own.text == name),
        &|container| repository(&container.image.text).rsplit('/').next() == Some(name),
        &|_| main.len() == 1,
    ];
    let own = rules
        .iter()
        .find_map(|rule| main.iter().find(|container| rule(container)))
        .ok_or_else(|| {
            failure!("can't tell which container in {path} runs {name}")
                .help(format!("name it `{name}`"))
        })?;
    let mut ranges = BTreeMap::new();
    for Container { image: old, .. } in &containers {
        if repository(&old.text) == repository(&own.image.text) {
            let start = offset(&file.text, old).ok_or_else(|| {
                failure!("{path}:{}: can't replace this image", old.start.line + 1)
                    .help("write it as `image: NAME:TAG`, on one line and without escapes")
            })?;
            ranges.insert(start, start + old.text.trim().len());
        }
    }
    ranges.into_iter().for_each(|(start, end)| file.replace(start..end, image));
    Ok(())
}

/// Returns an image reference without its tag and digest.
fn repository(image: &str) -> &str {
    let image = image.trim().split('@').next().unwrap_or_default();
    image.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).map_or(image, |(name, _)| name)
}

/// Returns the byte offset of a scalar's value, which follows its anchor, tag and quote.
fn offset(text: &str, scalar: &Scalar) -> Option<usize> {
    let start = scalar.start.index as usize;
    let end = scalar.end.index as usize;
    let written = text.get(start..end.min(text.len()))?.trim_end().trim_end_matches(['"', '\'']);
    let value = Some(scalar.text.trim()).filter(|value| !value.is_empty())?;
    let before = written.trim_end().strip_suffix(value)?;
    // Otherwise the value begins with an escape.
    (before.is_empty() || before.ends_with(['"', '\'', ' ', '\t'])).then_some(start + before.len())
}

fn containers(text: &str) -> Result<Vec<Container>, String> {
    let mut containers = Vec::new();
    let mut anchors = HashMap::new();
    let mut open: Vec<Collection> = Vec::new();
    for event in yaml_events(text)? {
        let child = match event.data {
            EventData::Scalar { value: text, anchor, .. } => {
                let scalar = Rc::new(Scalar { text, start: event.start_mark, end: event.end_mark });
                anchors.extend(anchor.map(|anchor| (anchor, Rc::clone(&scalar))));
                Some(scalar)
            }
            EventData::Alias { anchor } => anchors.get(&anchor).cloned(),
            EventData::MappingStart { .. } | EventData::SequenceStart { .. } => {
                let key = open.last().and_then(|parent| parent.children.last()?.clone());
                open.push(Collection { key, children: Vec::new() });
                continue;
            }
            EventData::MappingEnd | EventData::SequenceEnd => {
                containers.extend(open.pop().and_then(|closed| closed.container(open.last()?)));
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
    fn container(&self, parent: &Self) -> Option<Container> {
        let is_init = match &*parent.key.as_ref()?.text {
            "containers" => false,
            "initContainers" => true,
            _ => return None,
        };
        Some(Container { name: self.get("name"), image: self.get("image")?, is_init })
    }

    fn get(&self, key: &str) -> Option<Rc<Scalar>> {
        let mut pairs = self.children.chunks_exact(2);
        pairs.find(|pair| pair[0].as_ref().is_some_and(|scalar| scalar.text == key))?[1].clone()
    }
}
