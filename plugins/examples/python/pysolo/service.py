"""The RPCs of consensus.proto. gRPC answers any others with UNIMPLEMENTED, which the broker treats
as a missing capability."""

import contextlib
import functools
import json
import queue
import threading
from collections.abc import Iterator

import grpc

import consensus_pb2_grpc

from . import bugs
from .data_dir import DataDir
from .errors import EXIT_OK, FATAL, Failure, pb
from .group import MAX_INFLIGHT, MAX_INFLIGHT_BYTES, MAX_PROPOSAL, Group
from .logs import log

NAME, VERSION = "python-solo", "1"
MAX_GROUPS = 8  # each group's subscription occupies a server thread
# A secret option is {"type": "string", "writeOnly": True}; Quorate then never shows it.
_SCHEMA = {"type": "object", "properties": {}, "additionalProperties": False}
_MAX_UNREAD = 4 * MAX_INFLIGHT  # unread responses; never reached if the broker respects the window
_PROGRESS = 0.5  # seconds between checks that a stream still has a reader
_CAPABILITIES = (
    # A single node cannot be partitioned, so it trivially provides the last two capabilities.
    pb.CAPABILITY_MULTI_GROUP, pb.CAPABILITY_PRE_VOTE, pb.CAPABILITY_CHECK_QUORUM)


@contextlib.contextmanager
def _answering(service: "Service", context: grpc.ServicerContext) -> Iterator[None]:
    """Converts a Failure to its wire form. Any other exception is a bug, so raise a Failure to abort a call."""
    try:
        yield
    except Failure as e:
        service.failed(e)
        e.abort(context)
    except Exception as e:
        if type(e) is grpc.RpcError:  # the broker has cancelled the call; a failed call to a peer raises a subclass
            raise
        bugs.crash(e)


def unary(handle):
    """Records that the broker is alive, and handles exceptions."""

    @functools.wraps(handle)
    def call(self, request, context):
        with _answering(self, context):
            self.called()
            return handle(self, request, context)

    return call


def stream(handle):
    """Like unary, but for calls with a streaming response."""

    @functools.wraps(handle)
    def call(self, request, context):
        with _answering(self, context):
            yield from handle(self, request, context)

    return call


class Service(consensus_pb2_grpc.ConsensusServicer):
    """The backend. end(code) is called once, when the process should exit."""

    def __init__(self, end):
        self._end, self.lifeline = end, None
        self._lifecycle = threading.Lock()  # Start, OpenGroup, CloseGroup, DestroyGroup, Stop
        self._state, self._detail = pb.HealthResponse.STATE_STARTING, ""
        self._dir, self._start = None, None
        self._groups, self._opened = {}, threading.Condition()
        self._proposing = threading.Lock()  # held while a stream of proposals is received

    def called(self):
        if self.lifeline:
            self.lifeline.called()

    def failed(self, failure):
        """Exits the process after a storage failure in any call."""
        if failure.code == pb.ERROR_CODE_STORAGE_FAILED:
            self.fail(FATAL[failure.code], failure)

    def fail(self, code, failure):
        log("error", "the backend cannot continue", error=failure.message, exit_code=code)
        self._state, self._detail = pb.HealthResponse.STATE_FAILED, failure.message
        self._end(code)

    def _group(self, group_id):
        with self._opened:
            if group_id not in self._groups:
                raise Failure(pb.ERROR_CODE_GROUP_NOT_FOUND, "group %d is not open" % group_id, group_id)
            return self._groups[group_id]

    def _open_groups(self, ids=()):
        if ids:
            return [self._group(i) for i in ids]
        with self._opened:
            return [self._groups[i] for i in sorted(self._groups)]

    # Lifecycle.

    @unary
    def Describe(self, request, context):
        return pb.DescribeResponse(
            backend=NAME, version=VERSION, contract_minor=0, capabilities=_CAPABILITIES,
            config_json_schema=json.dumps(_SCHEMA).encode(),
            limits=pb.Limits(
                max_groups=MAX_GROUPS, max_members=1, max_proposal_bytes=MAX_PROPOSAL,
                max_inflight_proposals=MAX_INFLIGHT, max_inflight_bytes=MAX_INFLIGHT_BYTES))

    @unary
    def ValidateConfig(self, request, context):
        return pb.ValidateConfigResponse(diagnostics=_problems(request.backend_config))

    @unary
    def Start(self, request, context):
        with self._lifecycle:
            try:
                self._start_once(request)
            except Failure as e:
                if e.code in FATAL:
                    self.fail(FATAL[e.code], e)
                raise
        log("info", "backend started", cluster_id=request.cluster_id, replica_id=request.replica_id)
        return pb.StartResponse()

    def _start_once(self, request):
        if self._state != pb.HealthResponse.STATE_STARTING:
            raise Failure(pb.ERROR_CODE_INVALID_ARGUMENT, "the backend was started already")
        if not request.cluster_id or not request.replica_id or not request.data_dir:
            raise Failure(pb.ERROR_CODE_INVALID_ARGUMENT, "cluster id, replica id and data directory must be set")
        for capability in request.required:
            if capability not in _CAPABILITIES:
                raise Failure(pb.ERROR_CODE_UNSUPPORTED, "this backend lacks capability %d" % capability)
        for problem in _problems(request.backend_config):
            raise Failure(pb.ERROR_CODE_INVALID_ARGUMENT, "option %r: %s" % (problem.path, problem.message))
        self._dir = DataDir(request.data_dir, NAME, request.cluster_id, request.replica_id)
        self._start = request
        self._state = pb.HealthResponse.STATE_RUNNING
        self.lifeline.lease(request.host_lease_ms / 1000)

    @unary
    def Health(self, request, context):
        loop = sync = 0.0
        for g in list(self._groups.values()):
            ages = g.ages()
            loop, sync = max(loop, ages[0]), max(sync, ages[1])
        return pb.HealthResponse(
            state=self._state, max_loop_age_ms=int(loop * 1000), current_sync_ms=int(sync * 1000), detail=self._detail)

    @unary
    def Stop(self, request, context):
        self.stop()
        # The response is sent after this method returns, so the exit is delayed.
        threading.Timer(0.1, self._end, [EXIT_OK]).start()
        return pb.StopResponse()

    def stop(self):
        """Closes every group and releases the data directory."""
        with self._lifecycle:
            if self._state != pb.HealthResponse.STATE_RUNNING:
                return
            self._state = pb.HealthResponse.STATE_STOPPING
            for g in self._open_groups():
                g.close()
            self._dir.release()

    # Groups.

    @unary
    def OpenGroup(self, request, context):
        with self._lifecycle:
            self._may_open(request.group_id, request.mode)
            try:
                g = Group(request, self._start.replica_id, self._start.broker_id, self._start.data_dir, self.fail)
            except Failure as e:
                if FATAL.get(e.code):
                    self.fail(FATAL[e.code], e)
                raise
            with self._opened:
                self._groups[g.id] = g
                self._opened.notify_all()
        return pb.OpenGroupResponse(position=g.position(), membership=g.membership())

    def _may_open(self, group_id, mode):
        if self._state != pb.HealthResponse.STATE_RUNNING:
            raise Failure(pb.ERROR_CODE_SHUTTING_DOWN, "the backend is not running", group_id)
        if group_id == 0:
            raise Failure(pb.ERROR_CODE_INVALID_ARGUMENT, "groups begin at 1")
        if mode not in (pb.OPEN_MODE_BOOTSTRAP, pb.OPEN_MODE_JOIN, pb.OPEN_MODE_RECOVER):  # possibly from a later version (V2)
            raise Failure(pb.ERROR_CODE_INVALID_ARGUMENT, "the open mode is not set, or unknown", group_id)
        if group_id in self._groups:
            raise Failure(pb.ERROR_CODE_GROUP_EXISTS, "group %d is open already" % group_id, group_id)
        if len(self._groups) >= MAX_GROUPS:
            raise Failure(pb.ERROR_CODE_GROUP_LIMIT, "%d groups are open" % MAX_GROUPS, group_id)

    @unary
    def CloseGroup(self, request, context):
        self._end_group(request.group_id, Group.close)
        return pb.CloseGroupResponse()

    @unary
    def DestroyGroup(self, request, context):
        self._end_group(request.group_id, Group.destroy)
        return pb.DestroyGroupResponse()

    def _end_group(self, group_id, end):
        with self._lifecycle:
            g = self._group(group_id)
            with self._opened:
                del self._groups[group_id]
            end(g)

    @unary
    def ListGroups(self, request, context):
        return pb.ListGroupsResponse(groups=[g.position() for g in self._open_groups()])

    # Leadership.

    @unary
    def LeaderFor(self, request, context):
        return pb.LeaderForResponse(leadership=self._group(request.group_id).leadership())

    @stream
    def WatchEvents(self, request, context):
        """Sends a group's current state whenever it differs from the state last sent (T6)."""
        sent = {}
        while context.is_active() and self._state == pb.HealthResponse.STATE_RUNNING:
            events = []
            for g in self._open_groups():
                if request.group_ids and g.id not in request.group_ids:
                    continue
                for kind, event in (
                    ("membership", pb.Event(group_id=g.id, membership=g.membership())),
                    ("leadership", pb.Event(group_id=g.id, leadership=g.leadership())),
                    ("wanted", pb.Event(group_id=g.id, snapshot_requested=pb.SnapshotRequested(min_index=g.wanted))),
                ):
                    if sent.get((g.id, kind, g.term)) != event:
                        sent[g.id, kind, g.term] = event
                        events.append(event)
            yield from events
            if not events:
                with self._opened:
                    self._opened.wait(0.05)
        raise Failure(pb.ERROR_CODE_SHUTTING_DOWN, "shutting down")

    # The log.

    @stream
    def Propose(self, requests, context):
        """Sends responses. A separate thread receives requests, so neither blocks the other."""
        if self._state != pb.HealthResponse.STATE_RUNNING:
            raise Failure(pb.ERROR_CODE_UNAVAILABLE, "the backend is not running")
        # The previous stream's proposals are handled first, because the positions
        # below must be final (P5).
        while not self._proposing.acquire(timeout=_PROGRESS):
            if not context.is_active():
                return
        answers = queue.SimpleQueue()
        window = pb.Window(max_inflight_proposals=MAX_INFLIGHT, max_inflight_bytes=MAX_INFLIGHT_BYTES)
        for g in self._open_groups():
            window.positions.add(group_id=g.id, term=g.term, last_sequence=g.last_sequence)
        threading.Thread(target=self._receive, args=(requests, answers, context), name="proposals", daemon=True).start()
        yield pb.ProposeResponse(window=window)
        while (answer := answers.get()) is not None:
            yield answer

    def _receive(self, requests, answers, context):
        """Keeps receiving even if the broker does not read (P6). Unread responses are still
        bounded: the stream is closed when they exceed the limit."""
        try:
            for r in requests:
                self.called()
                if answers.qsize() > _MAX_UNREAD:
                    log("warn", "the broker is not reading proposal responses; closing the stream")
                    context.cancel()
                    break
                self._propose(r, answers)
        except grpc.RpcError as e:  # gRPC raises the same exception type regardless of how a stream ends
            log("debug", "the stream of proposals ended", error=e)
        except Exception as e:  # exit before the stream ends, which would look like another mistake
            bugs.crash(e)
        finally:
            self._proposing.release()
            answers.put(None)

    def _propose(self, r, answers):
        def answer(result):
            answers.put(pb.ProposeResponse(group_id=r.group_id, term=r.expected_term, sequence=r.sequence, outcome=result))

        try:
            if answers.qsize() > MAX_INFLIGHT:
                raise Failure(pb.ERROR_CODE_OVERLOADED, "too many unread responses", r.group_id)
            self._group(r.group_id).propose(r, answer)
        except Failure as e:
            answer(pb.Result(outcome=pb.OUTCOME_REJECTED, error=e.to_proto()))

    @stream
    def Subscribe(self, request, context):
        """Reads the log only when the stream has room, so nothing is buffered for a slow broker."""
        g, at, told = self._group(request.group_id), request.from_index, 0
        if at == 0:
            raise Failure(pb.ERROR_CODE_INVALID_ARGUMENT, "indexes begin at 1", g.id)
        while context.is_active():
            try:
                batch, commit = g.read(at, request.max_batch_bytes)
                if not batch and commit == told:
                    g.await_entries(at, told, _PROGRESS)
                    continue
            except Failure as e:
                if e.code != pb.ERROR_CODE_COMPACTED or not g.snapshot:
                    raise
                yield pb.SubscribeResponse(snapshot=g.snapshot.to_proto(g.id))
                return
            yield pb.SubscribeResponse(batch=pb.EntryBatch(entries=map(_entry, batch), commit_index=commit))
            told = commit
            if batch:
                g.delivered, at = batch[-1].index, batch[-1].index + 1

    @unary
    def ReadIndex(self, request, context):
        """Needs no quorum: the only node's log contains every completed write."""
        g = self._group(request.group_id)
        return pb.ReadIndexResponse(index=g.journal.last, term=g.term)

    # Snapshots.

    @unary
    def SaveSnapshot(self, parts, context):
        first = next(parts, None)
        if first is None or first.WhichOneof("part") != "header":
            raise Failure(pb.ERROR_CODE_SNAPSHOT_INVALID, "the first part is not a header")
        return self._group(first.header.group_id).save_snapshot(first.header, parts)

    @stream
    def FetchSnapshot(self, request, context):
        g = self._group(request.group_id)
        snapshot = g.snapshot
        if snapshot is None or snapshot.index < request.min_index:
            raise Failure(pb.ERROR_CODE_NO_SNAPSHOT, "there is no snapshot that reaches %d" % request.min_index, g.id)
        try:
            yield from snapshot.parts(g.id)
        except FileNotFoundError as e:
            raise Failure(pb.ERROR_CODE_UNAVAILABLE, "the snapshot has just been replaced", g.id) from e

    # Status queries.

    @unary
    def GetMembership(self, request, context):
        return pb.GetMembershipResponse(membership=self._group(request.group_id).membership())

    @unary
    def GetStatus(self, request, context):
        return pb.GetStatusResponse(groups=[g.status() for g in self._open_groups(request.group_ids)])


def _entry(e):
    kind = pb.ENTRY_KIND_INTERNAL if e.internal else pb.ENTRY_KIND_DATA
    return pb.Entry(index=e.index, term=e.term, kind=kind, data=e.data)


def _problems(config):
    """Reports every option as a problem, since this backend has none."""
    if not config.strip() or config.strip() == b"null":
        return []
    try:
        options = json.loads(config)
    except ValueError as e:
        return [pb.Diagnostic(error=True, message="the options are not JSON: %s" % e)]
    if not isinstance(options, dict):
        return [pb.Diagnostic(error=True, message="the options are not a JSON object")]
    return [pb.Diagnostic(error=True, path=key, message="%s has no options" % NAME) for key in sorted(options)]
