//! The plugin's lifecycle, from Describe to Stop.

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use super::propose::{MAX_INFLIGHT_BYTES, MAX_INFLIGHT_PROPOSALS, MAX_PROPOSAL_BYTES};
use crate::group::Groups;
use crate::node::{MAX_GROUPS, Node};
use crate::pb::{self, Capability, health_response::State};
use crate::process::exit;
use crate::{Backend, ErrorCode, Options, Result, blocking, lock, or_default};

const DEFAULT_GRACE_MS: u64 = 2000;

pub struct Lifecycle {
    pub backend: Box<dyn Backend>,
    groups: Arc<Groups>,
    node: OnceLock<Arc<Node>>,
    stopping: AtomicBool,
    /// Serializes Start, Stop, and the opening and closing of groups. No other call waits for this lock.
    turn: Mutex<()>,
}

impl Lifecycle {
    pub fn new(backend: Box<dyn Backend>, groups: Arc<Groups>) -> Self {
        Self { backend, groups, node: OnceLock::new(), stopping: false.into(), turn: Mutex::default() }
    }

    pub fn describe(&self) -> pb::DescribeResponse {
        let description = self.backend.describe();
        let capabilities = description.capabilities.into_iter().chain([Capability::MultiGroup, Capability::TlsReload]);
        pb::DescribeResponse {
            backend: description.name.into(),
            version: description.version.into(),
            capabilities: capabilities.map(i32::from).collect(),
            limits: Some(pb::Limits {
                max_groups: MAX_GROUPS,
                max_members: description.max_members,
                max_proposal_bytes: MAX_PROPOSAL_BYTES,
                max_inflight_proposals: MAX_INFLIGHT_PROPOSALS,
                max_inflight_bytes: MAX_INFLIGHT_BYTES,
            }),
            config_json_schema: self.backend.options_schema().into(),
            peer_protocol: description.peer_protocol,
            ..Default::default()
        }
    }

    /// Parses the backend's options, and returns them along with any diagnostics.
    pub fn parse_options(&self, json: &[u8]) -> (Options, Vec<pb::Diagnostic>) {
        let parsed = if json.trim_ascii().is_empty() { Ok(None) } else { serde_json::from_slice(json) };
        match parsed.map(Option::unwrap_or_default) {
            Ok(options) => {
                let diagnostics = self.backend.validate(&options);
                (options, diagnostics)
            }
            Err(error) => {
                let message = format!("the options are not a JSON object: {error}");
                (Options::new(), vec![pb::Diagnostic { error: true, path: String::new(), message }])
            }
        }
    }

    /// Runs a step that opens or closes files, after any other such step has finished.
    pub async fn step<T: Send + 'static>(
        self: &Arc<Self>,
        step: impl FnOnce(&Self) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let this = self.clone();
        blocking(move || {
            let _turn = lock(&this.turn);
            step(&this).inspect_err(exit::if_fatal)
        })
        .await
    }

    pub fn start(&self, request: pb::StartRequest) -> Result<Arc<Node>> {
        if self.node.get().is_some() {
            return Err(ErrorCode::InvalidArgument.because("Start has already been called"));
        }
        let (options, diagnostics) = self.parse_options(&request.backend_config);
        if let Some(problem) = diagnostics.iter().find(|diagnostic| diagnostic.error) {
            return Err(ErrorCode::InvalidArgument.because(format!("options/{}: {}", problem.path, problem.message)));
        }
        let offered = self.describe().capabilities;
        if let Some(&missing) = request.required.iter().find(|capability| !offered.contains(capability)) {
            let name = Capability::try_from(missing).map_or("an unknown capability", |known| known.as_str_name());
            return Err(ErrorCode::Unsupported.because(format!("the broker requires {name}, which this backend lacks")));
        }
        let node = Node::start(&*self.backend, request, options, self.groups.clone())?;
        Ok(self.node.get_or_init(|| Arc::new(node)).clone())
    }

    /// Returns the node, which is available only between Start and Stop.
    pub fn node(&self) -> Result<&Arc<Node>> {
        if self.stopping.load(SeqCst) {
            return Err(ErrorCode::ShuttingDown.because("the plugin is stopping"));
        }
        self.node.get().ok_or_else(|| ErrorCode::InvalidArgument.because("Start has not been called"))
    }

    /// Answers without waiting for any group's thread or disk (L3).
    pub fn health(&self) -> pb::HealthResponse {
        let groups = self.groups.all();
        let failure = groups.iter().find_map(|group| group.view().failure.clone());
        let state = match self.node.get() {
            _ if failure.is_some() => State::Failed,
            _ if self.stopping.load(SeqCst) => State::Stopping,
            Some(_) => State::Running,
            None => State::Starting,
        };
        let oldest_sync = groups.iter().filter_map(|group| group.storage.writer_status().busy_since).min();
        pb::HealthResponse {
            state: state.into(),
            max_loop_age_ms: groups.iter().map(|group| group.loop_age().as_millis() as u64).max().unwrap_or(0),
            current_sync_ms: oldest_sync.map_or(0, |since| since.elapsed().as_millis() as u64),
            detail: failure.unwrap_or_default().message,
            store_problem: String::new(),
            store_problem_kind: pb::StoreProblemKind::Unspecified.into(),
        }
    }

    /// Stops the node within the grace period, and then exits (L6).
    pub async fn stop(self: &Arc<Self>, request: pb::StopRequest) -> Result<()> {
        let grace = Duration::from_millis(or_default(request.grace_ms, DEFAULT_GRACE_MS));
        self.stopping.store(true, SeqCst);
        if let Some(node) = self.node.get().cloned() {
            let stop = async {
                if request.transfer_leadership {
                    node.hand_over(grace / 2).await;
                }
                self.step(move |_| node.stop()).await
            };
            match tokio::time::timeout(grace, stop).await {
                Ok(stopped) => stopped?,
                Err(_) => log::warn!("grace period expired; exiting without the last sync"),
            }
        }
        exit::after_answer(exit::OK);
        Ok(())
    }
}
