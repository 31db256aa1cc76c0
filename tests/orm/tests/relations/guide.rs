use doudou_db::{self as db, Db, Many, children, count, linked, parent};

use super::dao::{article, article_tag, author, favorite, tag};
use super::domain::{Article, Author, Favorite, Tag};

const TAGS: Many<Article, Tag> = linked(article_tag::ARTICLE_ID, article_tag::TAG_ID);
const FAVORITES: Many<Article, Favorite> = children(favorite::ARTICLE_ID);
const ARTICLES: Many<Author, Article> = children(article::AUTHOR_ID);

pub(crate) async fn list(
    db: &Db,
    tag: Option<&str>,
    reader: Option<i64>,
) -> db::Result<Vec<String>> {
    let newest = TAGS.any(tag::NAME.eq_some(tag)).sort(article::ID.desc());
    let relations = (
        parent(article::AUTHOR_ID.or_none()).with(ARTICLES.count()),
        TAGS.sort(tag::NAME.asc()).select(tag::NAME),
        FAVORITES.count(),
        FAVORITES.filter(favorite::READER_ID.is_in(reader)).exists(),
    );
    let rows = db.list_with(newest.limit(200), relations).await?;
    let mut lines = Vec::new();
    for (article, author, tags, likes, liked) in rows {
        let title = article.title;
        let (name, written) = match &author {
            Some((author, written)) => (&*author.name, *written),
            None => ("a former author", 0),
        };
        lines
            .push(format!("{title} by {name} ({written}) {tags:?}, likes: {likes}, mine: {liked}"));
    }
    Ok(lines)
}

pub(crate) async fn set_tags(db: &Db, id: i64, names: &[&str]) -> db::Result<()> {
    let rows = names.iter().map(|&name| tag::New { name: name.into() });
    let tags = db.upsert_many(rows, tag::unique::NAME_IDX).await?;
    db.set_links(article_tag::ARTICLE_ID, id, article_tag::TAG_ID, tags.iter().map(|tag| tag.id))
        .await
}

pub(crate) async fn reports(db: &Db) -> db::Result<()> {
    let untagged = TAGS.any(tag::all()).not();
    assert_eq!(db.list(untagged.select(article::TITLE)).await?, ["Compilers"]);

    let most_liked = count().desc().of_children(favorite::ARTICLE_ID);
    let by_author = author::NAME.desc().of_parent(article::AUTHOR_ID);
    let titles = article::all().sort([most_liked, by_author]).select(article::TITLE);
    assert_eq!(db.list(titles).await?, ["Engines", "Compilers", "Notes"]);

    let busy = article::all().select(article::AUTHOR_ID).having(count().ge(2));
    assert_eq!(db.list(author::ID.in_query(busy).select(author::NAME)).await?, ["Ada"]);

    let latest = ARTICLES.sort(article::ID.desc()).limit(1).select(article::TITLE);
    assert_eq!(db.list_with(author::all(), latest).await?[0].1, ["Engines"]);

    let query =
        favorite::all().with_deleted().join(favorite::ARTICLE_ID).then_join(article::AUTHOR_ID);
    let rows: Vec<(Favorite, Article, Author, Author)> =
        db.list(query.and_join(favorite::READER_ID)).await?;
    assert_eq!((&*rows[0].2.name, &*rows[0].3.name), ("Ada", "Grace"));
    Ok(())
}
