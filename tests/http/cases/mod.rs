//! The services of the golden cases and their generated code.

macro_rules! case {
    ($name:ident) => {
        case!($name {});
    };
    ($name:ident { $($beside:item)* }) => {
        // The same attributes as in `include_service!`. rustc's lints still apply.
        #[allow(missing_docs, clippy::all, clippy::pedantic, clippy::use_self)]
        pub mod $name {
            pub mod svc;
            $($beside)*
            /// The generated code.
            pub mod api {
                include!(concat!(env!("OUT_DIR"), "/", stringify!($name), "_svc.rs"));
            }
        }
    };
}

case!(api_discord);
case!(api_github);
case!(api_go_doudou);
case!(api_meilisearch);
case!(api_omicron);
case!(api_realworld);
case!(api_registry);
case!(api_telegram);
case!(constraints);
case!(defaults);
case!(docs);
case!(empty);
case!(enums);
case!(envelope);
case!(external);
case!(flatten);
case!(generics);
case!(kitchen_sink);
case!(minimal);
case!(modules {
    pub mod elsewhere;
});
case!(names);
case!(one_way);
case!(ordinary {
    pub mod ids;
});
case!(places);
case!(readme);
case!(replies);
case!(requests);
case!(responses);
case!(results);
case!(routes);
case!(scalars);
case!(serde_names);
case!(snake_case);
case!(taken_names);
case!(twins);
case!(types);
case!(warned);
case!(yaml);
