use doudou_rt::Result;
use doudou_rt::db::{Filter, Many, Query, children, linked, parent};

use super::svc::{ArticleView, List, One, Page};
use crate::dao::article::{self, AUTHOR_ID, CREATED_AT, DESCRIPTION, SLUG, TITLE, UPDATED_AT};
use crate::dao::{article_tag, favorite, follow, tag, user};
use crate::domain::{Article, Favorite, Tag};
use crate::users::{FOLLOWERS, Login, svc::Profile};
use crate::{App, errors::refuse};

pub const TAGS: Many<Article, Tag> = linked(article_tag::ARTICLE_ID, article_tag::TAG_ID);
pub const FAVORITES: Many<Article, Favorite> = children(favorite::ARTICLE_ID);

/// Reads articles without their bodies.
async fn views(app: &App, query: Query<Article>, me: Option<Login>) -> Result<Vec<ArticleView>> {
    let me = me.map(|me| me.id);
    let columns = (SLUG, TITLE, DESCRIPTION, CREATED_AT, UPDATED_AT);
    let relations = (
        parent(AUTHOR_ID).select((user::USERNAME, user::BIO, user::IMAGE)),
        parent(AUTHOR_ID).filter(FOLLOWERS.any(follow::FOLLOWER_ID.is_in(me))).select(user::ID),
        TAGS.sort(tag::NAME.asc()).select(tag::NAME),
        FAVORITES.count(),
        FAVORITES.filter(favorite::USER_ID.is_in(me)).exists(),
    );
    let rows = app.db.select_with(query, columns, relations).await?;
    let mut views = Vec::new();
    for (row, (username, bio, image), followed, tag_list, favorites_count, favorited) in rows {
        let (slug, title, description, created_at, updated_at) = row;
        views.push(ArticleView {
            slug,
            title,
            description,
            body: None,
            created_at,
            updated_at,
            author: Profile { username, bio, image, following: followed.is_some() },
            tag_list,
            favorites_count,
            favorited,
        });
    }
    Ok(views)
}

pub async fn one(app: &App, row: Article, me: Option<Login>) -> Result<One> {
    let view = views(app, article::ID.eq(row.id).limit(1), me).await?.pop();
    let view = view.ok_or_else(|| refuse(404, "article", "not found"))?;
    Ok(One { article: ArticleView { body: Some(row.body), ..view } })
}

pub async fn list(app: &App, all: Filter<Article>, page: Page, me: Option<Login>) -> Result<List> {
    let articles_count = app.db.count(all.clone()).await?;
    let limit = page.limit.unwrap_or(20).min(app.settings.max_page_size);
    let newest = all.sort(article::ID.desc()).offset(page.offset.unwrap_or(0)).limit(limit);
    Ok(List { articles: views(app, newest, me).await?, articles_count })
}
