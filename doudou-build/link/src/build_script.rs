//! Reads the generator's options from build.rs without compiling it.
//!
//! This keeps clients and `doudou diff` independent of whether the package or an old revision builds.
//! An option that shapes the API is an error if its value is only known at run time, never a guess.

use std::collections::HashMap;

use doudou_build::syntax::hold;
use doudou_build::{Builder, Case, ExternType, OpenApiVersion, RouteStyle};
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::{Expr, ExprLit, ExprMethodCall, Item, Lit, Pat, Stmt};

/// The options that may have a value which can't be evaluated. They change neither the API nor its
/// document, so they are then ignored.
const OPTIONAL: &[&str] = &[
    "server",
    "client",
    "openapi",
    "yaml",
    "mock",
    "name",
    "errors",
    "compatible_with",
    "harmless_macro",
];

/// A call of `compile`: the options and the file.
pub type Invocation = (Builder, String);

/// The value of an expression.
#[derive(Clone)]
enum Value {
    Text(String),
    Flag(bool),
    /// The last segment of a path, such as `Snake`.
    Variant(String),
    List(Vec<Self>),
    Type(ExternType),
    Builder(Box<Builder>),
    Unknown,
}

#[derive(Default)]
struct Interpreter {
    variables: HashMap<String, Value>,
    invocations: Vec<Invocation>,
    /// The names that are imported from doudou-build.
    imported: Vec<String>,
    /// The name of doudou-build in this script.
    generator: String,
}

/// Returns the calls of `compile` in a build script. `generator` is the name of doudou-build there,
/// and `name` that of the file in messages.
///
/// # Errors
/// The problem and a help text, if the script can't be evaluated or generates no service.
pub fn read(text: &str, generator: &str, name: &str) -> Result<Vec<Invocation>, (String, String)> {
    let help = "build.rs is read without running it: call \
                `doudou_build::configure()…compile(\"svc.rs\")` unconditionally, with literal values";
    let refuse = |error: syn::Error| {
        (format!("{name}:{}: {error}", error.span().start().line), help.to_owned())
    };

    let mut items = syn::parse_file(text).map_err(refuse)?.items;
    // Functions come last, because they may use imports and constants that are declared after them.
    items.sort_by_key(|item| matches!(item, Item::Fn(_)));
    let mut interpreter = Interpreter { generator: generator.to_owned(), ..Interpreter::default() };
    for item in &items {
        interpreter.item(item).map_err(refuse)?;
    }

    if interpreter.invocations.is_empty() {
        return Err((format!("found no service in {name}"), help.to_owned()));
    }
    Ok(interpreter.invocations)
}

/// Splits syntax into its identifiers, for a search by name.
fn words(syntax: &impl ToTokens) -> Vec<String> {
    let text = syntax.to_token_stream().to_string();
    text.split(|c: char| !c.is_alphanumeric() && c != '_').map(str::to_owned).collect()
}

impl Interpreter {
    fn item(&mut self, item: &Item) -> syn::Result<()> {
        match item {
            Item::Use(item) if words(item).contains(&self.generator) => {
                self.imported.extend(words(item));
            }
            Item::Const(item) => self.assign(item.ident.to_string(), &item.expr)?,
            Item::Fn(item) if hold(&item.attrs) => self.block(&item.block)?,
            _ => {}
        }
        Ok(())
    }

    fn block(&mut self, block: &syn::Block) -> syn::Result<()> {
        for statement in &block.stmts {
            match statement {
                Stmt::Local(local) if hold(&local.attrs) => {
                    if let Some(init) = &local.init {
                        self.assign(variable(&local.pat), &init.expr)?;
                    }
                }
                Stmt::Item(item) => self.item(item)?,
                Stmt::Expr(expression, _) => _ = self.evaluate(expression)?,
                _ => {}
            }
        }
        Ok(())
    }

    fn assign(&mut self, name: String, expression: &Expr) -> syn::Result<()> {
        let value = self.evaluate(expression)?;
        self.variables.insert(name, value);
        Ok(())
    }

    fn evaluate(&mut self, expression: &Expr) -> syn::Result<Value> {
        Ok(match expression {
            Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Value::Text(text.value()),
            Expr::Lit(ExprLit { lit: Lit::Bool(flag), .. }) => Value::Flag(flag.value),
            Expr::Path(path) => {
                let name = words(path).pop().unwrap_or_default();
                self.variables.get(&name).cloned().unwrap_or(Value::Variant(name))
            }
            Expr::Reference(inner) => self.evaluate(&inner.expr)?,
            Expr::Try(inner) => self.evaluate(&inner.expr)?,
            Expr::Array(array) => Value::List(self.evaluate_all(&array.elems)?),
            Expr::Call(call) if hold(&call.attrs) => self.function(call)?,
            Expr::MethodCall(call) if hold(&call.attrs) => self.method(call)?,
            Expr::Call(_) | Expr::MethodCall(_) => Value::Unknown,
            Expr::Assign(assign) => {
                self.assign(assign.left.to_token_stream().to_string(), &assign.right)?;
                Value::Unknown
            }
            Expr::ForLoop(each) => {
                let Value::List(values) = self.evaluate(&each.expr)? else {
                    return self.skip(expression);
                };
                for value in values {
                    self.variables.insert(variable(&each.pat), value);
                    self.block(&each.body)?;
                }
                Value::Unknown
            }
            _ => self.skip(expression)?,
        })
    }

    /// Skips code that isn't interpreted, unless it may configure the generator.
    fn skip(&mut self, expression: &Expr) -> syn::Result<Value> {
        for word in words(expression) {
            // The skipped code may assign to any variable that it mentions.
            let forgotten = match expression {
                Expr::Macro(_) => None,
                _ => self.variables.remove(&word),
            };
            if word == self.generator || matches!(forgotten, Some(Value::Builder(_))) {
                return Err(syn::Error::new(expression.span(), "can't evaluate this expression"));
            }
        }
        Ok(Value::Unknown)
    }

    fn evaluate_all<'a>(
        &mut self,
        expressions: impl IntoIterator<Item = &'a Expr>,
    ) -> syn::Result<Vec<Value>> {
        expressions.into_iter().map(|expression| self.evaluate(expression)).collect()
    }

    fn function(&mut self, call: &syn::ExprCall) -> syn::Result<Value> {
        let arguments = self.evaluate_all(&call.args)?;
        let mut path = words(&call.func);
        let name = path.pop().unwrap_or_default();
        if path.iter().any(|segment| segment == "ExternType") {
            return Ok(extern_type(&name, &arguments));
        }

        let is_imported = path.is_empty() && self.imported.contains(&name);
        let is_of_generator = is_imported || path.contains(&self.generator);
        match &*name {
            "configure" if is_of_generator => Ok(Value::Builder(Box::default())),
            "compile" | "try_compile" if is_of_generator => {
                self.option(Builder::default(), &syn::Ident::new(&name, call.span()), &arguments)
            }
            _ => Ok(Value::Unknown),
        }
    }

    fn method(&mut self, call: &ExprMethodCall) -> syn::Result<Value> {
        let receiver = self.evaluate(&call.receiver)?;
        let arguments = self.evaluate_all(&call.args)?;
        Ok(match (receiver, &*call.method.to_string(), &arguments[..]) {
            (value, "clone" | "into" | "to_owned" | "to_string", []) => value,
            (Value::Builder(builder), ..) => self.option(*builder, &call.method, &arguments)?,
            (Value::Type(ty), "with_format", [Value::Text(format)]) => {
                Value::Type(ty.with_format(format))
            }
            (Value::Type(ty), "with_pattern", [Value::Text(pattern)]) => {
                Value::Type(ty.with_pattern(pattern))
            }
            _ => Value::Unknown,
        })
    }

    /// Applies a method of the builder.
    fn option(
        &mut self,
        builder: Builder,
        name: &syn::Ident,
        arguments: &[Value],
    ) -> syn::Result<Value> {
        use Value::{Flag, Text, Type, Variant};
        let unknown = || syn::Error::new(name.span(), format!("can't evaluate `{name}(…)`"));
        let builder = match (&*name.to_string(), arguments) {
            ("compile" | "try_compile", [Text(file)]) => {
                self.invocations.push((builder, file.clone()));
                return Ok(Value::Unknown);
            }
            // The command has its own folder, and may not generate the type that gets the attribute.
            ("out_dir" | "type_attribute", _) => builder,
            ("server", [Flag(yes)]) => builder.server(*yes),
            ("client", [Flag(yes)]) => builder.client(*yes),
            ("openapi", [Flag(yes)]) => builder.openapi(*yes),
            ("yaml", [Flag(yes)]) => builder.yaml(*yes),
            ("mock", [Flag(yes)]) => builder.mock(*yes),
            ("errors", [Flag(yes)]) => builder.errors(*yes),
            ("name", [Text(name)]) => builder.name(name),
            ("compatible_with", [Text(path)]) => builder.compatible_with(path),
            ("harmless_macro", [Text(name)]) => builder.harmless_macro(name),
            (name, _) if OPTIONAL.contains(&name) => builder,
            ("root", [Text(path)]) => builder.root(path),
            ("cfg", [Text(option), Flag(is_set)]) => builder.cfg(option, *is_set),
            ("typescript", [Text(path)]) => builder.typescript(path),
            ("proto", [Text(path)]) => builder.proto(path),
            ("module", [Text(path)]) => builder.module(path),
            ("extern_type", [Text(path), Type(ty)]) => builder.extern_type(path, ty.clone()),
            (name, [Variant(variant)]) => match (name, &**variant) {
                ("case", "Snake") => builder.case(Case::Snake),
                ("case", "LowerCamel") => builder.case(Case::LowerCamel),
                ("route_style", "Words") => builder.route_style(RouteStyle::Words),
                ("route_style", "Method") => builder.route_style(RouteStyle::Method),
                ("openapi_version", "V3_0") => builder.openapi_version(OpenApiVersion::V3_0),
                ("openapi_version", "V3_1") => builder.openapi_version(OpenApiVersion::V3_1),
                _ => return Err(unknown()),
            },
            _ => return Err(unknown()),
        };
        Ok(Value::Builder(Box::new(builder)))
    }
}

/// Evaluates a call of `ExternType::constructor`.
fn extern_type(constructor: &str, arguments: &[Value]) -> Value {
    let ty = match (constructor, arguments) {
        ("any", []) => ExternType::any(),
        ("string", []) => ExternType::string(),
        ("integer", []) => ExternType::integer(),
        ("number", []) => ExternType::number(),
        ("boolean", []) => ExternType::boolean(),
        ("object", []) => ExternType::object(),
        ("schema", [Value::Text(json)]) => ExternType::schema(json),
        _ => return Value::Unknown,
    };
    Value::Type(ty)
}

/// Returns the variable that a pattern binds, or an empty name.
fn variable(pattern: &Pat) -> String {
    match pattern {
        Pat::Ident(pattern) => pattern.ident.to_string(),
        Pat::Type(pattern) => variable(&pattern.pat),
        _ => String::new(),
    }
}
