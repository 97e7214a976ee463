//! Tests for rewriting a Compose file.

use super::*;

fn settings(nodes: &[&str]) -> ProjectSettings {
    let nodes = nodes.iter().map(|name| NodeService { service: (*name).to_owned(), port: Some(1) }).collect();
    ProjectSettings { file: "/app/compose.yaml".into(), nodes, ..ProjectSettings::default() }
}

fn project(document: &Value) -> Result<Project, TargetError> {
    Project::new(settings(&["db"]), document)
}

fn aliases_of(project: &Project, service: &str) -> Vec<String> {
    project.services[service].attachment.clone().unwrap().aliases.into_iter().collect()
}

#[test]
fn project_is_isolated_from_the_users_containers() {
    let db =
        json!({"container_name": "mine", "ports": ["1:1"], "restart": "always", "volumes": ["data:/data"]});
    let services = json!({"db": db, "tool": {"profiles": ["a"]}});
    let project =
        project(&json!({"name": "app", "services": services, "volumes": {"data": {"name": "mine"}}}))
            .unwrap();
    let db = json!({"container_name": project.container("db"), "restart": "no", "volumes": ["data:/data"], "networks": ["default"]});
    assert_eq!(project.document["services"], json!({ "db": db }));
    assert_eq!(project.document["volumes"], json!({"data": {}}));
    assert_eq!(project.document.get("name"), None);
    assert_eq!(aliases_of(&project, "db"), ["db", "mine"]);
}

#[test]
fn writable_bind_mount_is_copied_and_is_not_a_hazard() {
    let project = project(&json!({"services": {"db": {"volumes": ["./data:/data"]}}})).unwrap();
    assert_eq!(project.copies.originals, [Path::new("/app/data")]);
    assert!(project.hazards.is_empty(), "{:?}", project.hazards);
    assert!(!project.document.to_string().contains("./data"));
}

#[test]
fn built_image_does_not_overwrite_the_users_tag() {
    let services = json!({"db": {"build": ".", "image": "app:prod"}, "web": {"image": "app:prod"}});
    let project = project(&json!({ "services": services })).unwrap();
    let services = &project.document["services"];
    assert_ne!(services["db"]["image"], "app:prod");
    assert_eq!(services["web"]["image"], services["db"]["image"]);
}

#[test]
fn fixed_addresses_are_kept() {
    let services =
        json!({"db": {"networks": {"n": {"ipv4_address": "172.20.0.6"}}}, "web": {"networks": ["other"]}});
    let networks = json!({"n": {"ipam": {"config": [{"subnet": "172.20.0.0/29"}]}}});
    let found = project(&json!({"services": services, "networks": networks})).unwrap();
    assert_eq!(
        ["db", "web"].map(|name| found.address(name).unwrap().to_string()),
        ["172.20.0.6", "172.20.0.5"]
    );
    assert!(project(&json!({ "services": services })).unwrap_err().to_string().contains("`subnet`"));
}

#[test]
fn mounts_with_preexisting_data_are_detected() {
    let keeps = |mount: &str| {
        let volumes = json!({"own": null, "shared": {"external": true}});
        project(&json!({"services": {"db": {"volumes": [mount]}}, "volumes": volumes})).unwrap().keeps_data
    };
    let mounts = ["./data:/data", "shared:/data", "own:/data", "/data", "./conf:/conf:ro"];
    assert_eq!(mounts.map(keeps), [true, true, false, false, false]);
}

#[test]
fn invalid_node_services_are_rejected() {
    for (services, expected) in [
        (json!({"bd": {}}), "service"),
        (json!({"db": {"network_mode": "host"}}), "network_mode"),
        (json!({"db": {"deploy": {"replicas": 2}}}), "list them as nodes: db-1, db-2"),
        (json!({"db": {"scale": -1}}), "0 to 99"),
        (json!({"db": 3}), "a mapping"),
        (json!({"db": {"extends": {"file": "base.yaml"}}}), "other files"),
        (json!({"db": {"ports": ["127.0.0.1:1:80/tcp"]}}), "container port, 80,"),
    ] {
        assert!(
            project(&json!({ "services": services })).unwrap_err().to_string().contains(expected),
            "{services}"
        );
    }
}

#[test]
fn replicas_share_their_service_name_as_an_alias() {
    let services =
        json!({"db": {"deploy": {"replicas": "2"}}, "web": {"depends_on": ["db"]}, "off": {"scale": 0}});
    let project = Project::new(settings(&["db-1", "db-2"]), &json!({ "services": services })).unwrap();
    assert_eq!(Vec::from_iter(project.services.keys()), ["db-1", "db-2", "web"]);
    assert_eq!(aliases_of(&project, "db-2"), ["db", "db-2"]);
    assert_eq!(Vec::from_iter(project.services["web"].dependencies.keys()), ["db-1", "db-2"]);
}

#[test]
fn nodes_do_not_share_an_external_network() {
    let services = json!({"db": {"scale": 2}, "web": {}});
    let document = json!({"services": services, "networks": {"default": {"external": true, "name": "mine"}}});
    let project = Project::new(settings(&["db-1", "db-2"]), &document).unwrap();
    assert_eq!(project.document["services"]["db-1"]["networks"], json!(["default"]));
    assert_eq!(project.document["services"]["web"]["networks"], json!(["default", "external-default"]));
    assert_eq!(project.document["networks"]["external-default"]["name"], "mine");
}

#[test]
fn the_network_is_internal_unless_outbound_access_is_allowed_and_used() {
    let networks = json!({"sealed": {"internal": "true"}, "open": null});
    let with_web = |web: Value| {
        let services = json!({"db": {"networks": ["sealed"]}, "web": web});
        let settings = ProjectSettings { allows_outbound: true, ..settings(&["db"]) };
        let project = Project::new(settings, &json!({"services": services, "networks": networks})).unwrap();
        (project.is_internal, project.hazards.len())
    };
    assert_eq!(with_web(json!({"extends": "db"})), (true, 0));
    assert_eq!(with_web(json!({"network_mode": "service:db"})), (true, 0));
    assert_eq!(with_web(json!({"networks": ["sealed", "open"]})), (false, 1));
    assert_eq!(with_web(json!({})), (false, 1));
    assert!(project(&json!({"services": {"db": {}}})).unwrap().is_internal);
}

/// Plans a project with the node `db`, in a directory that contains one file.
fn project_beside((name, text): (&str, &str), services: &Value) -> Result<Project, TargetError> {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join(name), text).unwrap();
    let settings = ProjectSettings { file: directory.path().join("compose.yaml"), ..settings(&["db"]) };
    Project::new(settings, &json!({ "services": services }))
}

#[test]
fn host_reference_is_found_in_every_source_of_variables() {
    let hazards = |file, db: Value| project_beside(file, &json!({ "db": db })).unwrap().hazards.len();
    let text = "ORDALIA_UPSTREAM=host.docker.internal:5432";
    assert_eq!(hazards(("db.env", text), json!({"env_file": "db.env"})), 1);
    assert_eq!(hazards((".env", text), json!({"environment": ["ORDALIA_UPSTREAM"]})), 1);
    assert_eq!(hazards((".env", text), json!({})), 0);
    assert_eq!(hazards(("db.env", &format!("# {text}")), json!({"env_file": "db.env"})), 0);
}

#[test]
fn profiles_select_services_as_in_compose() {
    let mut services = json!({
        "db": {"profiles": ["cluster"], "depends_on": {"schema": {}, "metrics": {"required": false}}},
        "schema": {"profiles": ["cluster"]},
        "always": {"profiles": []},
        "metrics": {"profiles": ["metrics"]},
        "wipe": {"profiles": ["tools"]},
    });
    let started = |env, services: &Value| {
        project_beside((".env", env), services).map(|project| Vec::from_iter(project.services.into_keys()))
    };
    assert_eq!(started("", &services).unwrap(), ["always", "db", "schema"]);
    assert_eq!(
        started("COMPOSE_PROFILES=a,metrics", &services).unwrap(),
        ["always", "db", "metrics", "schema"]
    );
    services["db"]["depends_on"] = json!(["wipe"]);
    assert!(started("", &services).unwrap_err().to_string().contains("add tools to COMPOSE_PROFILES"));
}

/// Returns a Compose file with the node `db` and one service of each other kind.
fn with_jobs() -> Value {
    json!({"services": {
        "db": {"depends_on": {"format": {"condition": "service_completed_successfully"}, "registry": {}}},
        "format": {},
        "registry": {"command": "serve --for db"},
        "schema": {"depends_on": ["db"]},
        "seed": {"command": ["client", "--host=db:1"]},
        "web": {"depends_on": ["db"], "ports": ["80:80"]},
        "worker": {"depends_on": ["db"], "restart": "always"},
    }})
}

fn with_role(project: &Project, role: Role) -> Vec<&str> {
    project
        .services
        .iter()
        .filter(|(_, service)| service.role == role)
        .map(|(name, _)| name.as_str())
        .collect()
}

#[test]
fn jobs_are_inferred_from_service_definitions() {
    let project = project(&with_jobs()).unwrap();
    assert_eq!(with_role(&project, Role::Job), ["format"]);
    assert_eq!(with_role(&project, Role::PossibleJob), ["schema", "seed"]);
}

#[test]
fn explicit_job_list_disables_guessing() {
    let with = |job: &str| {
        Project::new(ProjectSettings { jobs: Some(vec![job.to_owned()]), ..settings(&["db"]) }, &with_jobs())
    };
    let project = with("seed").unwrap();
    assert_eq!(with_role(&project, Role::Job), ["format", "seed"]);
    assert!(with_role(&project, Role::PossibleJob).is_empty());
    assert!(with("sead").unwrap_err().to_string().contains("seed"));
}
