//! Checks a catalog before it is used.

use std::collections::BTreeSet;

use ordalia_generator::unsupported;
use ordalia_node::OptionInfo;

use super::{Catalog, TargetEntry};
use crate::Error;

#[doc(hidden)]
impl Catalog {
    /// Checks that there is a target, that names are unique, and that everything they refer to exists.
    ///
    /// # Errors
    /// Fails at the first problem. The message says what is wrong.
    pub fn check(&self) -> Result<(), Error> {
        let wrong = |why: String| Error::usage(format!("invalid catalog: {why}"));
        if self.infos().next().is_none() {
            return Err(wrong("expected at least one target".to_owned()));
        }
        if let Some(name) = twice(self.infos().map(|info| info.name.as_str())) {
            return Err(wrong(format!("two targets are named {name:?}")));
        }
        if let Some(name) = twice(self.workloads().iter().map(|workload| workload.name.as_str())) {
            return Err(wrong(format!("two workloads are named {name:?}")));
        }
        if let Some(name) = twice(self.checkers().map(|checker| checker.name)) {
            return Err(wrong(format!("two checkers are named {name:?}")));
        }
        if let Some(name) = twice(self.sections().iter().map(|section| section.id)) {
            return Err(wrong(format!("two report sections are named {name:?}")));
        }
        self.targets().iter().try_for_each(|target| self.check_target(target)).map_err(wrong)
    }

    /// Checks that a target supports the workloads and bugs that it lists, and can be randomized for a sweep.
    fn check_target(&self, target: &TargetEntry) -> Result<(), String> {
        let name = target.info.name;
        if target.workloads.is_empty() {
            return Err(format!("target {name:?} has no workload; expected at least one in Node::WORKLOADS"));
        }
        if (target.topology.sizes)().is_empty() {
            return Err(format!("target {name:?} has no cluster size; expected at least one in Node::sizes"));
        }
        let drawn = target.info.options.iter().try_for_each(OptionInfo::check_distribution);
        drawn.map_err(|why| format!("target {name:?}: {why}"))?;
        let has = |bug: &str| target.info.bugs.iter().any(|known| known.name == bug);
        if let Some((bug, _)) = target.shown_by.iter().find(|(bug, _)| !has(bug)) {
            return Err(format!("target {name:?} lists workloads for {bug:?}, which is not one of its bugs"));
        }
        if let Some((bug, _)) = target.shown_under.iter().find(|(bug, _)| !has(bug)) {
            return Err(format!("target {name:?} lists faults for {bug:?}, which is not one of its bugs"));
        }
        let named = target
            .shown_by
            .iter()
            .flat_map(|(_, names)| *names)
            .chain(target.workloads)
            .chain(target.on_request);
        for workload in named {
            let info = self.workloads().iter().find(|info| info.name == *workload);
            let Some(info) = info else {
                return Err(format!("target {name:?} lists the workload {workload:?}, which does not exist"));
            };
            if let Some(request) = unsupported(&info.requires, target.info.supports) {
                return Err(format!(
                    "target {name:?} does not support {request:?}, which {workload} requires"
                ));
            }
        }
        Ok(())
    }
}

/// The first name that occurs twice.
fn twice<'a>(mut names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let mut seen = BTreeSet::new();
    names.find(|name| !seen.insert(*name))
}

#[cfg(test)]
mod tests {

    use std::sync::Arc;

    use ordalia_node::TargetDeclaration;
    use ordalia_runner::target::{SampleRequests, System, Target, TargetError};

    use super::*;

    #[test]
    fn a_duplicate_name_is_found() {
        assert_eq!(twice(["a", "b", "a"].into_iter()), Some("a"));
        assert_eq!(twice(["a", "b"].into_iter()), None);
    }

    #[derive(Debug)]
    struct Kv(TargetDeclaration);

    impl System for Kv {
        fn is_resizable(&self) -> bool {
            true
        }

        fn info(&self) -> &TargetDeclaration {
            &self.0
        }
        fn defaults(&self) -> &ordalia_store::plan::TestPlan {
            unreachable!()
        }
        fn missing(&self) -> Option<String> {
            None
        }
        fn check_size(&self, _: u16) -> Result<(), ordalia_node::ClusterSizeError> {
            Ok(())
        }
        fn target(&self, _: &ordalia_store::plan::TestPlan) -> Result<Box<dyn Target>, TargetError> {
            Err(TargetError::Config(String::new()))
        }
        fn samples(&self) -> SampleRequests {
            SampleRequests::default()
        }
    }

    #[test]
    fn two_targets_with_the_same_name_are_an_error() {
        let kv = Arc::new(Kv(TargetDeclaration { name: "kv".to_owned(), ..TargetDeclaration::default() }));
        let failure = Catalog::default().system(kv.clone()).system(kv).check().unwrap_err();
        assert_eq!(failure.to_string(), "invalid catalog: two targets are named \"kv\"");
        assert!(matches!(failure, Error::Usage(_)));
    }

    #[test]
    fn a_catalog_without_a_target_is_an_error() {
        let why = Catalog::default().check().unwrap_err().to_string();
        assert!(why.contains("expected at least one target"), "{why}");
    }
}
