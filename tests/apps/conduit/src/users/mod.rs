pub mod svc;

use doudou_rt::db::{Db, Many, Related, children};
use doudou_rt::{Context, Maybe, Result};
use svc::*;

use crate::App;
use crate::dao::{follow, user};
use crate::domain::{Follow, User};

doudou_rt::include_service!(pub mod api, "users/svc");

/// The user who is logged in.
#[derive(Debug, Clone, Copy)]
pub struct Login {
    pub id: u64,
}

/// Returns the key and the password hash to which a user's sessions are bound.
pub fn identify(user: &User) -> (u64, &str) {
    (user.id, &user.password_hash)
}

pub const FOLLOWERS: Many<User, Follow> = children(follow::FOLLOWEE_ID);

/// Whether `me` follows a user. A caller without a login follows no user.
pub fn is_followed_by(me: Option<Login>) -> Related<User, bool> {
    FOLLOWERS.filter(follow::FOLLOWER_ID.is_in(me.map(|me| me.id))).exists()
}

impl Users for App {
    async fn sign_up(&self, body: OfUser<SignUp>) -> Result<Session> {
        let SignUp { username, email, password } = body.user;
        let email = email.to_lowercase();
        let password_hash = self.passwords.hash(&password).await?;
        self.db
            .transaction(async |db| {
                let user = db.insert(user::New { username, email, password_hash }).await?;
                crate::chores::ChoresJobs::send_welcome(user.id).later(&db).await?;
                self.session(&db, user).await
            })
            .await
    }

    async fn log_in(&self, call: Context, body: OfUser<Credentials>) -> Result<Session> {
        let Credentials { email, password } = body.user;
        let by_email = user::EMAIL.eq(email.to_lowercase());
        self.session(&self.db, self.passwords.verify(&call, by_email, &password).await?).await
    }

    async fn get_user(&self, me: Context<Login>) -> Result<Session> {
        let token = me.headers()["authorization"].to_str()?.rsplit(' ').next().unwrap_or_default();
        Ok(with_token(self.db.get(me.principal().id).await?, token.to_owned()))
    }

    async fn change_user(&self, me: Context<Login>, body: OfUser<UserChange>) -> Result<Session> {
        let UserChange { username, email, password, bio, image } = body.user;
        let hash = match password {
            Some(password) => Some(self.passwords.hash(&password).await?),
            None => None,
        };
        let changes = [
            user::USERNAME.set_some(username),
            user::EMAIL.set_some(email.map(|email| email.to_lowercase())),
            user::PASSWORD_HASH.set_some(hash),
            user::BIO.set_some(blank_as_null(bio)),
            user::IMAGE.set_some(blank_as_null(image)),
        ];
        self.session(&self.db, self.db.patch(me.principal().id, changes).await?).await
    }

    async fn get_profile(&self, me: Context<Option<Login>>, name: String) -> Result<OneProfile> {
        let user = self.db.one(user::USERNAME.eq(name)).await?;
        let profile = self.db.load_one(user, is_followed_by(*me.principal())).await?.into();
        Ok(OneProfile { profile })
    }

    async fn follow(&self, me: Context<Login>, name: String) -> Result<OneProfile> {
        let user = self.db.one(user::USERNAME.eq(name)).await?;
        let follow = follow::New { follower_id: me.principal().id, followee_id: user.id };
        self.db.insert_or_ignore(follow).await?;
        Ok(OneProfile { profile: (user, true).into() })
    }

    async fn unfollow(&self, me: Context<Login>, name: String) -> Result<OneProfile> {
        let user = self.db.one(user::USERNAME.eq(name)).await?;
        let mine = follow::FOLLOWER_ID.eq(me.principal().id);
        self.db.delete_where(mine.and(follow::FOLLOWEE_ID.eq(user.id))).await?;
        Ok(OneProfile { profile: (user, false).into() })
    }
}

impl App {
    async fn session(&self, db: &Db, user: User) -> Result<Session> {
        let token = self.sessions.within(db).start(&user).await?.access_token;
        Ok(with_token(user, token))
    }
}

fn with_token(User { username, email, bio, image, .. }: User, token: String) -> Session {
    Session { user: Account { username, email, bio, image, token } }
}

impl From<(User, bool)> for Profile {
    fn from((User { username, bio, image, .. }, following): (User, bool)) -> Self {
        Self { username, bio, image, following }
    }
}

fn blank_as_null(text: Maybe<String>) -> Maybe<String> {
    if text.value().is_some_and(String::is_empty) { Maybe::Null } else { text }
}
