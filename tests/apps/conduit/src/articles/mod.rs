pub mod svc;
mod views;

use doudou_rt::{Context, Result, db::Db};
use svc::*;
use views::{FAVORITES, TAGS, list, one};

use crate::dao::{article, article_tag, favorite, follow, tag, user};
use crate::users::{FOLLOWERS, Login};
use crate::{App, domain::Article, errors::refuse};

doudou_rt::include_service!(pub mod api, "articles/svc");

impl Articles for App {
    async fn search(&self, me: Context<Option<Login>>, by: Search, page: Page) -> Result<List> {
        let filter = TAGS
            .any(tag::NAME.eq_some(by.tag))
            .and(article::AUTHOR_ID.has(user::USERNAME.eq_some(by.author)))
            .and(FAVORITES.any(favorite::USER_ID.has(user::USERNAME.eq_some(by.favorited))));
        list(self, filter, page, *me.principal()).await
    }

    async fn get_feed(&self, me: Context<Login>, page: Page) -> Result<List> {
        let followed = FOLLOWERS.any(follow::FOLLOWER_ID.eq(me.principal().id));
        list(self, article::AUTHOR_ID.has(followed).into(), page, Some(*me.principal())).await
    }

    async fn read(&self, me: Context<Option<Login>>, slug: String) -> Result<One> {
        one(self, self.db.one(article::SLUG.eq(slug)).await?, *me.principal()).await
    }

    async fn publish(&self, me: Context<Login>, body: OfArticle<Draft>) -> Result<One> {
        let Draft { title, description, body, tag_list } = body.article;
        let slug = slug_of(&title)?;
        let author_id = me.principal().id;
        let new = article::New { slug, title, description, body, author_id };
        let row =
            self.db.transaction(async |db| tagged(&db, db.insert(new).await?, tag_list).await);
        one(self, row.await?, Some(*me.principal())).await
    }

    async fn edit(&self, me: Context<Login>, slug: String, body: OfArticle<Edit>) -> Result<One> {
        let old = own_article(&self.db, slug, me.principal()).await?;
        let Edit { title, description, body, tag_list } = body.article;
        let slug = title.as_deref().filter(|title| *title != old.title).map(slug_of);
        let changes = [
            article::SLUG.set_some(slug.transpose()?),
            article::TITLE.set_some(title),
            article::DESCRIPTION.set_some(description),
            article::BODY.set_some(body),
        ];
        let row = self.db.transaction(async |db| {
            let row = db.patch(old.id, changes).await?;
            if let Some(names) = tag_list { tagged(&db, row, names).await } else { Ok(row) }
        });
        one(self, row.await?, Some(*me.principal())).await
    }

    async fn remove(&self, me: Context<Login>, slug: String) -> Result<()> {
        let row = own_article(&self.db, slug, me.principal()).await?;
        Ok(self.db.delete::<Article>(row.id).await?)
    }

    async fn favorite(&self, me: Context<Login>, slug: String) -> Result<One> {
        let row = self.db.one(article::SLUG.eq(slug)).await?;
        let user_id = me.principal().id;
        self.db.insert_or_ignore(favorite::New { article_id: row.id, user_id }).await?;
        one(self, row, Some(*me.principal())).await
    }

    async fn unfavorite(&self, me: Context<Login>, slug: String) -> Result<One> {
        let row = self.db.one(article::SLUG.eq(slug)).await?;
        let mine = favorite::USER_ID.eq(me.principal().id);
        self.db.delete_where(mine.and(favorite::ARTICLE_ID.eq(row.id))).await?;
        one(self, row, Some(*me.principal())).await
    }

    async fn get_tags(&self) -> Result<Tags> {
        Ok(Tags { tags: self.db.list(tag::all().select(tag::NAME)).await? })
    }
}

async fn own_article(db: &Db, slug: String, me: &Login) -> Result<Article> {
    let row = db.one(article::SLUG.eq(slug)).await?;
    if row.author_id == me.id { Ok(row) } else { Err(refuse(403, "article", "forbidden")) }
}

/// Replaces the tags of an article, and creates those that are new.
async fn tagged(db: &Db, row: Article, names: Vec<String>) -> Result<Article> {
    let tags = names.into_iter().map(|name| tag::New { name });
    let ids = db.upsert_many(tags, tag::unique::NAME_IDX).await?.into_iter().map(|tag| tag.id);
    db.set_links(article_tag::ARTICLE_ID, row.id, article_tag::TAG_ID, ids).await?;
    Ok(row)
}

/// Returns the words of the title, with a random end because titles may repeat.
fn slug_of(title: &str) -> Result<String> {
    let words = title.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    let slug = words.collect::<Vec<_>>().join("-").to_lowercase();
    Ok(format!("{slug}-{:08x}", getrandom::u32()?))
}
