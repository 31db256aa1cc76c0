//! Adds a mock to a generated client: a type that answers each method with a test's closure.
//!
//! Its closures get the arguments as they are. A mock server would need the callee's validation rules
//! and authentication, which the client doesn't have.

use doudou_build::model::{Param, Place, Service};
use doudou_build::syntax::ident_text;
use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{
    FnArg, Ident, ImplItem, ImplItemFn, Item, PatType, PathArguments, ReturnType, Stmt, Type,
    parse_quote,
};

/// Adds the type `NameClientMock`, and makes the client's methods ask it first. `runtime` is the
/// name of doudou-rt. The mock also builds the real request, to learn whether it can be stored.
pub(crate) fn add(file: &mut syn::File, service: &Service, runtime: &str) {
    let runtime = format_ident!("{runtime}");
    let client = format_ident!("{}Client", service.name);
    let mock = format_ident!("{}ClientMock", service.name);

    let mut fields = TokenStream::new();
    let mut setters = TokenStream::new();
    for method in methods(file, &client, service) {
        let Some([output, error]) = call_arguments(&method.sig.output) else { continue };
        let types: Vec<_> = parameters(method).map(|parameter| &parameter.ty).collect();
        let name = &method.sig.ident;
        let answer = quote! {
            ::core::ops::Fn(#(#types),*)
                -> ::core::result::Result<#output, ::#runtime::client::ClientError<#error>>
                + ::core::marker::Send + ::core::marker::Sync + 'static
        };
        let docs = format!(" Answers the calls of [`{client}::{}`].", ident_text(name));
        fields.extend(quote!(#name: ::core::option::Option<::std::sync::Arc<dyn #answer>>,));
        setters.extend(quote! {
            #[doc = #docs]
            #[must_use]
            pub fn #name(mut self, answer: impl #answer) -> Self {
                self.#name = ::core::option::Option::Some(::std::sync::Arc::new(answer));
                self
            }
        });

        let branch = mock_branch(method, service, &runtime, &mock);
        method.block.stmts.insert(0, branch);
    }

    file.items.extend(mock_items(&runtime, &client, &mock, &fields, &setters));
}

/// Returns the first statement of a client's method, which answers the call if there is a mock.
fn mock_branch(method: &ImplItemFn, service: &Service, runtime: &Ident, mock: &Ident) -> Stmt {
    let name = &method.sig.ident;
    let names = parameters(method).map(|parameter| &parameter.pat);
    let missing = format!(
        "the test calls `{name}`, but its mock has no answer: add `.{name}(|…| Ok(…))` to \
         `{mock}::new()`"
    );

    // The real request takes copies, because the test's closure still needs the arguments.
    let declared = service.methods.iter().filter(|declared| *name == declared.ident);
    let copies = declared.flat_map(|declared| &declared.params).filter_map(copy);
    let body = &method.block;

    // No parameter has these names: they would be `__mock` and `__real` on the wire.
    parse_quote! {
        if let ::core::option::Option::Some(__mock) = self.client.mock::<#mock>() {
            let __mock = __mock.#name.clone();
            let __real = { #(#copies)* #body };
            return ::#runtime::client::Call::mocked(move || __mock.expect(#missing)(#(#names),*))
                .stored_like(__real);
        }
    }
}

/// Returns the mock's type and its implementations.
fn mock_items(
    runtime: &Ident,
    client: &Ident,
    mock: &Ident,
    fields: &TokenStream,
    setters: &TokenStream,
) -> Vec<Item> {
    let title = format!(" Replaces the service behind [`{client}`] in tests.");
    let name = mock.to_string();
    let file: syn::File = parse_quote! {
        #[doc = #title]
        ///
        /// Give a closure for each method that the test calls, and convert the mock with `.into()`.
        /// A call of another method panics.
        #[derive(Clone, Default)]
        pub struct #mock { #fields }

        impl #mock {
            /// Creates a mock without answers.
            pub fn new() -> Self {
                ::core::default::Default::default()
            }

            #setters
        }

        impl ::core::convert::From<#mock> for #client {
            fn from(mock: #mock) -> Self {
                Self { client: ::#runtime::client::Client::of_mock(mock) }
            }
        }

        impl ::core::fmt::Debug for #mock {
            fn fmt(&self, f: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
                f.debug_struct(#name).finish_non_exhaustive()
            }
        }
    };
    file.items
}

/// Lists the parameters of a method, without `self`.
fn parameters(method: &ImplItemFn) -> impl Iterator<Item = &PatType> {
    method.sig.inputs.iter().filter_map(|input| match input {
        FnArg::Typed(parameter) => Some(parameter),
        FnArg::Receiver(_) => None,
    })
}

/// Returns the statement that copies a parameter, if a request takes it by value.
fn copy(param: &Param) -> Option<TokenStream> {
    use doudou_build::model::Type::{List, Option, Upload};
    let method = match (param.place, &param.ty.ty) {
        (Place::Body, Option(_)) => quote!(as_ref),
        (Place::Text | Place::Bytes, _) | (_, Upload) => quote!(clone),
        (_, Option(item) | List(item, _)) if **item == Upload => quote!(clone),
        _ => return None,
    };
    let name: Ident = syn::parse_str(&param.ident).ok()?;
    Some(quote!(let #name = #name.#method();))
}

/// Returns the client's functions that call the service.
fn methods<'a>(
    file: &'a mut syn::File,
    client: &'a Ident,
    service: &'a Service,
) -> impl Iterator<Item = &'a mut ImplItemFn> {
    let is_client = move |ty: &Type| matches!(ty, Type::Path(ty) if ty.path.is_ident(client));
    let blocks = file.items.iter_mut().filter_map(move |item| match item {
        Item::Impl(block) if block.trait_.is_none() && is_client(&block.self_ty) => Some(block),
        _ => None,
    });
    blocks.flat_map(|block| &mut block.items).filter_map(|item| match item {
        ImplItem::Fn(function)
            if service.methods.iter().any(|declared| function.sig.ident == declared.ident) =>
        {
            Some(function)
        }
        _ => None,
    })
}

/// Returns `T` and `E` of `-> Call<T, E>`.
fn call_arguments(output: &ReturnType) -> Option<[syn::GenericArgument; 2]> {
    let ReturnType::Type(_, ty) = output else { return None };
    let Type::Path(ty) = &**ty else { return None };
    let PathArguments::AngleBracketed(list) = &ty.path.segments.last()?.arguments else {
        return None;
    };
    list.args.iter().cloned().collect::<Vec<_>>().try_into().ok()
}
