//! Reads `null` as an empty list or map. Go servers write it for every nil slice and map.
//!
//! The types describe where a field's type has containers: `OrEmpty<OrEmpty>` reads a list of lists.

use std::collections::BTreeMap;
use std::marker::PhantomData;

use serde::{Deserialize, Deserializer};

/// A value without containers.
#[derive(Debug)]
pub struct Plain;

/// A list or map that may be `null`. `I` describes its items.
#[derive(Debug)]
pub struct OrEmpty<I = Plain>(PhantomData<I>);

/// An `Option`. `I` describes its value.
#[derive(Debug)]
pub struct Optional<I>(PhantomData<I>);

/// A way to read a `T`.
pub trait Reads<'de, T> {
    /// Reads one value.
    fn read<D: Deserializer<'de>>(from: D) -> Result<T, D::Error>;
}

/// Reads a `T` as `R` describes it.
///
/// # Errors
/// The value is not a `T`.
pub fn read<'de, R: Reads<'de, T>, T, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
    R::read(from)
}

struct Item<R, T>(T, PhantomData<R>);

impl<'de, R: Reads<'de, T>, T> Deserialize<'de> for Item<R, T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        R::read(from).map(|value| Self(value, PhantomData))
    }
}

impl<'de, T: Deserialize<'de>> Reads<'de, T> for Plain {
    fn read<D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
        T::deserialize(from)
    }
}

impl<'de, I: Reads<'de, T>, T> Reads<'de, Option<T>> for Optional<I> {
    fn read<D: Deserializer<'de>>(from: D) -> Result<Option<T>, D::Error> {
        Ok(Option::<Item<I, T>>::deserialize(from)?.map(|item| item.0))
    }
}

impl<'de, I: Reads<'de, T>, T> Reads<'de, crate::Maybe<T>> for Optional<I> {
    fn read<D: Deserializer<'de>>(from: D) -> Result<crate::Maybe<T>, D::Error> {
        let value = Option::<Item<I, T>>::deserialize(from)?;
        Ok(value.map_or(crate::Maybe::Null, |item| crate::Maybe::Value(item.0)))
    }
}

impl<'de, I: Reads<'de, T>, T> Reads<'de, Vec<T>> for OrEmpty<I> {
    fn read<D: Deserializer<'de>>(from: D) -> Result<Vec<T>, D::Error> {
        let items = Option::<Vec<Item<I, T>>>::deserialize(from)?;
        Ok(items.unwrap_or_else(super::absent).into_iter().map(|item| item.0).collect())
    }
}

impl<'de, I: Reads<'de, T>, T> Reads<'de, BTreeMap<String, T>> for OrEmpty<I> {
    fn read<D: Deserializer<'de>>(from: D) -> Result<BTreeMap<String, T>, D::Error> {
        let members = Option::<BTreeMap<String, Item<I, T>>>::deserialize(from)?;
        Ok(members
            .unwrap_or_else(super::absent)
            .into_iter()
            .map(|(key, item)| (key, item.0))
            .collect())
    }
}
