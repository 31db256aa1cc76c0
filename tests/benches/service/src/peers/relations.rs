//! The list of articles as the tutorial reads it: whole rows, and a statement for each relation.

use super::{ArticleRow, Text, Time};

pub(super) const ARTICLES: &str = "SELECT id, slug, title, description, body, author_id, \
    created_at, updated_at FROM article ORDER BY id DESC LIMIT 20 OFFSET ?";
pub(super) const AUTHORS: &str =
    "SELECT id, username, email, password_hash, bio, image FROM `user` WHERE id IN (…)";
pub(super) const FAVORITES: &str =
    "SELECT article_id, count(*) FROM favorite WHERE article_id IN (…) GROUP BY article_id";

pub(super) type Article<Id> = (Id, String, String, String, String, Id, Time, Time);
pub(super) type Author<Id> = (Id, String, String, String, Text, Text);

pub(super) fn join<Id: PartialEq>(
    articles: Vec<Article<Id>>,
    authors: &[Author<Id>],
    favorites: &[(Id, i64)],
) -> Vec<ArticleRow<Id>> {
    let joined = |(id, slug, title, description, _, author_id, created, updated)| {
        let (_, name, _, _, bio, image) = authors.iter().find(|it| it.0 == author_id)?;
        let count = favorites.iter().find(|it| it.0 == id).map_or(0, |it| it.1);
        let (name, bio, image) = (name.clone(), bio.clone(), image.clone());
        Some((id, slug, title, description, created, updated, name, bio, image, count))
    };
    articles.into_iter().filter_map(joined).collect()
}
