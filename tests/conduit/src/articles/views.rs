use doudou_rt::Result;
use doudou_rt::db::{Filter, Many, children, linked, parent};

use super::svc::{ArticleView, List, One, Page};
use crate::App;
use crate::dao::{article, article_tag, favorite, tag};
use crate::domain::{Article, Favorite, Tag};
use crate::users::{Login, is_followed_by};

pub const TAGS: Many<Article, Tag> = linked(article_tag::ARTICLE_ID, article_tag::TAG_ID);
pub const FAVORITES: Many<Article, Favorite> = children(favorite::ARTICLE_ID);

/// Adds the authors, tags and favorites, with one statement for each relation.
async fn views(app: &App, rows: Vec<Article>, me: Option<Login>) -> Result<Vec<ArticleView>> {
    let relations = (
        parent(article::AUTHOR_ID).with(is_followed_by(me)),
        TAGS.sort(tag::NAME.asc()).select(tag::NAME),
        FAVORITES.count(),
        FAVORITES.filter(favorite::USER_ID.is_in(me.map(|me| me.id))).exists(),
    );
    let rows = app.db.load(rows, relations).await?.into_iter();
    let views = rows.map(|(row, author, tag_list, favorites_count, favorited)| ArticleView {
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
    });
    Ok(views.collect())
}

pub async fn one(app: &App, row: Article, me: Option<Login>) -> Result<One> {
    Ok(One { article: views(app, vec![row], me).await?.remove(0) })
}

pub async fn list(app: &App, all: Filter<Article>, page: Page, me: Option<Login>) -> Result<List> {
    let articles_count = app.db.count(all.clone()).await?;
    let limit = page.limit.unwrap_or(20).min(app.settings.max_page_size);
    let newest = all.sort(article::ID.desc()).offset(page.offset.unwrap_or(0)).limit(limit);
    let mut articles = views(app, app.db.list(newest).await?, me).await?;
    articles.iter_mut().for_each(|article| article.body = None);
    Ok(List { articles, articles_count })
}
