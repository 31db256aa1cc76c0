//! Compares subqueries, groups and related values of one column with the model.

use std::collections::BTreeSet;

use doudou_db::{Db, Filter, Query, count, parent};

use super::fields::Class;
use super::model::Key;
use super::operations::Model;
use super::table::{Any, ID, Pair, Row, column};

pub(super) async fn check(db: &Db, (at, pair): (usize, &Pair), model: &Model, case: &str) {
    let all = || Filter::<Row>::all();
    let own = |row: &Row| pair.key(&row.values[at]);
    let key = |value: Option<Any>| pair.key(&value.into());
    let ids = async |query: Query<Row, i64>| {
        db.list(query.clone()).await.unwrap_or_else(|error| panic!("{case}: {query:?}: {error}"))
    };
    let agrees = async |query: Query<Row, i64>, test: &dyn Fn(&Key) -> bool| {
        let rows = model.values().filter(|row| own(row) != Key::Null && test(&own(row)));
        let expected: Vec<_> = rows.map(|row| row.id).collect();
        assert_eq!(ids(query.clone()).await, expected, "{case}: {query:?}");
    };

    let rows: Vec<_> = model.values().cloned().collect();
    let loaded = db.load(rows, parent(ID).select(column(at))).await.unwrap();
    assert!(loaded.into_iter().map(|entry| key(entry.1)).eq(model.values().map(own)), "{case}");
    let times = |key: &Key| model.values().filter(|row| own(row) == *key).count();
    let values: BTreeSet<_> = model.values().map(own).collect();
    assert_eq!(db.count(all().select(column(at)).distinct()).await.unwrap(), values.len() as u64);
    let repeated = || all().select(column(at)).having(count().ge(2));
    let found: BTreeSet<_> = db.list(repeated()).await.unwrap().into_iter().map(key).collect();
    assert!(found.iter().eq(values.iter().filter(|key| times(key) >= 2)), "{case}");
    if pair.field.class == Class::Json {
        return;
    }

    let early = || column(at).in_query(ID.le(6).select(column(at)));
    let keys: BTreeSet<_> = model.range(..=6).map(|(_, row)| own(row)).collect();
    agrees(early().select(ID), &|key| keys.contains(key)).await;
    let others = early().not().and(column(at).is_not_null());
    agrees(others.select(ID), &|key| !keys.contains(key)).await;
    agrees(column(at).in_query(repeated()).select(ID), &|key| times(key) >= 2).await;
    let Some(sample) = model.values().find(|row| own(row) != Key::Null) else { return };
    let bound = own(sample);
    let value = || Any(sample.values[at].clone());
    let first = || ID.ge(sample.id).select(column(at));
    agrees(column(at).eq(first()).select(ID), &|key| *key == bound).await;
    if !pair.has_order() {
        return;
    }

    agrees(column(at).gt(first()).select(ID), &|key| *key > bound).await;
    let sorted = ids(all().sort(column(at).desc()).select(ID)).await;
    let some = all().sort(column(at).desc()).offset(1).limit(10);
    let listed = db.list_with(some, parent(ID)).await.unwrap();
    let listed = listed.iter().map(|(row, same)| (row.id, own(row), own(same)));
    let expected = sorted.iter().skip(1).take(10).map(|id| (*id, own(&model[id]), own(&model[id])));
    assert_eq!(listed.collect::<Vec<_>>(), expected.collect::<Vec<_>>(), "{case}");
    let by_parent = all().sort(column(at).desc().of_parent(ID));
    assert_eq!(ids(by_parent.select(ID)).await, sorted, "{case}");
    if pair.field.class == Class::Member {
        return;
    }

    let by_children = all().sort(column(at).max().desc().of_children(ID));
    assert_eq!(ids(by_children.select(ID)).await, sorted, "{case}");
    let groups = || all().select(ID);
    agrees(groups().having(column(at).max().gt(value())), &|key| *key > bound).await;
    agrees(groups().having(column(at).min().ne(value())), &|key| *key != bound).await;
    let largest = all().select(column(at).max());
    agrees(column(at).eq(largest).select(ID), &|key| Some(key) == values.last()).await;
}
