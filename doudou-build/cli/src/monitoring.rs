//! `doudou monitoring`: alert rules for Prometheus, and a dashboard for Grafana.

use serde_json::{Value, json};

use crate::arguments::Monitoring;
use crate::outcome::{Outcome, Result, failure};
use crate::{files, output};

const ALERTS: &str = include_str!("../templates/monitoring/alerts.yml");

/// A paragraph per panel: its title, its unit, its legend and its query, each on a line.
const PANELS: &str = include_str!("../templates/monitoring/panels.txt");

pub(crate) fn monitoring(Monitoring { folder, force }: &Monitoring) -> Result<Outcome> {
    let dashboard = format!("{:#}\n", dashboard());
    let outputs =
        [(folder.join("alerts.yml"), ALERTS), (folder.join("dashboard.json"), &dashboard)];
    for (path, text) in &outputs {
        let is_same = std::fs::read_to_string(path).is_ok_and(|old| old.lines().eq(text.lines()));
        if path.exists() && !is_same && !force {
            return Err(failure!("{} exists, and differs", path.display())
                .help("name another folder to compare them, or replace it with --force"));
        }
    }
    for (path, text) in &outputs {
        files::write(&files::absolute(path)?, text)?;
        output::line(format_args!("wrote {}", path.display()));
    }
    output::note(
        "add the alerts to Prometheus's `rule_files`, and import the dashboard in Grafana",
    );
    Ok(Outcome::Done)
}

fn dashboard() -> Value {
    let source = json!({ "type": "prometheus", "uid": "${source}" });
    let lines: Vec<&str> = PANELS.lines().filter(|line| !line.is_empty()).collect();
    let (paragraphs, _) = lines.as_chunks::<4>();
    let mut panels = Vec::new();
    for (index, [title, unit, legend, query]) in paragraphs.iter().enumerate() {
        let column = index % 3;
        let row = index / 3;
        panels.push(json!({
            "id": index + 1,
            "type": "timeseries",
            "title": title,
            "datasource": source,
            "gridPos": { "x": column * 8, "y": row * 8, "w": 8, "h": 8 },
            "fieldConfig": { "defaults": { "unit": unit, "min": 0 }, "overrides": [] },
            "targets": [{ "refId": "A", "expr": query, "legendFormat": legend }],
        }));
    }
    json!({
        "uid": "doudou",
        "title": "doudou services",
        "schemaVersion": 39,
        "refresh": "30s",
        "graphTooltip": 1,
        "time": { "from": "now-1h", "to": "now" },
        "templating": { "list": [
            { "name": "source", "type": "datasource", "query": "prometheus" },
            {
                "name": "job", "type": "query", "datasource": source, "refresh": 2,
                "query": "label_values(go_doudou_app_info, job)",
                "multi": true, "includeAll": true, "current": { "text": "All", "value": "$__all" },
            },
        ] },
        "panels": panels,
    })
}
