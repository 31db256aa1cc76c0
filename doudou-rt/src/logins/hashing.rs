//! Argon2 on a bounded number of threads, each with memory that it reuses.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use argon2::password_hash::phc::{Output, ParamsString, PasswordHash, Salt};
use argon2::{Algorithm, Argon2, Block, Params, Version};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::{Error, Result};

/// Maximum time that a request waits for a thread.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum memory of one hash in KiB, so that a damaged row can't exhaust the machine.
pub(super) const MOST_MEMORY: u32 = 1 << 20;

/// Tells whether a password has a hash of another algorithm.
pub(super) type Verifier = Arc<dyn Fn(&str, &str) -> bool + Send + Sync>;

pub(super) struct Hasher {
    params: Params,
    /// Held only during Argon2, never during a query.
    threads: Arc<Semaphore>,
    // Each has its own queue, so that a flood of sign-ups delays a login by one hash.
    pub(super) logins: Arc<Semaphore>,
    pub(super) new_passwords: Arc<Semaphore>,
    /// The memory of idle threads. If it were freed, the allocator would keep a copy per arena.
    memory: Mutex<Vec<Vec<Block>>>,
}

/// A hash with its parameters.
pub(super) struct Stored {
    algorithm: Algorithm,
    version: Version,
    params: Params,
    pub(super) salt: Salt,
    output: Output,
}

impl Stored {
    /// Parses a PHC string. Returns `None` unless it is a complete hash of Argon2.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let hash = PasswordHash::new(text.trim()).ok()?;
        Some(Self {
            algorithm: hash.algorithm.as_str().parse().ok()?,
            version: hash.version.map_or(Ok(Version::V0x10), Version::try_from).ok()?,
            params: Params::try_from(&hash).ok().filter(|params| params.m_cost() <= MOST_MEMORY)?,
            salt: hash.salt?,
            output: hash.hash?,
        })
    }
}

/// Returns a text that changes with the password, but not with the parameters of its hash.
pub(super) fn stamp(hash: &str) -> String {
    Stored::parse(hash).map_or_else(|| hash.to_owned(), |stored| stored.salt.to_string())
}

/// Waits for a turn in one of a hasher's queues.
pub(super) async fn enter(queue: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit> {
    let turn = tokio::time::timeout(QUEUE_TIMEOUT, queue.clone().acquire_owned()).await;
    let Ok(acquired) = turn else {
        return Err(Error::unavailable("timed out waiting to hash a password"));
    };
    Ok(acquired?)
}

impl Hasher {
    pub(super) fn new(params: Params, threads: usize) -> Arc<Self> {
        Arc::new(Self {
            params,
            threads: Arc::new(Semaphore::new(threads)),
            logins: Arc::new(Semaphore::new(threads)),
            new_passwords: Arc::new(Semaphore::new(threads)),
            memory: Mutex::default(),
        })
    }

    /// Whether a new hash would have the same parameters.
    pub(super) fn is_current(&self, stored: &Stored) -> bool {
        let costs = |params: &Params| (params.m_cost(), params.t_cost(), params.p_cost());
        (stored.algorithm, stored.version) == (Algorithm::Argon2id, Version::V0x13)
            && costs(&stored.params) == costs(&self.params)
    }

    /// Returns a PHC string with a new salt.
    pub(super) async fn hash(self: &Arc<Self>, password: &str) -> Result<String> {
        let mut salt = [0; 16];
        getrandom::fill(&mut salt).map_err(|error| error.to_string())?;
        self.hash_with(password, Salt::new(&salt)?).await
    }

    pub(super) async fn hash_with(self: &Arc<Self>, password: &str, salt: Salt) -> Result<String> {
        let params = &self.params;
        let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params.clone());
        let hash = PasswordHash {
            hash: Some(self.run(argon2, password, salt).await?),
            algorithm: Algorithm::Argon2id.ident(),
            version: Some(Version::V0x13.into()),
            params: ParamsString::try_from(params)?,
            salt: Some(salt),
        };
        Ok(hash.to_string())
    }

    /// Compares a password with a hash. Without a hash, it does the same work.
    pub(super) async fn matches(
        self: &Arc<Self>,
        password: &str,
        stored: Option<&Stored>,
    ) -> Result<bool> {
        let Some(stored) = stored else { return self.hash(password).await.map(|_| false) };
        let argon2 = Argon2::new(stored.algorithm, stored.version, stored.params.clone());
        // `Output` compares in constant time.
        Ok(self.run(argon2, password, stored.salt).await? == stored.output)
    }

    /// Asks a verifier, on one of the threads.
    pub(super) async fn verify_with(
        &self,
        verifier: Verifier,
        password: String,
        hash: String,
    ) -> Result<bool> {
        let thread = self.threads.clone().acquire_owned().await?;
        let work = move || {
            let _thread = thread;
            verifier(&password, &hash)
        };
        Ok(tokio::task::spawn_blocking(work).await?)
    }

    async fn run(
        self: &Arc<Self>,
        argon2: Argon2<'static>,
        password: &str,
        salt: Salt,
    ) -> Result<Output> {
        let thread = self.threads.clone().acquire_owned().await?;
        let hasher = self.clone();
        let password = password.to_owned();
        let work = move || {
            // The work goes on if the request is cancelled, so it holds the permit.
            let _thread = thread;
            hasher.compute(&argon2, &password, &salt)
        };
        tokio::task::spawn_blocking(work).await?
    }

    fn compute(&self, argon2: &Argon2<'_>, password: &str, salt: &[u8]) -> Result<Output> {
        let idle = || self.memory.lock().unwrap_or_else(PoisonError::into_inner);
        let params = argon2.params();
        let mut memory = idle().pop().unwrap_or_default();
        memory.resize(params.block_count(), Block::default());
        let mut output = vec![0; params.output_len().unwrap_or(Params::DEFAULT_OUTPUT_LEN)];
        argon2.hash_password_into_with_memory(
            password.as_bytes(),
            salt,
            &mut output,
            &mut memory,
        )?;

        // Wipe the memory, because its first blocks would allow cheap guesses at the password.
        memory.fill(Block::default());
        // A stored hash may have needed more memory than the current parameters do.
        memory.truncate(self.params.block_count());
        memory.shrink_to(self.params.block_count());
        idle().push(memory);
        Ok(Output::new(&output)?)
    }
}
