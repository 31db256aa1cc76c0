//! Checks that garde reaches every rule of a request type.

use crate::diagnostics::Diagnostic;
use crate::model::types::reachable;
use crate::model::{Data, Fields, Form, Method, Type, TypeDef, TypeId, TypeKind, TypeRef};
use crate::parse::state::Types;

/// A field, or the value of a variant or newtype.
struct Part<'a> {
    /// The name of the field, the variant or the newtype.
    name: &'a str,
    ty: &'a TypeRef,
}

impl Types<'_> {
    /// Whether the type, or a type nested in it, has validation rules.
    pub(crate) fn has_rules(&self, ty: &Type) -> bool {
        let mut ruled = false;
        ty.each_named(&mut |id| ruled |= self.ruled[id.0]);
        ruled
    }

    /// Checks that the rules of every request type are enforced.
    pub(crate) fn check_requests(&mut self, methods: &[Method]) {
        let params = methods.iter().flat_map(|method| &method.params).map(|param| &param.ty);
        let ids = reachable(params.clone().map(|param| &param.ty), &self.defs);
        let parts = ids.iter().flat_map(|id| self.defs[id.0].kind.parts());
        let keys: Vec<_> = params.chain(parts).filter_map(|ty| self.unchecked_keys(ty)).collect();
        self.modules.diagnostics.extend(keys);
        for id in ids {
            self.check_dives(id);
        }
    }

    /// Warns of rules in a package that leaves the runtime's feature `garde` off. The generated code
    /// doesn't compile without it, but another package may enable it.
    pub(crate) fn check_garde_feature(&mut self, methods: &[Method]) {
        if !self.options.omits_garde {
            return;
        }
        let mut params = methods.iter().flat_map(|method| &method.params);
        let first =
            params.find(|param| !param.rules.all.is_empty() || self.has_rules(&param.ty.ty));
        let Some(first) = first else { return };
        let message = "no rule is checked without doudou-rt's feature `garde`";
        let help = "run `cargo add doudou-rt --features garde`";
        self.modules.diagnostics.push(Diagnostic::warning(message, first.span, "").with_help(help));
    }

    /// Reports a map whose key type has rules, because garde visits only the values.
    fn unchecked_keys(&self, outer: &TypeRef) -> Option<Diagnostic> {
        let mut ty = &outer.ty;
        while let Type::Option(inner) | Type::List(inner, _) | Type::Map(_, inner) = ty {
            if matches!(ty, Type::Map(key, _) if self.has_rules(key)) {
                let message = "the rules of a map's keys are never checked";
                let help = "use a key type without rules, or a list of structs";
                return Some(Diagnostic::error(message, outer.span, "").with_help(help));
            }
            ty = inner;
        }
        None
    }

    /// Reports rules that garde never reaches for lack of `Validate` or `dive`.
    fn check_dives(&mut self, id: TypeId) {
        if !self.ruled[id.0] {
            return;
        }
        if !self.defs[id.0].validates {
            if !self.validates_by_hand(id) {
                self.report_missing_validate(id);
            }
            return;
        }

        for Part { name, ty } in self.parts_without_dive(&self.defs[id.0]) {
            if !self.has_rules(&ty.ty) {
                continue;
            }
            let message = format!("the rules of the type of `{name}` are never checked");
            let error = Diagnostic::error(message, ty.span, "")
                .with_help("put `#[garde(dive)]` on the field");
            self.modules.diagnostics.push(error);
        }
    }

    /// Reports a type that has rules, but doesn't implement `Validate`.
    fn report_missing_validate(&mut self, id: TypeId) {
        let def = &self.defs[id.0];
        let help = match def.form {
            // The enum that has this part is reported.
            Form::PartOfEnum => return,
            Form::Tuple => "write a struct that derives `garde::Validate` in place of the tuple",
            Form::Declared => {
                "derive `garde::Validate` for it, with `#[garde(dive)]` on fields whose types have rules"
            }
        };
        let message = format!("the rules of `{}` are never checked", def.name);
        let error = Diagnostic::error(message, def.span, "").with_help(help);
        self.modules.diagnostics.push(error);
    }

    /// Lists the parts of a type that have no `#[garde(dive)]`, in declaration order.
    fn parts_without_dive<'a>(&self, def: &'a TypeDef) -> Vec<Part<'a>> {
        let mut parts = Vec::new();
        match &def.kind {
            TypeKind::Struct(fields) | TypeKind::Tuple(fields) => {
                parts.extend(fields_without_dive(fields));
            }
            TypeKind::Enum(item) => {
                for variant in &item.variants {
                    match &variant.data {
                        Data::Fields(fields) => parts.extend(fields_without_dive(fields)),
                        Data::Value(value) if !self.dives.contains(&value.span) => {
                            parts.push(Part { name: &variant.ident, ty: value });
                        }
                        Data::None | Data::Value(_) => {}
                    }
                }
            }
            TypeKind::Newtype(inner, rules) if !rules.dive => {
                parts.push(Part { name: &def.name, ty: inner });
            }
            TypeKind::Reply(_) | TypeKind::Newtype(..) => {}
        }
        parts
    }
}

fn fields_without_dive(fields: &Fields) -> impl Iterator<Item = Part<'_>> {
    let fields = fields.fields.iter().filter(|field| !field.rules.dive);
    fields.map(|field| Part { name: &field.name, ty: &field.ty })
}
