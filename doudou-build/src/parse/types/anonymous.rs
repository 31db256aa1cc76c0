//! Types that have a schema, but no declaration: tuples, and the parts of enums.

use syn::spanned::Spanned;

use super::generics::Arguments;
use crate::diagnostics::Span;
use crate::model::{Field, Fields, Form, GardeOptions, Type, TypeDef, TypeId, TypeKind, TypeRef};
use crate::parse::modules::{ItemId, ModuleId};
use crate::parse::state::{DefaultImpl, Origin, Types};

/// Length of the longest tuple for which serde implements its traits.
const MAX_TUPLE_LENGTH: usize = 16;

impl Types<'_> {
    /// Parses a tuple, which is an array in JSON. It has at least one item.
    pub(super) fn read_tuple_type(
        &mut self,
        module: ModuleId,
        tuple: &syn::TypeTuple,
    ) -> Option<TypeRef> {
        if tuple.elems.len() > MAX_TUPLE_LENGTH {
            let message = format!("serde supports tuples of up to {MAX_TUPLE_LENGTH} items");
            let help = "write a struct with named fields";
            return self.refuse(module, tuple.span(), message, Some(help.into()));
        }
        // All items are parsed before returning, so that all errors are reported.
        let items: Vec<_> = tuple.elems.iter().map(|item| self.read_part(module, item)).collect();
        let types: Vec<TypeRef> = items.into_iter().collect::<Option<_>>()?;
        let rust: String = types.iter().map(|item| format!("{}, ", item.rust)).collect();
        let rust = format!("({})", rust.trim_end());
        let span = self.modules.span(module, tuple.span());

        let arguments = Arguments { types, ..Arguments::default() };
        let key = (self.anonymous_item(), arguments.key());
        if let Some(known) = self.known.get(&key) {
            return Some(TypeRef::new(Type::Named(*known), rust, span));
        }
        let mut fields = Vec::new();
        for (index, (syntax, ty)) in tuple.elems.iter().zip(&arguments.types).enumerate() {
            let syntax = syn::parse_quote!(#syntax);
            let field = self.plain_field(module, &syntax, index.to_string(), ty.clone());
            fields.push(Field { required: true, always_written: true, ..field });
        }
        let kind = TypeKind::Tuple(Fields { fields, ..Fields::default() });
        let items = arguments.types.into_iter().map(|item| item.ty).collect();
        let id = self.add_anonymous("Tuple", items, rust.clone(), span, kind);
        self.known.insert(key, id);
        Some(TypeRef::new(Type::Named(id), rust, span))
    }

    /// Registers a type whose schema is named like the generic type `name` with these arguments.
    pub(crate) fn add_anonymous(
        &mut self,
        name: &str,
        arguments: Vec<Type>,
        rust: String,
        span: Span,
        kind: TypeKind,
    ) -> TypeId {
        let id = TypeId(self.defs.len());
        self.defs.push(TypeDef {
            name: self.instance_name(name, &arguments),
            rust,
            docs: String::new(),
            span,
            deprecated: false,
            example: None,
            validates: false,
            ruled: false,
            kind,
            garde: GardeOptions::default(),
            missing_derives: Vec::new(),
            skipped_rc: None,
            is_opaque: false,
            form: Form::Tuple,
            converted_in: None,
            openings: None,
        });
        let item = self.anonymous_item();
        self.origins.push(Origin {
            item,
            name: name.to_owned(),
            renamed: Some(name.to_owned()),
            arguments,
            parent: self.current,
            transparent: false,
            default: DefaultImpl::Unknown,
        });
        id
    }

    /// Returns an item without attributes, in a module that no path leads to.
    fn anonymous_item(&mut self) -> ItemId {
        *self.anonymous.get_or_insert_with(|| {
            let module = self.modules.extern_module(&["()".to_owned()]);
            self.modules.add_item(
                module,
                syn::parse_quote!(
                    type Anonymous = ();
                ),
            )
        })
    }
}
