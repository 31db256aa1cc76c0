//! Tenants with names as ids, who share templates.

use doudou_rt::Table;

#[derive(Debug, Table)]
pub struct Site {
    #[dd(pk, tenant, collation = "utf8mb4_bin")]
    pub id: String,
}

#[derive(Debug, Table)]
#[dd(shared)]
pub struct Template {
    #[dd(pk)]
    pub id: i64,
    #[dd(collation = "utf8mb4_bin", references(Site.id, on_delete = "cascade"))]
    pub author: String,
}

#[derive(Debug, Table)]
pub struct Article {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(tenant, collation = "utf8mb4_bin")]
    pub site_id: String,
    #[dd(references(Template.id, on_delete = "cascade"))]
    pub template_id: i64,
    #[dd(fulltext)]
    pub text: String,
}

#[derive(Debug, Table)]
pub struct Rating {
    #[dd(pk, references(Article.id))]
    pub article_id: i64,
    #[dd(tenant, collation = "utf8mb4_bin")]
    pub site_id: String,
}
