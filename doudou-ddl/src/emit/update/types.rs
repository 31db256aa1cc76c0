//! Finds the structs, enums and aliases of a domain by their names.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use syn::{GenericArgument, Item, PathArguments, Type};

use super::index::{self, Address};
use super::source::SourceFile;

/// The files of a domain.
pub(super) type Sources = BTreeMap<PathBuf, SourceFile>;

/// The file and the address of an item.
pub(super) type Place = (PathBuf, Address);

/// The places of the types with each name.
pub(super) struct Types(BTreeMap<String, Vec<Place>>);

impl Types {
    pub(super) fn new(sources: &Sources) -> Self {
        let mut types = BTreeMap::<_, Vec<_>>::new();
        for (path, source) in sources {
            for (name, address) in source.index.all() {
                let place = (path.clone(), address);
                if let Some(Item::Struct(_) | Item::Enum(_) | Item::Type(_)) = item(sources, &place)
                {
                    types.entry(name.clone()).or_default().push(place);
                }
            }
        }
        Self(types)
    }

    /// Returns the type that a name means in a file: the file's own, or else the only one.
    pub(super) fn find(&self, name: &str, file: &Path) -> Option<&Place> {
        let places = self.0.get(name)?;
        if let [only] = &places[..] {
            return Some(only);
        }
        places.iter().find(|(path, _)| path == file)
    }

    pub(super) fn places(&self) -> impl Iterator<Item = &Place> {
        self.0.values().flatten()
    }
}

pub(super) fn item<'a>(sources: &'a Sources, (path, address): &Place) -> Option<&'a Item> {
    index::item(&sources.get(path)?.syntax, address)
}

/// Returns the last name of a type's path, and its first type argument.
pub(super) fn split(ty: &Type) -> Option<(String, Option<&Type>)> {
    let Type::Path(path) = ty else { return None };
    let last = path.path.segments.last()?;
    let argument = match &last.arguments {
        PathArguments::AngleBracketed(arguments)
            if let Some(GenericArgument::Type(argument)) = arguments.args.first() =>
        {
            Some(argument)
        }
        _ => None,
    };
    Some((last.ident.to_string(), argument))
}
