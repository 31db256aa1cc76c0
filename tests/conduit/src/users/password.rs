use argon2::Argon2;
use argon2::password_hash::{PasswordHasher, PasswordVerifier, phc::PasswordHash};
use doudou_rt::Result;
use tokio::task::spawn_blocking;

// Hashing is slow on purpose, so it must not block the thread of other requests.
pub async fn hash(password: String) -> Result<String> {
    let hash = spawn_blocking(move || Argon2::default().hash_password(password.as_bytes()));
    Ok(hash.await??.to_string())
}

pub async fn matches(password: String, hash: &str) -> Result<bool> {
    let hash = PasswordHash::new(hash)?;
    let verify = move || Argon2::default().verify_password(password.as_bytes(), &hash);
    Ok(spawn_blocking(verify).await?.is_ok())
}
