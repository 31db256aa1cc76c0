//! Calls every operation of server.py through the client that `doudou client` writes.

use shelter_client::types::*;
use shelter_client::{ClientError, Maybe, ShelterClient, Upload};

/// Returns the declared error of a failed call.
fn declared<T: std::fmt::Debug, E: std::fmt::Debug>(result: Result<T, ClientError<E>>) -> E {
    match result {
        Err(ClientError::Service(error)) => error,
        other => panic!("not a declared error: {other:?}"),
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let api = ShelterClient::new(&std::env::args().nth(1).ok_or("no URL")?)?;
    let id = "123e4567-e89b-42d3-a456-426614174000".parse()?;
    let rex = NewPet {
        name: "Rex".into(),
        animal: PetAnimal::Dog(Dog { size: Size::ExtraLarge }),
        chip: PetChip::Integer(7),
        priority: Some(Priority::V5),
        note: Maybe::Value("barks".into()),
    };
    let error = declared(api.get_pet(id).await);
    assert!(matches!(error, GetPetError::NotFound(it) if it.detail == "no such pet"));
    let error = api.change_pet(id, None).await.unwrap_err();
    assert!(matches!(error, ClientError::Problem(it) if it.status == 404), "an undeclared status");
    let invalid = NewPet { name: "R".into(), ..rex.clone() };
    let ApiError::UnprocessableEntity(errors) = declared(api.put_pet(id, invalid).await);
    assert_eq!(errors.detail.ok_or("no detail")?[0].r#type, "string_too_short");

    assert!(matches!(api.put_pet(id, rex.clone()).await?, PutPetReply::Created(_)));
    assert!(matches!(api.put_pet(id, rex.clone()).await?, PutPetReply::Ok(_)));
    let pet = api.get_pet(id).await?;
    assert_eq!((pet.id, pet.arrived_at.timestamp()), (id, 86_400));
    assert_eq!((pet.animal, pet.chip, pet.priority), (rex.animal, rex.chip, rex.priority));
    for (note, expected) in [
        (None, Some("no body")),
        (Some(Maybe::Absent), Some("barks")),
        (Some(Maybe::Null), None),
        (Some(Maybe::Value("sleeps".into())), Some("sleeps")),
    ] {
        let changed = api.change_pet(id, note.map(|note| Change { note })).await?;
        assert_eq!(changed.note.as_deref(), expected);
    }

    let (tag, size) = (vec!["a,b".into(), "c&d".into()], Some(Size::ExtraLarge));
    let found = api.search(SearchQuery { tag, size, priority: rex.priority, limit: None }).await?;
    assert_eq!(found.body, ["a,b", "c&d", "extra-large", "high", "20"]);
    assert_eq!(found.x_total, 1);

    let login = |user: &str| api.login("north".into(), "dark".into(), user.into());
    assert_eq!(login("Zoë + Al").await?["Zoë + Al"], "north dark");
    let error = declared(login("robot").await);
    assert!(matches!(error, LoginError::TooManyRequests { retry_after: 3600, .. }));

    let photo = api.caption(Upload::new("a.png", "image/png", vec![255, 0]), "hi".into()).await?;
    assert_eq!(*photo.0.bytes().await?, *b"\xff\0hi");
    assert_eq!(api.get_note("a b?".into()).await?.0, "about a b?");
    assert_eq!(api.home().await?.location.as_deref(), Some("/pets/"));

    let error = declared(api.clone().with_bearer("guest").remove_pet(id).await);
    assert!(matches!(error, RemovePetError::Client { status: 403, .. }));
    api.clone().with_bearer("keeper").remove_pet(id).await?;
    assert!(api.get_pet(id).await.is_err());
    Ok(())
}
