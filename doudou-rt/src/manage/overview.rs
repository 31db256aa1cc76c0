//! The overview page: the state of the cluster, and then the facts of this node.

use super::cluster::Cluster;
use super::html::Html;
use super::status::Status;
use super::{Manage, requests};
use crate::Response;

impl Manage {
    pub(super) async fn overview(&self) -> Response {
        let mut html = match &self.watch {
            Some(watch) => Status::read(watch).await.html(),
            None => Html::default(),
        };
        let verdict = self.health.verdict().await;
        html.push(&Html::heading("This node"));
        html.push(&self.node.facts(verdict.state, self.cluster.as_ref().map(Cluster::summary)));
        html.push(&self.health.html(&verdict));
        let mut html = requests::live("status", 5, &html);

        let mut paths = vec!["status.json".to_owned(), "prometheus".to_owned()];
        for document in &self.documents {
            paths.extend(["json", "yaml"].map(|format| match self.documents.len() {
                1 => format!("openapi.{format}"),
                _ => document.path(format),
            }));
        }
        if self.serves_health {
            paths.extend(["health/live".into(), "health/ready".into()]);
        }
        let links = Html::words(paths.iter().map(|path| Html::link(path, &Html::text(path))));
        html.push(&Html::element(
            "p",
            [("class", &"evidence")],
            &Html::words([Html::faint("For programs:"), links]),
        ));
        requests::page(&self.frame, "./", &html)
    }
}
