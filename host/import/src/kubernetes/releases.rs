//! Resources that install a Helm chart of Kafka: Flux's `HelmRelease`, Argo CD's `Application`, and a helmfile.

use std::{path::Path, rc::Rc};

use super::{Resource, resources};
use crate::{
    ExistingCluster, PropertiesError,
    files::Budget,
    helm::{self, HelmRelease},
    yaml::{self, Value},
};

/// The part that names the chart.
fn chart<'a>(it: &Resource<'a>) -> Option<&'a Value> {
    let sources = match it.kind {
        "HelmRelease" => it.spec(&["chart", "spec"]),
        "Application" => it.spec(&["source"]).or(it.spec(&["sources"])),
        // Of k3s, and an entry of kustomize's `helmCharts`.
        "HelmChart" => it.spec(&[]),
        _ => None,
    };
    sources?
        .one_or_more()
        .into_iter()
        .find(|it| it.text_at(&["chart"]).or(it.text_at(&["name"])).is_some_and(helm::is_known_chart))
}

pub(super) fn is_of_kafka(it: &Resource<'_>) -> bool {
    chart(it).is_some()
}

/// The release among the resources. `has_files` tells whether files of values are read, too.
pub(crate) fn find(
    documents: &[Rc<Value>],
    has_files: bool,
    cluster: &mut ExistingCluster,
) -> Result<Option<HelmRelease>, PropertiesError> {
    let all = resources(documents);
    let mut found = all.iter().filter_map(|it| Some((it, chart(it)?)));
    let Some((release, chart)) = found.next() else { return Ok(None) };
    if let Some((second, _)) = found.next() {
        return Err(second.second_cluster(release));
    }
    let mut written = Vec::new();
    for source in release.whole.items_at(&["spec", "valuesFrom"]) {
        let map = all.iter().find(|it| it.kind == "ConfigMap" && Some(it.name) == source.text_at(&["name"]));
        let values = map
            .and_then(|it| it.whole.at(&["data", source.text_at(&["valuesKey"]).unwrap_or("values.yaml")]));
        match values.filter(|_| source.get("targetPath").is_none()) {
            Some(values) => written.push(values),
            None => cluster.note_unread(format!("{}: these values are not read", source.place())),
        }
    }
    written.extend(
        ["values", "valuesContent", "valuesInline"].into_iter().filter_map(|key| release.spec(&[key])),
    );
    written.extend(chart.at(&["helm", "valuesObject"]).or(chart.at(&["helm", "values"])));
    let mut values = vec![chart.with_entries(Vec::new())];
    for it in written.into_iter().flat_map(Value::one_or_more) {
        values.extend(it.embedded()?);
    }
    for parameter in chart.items_at(&["helm", "parameters"]) {
        match parameter
            .text_at(&["name"])
            .filter(|it| !it.contains(['[', '\\']) && it.len() < 200)
            .zip(parameter.get("value"))
        {
            Some((name, value)) => values.push(value.below(&Vec::from_iter(name.split('.')))),
            None => cluster.note_unread(format!("{}: this parameter is not read", parameter.place())),
        }
    }
    if let Some(files) = chart.at(&["helm", "valueFiles"]).or(chart.get("valuesFiles")).filter(|_| !has_files)
    {
        cluster.note_unread(format!("{}: these files of values are not read: name them, too", files.place()));
    }
    let version =
        chart.text_at(&["version"]).or(chart.text_at(&["targetRevision"])).and_then(|it| it.parse().ok());
    Ok(Some(HelmRelease { values, version, parent: None }))
}

/// The releases of Kafka in a helmfile, as resources with the contents of their files of values.
pub(crate) fn of_helmfile(helmfile: &Value, path: &Path) -> Result<Vec<Rc<Value>>, PropertiesError> {
    let (mut all, budget) = (Vec::new(), Budget::default());
    let releases = helmfile.items_at(&["releases"]).iter();
    let (absent, installed): (Vec<_>, Vec<_>) = releases
        .filter(|it| it.text_at(&["chart"]).is_some_and(helm::is_known_chart))
        .partition(|it| it.get("installed").and_then(helm::switch) == Some(false));
    if let ([first, ..], []) = (&absent[..], &installed[..]) {
        return Err(first
            .place()
            .error("this release of Kafka has `installed: false`: expected one that is installed"));
    }
    for release in installed {
        let mut values: Vec<Rc<Value>> = Vec::new();
        for it in release.items_at(&["values"]) {
            let Some(name) = it.text() else {
                values.push(Rc::clone(it));
                continue;
            };
            let text = budget.read(&path.with_file_name(name), &it.place())?;
            let text =
                text.map_err(|error| it.place().error(format!("cannot read these values: {error}")))?;
            values.extend(yaml::lenient_documents(&text, Some(name))?);
        }
        let spec = release
            .with("values", Some(release.with_items(values)))
            .with("helm", release.get("set").map(|it| it.below(&["parameters"])));
        all.push(spec.below(&["spec"]).with("kind", Some(release.with_text("HelmChart"))));
    }
    Ok(all)
}
