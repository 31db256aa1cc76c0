//! Random pairs of transactions that read, lock a doctor, count the doctor's visits and add one.

use doudou_db::{Backend, Db, Error, Result};
use doudou_orm_tests::clinic_dao::{doctor, visit};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::Barrier;

/// The doctors from 1 on are contested. Each transaction of a pair also has one of its own.
pub(super) const DOCTORS: i32 = 3;
pub(super) const OWN_DOCTORS: [i32; 2] = [101, 102];

/// A statement before the lock of the contested doctor.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Early {
    Read,
    RawRead,
    Lock,
    Write,
}

#[derive(Debug)]
struct Script {
    early: Vec<Early>,
    own_doctor: i32,
    doctor: i32,
    is_nested: bool,
    is_lock_raw: bool,
    is_check_raw: bool,
    reads_at_end: bool,
}

impl Script {
    fn random(dice: &mut StdRng, own_doctor: i32) -> Self {
        let steps = [Early::Read, Early::Read, Early::RawRead, Early::Lock, Early::Write];
        let length = dice.random_range(0..4);
        Self {
            early: (0..length).map(|_| steps[dice.random_range(0..steps.len())]).collect(),
            own_doctor,
            doctor: dice.random_range(1..=DOCTORS),
            is_nested: dice.random_ratio(1, 4),
            is_lock_raw: dice.random_ratio(1, 4),
            is_check_raw: dice.random_ratio(1, 4),
            reads_at_end: dice.random_ratio(1, 4),
        }
    }

    /// Whether MySQL may refuse a read, because it follows a write and can't get a new snapshot.
    fn may_be_refused(&self) -> bool {
        let has = |step| self.early.contains(&step);
        (has(Early::Read) || has(Early::RawRead))
            && (has(Early::Write) || has(Early::Lock) && self.reads_at_end)
    }

    /// Returns the number of visits that the transaction has found under its lock.
    async fn run(&self, db: Db, barrier: &Barrier) -> Result<u64> {
        let own = || doctor::ID.eq(self.own_doctor);
        for step in &self.early {
            match step {
                Early::Read => _ = db.list(doctor::all()).await?,
                Early::RawRead => {
                    _ = db.query::<i64>("SELECT abs(max(id)) FROM doctor", ()).await?;
                }
                Early::Lock => _ = db.one(own().for_update()).await?,
                Early::Write => _ = db.update_where(own(), doctor::CALLS.increase(1)).await?,
            }
        }
        barrier.wait().await;
        if self.is_nested { db.transaction(|db| self.book(db)).await } else { self.book(db).await }
    }

    async fn book(&self, db: Db) -> Result<u64> {
        if self.is_lock_raw && db.backend() != Backend::Sqlite {
            db.query::<i32>("SELECT id FROM doctor WHERE id = ? FOR UPDATE", (self.doctor,))
                .await?;
        } else {
            db.one(doctor::ID.eq(self.doctor).for_update()).await?;
        }
        let visits = || visit::DOCTOR_ID.eq(self.doctor);
        let found = if self.is_check_raw {
            db.query("SELECT count(*) FROM visit WHERE doctor_id = ?", (self.doctor,)).await?[0]
        } else {
            db.count(visits()).await?
        };
        db.insert(visit::New { doctor_id: self.doctor }).await?;
        if self.reads_at_end {
            assert_eq!(db.count(visits()).await?, found + 1, "{self:?}");
        }
        Ok(found)
    }
}

/// The outcomes of the pairs of one seed.
#[derive(Debug, Default)]
pub(super) struct Tally {
    /// The pairs that have both committed a visit of one doctor.
    pub(super) contested: u32,
    /// The pairs whose outcome no serial order of their locked sections gives.
    pub(super) impossible: Vec<String>,
    pub(super) deadlocks: u32,
}

pub(super) async fn run(db: &Db, seed: u64, pairs: u32) -> Tally {
    let mut dice = StdRng::seed_from_u64(seed);
    let mut tally = Tally::default();
    let stored = async |id| db.count(visit::DOCTOR_ID.eq(id)).await.unwrap();
    for _ in 0..pairs {
        // An empty range is where a locking read would lock a gap.
        if dice.random_bool(0.5) {
            db.purge_where(visit::ID.gt(0)).await.unwrap();
        }
        let scripts = OWN_DOCTORS.map(|own| Script::random(&mut dice, own));
        let before = [stored(scripts[0].doctor).await, stored(scripts[1].doctor).await];

        // SQLite runs one transaction at a time.
        let barrier = &Barrier::new(if db.backend() == Backend::Sqlite { 1 } else { 2 });
        let start = |at: usize| {
            let script = &scripts[at];
            db.transaction(move |db| script.run(db, barrier))
        };
        let results = <[_; 2]>::from(tokio::join!(start(0), start(1)));

        for (script, result) in scripts.iter().zip(&results) {
            match result {
                Ok(_) => {}
                Err(Error::Deadlock) => tally.deadlocks += 1,
                Err(Error::Unsupported(_))
                    if db.backend() == Backend::MySql && script.may_be_refused() => {}
                Err(error) => panic!("{script:?}: {error}"),
            }
        }
        let mut is_serial = true;
        for (script, before) in scripts.iter().zip(before) {
            let rivals =
                scripts.iter().zip(&results).filter(|(other, _)| other.doctor == script.doctor);
            let mut found: Vec<_> = rivals.filter_map(|(_, result)| result.as_ref().ok()).collect();
            found.sort();
            is_serial &= found.into_iter().copied().eq(before..stored(script.doctor).await);
        }
        if !is_serial {
            tally.impossible.push(format!("{scripts:?} found {results:?} after {before:?}"));
        }
        let is_contested =
            scripts[0].doctor == scripts[1].doctor && results.iter().all(Result::is_ok);
        tally.contested += u32::from(is_contested);
    }
    tally
}
