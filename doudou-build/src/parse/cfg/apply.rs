//! Rewrites the conditional attributes of an item, so that the parsers see what rustc sees.
//!
//! A `cfg` gets the predicate `true` or `false`. A `cfg_attr` is replaced with its active attributes.
//! In a type or trait it leaves a mark: `cfg_attr(certain)` or `cfg_attr(uncertain)`.

use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::spanned::Spanned;
use syn::{Attribute, Fields, FnArg, GenericParam, Generics, Item, Meta, TraitItem};

use super::{Cfg, Features, attributes_of, hold, split, variable};
use crate::diagnostics::Diagnostic;
use crate::parse::inspect::{any_attributes, derives, has, words};
use crate::source::Span;

/// Words in the attributes that can change a service's types.
const WIRE_WORDS: &str = "Deserialize Deserialize_repr Serialize Serialize_repr Validate body cfg \
                          garde header path repr schema serde serde_as skip_serializing_none status";

/// Words in the attributes that can change a table.
const TABLE_WORDS: &str = "Table cfg dd path repr sqlx";

/// The derives that make a type a table, or a part of one.
const TABLE_DERIVES: [&str; 4] = ["Table", "FromRow", "Type", "Value"];

const COUNTS_AS_TRUE: &str =
    "this condition counts as true, so that the tables don't depend on the build";

impl Cfg {
    /// Evaluates the conditions on an item and its members. Returns a warning for each option whose
    /// value had to be guessed.
    pub(crate) fn apply(&self, item: &mut Item, file: usize) -> Vec<Diagnostic> {
        let mut pass = Pass::new(self, file);
        if self.for_tables
            && let Some(attrs) = attributes_of(item)
            && is_conditional(attrs)
        {
            for derive in TABLE_DERIVES {
                pass.enable_derive(attrs, derive);
            }
        }

        pass.is_trait = matches!(item, Item::Trait(_)) && !self.for_tables;
        pass.leaves_marks = matches!(item, Item::Struct(_) | Item::Enum(_) | Item::Trait(_));
        all_attributes(item).into_iter().for_each(|list| pass.expand(list));
        match item {
            Item::Struct(item) => {
                pass.drop_disabled_parameters(&mut item.generics);
                drop_disabled(&mut item.fields);
            }
            Item::Type(item) => pass.drop_disabled_parameters(&mut item.generics),
            Item::Enum(item) => {
                pass.drop_disabled_parameters(&mut item.generics);
                item.variants.iter_mut().for_each(|variant| drop_disabled(&mut variant.fields));
            }
            // These rarely affect the API.
            Item::Fn(_) | Item::Impl(_) | Item::Macro(_) => pass.warnings.clear(),
            _ => {}
        }

        // utoipa has an attribute `schema` too, with other keys.
        let is_dependency = matches!(self.features, Features::Dependency(_));
        if (any_attributes(item, is_conditional) || is_dependency)
            && let Some(attrs) = attributes_of(item)
            && derives_only_utoipa_schema(attrs)
        {
            for list in all_attributes(item) {
                list.retain(|attribute| !attribute.path().is_ident("schema"));
            }
        }
        pass.warnings
    }

    /// Like [`apply`](Self::apply), for the inner attributes of a file.
    pub(crate) fn apply_to_file(&self, list: &mut Vec<Attribute>, file: usize) -> Vec<Diagnostic> {
        let mut pass = Pass::new(self, file);
        pass.expand(list);
        // A guess must not remove the tables of a whole file.
        if self.for_tables && !pass.warnings.is_empty() && !hold(list) {
            list.retain(|attribute| !attribute.path().is_ident("cfg"));
            pass.warnings.iter_mut().for_each(|warning| warning.message = COUNTS_AS_TRUE.into());
        }
        pass.warnings
    }

    /// Returns these options with further ones turned on, so that a false condition becomes true.
    /// Returns `None` if it is true already, or if that doesn't make it true.
    fn satisfying(&self, condition: &TokenStream) -> Option<Self> {
        // Treat the features as unknown, so that the evaluation lists them in `missing`.
        let mut cfg = Self { features: Features::Unknown, ..self.clone() };
        let mut missing = Vec::new();
        while !cfg.evaluate_first(condition, &mut missing) && !missing.is_empty() {
            cfg.options.extend(missing.drain(..).map(|option| (option, true)));
        }
        cfg.features = self.features.clone();
        let holds = |cfg: &Self| cfg.evaluate_first(condition, &mut Vec::new());
        if !holds(self) && holds(&cfg) { Some(cfg) } else { None }
    }
}

/// The rewriting of one item.
struct Pass<'a> {
    cfg: &'a Cfg,
    /// The options for `cfg_attr`, if they differ. `cfg` never uses them: generated code can name
    /// only the types and fields that exist.
    for_attributes: Option<Cfg>,
    file: usize,
    /// Whether the item may be a service, in which any attribute matters.
    is_trait: bool,
    /// Whether a `cfg_attr` that matters leaves a mark.
    leaves_marks: bool,
    warnings: Vec<Diagnostic>,
}

impl<'a> Pass<'a> {
    fn new(cfg: &'a Cfg, file: usize) -> Self {
        Self {
            cfg,
            for_attributes: None,
            file,
            is_trait: false,
            leaves_marks: false,
            warnings: Vec::new(),
        }
    }

    /// Evaluates each `cfg` and `cfg_attr` in a list, and rewrites it in place.
    fn expand(&mut self, list: &mut Vec<Attribute>) {
        if has(list, "cfg") || has(list, "cfg_attr") {
            std::mem::take(list).into_iter().for_each(|attribute| self.push(attribute, list));
        }
    }

    /// Removes the type parameters whose `cfg` is false.
    fn drop_disabled_parameters(&mut self, generics: &mut Generics) {
        for mut parameter in std::mem::take(&mut generics.params) {
            if let GenericParam::Type(ty) = &mut parameter {
                self.expand(&mut ty.attrs);
                if !hold(&ty.attrs) {
                    continue;
                }
            }
            generics.params.push(parameter);
        }
    }

    /// Rewrites an attribute, and appends the resulting attributes to `out`.
    fn push(&mut self, mut attribute: Attribute, out: &mut Vec<Attribute>) {
        let is_cfg = attribute.path().is_ident("cfg");
        if !is_cfg && !attribute.path().is_ident("cfg_attr") {
            out.push(attribute);
            return;
        }
        let span = Span::new(self.file, attribute.span().byte_range());
        let inner = wrapped(&attribute);
        // rustc reports a malformed attribute.
        let Meta::List(list) = &mut attribute.meta else { return };

        let cfg = match &self.for_attributes {
            Some(for_attributes) if !is_cfg => for_attributes,
            _ => self.cfg,
        };
        let mut unknown = Vec::new();
        let is_active = cfg.evaluate_first(&list.tokens, &mut unknown);

        let relevant_words = if self.cfg.for_tables { TABLE_WORDS } else { WIRE_WORDS };
        let matters = is_cfg || self.is_trait || mentions(&inner, relevant_words);
        if matters {
            for option in &unknown {
                self.warn(option, span);
            }
            if is_cfg {
                list.tokens = is_active.to_token_stream();
                out.push(attribute);
            } else if self.leaves_marks {
                // `test` counts as off here, but the crate's tests compile the generated code too.
                let is_certain = unknown.is_empty() && !words(&list.tokens).contains("test");
                list.tokens = if is_certain { quote!(certain) } else { quote!(uncertain) };
                out.push(attribute);
            }
        }

        if is_active {
            for attribute in inner {
                self.push(attribute, out);
            }
        }
    }

    /// Warns that the value of an option had to be guessed.
    fn warn(&mut self, option: &str, span: Span) {
        let message = format!(
            "the generator can't know whether `cfg({option})` is set, and assumes it isn't"
        );
        let help = match (self.cfg.for_tables, option.strip_prefix("feature = ")) {
            (false, _) => {
                format!("in build.rs, add `.cfg({option:?}, true)` or `.cfg({option:?}, false)`")
            }
            (true, Some(name)) => {
                format!("set {} to 1 or 0", variable("FEATURE", name.trim_matches('"')))
            }
            (true, None) => "use a feature of the package as the condition".to_owned(),
        };
        self.warnings.push(Diagnostic::warning(message, span, "").with_help(help));
    }

    /// Turns on the features that guard a type's database derive, if they are off. Such a feature
    /// makes a dependency optional, and a table that vanished with it could be pruned.
    fn enable_derive(&mut self, attrs: &[Attribute], derive: &str) {
        // Expand a copy in a separate pass, whose warnings are discarded.
        let mut active = attrs.to_vec();
        let for_attributes = self.for_attributes.clone();
        Pass { for_attributes, ..Pass::new(self.cfg, self.file) }.expand(&mut active);
        if !hold(&active) || derives(&active).any(|name| name == derive) {
            return;
        }

        let cfg = self.for_attributes.as_ref().unwrap_or(self.cfg);
        let mut guards = attrs.iter().filter(|attribute| mentions(&wrapped(attribute), derive));
        let satisfied = guards.find_map(|guard| {
            let condition = &guard.meta.require_list().ok()?.tokens;
            Some((guard, cfg.satisfying(condition)?))
        });
        let Some((guard, cfg)) = satisfied else { return };
        let span = Span::new(self.file, guard.span().byte_range());
        let help = "enable the feature, or put `#[cfg]` on the whole type";
        self.warnings.push(Diagnostic::warning(COUNTS_AS_TRUE, span, "").with_help(help));
        self.for_attributes = Some(cfg);
    }
}

/// Returns the attributes inside a `cfg_attr`, or none for another attribute.
pub(crate) fn wrapped(attribute: &Attribute) -> Vec<Attribute> {
    let parts = match &attribute.meta {
        Meta::List(list) if list.path.is_ident("cfg_attr") => {
            split(&list.tokens).into_iter().skip(1)
        }
        _ => return Vec::new(),
    };
    let parse = |part: Vec<TokenTree>| syn::parse2(part.into_iter().collect()).ok();
    parts.filter_map(parse).map(|meta| Attribute { meta, ..attribute.clone() }).collect()
}

/// Whether a `cfg_attr` that matters was among the attributes.
pub(crate) fn is_conditional(attributes: &[Attribute]) -> bool {
    has(attributes, "cfg_attr")
}

/// Whether a `cfg_attr` may have another value in a build that compiles the generated code.
pub(crate) fn is_uncertain(attributes: &[Attribute]) -> bool {
    let mut marks = attributes.iter().filter(|attribute| attribute.path().is_ident("cfg_attr"));
    marks.any(|mark| words(mark).contains("uncertain"))
}

/// Whether a type derives utoipa's `ToSchema`, but not our `Schema`.
fn derives_only_utoipa_schema(attributes: &[Attribute]) -> bool {
    derives(attributes).filter(|name| name == "Schema" || name == "ToSchema").eq(["ToSchema"])
}

/// Whether an attribute other than `doc` contains one of the space-separated words in `wanted`.
fn mentions(attributes: &[Attribute], wanted: &str) -> bool {
    let code = attributes.iter().filter(|attribute| !attribute.path().is_ident("doc"));
    code.flat_map(words).any(|word| wanted.split(' ').any(|wanted| wanted == word))
}

/// Removes disabled unnamed fields, because the number of the others decides the wire format.
fn drop_disabled(fields: &mut Fields) {
    if let Fields::Unnamed(fields) = fields {
        let all = std::mem::take(&mut fields.unnamed).into_iter();
        fields.unnamed = all.filter(|field| hold(&field.attrs)).collect();
    }
}

/// Lists the attributes of an item, and of each of its fields, variants, methods and parameters.
pub(crate) fn all_attributes(item: &mut Item) -> Vec<&mut Vec<Attribute>> {
    let mut lists = Vec::new();
    match item {
        Item::Struct(item) => {
            lists.push(&mut item.attrs);
            lists.extend(item.fields.iter_mut().map(|field| &mut field.attrs));
        }
        Item::Enum(item) => {
            lists.push(&mut item.attrs);
            for variant in &mut item.variants {
                lists.push(&mut variant.attrs);
                lists.extend(variant.fields.iter_mut().map(|field| &mut field.attrs));
            }
        }
        Item::Trait(item) => {
            lists.push(&mut item.attrs);
            for member in &mut item.items {
                let TraitItem::Fn(function) = member else { continue };
                lists.push(&mut function.attrs);
                for input in &mut function.sig.inputs {
                    let FnArg::Typed(param) = input else { continue };
                    lists.push(&mut param.attrs);
                }
            }
        }
        other => lists.extend(attributes_of(other)),
    }
    lists
}
