//! Bodies and results that the matrix does not cover.

use doudou_rt::{EventStream, Result, Upload};
pub use private::Filter;

pub type Filters = EventStream<Filter>;

#[derive(Debug, doudou_rt::Schema)]
pub struct Receipt {
    #[header]
    pub location: Option<String>,
}

#[doudou_rt::service]
pub trait Bodies {
    async fn put_bytes(
        &self,
        #[header] content_type: String,
        #[body(bytes)] #[garde(length(min = 1))] data: Vec<u8>,
    ) -> Result<String> {
        Ok(format!("{content_type} {data:?}"))
    }

    async fn put_text(&self, #[body(text)] #[garde(ascii)] text: String) -> Result<String> {
        Ok(text)
    }

    async fn put_files(&self, #[garde(length(min = 1))] files: Vec<Upload>) -> Result<usize> {
        Ok(files.len())
    }

    async fn post_order(&self) -> Result<Receipt> {
        Ok(Receipt { location: None })
    }

    async fn get_filters(
        &self,
        #[garde(custom(crate::language::bodies::non_empty))] filter: Filter,
        #[cfg(doctest)] disabled: u8,
    ) -> Result<Filters> {
        Ok(EventStream::from_iter([filter]))
    }
}

mod private {
    #[derive(Debug, serde::Serialize, serde::Deserialize, garde::Validate)]
    pub struct Filter {
        #[serde(rename = "id")]
        #[garde(inner(range(min = 1)))]
        pub ids: Vec<u8>,
    }
}
