#[cfg_attr(not(test), path = "v2/item.rs")]
pub mod item;
pub mod svc;
doudou_rt::include_service!(pub mod shop, "svc");

pub use outer::Exported;

#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Own {
    pub id: u64,
}

pub mod inline {
    #[derive(Debug, serde::Serialize, serde::Deserialize)]
    pub struct Inline {
        pub id: u64,
    }
}

mod outer {
    pub use hidden::*;

    mod hidden {
        #[derive(Debug, serde::Serialize, serde::Deserialize)]
        pub struct Exported {
            pub id: u64,
        }
    }
}
