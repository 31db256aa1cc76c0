//! Removes the service language's attributes from a trait.

use syn::{Attribute, FnArg, ItemTrait, TraitItem, TraitItemFn};

use crate::parse::attributes::{self, Target};
use crate::parse::cfg;

/// Removes the service language's attributes so that rustc accepts the trait.
pub fn strip_attributes(item: &mut ItemTrait) {
    strip(&mut item.attrs, Target::Trait);
    for item in &mut item.items {
        if let TraitItem::Fn(function) = item {
            strip_method(function);
        }
    }
}

fn strip_method(function: &mut TraitItemFn) {
    strip(&mut function.attrs, Target::Method);
    for input in &mut function.sig.inputs {
        if let FnArg::Typed(param) = input {
            strip(&mut param.attrs, Target::Parameter);
        }
    }
}

/// Removes the service language's attributes from a list, also from inside each `cfg_attr`.
///
/// Misplaced and misspelled ones are removed too, because [`check`](super::check) reports them.
fn strip(attrs: &mut Vec<Attribute>, target: Target) {
    attrs.retain(|attribute| {
        !attributes::is_ours(attribute, target) && attributes::stray(attribute, target).is_none()
    });
    attrs.retain_mut(|attribute| strip_inside_cfg_attr(attribute, target));
}

/// Applies [`strip`] to the attributes inside a `cfg_attr`, and leaves any other attribute unchanged.
/// Returns whether to keep the attribute: `false` if this removed all of its contents.
fn strip_inside_cfg_attr(attribute: &mut Attribute, target: Target) -> bool {
    let mut wrapped = cfg::wrapped(attribute);
    if wrapped.is_empty() {
        return true;
    }
    let syn::Meta::List(list) = &mut attribute.meta else { return true };

    strip(&mut wrapped, target);
    let predicate = list.tokens.clone().into_iter().take_while(|token| token.to_string() != ",");
    let kept = wrapped.iter().map(|attribute| &attribute.meta);
    list.tokens = quote::quote!(#(#predicate)*, #(#kept),*);
    !wrapped.is_empty()
}
