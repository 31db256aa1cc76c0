//! The overview page: the state of the cluster, and then the facts of this node.

use super::cluster::Cluster;
use super::html::Html;
use super::status::Status;
use super::{Manage, requests};
use crate::Response;

/// The pause between two refreshes of the page.
const REFRESH_SECONDS: u32 = 5;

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

        let mut html = requests::live("status", REFRESH_SECONDS, &html);
        html.push(&self.links_for_programs());
        requests::page(&self.frame, "./", &html)
    }

    /// Renders the links to the machine-readable resources.
    fn links_for_programs(&self) -> Html {
        let mut paths = vec!["status.json".to_owned(), "prometheus".to_owned()];
        if self.documents.len() == 1 {
            paths.extend(["openapi.json".into(), "openapi.yaml".into()]);
        } else {
            for document in &self.documents {
                paths.extend([document.path("json"), document.path("yaml")]);
            }
        }
        if self.serves_health {
            paths.extend(["health/live".into(), "health/ready".into()]);
        }
        let links = Html::words(paths.iter().map(|path| Html::link(path, &Html::text(path))));
        let content = Html::words([Html::faint("For programs:"), links]);
        Html::element("p", [("class", &"evidence")], &content)
    }
}
