//! Enums that `serde_repr` serializes as their discriminants.

use syn::spanned::Spanned;
use syn::{Attribute, BinOp, Expr, Lit};

use crate::model::{Data, Enum, Integer, Tagging, Type, TypeKind, Variant};
use crate::parse::attributes::serde::{self, On};
use crate::parse::cfg;
use crate::parse::inspect::{self, derives, last_name};
use crate::parse::modules::ModuleId;
use crate::parse::state::Types;
use crate::parse::types::externs::scalar;

/// Whether a type's only serde derives are those of `serde_repr`.
pub(crate) fn is_numeric(attrs: &[Attribute]) -> bool {
    let has = |names: [&str; 2]| derives(attrs).any(|name| names.contains(&&*name));
    has(["Serialize_repr", "Deserialize_repr"]) && !has(["Serialize", "Deserialize"])
}

impl Types<'_> {
    pub(crate) fn read_numeric_enum(
        &mut self,
        module: ModuleId,
        item: &syn::ItemEnum,
    ) -> Option<TypeKind> {
        let Some(repr) = repr(&item.attrs).filter(|repr| repr.bits <= 64) else {
            let message = format!("`{}` needs an integer type of up to 64 bits", item.ident);
            let help = "write `#[repr(u8)]` or `#[repr(i32)]` on the enum";
            return self.refuse(module, item.ident.span(), message, Some(help.into()));
        };
        let mut variants = Vec::new();
        let mut number = 0;
        for variant in item.variants.iter().filter(|variant| cfg::hold(&variant.attrs)) {
            self.reject_attributes(
                module,
                &variant.attrs,
                &["schema", "header", "body", "example"],
            );
            if !matches!(variant.fields, syn::Fields::Unit) {
                let message = "a variant that is serialized as a number can't have fields";
                let help = "put the fields into a struct beside the enum";
                return self.refuse(module, variant.fields.span(), message, Some(help.into()));
            }
            if let Some((_, expression)) = &variant.discriminant {
                number = self.read_discriminant(module, expression, repr)?;
            }
            variants.push(Variant {
                ident: variant.ident.to_string(),
                wire: number.to_string(),
                aliases: Vec::new(),
                schema: String::new(),
                docs: inspect::docs(&variant.attrs),
                span: self.modules.span(module, variant.ident.span()),
                // `serde_repr` has no other option.
                other: serde::read(&variant.attrs, On::Variant, &mut Vec::new()).other,
                data: Data::None,
            });
            number += 1;
        }
        let tagging = Tagging::External;
        Some(TypeKind::Enum(Enum::new(tagging, variants, false, Some(repr))))
    }

    /// Returns the value of a discriminant. Reports one that is unknown or doesn't fit `repr`.
    fn read_discriminant(
        &mut self,
        module: ModuleId,
        expression: &Expr,
        repr: Integer,
    ) -> Option<i128> {
        if let Some(value) = self.discriminant(module, expression)
            && let Some(number) = serde_json::Number::from_i128(value)
            && repr.contains(&number)
        {
            return Some(value);
        }
        let message = "the build script can't evaluate this discriminant";
        let help = "write the number itself, within the range of `repr`";
        self.refuse(module, expression.span(), message, Some(help.into()))
    }

    /// Evaluates literals, constants and simple arithmetic such as `1 << 4`.
    fn discriminant(&mut self, module: ModuleId, expression: &Expr) -> Option<i128> {
        match expression {
            Expr::Paren(inner) => self.discriminant(module, &inner.expr),
            Expr::Lit(syn::ExprLit { lit: Lit::Byte(byte), .. }) => Some(byte.value().into()),
            Expr::Binary(binary) => {
                let left = self.discriminant(module, &binary.left)?;
                let right = self.discriminant(module, &binary.right)?;
                match binary.op {
                    BinOp::Add(_) => left.checked_add(right),
                    BinOp::Sub(_) => left.checked_sub(right),
                    BinOp::Mul(_) => left.checked_mul(right),
                    BinOp::Shl(_) => left.checked_shl(right.try_into().ok()?),
                    BinOp::BitOr(_) => Some(left | right),
                    _ => None,
                }
            }
            _ => self.constant(module, expression)?.as_number()?.as_i128(),
        }
    }
}

/// Returns the integer type in `#[repr(…)]`.
fn repr(attrs: &[Attribute]) -> Option<Integer> {
    let mut found = None;
    for attribute in attrs.iter().filter(|attribute| attribute.path().is_ident("repr")) {
        // Rustc reports syntax errors itself.
        let _ = attribute.parse_nested_meta(|meta| {
            if let Some(Type::Integer(integer)) = scalar(&last_name(&meta.path)) {
                found = Some(integer);
            }
            Ok(())
        });
    }
    found
}
