//! Writes `svc.rs` and the stubs that implement it.

use super::{Part, Source, Writer, with_declarations};
use crate::import::client_forms::is_grouped;
use crate::import::model::{Envelope, Method, most_frequent};
use crate::import::modules::Modules;

impl Writer<'_> {
    pub(in crate::import) fn service(&self) -> Source {
        let mut source = Source::default();
        let api = self.api;
        let common =
            most_frequent(api.methods.iter().map(|method| &*method.security)).unwrap_or_default().0;
        source.line(0, "");
        source.head(0, &api.docs, &["doudou_rt::service".to_owned()]);
        if let Some(index) =
            api.methods.iter().position(|method| method.security == common && !common.is_empty())
        {
            source.start(Part::Method(index));
            source.head(0, "", &[security(common)]);
        }
        source.text.extend(self.is_service().then_some("#[lenient]\n"));
        source.start(Part::ErrorFormat);
        source.head(0, "", api.envelope.as_ref().map(Envelope::attribute).as_slice());
        source.head(
            0,
            "",
            api.error_format.map(|id| format!("errors({})", api.types[id].name)).as_slice(),
        );
        if self.is_service() && api.rejects_with_422() {
            source.line(0, "#[invalid(422)]");
        }
        source.line(0, format!("pub trait {} {{", api.name));
        let is_secured = api.methods.iter().any(|method| !method.security.is_empty());
        for (index, method) in api.methods.iter().enumerate() {
            let is_stated = method.security != common || is_secured && common.is_empty();
            source.text.extend((index > 0).then_some('\n'));
            self.declare(index, is_stated, &mut source);
        }
        source.line(0, "}");
        source.start(Part::ErrorFormat);
        source.text.extend(self.conversions());
        source.finish(
            "The API. Every build generates the server, the client and the document from it.",
            &self.imports(),
        )
    }

    /// Writes a method of the trait. `is_stated` asks for its own `#[security]`.
    pub(super) fn declare(&self, index: usize, is_stated: bool, source: &mut Source) {
        let method = &self.api.methods[index];
        source.start(Part::Method(index));
        source.head(1, &self.method_docs(method), &method.attributes);
        source.head(1, "", is_stated.then(|| security(&method.security)).as_slice());
        source.line(1, format!("async fn {}(\n        &self,", method.name));
        self.context(method).iter().for_each(|ty| source.line(2, format!("context: {ty},")));
        for (position, parameter) in method.parameters.iter().enumerate() {
            let written = self.field(parameter, None, "", "");
            source.start(Part::Parameter(index, position));
            source.head(2, &written.docs, &[]);
            let attributes: String =
                written.attributes.iter().flat_map(|attribute| ["#[", attribute, "] "]).collect();
            source.line(2, format!("{attributes}{}: {},", parameter.name, written.ty));
        }
        source.start(Part::Method(index));
        source.line(1, format!(") -> {};", self.result(method)));
    }

    /// Returns the files of the module `name` by their paths. It has `App`, whose methods are `todo!`
    /// or call such a function in the module of their tag. `app` is its declaration.
    pub(in crate::import) fn stubs(
        &self,
        name: &str,
        app: &str,
        modules: &Modules,
    ) -> Vec<(String, String)> {
        let mut source = Source::default();
        let mut files = Vec::new();
        let mut declarations = String::new();
        source.line(0, format!("\n/// The state that all requests share.\n{app}\n"));
        source.line(0, format!("impl crate::svc::{} for App {{", self.api.name));
        for (index, method) in self.api.methods.iter().enumerate() {
            source.text.extend((index > 0).then_some('\n'));
            self.stub(method, "async fn", ("&self", None), modules.find(index), &mut source);
        }
        source.line(0, "}");
        for (module, methods) in &modules.0 {
            files.push((format!("src/{name}/{module}.rs"), self.handlers(module, methods)));
            declarations.extend(["mod ", module, ";\n"]);
        }
        let root = source.finish("The implementation of the API.", &self.imports()).text;
        files.push((format!("src/{name}.rs"), with_declarations(&root, &declarations)));
        files
    }

    /// Returns the file of a module, with a `todo!` for each of these methods.
    pub(super) fn handlers(&self, module: &str, methods: &[usize]) -> String {
        let mut source = Source::default();
        for method in methods.iter().map(|index| &self.api.methods[*index]) {
            let mut app = "app".to_owned();
            while method.parameters.iter().any(|parameter| parameter.name == app) {
                app.push('_');
            }
            source.line(0, "");
            let receiver = format!("{app}: &App");
            self.stub(method, "pub(super) async fn", (&receiver, Some(&app)), None, &mut source);
        }
        let mut imports = self.imports_for(methods);
        imports.push(("App", "super::App"));
        source.finish(&format!("The operations of `{module}`."), &imports).text
    }

    /// Returns the imports that the signatures of these methods may need.
    pub(super) fn imports_for(&self, methods: &[usize]) -> Vec<(&'static str, &'static str)> {
        let uses_types =
            methods.iter().any(|index| self.api.methods[*index].types().next().is_some());
        let mut imports = self.imports();
        imports.retain(|import| uses_types || import.1 != "crate::types::*");
        imports
    }

    /// Writes a function that calls the one in `module`, or is `todo!`. `receiver` is the declaration
    /// of its first parameter, and its name unless that is `self`.
    pub(super) fn stub(
        &self,
        method: &Method,
        keywords: &str,
        (receiver, app): (&str, Option<&str>),
        module: Option<&str>,
        source: &mut Source,
    ) {
        let own = method
            .parameters
            .iter()
            .map(|parameter| (&*parameter.name, self.field(parameter, None, "", "").ty));
        let context = self.context(method).map(|ty| ("context", ty.to_owned()));
        let all: Vec<_> = context.into_iter().chain(own).collect();
        let declared: String = all.iter().flat_map(|(name, ty)| [", ", name, ": ", ty]).collect();
        let name = &method.name;
        let depth = usize::from(app.is_none());
        source.line(
            depth,
            format!("{keywords} {name}({receiver}{declared}) -> {} {{", self.result(method)),
        );
        let names: Vec<_> = app
            .or(module.map(|_| "self"))
            .into_iter()
            .chain(all.iter().map(|parameter| parameter.0))
            .collect();
        match (module, &names[..]) {
            (Some(module), _) => {
                source.line(depth + 1, format!("{module}::{name}({}).await", names.join(", ")));
            }
            (None, []) => {}
            (None, [only]) => source.line(depth + 1, format!("let _ = {only};")),
            (None, _) => source.line(depth + 1, format!("let _ = (&{});", names.join(", &"))),
        }
        if module.is_none() {
            source.line(depth + 1, format!("todo!({name:?})"));
        }
        source.line(depth, "}");
    }

    fn imports(&self) -> Vec<(&'static str, &'static str)> {
        let mut imports = vec![
            ("BTreeMap<", "std::collections::BTreeMap"),
            ("Context<", "doudou_rt::Context"),
            ("Result<", "doudou_rt::Result"),
            ("Context<", "crate::auth::Principal"),
        ];
        imports.extend(self.usage.used.first().map(|_| ("fn", "crate::types::*")));
        imports
    }

    /// Returns a method's doc comment. That of a client also lists the parameters.
    fn method_docs(&self, method: &Method) -> String {
        let mut docs = method.docs.clone() + "\n";
        for parameter in method
            .parameters
            .iter()
            .filter(|parameter| !self.is_service() && !is_grouped(method, parameter))
        {
            let text = self.field(parameter, None, "", "").docs.replace('\n', " ");
            docs.extend((!text.is_empty()).then(|| format!("\n- `{}`: {text}", parameter.name)));
        }
        docs
    }

    fn context(&self, method: &Method) -> Option<&'static str> {
        let first = method.security.first().filter(|_| self.is_service())?;
        Some(if first == "none" { "Context<Option<Principal>>" } else { "Context<Principal>" })
    }

    fn result(&self, method: &Method) -> String {
        let output = method.output.as_ref().map_or("()".to_owned(), |output| self.rust(output));
        let error = method.error.map(|id| format!(", {}", self.api.types[id].name));
        format!("Result<{output}{}>", error.unwrap_or_default())
    }
}

fn security(alternatives: &[String]) -> String {
    if alternatives.is_empty() {
        "security(none)".to_owned()
    } else {
        format!("security({})", alternatives.join(" | "))
    }
}
