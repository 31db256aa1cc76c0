//! Writes `svc.rs` and the stubs that implement it.

use super::fields::Written;
use super::{GeneratedFile, Part, Writer, with_declarations};
use crate::import::client_forms::is_grouped;
use crate::import::model::{Field, Method, PRINCIPAL, PRINCIPAL_PATH, Spelling, most_frequent};
use crate::import::modules::Modules;

/// The path that imports all declared types.
const ALL_TYPES: &str = "crate::types::*";

/// The parameters of a stub after its first one, which is `&self` or the `App`.
#[derive(Default)]
struct StubParameters<'a> {
    /// Their declarations, each after a comma: `, id: u64, name: String`.
    declarations: String,
    names: Vec<&'a str>,
}

impl<'a> StubParameters<'a> {
    fn push(&mut self, name: &'a str, ty: &str) {
        self.declarations += &format!(", {name}: {ty}");
        self.names.push(name);
    }
}

impl Writer<'_> {
    /// Returns `svc.rs`: the trait with all methods, and the conversions for its error types.
    pub(in crate::import) fn service(&self) -> GeneratedFile {
        let api = self.api;
        // The trait gets the most frequent security, so that most methods need no attribute.
        let (common_security, _) =
            most_frequent(api.methods.iter().map(|method| &*method.security)).unwrap_or_default();

        let mut source = GeneratedFile::default();
        source.line(0, "");
        self.trait_attributes(common_security, &mut source);
        source.line(0, format!("pub trait {} {{", api.name));

        // If only the methods have `#[security]`, the public ones state it too.
        let is_secured = api.methods.iter().any(|method| !method.security.is_empty());
        let all_state_security = is_secured && common_security.is_empty();
        for (index, method) in api.methods.iter().enumerate() {
            if index > 0 {
                source.line(0, "");
            }
            let states_security = all_state_security || method.security != common_security;
            self.declare(index, states_security, &mut source);
        }
        source.line(0, "}");

        source.start(Part::ErrorFormat);
        source.text.extend(self.conversions());
        source.finish(
            "The API. Every build generates the server, the client and the document from it.",
            &self.imports(),
        )
    }

    /// Writes the doc comment and the attributes of the trait. `common_security` is its
    /// `#[security]`, or empty if it has none.
    fn trait_attributes(&self, common_security: &[String], source: &mut GeneratedFile) {
        let api = self.api;
        source.head(0, &api.docs, &["doudou_rt::service".to_owned()]);

        if !common_security.is_empty()
            && let Some(index) =
                api.methods.iter().position(|method| method.security == common_security)
        {
            // An error in this attribute is traced to the first method that has this security.
            source.start(Part::Method(index));
            source.attribute(0, &security(common_security));
        }
        if self.is_service() {
            source.attribute(0, "lenient");
        }

        source.start(Part::ErrorFormat);
        if let Some(envelope) = &api.envelope {
            source.attribute(0, &envelope.attribute());
        }
        if let Some(id) = api.error_format {
            source.attribute(0, &format!("errors({})", api.types[id].name));
        }
        if let Some(status) = api.invalid_status().filter(|_| self.is_service()) {
            source.attribute(0, &format!("invalid({status})"));
        }
    }

    /// Writes the method at `index` for the trait. `states_security` asks for its own `#[security]`.
    pub(super) fn declare(&self, index: usize, states_security: bool, source: &mut GeneratedFile) {
        let method = &self.api.methods[index];
        source.start(Part::Method(index));
        source.head(1, &self.method_docs(method), &method.attributes);
        if states_security {
            source.attribute(1, &security(&method.security));
        }

        source.line(1, format!("async fn {}(\n        &self,", method.name));
        if let Some(ty) = self.context_type(method) {
            source.line(2, format!("context: {ty},"));
        }
        for (position, parameter) in method.parameters.iter().enumerate() {
            let written = self.parameter(parameter);
            source.start(Part::Parameter { method: index, position });
            source.head(2, &written.docs, &[]);
            let attributes: String =
                written.attributes.iter().flat_map(|attribute| ["#[", attribute, "] "]).collect();
            source.line(2, format!("{attributes}{}: {},", parameter.name, written.ty));
        }

        // The return type belongs to the method again, and not to its last parameter.
        source.start(Part::Method(index));
        source.line(1, format!(") -> {};", self.return_type(method)));
    }

    /// Returns the files of the module `name` by their paths. It has `App`, whose methods are `todo!`
    /// or call such a function in the module of their tag. `app` is its declaration.
    pub(in crate::import) fn stubs(
        &self,
        name: &str,
        app: &str,
        modules: &Modules,
    ) -> Vec<(String, String)> {
        let mut source = GeneratedFile::default();
        source.line(0, format!("\n/// The state that all requests share.\n{app}\n"));
        source.line(0, format!("impl crate::svc::{} for App {{", self.api.name));
        for (index, method) in self.api.methods.iter().enumerate() {
            if index > 0 {
                source.line(0, "");
            }
            self.implement(method, modules.find(index), &mut source);
        }
        source.line(0, "}");

        let mut files = Vec::new();
        let mut declarations = String::new();
        for (module, methods) in &modules.0 {
            files.push((format!("src/{name}/{module}.rs"), self.handlers(module, methods)));
            declarations += &format!("mod {module};\n");
        }

        let root = source.finish("The implementation of the API.", &self.imports()).text;
        files.push((format!("src/{name}.rs"), with_declarations(&root, &declarations)));
        files
    }

    /// Returns the file of a module, with a `todo!` for each of these methods.
    pub(super) fn handlers(&self, module: &str, methods: &[usize]) -> String {
        let mut source = GeneratedFile::default();
        for &index in methods {
            source.line(0, "");
            self.handler(&self.api.methods[index], &mut source);
        }

        let mut imports = self.imports_for(methods);
        imports.push(("App", "super::App"));
        source.finish(&format!("The operations of `{module}`."), &imports).text
    }

    /// Returns those [imports](Self::imports) that the signatures of these methods may need.
    pub(super) fn imports_for(&self, methods: &[usize]) -> Vec<(&'static str, &'static str)> {
        let uses_types =
            methods.iter().any(|index| self.api.methods[*index].types().next().is_some());
        let mut imports = self.imports();
        if !uses_types {
            imports.retain(|(_, path)| *path != ALL_TYPES);
        }
        imports
    }

    /// Writes a method for `App`'s implementation of the trait. It calls the function of the same
    /// name in `module`, or is `todo!` if there is no module.
    pub(super) fn implement(
        &self,
        method: &Method,
        module: Option<&str>,
        source: &mut GeneratedFile,
    ) {
        let name = &method.name;
        let StubParameters { declarations, mut names } = self.stub_parameters(method);
        let result = self.return_type(method);

        source.line(1, format!("async fn {name}(&self{declarations}) -> {result} {{"));
        if let Some(module) = module {
            names.insert(0, "self");
            source.line(2, format!("{module}::{name}({}).await", names.join(", ")));
        } else {
            write_todo(2, name, &names, source);
        }
        source.line(1, "}");
    }

    /// Writes the function in a module that a method calls. It takes the `App`, and is `todo!`.
    fn handler(&self, method: &Method, source: &mut GeneratedFile) {
        // The API may have a parameter with this name.
        let mut app = "app".to_owned();
        while method.parameters.iter().any(|parameter| parameter.name == app) {
            app.push('_');
        }

        let name = &method.name;
        let StubParameters { declarations, mut names } = self.stub_parameters(method);
        names.insert(0, &app);
        let result = self.return_type(method);

        source.line(
            0,
            format!("pub(super) async fn {name}({app}: &App{declarations}) -> {result} {{"),
        );
        write_todo(1, name, &names, source);
        source.line(0, "}");
    }

    /// Lists a method's context, if it has one, and then its own parameters.
    fn stub_parameters<'m>(&self, method: &'m Method) -> StubParameters<'m> {
        let mut parameters = StubParameters::default();
        if let Some(ty) = self.context_type(method) {
            parameters.push("context", &ty);
        }
        for parameter in &method.parameters {
            parameters.push(&parameter.name, &self.parameter(parameter).ty);
        }
        parameters
    }

    /// Returns the type, the docs and the attributes of a parameter.
    fn parameter(&self, parameter: &Field) -> Written {
        // Unlike a field, a parameter has no owning type, no variant and no `rename_all`.
        self.field(parameter, None, "", "")
    }

    /// Returns the possible imports, each as a pattern and a path. A file gets the import if its
    /// code has the pattern.
    fn imports(&self) -> Vec<(&'static str, &'static str)> {
        let mut imports = vec![
            ("BTreeMap<", "std::collections::BTreeMap"),
            ("Context<", "doudou_rt::Context"),
            ("Result<", "doudou_rt::Result"),
        ];
        if self.api.spelling.principal.as_deref() == Some(PRINCIPAL) {
            imports.push(("Principal>", PRINCIPAL_PATH));
        }
        if !self.usage.used.is_empty() {
            // Any function may name one of the types.
            imports.push(("fn", ALL_TYPES));
        }
        imports
    }

    /// Returns a method's doc comment. That of a client also lists the parameters, except those
    /// that become fields of a form.
    fn method_docs(&self, method: &Method) -> String {
        let mut docs = method.docs.clone() + "\n";
        if self.is_service() {
            return docs;
        }
        for parameter in &method.parameters {
            if is_grouped(method, parameter) {
                continue;
            }
            let text = self.parameter(parameter).docs.replace('\n', " ");
            if !text.is_empty() {
                docs += &format!("\n- `{}`: {text}", parameter.name);
            }
        }
        docs
    }

    /// Returns the type of the parameter `context`, which gives a secured method of a service its
    /// caller. Other methods have no such parameter.
    fn context_type(&self, method: &Method) -> Option<String> {
        if !self.is_service() {
            return None;
        }
        let Spelling { context, principal, .. } = &self.api.spelling;
        let principal = principal.as_ref()?;
        let allows_anonymous = method.security.first()? == "none";
        Some(if allows_anonymous {
            format!("{context}<Option<{principal}>>")
        } else {
            format!("{context}<{principal}>")
        })
    }

    /// Returns a method's `Result` type. It names an error type only if the method declares one.
    fn return_type(&self, method: &Method) -> String {
        let output = match &method.output {
            Some(output) => self.rust(output),
            None => "()".to_owned(),
        };
        let result = self.api.spelling.result;
        match method.error {
            Some(id) => format!("{result}<{output}, {}>", self.api.types[id].name),
            None => format!("{result}<{output}>"),
        }
    }
}

/// Writes the body of the stub `name`. It uses the `parameters`, so that they cause no warnings.
fn write_todo(depth: usize, name: &str, parameters: &[&str], source: &mut GeneratedFile) {
    match parameters {
        [] => {}
        [only] => source.line(depth, format!("let _ = {only};")),
        all => source.line(depth, format!("let _ = (&{});", all.join(", &"))),
    }
    source.line(depth, format!("todo!({name:?})"));
}

/// Returns the attribute, without `#[…]`, that accepts any of the `alternatives`. If there are none,
/// it makes a method public.
fn security(alternatives: &[String]) -> String {
    if alternatives.is_empty() {
        "security(none)".to_owned()
    } else {
        format!("security({})", alternatives.join(" | "))
    }
}
