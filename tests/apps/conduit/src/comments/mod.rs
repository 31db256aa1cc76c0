pub mod svc;

use doudou_rt::{Context, Result, db::parent};
use svc::*;

use crate::dao::{article, comment};
use crate::domain::{Comment, User};
use crate::users::{Login, is_followed_by};
use crate::{App, errors::refuse};

doudou_rt::include_service!(pub mod api, "comments/svc");

impl Comments for App {
    async fn get_comments(&self, me: Context<Option<Login>>, slug: String) -> Result<Thread> {
        let article = self.db.one(article::SLUG.eq(slug)).await?;
        let author = parent(comment::AUTHOR_ID).with(is_followed_by(*me.principal()));
        let rows = self.db.list_with(comment::ARTICLE_ID.eq(article.id), author).await?;
        Ok(Thread { comments: rows.into_iter().map(view).collect() })
    }

    async fn comment(&self, me: Context<Login>, slug: String, body: OfComment) -> Result<Posted> {
        let article_id = self.db.one(article::SLUG.eq(slug)).await?.id;
        let author_id = me.principal().id;
        let body = body.comment.body;
        let row = self.db.insert(comment::New { article_id, author_id, body }).await?;
        let author = parent(comment::AUTHOR_ID).with(is_followed_by(Some(*me.principal())));
        Ok(Posted { comment: view(self.db.load_one(row, author).await?) })
    }

    async fn remove_comment(&self, me: Context<Login>, slug: String, id: u64) -> Result<()> {
        let article = self.db.one(article::SLUG.eq(slug)).await?;
        let row = self.db.one(comment::ID.eq(id).and(comment::ARTICLE_ID.eq(article.id))).await?;
        if row.author_id != me.principal().id {
            return Err(refuse(403, "comment", "forbidden"));
        }
        Ok(self.db.delete::<Comment>(id).await?)
    }
}

fn view((Comment { id, body, created_at, .. }, author): (Comment, (User, bool))) -> CommentView {
    CommentView { id, body, created_at, updated_at: created_at, author: author.into() }
}
