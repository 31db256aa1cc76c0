//! Received file names are safe to save, and `Debug` shows no content.

use doudou_rt::codec::{Part, PartKind, multipart};
use doudou_rt::{Body, Credentials, Download, Upload};

use crate::support::{client, rule};

#[tokio::test]
async fn uploads_and_downloads_get_visible_names_that_fit() {
    let long = "Ж".repeat(130) + ".csv";
    let cut = "Ж".repeat(125) + ".csv";
    let extension = format!("a.{}", "b".repeat(300));
    for (sent, expected) in [
        ("report 1.tar.gz", Some("report 1.tar.gz")),
        (".env.local", Some("env.local")),
        (" . .env", Some("env")),
        ("a/../.env", Some("env")),
        (r"a\.env", Some("env")),
        ("\u{feff}.env", Some("env")),
        ("a\u{202e}fdp.exe", Some("afdp.exe")),
        ("...", None),
        (&long, Some(&cut)),
        (&extension, Some(&extension[..255])),
    ] {
        let received =
            client().post_form(Upload::new(sent, "text/plain", "a"), Some(rule(0))).await;
        assert_eq!(received.unwrap().as_deref(), expected);
        let folder = tempfile::tempdir().unwrap();
        let path = Download::new("a").with_file_name(sent).save_in(&folder).await.unwrap();
        assert_eq!(path, folder.path().join(expected.unwrap_or("download")));
    }
}

#[tokio::test]
async fn a_long_name_that_is_taken_makes_room_for_its_number() {
    let folder = tempfile::tempdir().unwrap();
    let name = "a".repeat(250) + ".csv";
    for expected in [name.clone(), "a".repeat(249) + "-2.csv"] {
        let path = Download::new("a").with_file_name(&name).save_in(&folder).await.unwrap();
        assert_eq!(path, folder.path().join(expected));
    }
}

#[tokio::test]
async fn debug_output_has_no_secrets() {
    const PARTS: &[Part] = &[Part { name: "a", kind: PartKind::Text, limit: None }];
    let mut headers = http::HeaderMap::new();
    headers.insert("content-type", "multipart/form-data; boundary=b".parse().unwrap());
    let form = "--b\r\ncontent-disposition: form-data; name=a\r\n\r\nsecret\r\n--b--";
    let values = (
        Body::from("secret"),
        Download::new("secret"),
        Upload::new("a", "text/plain", "secret"),
        multipart(&headers, form.into(), PARTS).await.unwrap(),
        Credentials::Basic { user: "secret".into(), password: "".into() },
    );
    assert!(!format!("{values:?}").contains("secret"), "{values:?}");
}
