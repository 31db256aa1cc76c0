//! Writes `svc.rs` and the stubs that implement it.

use super::{Part, Source, Writer};
use crate::import::client_forms::is_grouped;
use crate::import::model::{Method, most_frequent};
use crate::output;

impl Writer<'_> {
    pub(in crate::import) fn service(&self) -> Source {
        let (mut source, api) = (Source::default(), self.api);
        let security = |all: &[String]| {
            if all.is_empty() {
                "security(none)".to_owned()
            } else {
                format!("security({})", all.join(" | "))
            }
        };
        let common =
            most_frequent(api.methods.iter().map(|it| &*it.security)).unwrap_or_default().0;
        source.line(0, "");
        source.head(0, &api.docs, &["doudou_rt::service".to_owned()]);
        if let Some(index) =
            api.methods.iter().position(|it| it.security == common && !common.is_empty())
        {
            source.start(Part::Method(index));
            source.head(0, "", &[security(common)]);
        }
        source.start(Part::Envelope);
        source.head(
            0,
            "",
            api.envelope.map(|id| format!("errors({})", api.types[id].name)).as_slice(),
        );
        let errors = api.methods.iter().filter_map(|it| it.error);
        let declares = |status: &str| {
            errors.clone().any(|id| api.types[id].variants.iter().any(|it| it.wire == status))
        };
        if self.is_service() && declares("422") && !declares("400") {
            source.line(0, "#[invalid(422)]");
        }
        source.line(0, format!("pub trait {} {{", api.name));
        for (index, method) in api.methods.iter().enumerate() {
            source.text.extend((index > 0).then_some('\n'));
            source.start(Part::Method(index));
            source.head(1, &self.method_docs(method), &method.attributes);
            source.head(
                1,
                "",
                (method.security != common).then(|| security(&method.security)).as_slice(),
            );
            source.line(1, format!("async fn {}(\n        &self,", method.name));
            self.context(method).iter().for_each(|ty| source.line(2, format!("context: {ty},")));
            for (position, parameter) in method.parameters.iter().enumerate() {
                let written = self.field(parameter, None, "", "");
                source.start(Part::Parameter(index, position));
                source.head(2, &written.docs, &[]);
                let attributes: String =
                    written.attributes.iter().flat_map(|it| ["#[", it, "] "]).collect();
                source.line(2, format!("{attributes}{}: {},", parameter.name, written.ty));
            }
            source.start(Part::Method(index));
            source.line(1, format!(") -> {};", self.result(method)));
        }
        source.line(0, "}");
        source.start(Part::Envelope);
        source.text.extend(self.envelope());
        source.finish(
            "The API. Every build generates the server, the client and the document from it.",
            &self.imports(),
        )
    }

    /// Returns the module with `App`, whose methods are `todo!`.
    pub(in crate::import) fn stubs(&self) -> String {
        let mut source = Source::default();
        source.line(0, "\n/// The state that all requests share.\npub struct App;\n");
        source.line(0, format!("impl crate::svc::{} for App {{", self.api.name));
        for (index, method) in self.api.methods.iter().enumerate() {
            let own =
                method.parameters.iter().map(|it| (&*it.name, self.field(it, None, "", "").ty));
            let all: Vec<_> = self
                .context(method)
                .map(|ty| ("context", ty.to_owned()))
                .into_iter()
                .chain(own)
                .collect();
            let declared: String =
                all.iter().flat_map(|(name, ty)| [", ", name, ": ", ty]).collect();
            source.text.extend((index > 0).then_some('\n'));
            source.line(
                1,
                format!("async fn {}(&self{declared}) -> {} {{", method.name, self.result(method)),
            );
            match &all[..] {
                [] => {}
                [(name, _)] => source.line(2, format!("let _ = {name};")),
                _ => source
                    .line(2, format!("let _ = ({});", output::list(all.iter().map(|it| it.0)))),
            }
            source.line(2, format!("todo!({:?})\n    }}", method.name));
        }
        source.line(0, "}");
        source.finish("The implementation of the API.", &self.imports()).text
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
        for parameter in
            method.parameters.iter().filter(|it| !self.is_service() && !is_grouped(method, it))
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
        let output = method.output.as_ref().map_or("()".to_owned(), |it| self.rust(it));
        let error = method.error.map(|id| format!(", {}", self.api.types[id].name));
        format!("Result<{output}{}>", error.unwrap_or_default())
    }
}
