use doudou_rt::Result;
use doudou_rt::db::{Filter, Load, Many, children, linked, parent};

use super::svc::{ArticleView, List, One, Page};
use crate::App;
use crate::dao::{article, article_tag, favorite, tag};
use crate::domain::{Article, Favorite, Tag, User};
use crate::users::{Login, is_followed_by};

pub const TAGS: Many<Article, Tag> = linked(article_tag::ARTICLE_ID, article_tag::TAG_ID);
pub const FAVORITES: Many<Article, Favorite> = children(favorite::ARTICLE_ID);

/// An article with the value of each of its `relations`.
type Row = (Article, (User, bool), Vec<String>, u64, bool);

fn relations(me: Option<Login>) -> impl Load<Table = Article, Row = Row> {
    (
        parent(article::AUTHOR_ID).with(is_followed_by(me)),
        TAGS.sort(tag::NAME.asc()).select(tag::NAME),
        FAVORITES.count(),
        FAVORITES.filter(favorite::USER_ID.is_in(me.map(|me| me.id))).exists(),
    )
}

fn view((row, author, tag_list, favorites_count, favorited): Row) -> ArticleView {
    ArticleView {
        slug: row.slug,
        title: row.title,
        description: row.description,
        body: Some(row.body),
        created_at: row.created_at,
        updated_at: row.updated_at,
        author: author.into(),
        tag_list,
        favorites_count,
        favorited,
    }
}

pub async fn one(app: &App, row: Article, me: Option<Login>) -> Result<One> {
    Ok(One { article: view(app.db.load_one(row, relations(me)).await?) })
}

pub async fn list(app: &App, all: Filter<Article>, page: Page, me: Option<Login>) -> Result<List> {
    let articles_count = app.db.count(all.clone()).await?;
    let limit = page.limit.unwrap_or(20).min(app.settings.max_page_size);
    let newest = all.sort(article::ID.desc()).offset(page.offset.unwrap_or(0)).limit(limit);
    let rows = app.db.list_with(newest, relations(me)).await?.into_iter();
    let articles = rows.map(|row| ArticleView { body: None, ..view(row) }).collect();
    Ok(List { articles, articles_count })
}
