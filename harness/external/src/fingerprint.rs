//! Fingerprints the system that a target file describes, so that stored results are reused only if it is unchanged.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use ordalia_node::NodeId;
use ordalia_runner::placement::{ProjectSettings, Site, image_id};
use ordalia_runner::target::System;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Fingerprint, Portability, read_text};

use crate::file::{Role, TargetFile};
use crate::sources::{FileKind, SourceSearch, words};
use crate::system::ExternalSystem;
use crate::template::{Values, placeholders, render};

/// Adds a plan's target file, plus the programs and files that it refers to under the plan's options.
pub(crate) fn add(system: &ExternalSystem, plan: &TestPlan, fingerprint: &mut Fingerprint) {
    let Ok(file) = system.source.read(&plan.options) else {
        return fingerprint.mark_unverifiable(&plan.target);
    };
    if TestPlan::is_file(&plan.target) {
        fingerprint.add_file(&plan.target, Path::new(&plan.target), Portability::Portable);
    }
    if file.running.is_some() {
        fingerprint.mark_unverifiable("a system that was already running");
    } else if !plan.hosts.is_empty() {
        fingerprint.mark_unverifiable("a program on another host");
    }

    let renderer = Renderer::new(&file, plan, &system.directory);
    let mut sources = find_sources(&file, &renderer);
    if file.compose.is_some() {
        match system.target(plan).map(|target| target.info().site) {
            Ok(Site::Containers(project)) => add_containers(&project.settings, &mut sources, fingerprint),
            _ => fingerprint.mark_unverifiable(&plan.target),
        }
    }
    let Some(files) = sources.finish() else {
        return fingerprint.mark_unverifiable(&format!("any of the many files of {}", plan.target));
    };

    // The fingerprint is taken before the build runs, so existing binaries may be stale. Skip those that the build
    // command names; their sources are fingerprinted instead.
    let build = file.build.as_ref().map(|command| command.render(&renderer.values).join(" "));
    let build_outputs: Vec<PathBuf> =
        words(build.as_deref().unwrap_or_default()).iter().map(|word| system.directory.join(word)).collect();
    // Name files relative to the target's path as the user gave it, so that CI shards with different checkout
    // directories produce the same names.
    let shown_directory = Path::new(&plan.target).with_file_name(file.directory.clone().unwrap_or_default());
    for (path, kind) in files {
        let portability = match kind {
            FileKind::Binary if build_outputs.iter().any(|output| path.starts_with(output)) => continue,
            FileKind::Binary if build.is_some() => Portability::Local,
            FileKind::Binary | FileKind::Source => Portability::Portable,
            FileKind::Installed => Portability::Local,
        };
        let name = shown_directory.join(path.strip_prefix(&system.directory).unwrap_or(&path));
        fingerprint.add_file(&name.to_string_lossy(), &path, portability);
    }
}

/// Seeds a source search with everything that the target file's commands and settings refer to.
fn find_sources(file: &TargetFile, renderer: &Renderer<'_>) -> SourceSearch {
    let mut roots = vec![renderer.directory.to_owned()];
    let mut outputs = Vec::new();
    for Role { working_directory, data, log, .. } in &file.roles {
        roots.extend(renderer.paths(working_directory.as_deref()));
        outputs.extend(renderer.paths(data.as_deref()));
        outputs.extend(renderer.paths(log.as_deref()));
    }
    let mut sources = SourceSearch::new(roots, outputs);
    for text in &file.references {
        for rendered in renderer.for_all_nodes(text) {
            sources.add_command(&rendered);
            // Also try the whole string as a path, because an element of a command array may contain spaces.
            sources.add_file(&renderer.directory.join(rendered));
        }
    }
    if file.build.is_some() {
        sources.add_directory(renderer.directory);
    }
    sources
}

/// Adds a Compose project: its files, its variable values, and any images that it does not build.
fn add_containers(settings: &ProjectSettings, sources: &mut SourceSearch, fingerprint: &mut Fingerprint) {
    for file in settings.override_file.iter().chain([&settings.file]) {
        sources.add_file(file);
        sources.add_command(&read_text(file).unwrap_or_default());
    }
    let Ok(document) = crate::compose::resolve(settings) else {
        return fingerprint.mark_unverifiable("the Compose project");
    };
    fingerprint.add_value("the Compose project", document.to_string());

    let mut images = BTreeSet::new();
    for service in document["services"].as_object().into_iter().flat_map(|services| services.values()) {
        if service.get("build").is_none() {
            images.extend(service["image"].as_str());
        }
    }
    for image in images {
        let name = format!("the image {image}");
        match image_id(settings.engine, image) {
            Some(id) => fingerprint.add_value(&name, id),
            None => fingerprint.mark_unverifiable(&name),
        }
    }
}

/// Renders a target file's strings using only the placeholders that are known before a run.
struct Renderer<'a> {
    values: Values,
    directory: &'a Path,
}

impl<'a> Renderer<'a> {
    fn new(file: &TargetFile, plan: &TestPlan, directory: &'a Path) -> Self {
        // Render `{directory}` as `.`, because the real path may contain spaces and would be split into words.
        let mut values = Values::from([("directory".to_owned(), ".".to_owned())]);
        for (name, option) in &file.options {
            values.extend(
                plan.options.get(name).or(option.default_value()).map(|value| (name.clone(), value.clone())),
            );
        }
        Self { values, directory }
    }

    /// Returns every per-node expansion of a string such as `conf/{id}.conf`.
    fn for_all_nodes(&self, text: &str) -> BTreeSet<String> {
        // Give other placeholders a dummy value. If they were empty, `{data}/bin` would become `/bin`.
        let mut values = self.values.clone();
        for (name, _) in placeholders(text) {
            values.entry(name.to_owned()).or_insert_with(|| "-/-/-".to_owned());
        }
        let mut forms = BTreeSet::new();
        for node in NodeId::all(TestPlan::MAX_PROCESSES) {
            values.insert("id".to_owned(), node.to_string());
            values.insert("number".to_owned(), node.number().to_string());
            values.insert("index".to_owned(), node.index().to_string());
            if !forms.insert(render(text, &values)) {
                break;
            }
        }
        forms
    }

    /// Returns the existing absolute paths that a setting expands to on any node.
    fn paths(&self, setting: Option<&str>) -> Vec<PathBuf> {
        let forms = setting.map(|text| self.for_all_nodes(text)).unwrap_or_default();
        forms.iter().map(|form| self.directory.join(form)).filter(|path| path.exists()).collect()
    }
}

#[cfg(test)]
mod tests;
