use std::io::ErrorKind;
use std::path::PathBuf;

use doudou_rt::{Download, Error, Result, Service, Upload};

doudou_rt::include_service!(pub mod api, "covers");

#[doudou_rt::service]
pub trait Covers {
    /// Stores the cover of a book, and returns its size in bytes.
    #[put("/books/{id}/cover")]
    async fn put_cover(&self, id: u64, #[limit("2MiB")] file: Upload) -> Result<u64>;

    /// Returns the cover of a book.
    #[get("/books/{id}/cover")]
    async fn get_cover(&self, id: u64) -> Result<Download>;
}

pub struct App {
    folder: PathBuf,
}

impl Covers for App {
    async fn put_cover(&self, id: u64, file: Upload) -> Result<u64> {
        if file.content_type() != Some("image/png") {
            return Err(Error::unprocessable("the cover must be a PNG image"));
        }
        file.save_as(self.folder.join(format!("{id}.png"))).await?;
        Ok(file.size())
    }

    async fn get_cover(&self, id: u64) -> Result<Download> {
        match Download::file(self.folder.join(format!("{id}.png"))).await {
            Ok(file) => Ok(file.with_content_type("image/png")),
            Err(error) if error.kind() == ErrorKind::NotFound => Err(Error::not_found("no cover")),
            Err(error) => Err(error.into()),
        }
    }
}

pub fn server(folder: PathBuf) -> Result<impl Service> {
    std::fs::create_dir_all(&folder)?;
    Ok(api::CoversServer::new(App { folder }))
}

#[tokio::test]
async fn a_cover_comes_back() {
    let folder = std::env::temp_dir().join(format!("covers-{}", std::process::id()));
    let shop = api::CoversClient::from(doudou_rt::testing::client(server(folder.clone()).unwrap()));
    shop.put_cover(1, Upload::new("emma.png", "image/png", "a picture")).await.unwrap();
    assert_eq!(shop.get_cover(1).await.unwrap().bytes().await.unwrap(), "a picture");
    std::fs::remove_dir_all(folder).unwrap();
}
