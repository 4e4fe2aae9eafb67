//! Which chart of Kafka an installation has switched on, and where its values are. Helm: `pkg/chart/v2/util/dependencies.go`.

use std::{path::Path, rc::Rc};

use super::{ChartVersion, at, is_of_chart};
use crate::{
    ExistingCluster, Place, PropertiesError,
    files::with_line_feeds,
    shown, text_of,
    yaml::{self, Value},
};

/// Where a parent chart has the values of Kafka, unless it uses an alias.
pub(super) const USUAL_PATHS: [&str; 3] = ["cp-kafka", "kafka", "cp-helm-charts.cp-kafka"];

/// Whether Trial reads the values of a chart with this name or path.
pub(crate) fn is_known_chart(name: &str) -> bool {
    ["kafka", "cp-kafka", "cp-helm-charts"].contains(&name.rsplit('/').next().unwrap_or(name))
}

/// A boolean of YAML 1.1, which Helm reads.
pub(crate) fn switch(value: &Value) -> Option<bool> {
    match &*value.text()?.trim().to_ascii_lowercase() {
        "true" | "yes" | "on" | "y" => Some(true),
        "false" | "no" | "off" | "n" => Some(false),
        _ => None,
    }
}

/// A chart of Kafka within another chart.
#[derive(Clone, Default)]
struct Subchart {
    /// The keys that lead to its values, with dots between them.
    path: String,
    is_cp_kafka: bool,
    version: Option<ChartVersion>,
    /// The paths of its `condition`. The first that has a boolean decides.
    conditions: Vec<String>,
    /// Without such a boolean, it is off if one of these tags is false and none is true.
    tags: Vec<String>,
    /// Where `Chart.yaml` names it.
    place: Place,
}

impl Subchart {
    /// An entry of `dependencies`. `locked` is the same entry of the lock file.
    fn of(entry: &Value, locked: Option<&Value>) -> Subchart {
        let name = entry.text_at(&["name"]).unwrap_or_default();
        let key = entry.text_at(&["alias"]).unwrap_or(name);
        let conditions = entry.text_at(&["condition"]).into_iter().flat_map(|it| it.split(','));
        Subchart {
            path: if name == "cp-helm-charts" { format!("{key}.cp-kafka") } else { key.into() },
            is_cp_kafka: name.starts_with("cp-"),
            version: locked.unwrap_or(entry).text_at(&["version"]).and_then(|it| it.parse().ok()),
            conditions: conditions.map(str::to_owned).collect(),
            tags: entry.items_at(&["tags"]).iter().filter_map(|it| it.text()).map(str::to_owned).collect(),
            place: entry.place(),
        }
    }

    /// Without a `Chart.yaml`, the usual condition is assumed.
    fn assumed(path: &str) -> Subchart {
        let conditions = vec![format!("{}.enabled", path.split('.').next().unwrap_or(path))];
        Subchart {
            path: path.into(),
            is_cp_kafka: path.ends_with("cp-kafka"),
            conditions,
            ..Subchart::default()
        }
    }

    /// The value that switches it off. A later one of the `documents` wins.
    fn switched_off(&self, documents: &[&Value]) -> Option<Place> {
        let find = |keys: Vec<&str>| {
            let value = documents.iter().rev().find_map(|it| it.at(&keys))?;
            Some((switch(value)?, value.place()))
        };
        let tags = Vec::from_iter(self.tags.iter().filter_map(|tag| find(vec!["tags", tag.as_str()])));
        let condition = self.conditions.iter().find_map(|it| find(it.split('.').collect()));
        let own = condition.or(tags.into_iter().max_by_key(|(is_on, _)| *is_on));
        // `cp-helm-charts` has a condition for `cp-kafka`, too.
        let inner =
            find(self.path.split('.').chain(["enabled"]).collect()).filter(|_| self.path.contains('.'));
        own.into_iter().chain(inner).find(|(is_on, _)| !is_on).map(|(_, place)| place)
    }
}

/// The `Chart.yaml` beside a file of values.
pub(crate) struct ParentChart {
    subcharts: Vec<Subchart>,
    /// Its version, if it is itself a copy of a chart of Kafka.
    version: Option<ChartVersion>,
    /// Its `values.yaml`, which Helm always reads.
    defaults: Option<Rc<Value>>,
}

impl ParentChart {
    /// `None` if there is none that is about Kafka. Fails for a chart with templates of its own.
    pub(crate) fn beside(values: &Path, label: Option<&str>) -> Result<Option<ParentChart>, PropertiesError> {
        let text = |name: &str| {
            let file = Some(values.with_file_name(name)).filter(|it| values.is_file() && it.is_file())?;
            text_of(&file).ok().map(|it| with_line_feeds(&it))
        };
        let document = |name: &str| yaml::lenient_documents(&text(name)?, Some(name)).ok()?.pop();
        let Some(chart) = document("Chart.yaml") else { return Ok(None) };
        let is_known = |it: &Value| it.text_at(&["name"]).is_some_and(is_known_chart);
        let dependencies = |names: [&str; 2]| -> Vec<Rc<Value>> {
            let lists = names.into_iter().filter_map(document);
            lists.flat_map(|it| it.items_at(&["dependencies"]).to_vec()).filter(|it| is_known(it)).collect()
        };
        let mut locked = dependencies(["Chart.lock", "requirements.lock"]);
        let mut subcharts = Vec::new();
        for entry in dependencies(["Chart.yaml", "requirements.yaml"]) {
            let nth = locked.iter().position(|it| it.text_at(&["name"]) == entry.text_at(&["name"]));
            subcharts.push(Subchart::of(&entry, nth.map(|nth| locked.remove(nth)).as_deref()));
        }
        let is_copy = is_known(&chart)
            && text("Chart.yaml")
                .is_some_and(|text| ["bitnami", "onfluent"].iter().any(|it| text.contains(it)));
        if !subcharts.is_empty() || is_copy {
            let version = chart.text_at(&["version"]).filter(|_| is_copy).and_then(|it| it.parse().ok());
            return Ok(Some(ParentChart { subcharts, version, defaults: document("values.yaml") }));
        }
        if values.ends_with("values.yaml") && values.with_file_name("templates").is_dir() {
            let name = shown(chart.text_at(&["name"]).unwrap_or_default());
            let why = format!(
                "the chart `{name}` has templates of its own: expected the output of `helm template`"
            );
            return Err(Place::new(label, 1).error(why));
        }
        Ok(None)
    }

    /// Whether the document has values of one of its charts of Kafka.
    pub(super) fn has_values_in(&self, document: &Value) -> bool {
        self.subcharts.iter().filter_map(|it| at(document, &it.path)).any(|it| is_of_chart(it, true))
    }
}

/// An installation of a chart.
#[derive(Default)]
pub(crate) struct HelmRelease {
    /// Its documents of values. A later one wins.
    pub(crate) values: Vec<Rc<Value>>,
    /// The version of Kafka's chart, if the user or a resource names it.
    pub(crate) version: Option<ChartVersion>,
    pub(crate) parent: Option<ParentChart>,
}

/// The chart of Kafka that runs.
pub(super) struct InstalledChart<'a> {
    /// Its values in each document.
    pub(super) files: Vec<&'a Value>,
    /// The values of the chart that includes it.
    pub(super) outer: Vec<&'a Value>,
    pub(super) version: Option<ChartVersion>,
    pub(super) is_cp_kafka: bool,
}

impl HelmRelease {
    /// Adds the values of a file.
    pub(crate) fn add(&mut self, values: &Rc<Value>, path: &Path) {
        self.values.push(Rc::clone(values));
        if self.parent.is_none() {
            self.parent = ParentChart::beside(path, None).unwrap_or_default();
        }
    }

    /// The subcharts that `Chart.yaml` names.
    fn declared(&self) -> &[Subchart] {
        self.parent.as_ref().map_or(&[], |it| &it.subcharts)
    }

    /// The charts of Kafka that the values may be for. Empty if they are the values of such a chart itself.
    fn subcharts(&self) -> Vec<Subchart> {
        let has_key = |it: &Subchart| {
            let key = it.path.split('.').next().unwrap_or_default();
            self.values.iter().any(|values| values.get(key).is_some())
        };
        if self.declared().iter().any(has_key) {
            return self.declared().to_vec();
        }
        let is_direct = self.values.iter().any(|it| is_of_chart(it, false));
        let has_values = |path: &&str| {
            self.values.iter().filter_map(|it| at(it, path)).any(|it| !is_direct || is_of_chart(it, true))
        };
        USUAL_PATHS.into_iter().filter(has_values).map(Subchart::assumed).collect()
    }

    fn switch_of(&self, subchart: &Subchart) -> Option<Place> {
        let defaults = self.parent.iter().flat_map(|it| &it.defaults);
        let documents = Vec::from_iter(defaults.chain(&self.values).map(|it| &**it));
        subchart.switched_off(&documents)
    }

    /// If all its charts of Kafka are switched off: the value that does so for the last one.
    pub(crate) fn switched_off(&self) -> Option<Place> {
        self.subcharts().iter().map(|it| self.switch_of(it)).collect::<Option<Vec<_>>>()?.pop()
    }

    /// The chart that is switched on.
    pub(super) fn installed(
        &self,
        cluster: &mut ExistingCluster,
    ) -> Result<InstalledChart<'_>, PropertiesError> {
        let documents = || self.values.iter().map(|it| &**it);
        let (mut on, off): (Vec<_>, Vec<_>) =
            self.subcharts().into_iter().partition(|it| self.switch_of(it).is_none());
        cluster.note_all("charts that are switched off, and left out", off.iter().map(|it| &it.path));
        let is_declared = |it: &Subchart| self.declared().iter().any(|declared| declared.path == it.path);
        // A key alone is no chart: `kafka` may have the addresses for an application.
        on.sort_by_key(|it| {
            !documents().filter_map(|values| at(values, &it.path)).any(|it| is_of_chart(it, true))
        });
        let Some(chosen) = on.first() else {
            let only = if let [only] = self.declared() { only.version } else { None };
            let version = self.version.or(only).or(self.parent.as_ref().and_then(|it| it.version));
            return Ok(InstalledChart {
                files: documents().collect(),
                outer: documents().collect(),
                version,
                is_cp_kafka: false,
            });
        };
        if let Some(second) = on.get(1).filter(|it| is_declared(it)) {
            let (one, other) = (shown(&chosen.path), shown(&second.path));
            let why = format!("both `{one}` and `{other}` are switched on: expected a single chart of Kafka");
            return Err(second.place.error(why));
        }
        // Values of a resource, or of `--chart-version`, may stand beside those of a parent chart.
        let is_direct =
            |it: &&Value| !is_declared(chosen) && USUAL_PATHS.iter().all(|path| at(it, path).is_none());
        let files =
            documents().filter_map(|it| at(it, &chosen.path).or(Some(it).filter(is_direct))).collect();
        let outer = match chosen.path.rsplit_once('.') {
            Some((outer, _)) => documents().filter_map(|it| at(it, outer)).collect(),
            None => documents().collect(),
        };
        Ok(InstalledChart {
            files,
            outer,
            version: self.version.or(chosen.version),
            is_cp_kafka: chosen.is_cp_kafka,
        })
    }
}
