package io.skep.simulation.invariants;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.environment.Trace;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.environment.VirtualTime;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.wire.AssignmentChange;
import io.skep.wire.AssignmentsMessage;
import io.skep.wire.Command;
import io.skep.wire.ConfigReference;
import io.skep.wire.Endpoint;
import io.skep.wire.LogEntry;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.PeriodicTakeover;
import io.skep.wire.PortConfig;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ResourceReference;
import io.skep.wire.SecretReference;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StaleCopy;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig.UpdateOrder;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Checks the safety properties after every step of a run.
 *
 * <p>The first manager to apply an entry defines the cluster's history, and the state invariants are checked then, on
 * the objects that changed. Every other manager must reach the same state. The containers that actually run and the
 * responses that clients received are checked as well.
 */
public final class Invariants {
    private static final String HISTORY = "consistent history";

    private static final String ORDER = "linearizable reads";
    private static final String BACKWARD = "monotonic task states";
    private static final String SLOTS = "slot exclusivity";
    private static final String PLACEMENT = "placement";
    private static final String OWNERS = "unique allocation";
    private static final String SECRETS = "secret distribution";

    private static final int PATIENCE_SECONDS = 59;

    private record Running(Task task, String nodeId, boolean again) {}

    private record Slot(String serviceId, long slot, String nodeId) {}

    private final ViolationRecorder verdict;
    private final Trace trace;
    private final VirtualTime time;

    private long lastIndex;
    private final Map<Long, Long> digests = new HashMap<>();
    private final Map<Long, ClusterState> states = new HashMap<>();
    private ClusterState state = ClusterState.empty();

    private long versionSeen;

    private final Map<String, String> owners = new HashMap<>();
    private final Set<String> abandoned = new HashSet<>();
    private final Set<String> started = new HashSet<>();
    private final Set<String> removedTasks = new HashSet<>();
    private final Map<String, UpdateOrder> orders = new HashMap<>();
    private final Set<String> globalServices = new HashSet<>();
    private final Map<String, Running> running = new LinkedHashMap<>();
    private final ServiceRules services;
    private final AddressRules networks;
    private final CallerRules callers;
    private final RequestRules requests;
    private final UpdateRules updates;
    private final SlotRules slots;
    private final AllocationRules allocations;
    private final SpreadRules spread;
    private final FailingNodeRules failingNodes;
    private final KeyRules keys;
    private final ClockRules clocks;
    private final RotationRules rotations;
    private final HandoverRules handovers;
    private final ScheduleRules schedules;
    private final StartOrderRules startOrder;
    private final VolumeRules volumes;
    private final VolumeRecordRules volumeRecords;
    private final LongUnaryOperator termOfEntry;
    private int commits;

    public Invariants(
            ViolationRecorder verdict,
            Trace trace,
            VirtualTime time,
            LongUnaryOperator termOfEntry,
            SimulatedVolumes copies) {
        this.volumes = new VolumeRules(verdict, copies);
        this.volumeRecords = new VolumeRecordRules(verdict);
        this.termOfEntry = termOfEntry;
        this.requests = new RequestRules(verdict);
        this.updates = new UpdateRules(verdict);
        this.slots = new SlotRules(verdict);
        this.allocations = new AllocationRules(verdict);
        this.spread = new SpreadRules(verdict);
        this.failingNodes = new FailingNodeRules(verdict);
        this.keys = new KeyRules(verdict);
        this.clocks = new ClockRules(verdict, time);
        this.rotations = new RotationRules(verdict);
        this.handovers = new HandoverRules(verdict, time);
        this.schedules = new ScheduleRules(verdict);
        this.startOrder = new StartOrderRules(verdict);
        this.verdict = verdict;
        this.trace = trace;
        this.time = time;
        this.services = new ServiceRules(verdict);
        this.networks = new AddressRules(verdict);
        this.callers = new CallerRules(verdict);
    }

    public RequestRules requests() {
        return requests;
    }

    public VolumeRules volumes() {
        return volumes;
    }

    public SlotRules slots() {
        return slots;
    }

    public ClockRules clocks() {
        return clocks;
    }

    public StartOrderRules startOrder() {
        return startOrder;
    }

    public HandoverRules handovers() {
        return handovers;
    }

    public CallerRules callers() {
        return callers;
    }

    /** Returns all allocated addresses and published ports. */
    public Set<String> taken() {
        return owners.keySet();
    }

    /** Returns the newest state that any manager reached. */
    public ClusterState state() {
        return state;
    }

    /** Returns all recorded states from a version on. */
    public List<ClusterState> statesFrom(long version) {
        return states.entrySet().stream()
                .filter(each -> each.getKey() >= version)
                .map(Map.Entry::getValue)
                .toList();
    }

    public int commits() {
        return commits;
    }

    // History

    void committed(String manager, long index, ByteString entry, Commit commit) {
        long digest = digest(commit);
        Long known = digests.get(index);
        if (known != null) {
            if (known != digest) {
                throw verdict.violation(
                        HISTORY, manager + " applied entry " + index + " with a different result than another manager");
            }
            return;
        }
        if (index <= lastIndex) {
            throw verdict.violation(HISTORY, manager + " applied entry " + index + " after others had passed it");
        }
        lastIndex = index;
        digests.put(index, digest);
        if (commit.before().version() != state.version()) {
            throw verdict.violation(
                    HISTORY,
                    manager + " applied entry " + index + " to version "
                            + commit.before().version() + ", but the newest is " + state.version());
        }
        commits++;
        time.addToFingerprint(entry.hashCode());
        state = commit.after();
        states.put(state.version(), state);
        trace.log(
                "commit",
                manager,
                () -> "entry " + index + " version " + commit.after().version() + ": " + describe(commit));
        LogEntry logged = parse(entry);
        CommittedChange change =
                CommittedChange.of(commit, TaskPredicates.instant(logged.getAt()), termOfEntry.applyAsLong(index));
        callers.committed(logged, commit);
        List<Command> commands = requests.committed(logged, change);
        volumes.committed(change, commands);
        rotations.check(change, commands);
        handovers.check(change);
        checkEvents(commit);
        allocations.check(change);
        clocks.check(change);
        volumeRecords.check(change, commands);
        keys.check(change);
        failingNodes.check(change);
        spread.check(
                change,
                commit.events().stream()
                        .allMatch(event -> event.after() != null
                                && (!(event.after() instanceof Task task) || TaskPredicates.isLive(task))));
        change.forEachService((service, tasks) -> {
            schedules.check(change, service, tasks, commands);
            startOrder.check(change, service, tasks);
            slots.check(change, service, tasks);
            updates.check(change, service, tasks);
            HistoryRules.check(verdict, change, service, tasks);
        });
    }

    /** Checks a state that a manager restored from a snapshot. */
    void restored(String manager, ClusterState restored) {
        ClusterState known = states.get(restored.version());
        if (known == null && restored.version() > 0) {
            throw verdict.violation(
                    HISTORY, manager + " restored version " + restored.version() + ", which never existed");
        }
        if (known != null) {
            requireSame(manager, restored, known);
        }
    }

    /** Checks that a manager's state equals the recorded state of the same version. */
    public void requireInHistory(String manager, ClusterState found) {
        ClusterState known = found.version() == 0 ? ClusterState.empty() : states.get(found.version());
        if (known == null) {
            throw verdict.violation(HISTORY, manager + " is at version " + found.version() + ", which never existed");
        }
        requireSame(manager, found, known);
    }

    private void requireSame(String manager, ClusterState found, ClusterState expected) {
        for (Kind<?> kind : Kind.ALL) {
            requireSame(manager, found, expected, kind);
        }
        requests.requireRemembered(manager, found);
        checkIndexes(manager, found);
    }

    /** Checks the task indexes by service and by node against the task table. */
    private void checkIndexes(String manager, ClusterState found) {
        Map<String, Set<Task>> byService = new HashMap<>();
        Map<String, Set<Task>> byNode = new HashMap<>();
        found.services().values().forEach(service -> byService.put(service.getId(), new HashSet<>()));
        found.nodes().values().forEach(node -> byNode.put(node.getId(), new HashSet<>()));
        for (Task task : found.tasks().values()) {
            byService.getOrDefault(task.getServiceId(), new HashSet<>()).add(task);
            byNode.getOrDefault(task.getNodeId(), new HashSet<>()).add(task);
        }
        boolean right = byService.entrySet().stream()
                        .allMatch(each -> each.getValue().equals(new HashSet<>(found.tasksOfService(each.getKey()))))
                && byNode.entrySet().stream()
                        .allMatch(each -> each.getValue().equals(new HashSet<>(found.tasksOfNode(each.getKey()))))
                && found.services().values().stream()
                        .allMatch(service -> service.equals(found.services().byName(TaskPredicates.name(service))));
        if (!right) {
            throw verdict.violation(
                    HISTORY, manager + " has an index that differs from its table in version " + found.version());
        }
    }

    private <T extends Message> void requireSame(
            String manager, ClusterState found, ClusterState expected, Kind<T> kind) {
        boolean same = found.table(kind).size() == expected.table(kind).size();
        for (T object : expected.table(kind).values()) {
            same &= object.equals(found.table(kind).get(kind.id(object)));
        }
        if (!same) {
            throw verdict.violation(
                    HISTORY,
                    manager + " has different " + kind + " objects at version " + found.version()
                            + " than another manager");
        }
    }

    /**
     * Hashes the net effect of a commit. It ignores the order and number of events, because the leader sees every
     * change within a step while followers see only the result.
     */
    private static long digest(Commit commit) {
        long digest = commit.after().version();
        Set<String> seen = new HashSet<>();
        for (Event<?> event : commit.events()) {
            if (seen.add(event.kind() + event.id())) {
                digest += digest(commit, event);
            }
        }
        return digest;
    }

    private static <T extends Message> long digest(Commit commit, Event<T> event) {
        T before = commit.before().table(event.kind()).get(event.id());
        T after = commit.after().table(event.kind()).get(event.id());
        if (after == null) {
            return before == null ? 0 : event.id().hashCode();
        }
        return 31L * after.hashCode() * event.id().hashCode();
    }

    private static LogEntry parse(ByteString entry) {
        try {
            return LogEntry.parseFrom(entry);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException(e);
        }
    }

    // Callers

    /** Returns the minimum version that a read starting now must see. */
    public long versionSeen() {
        return versionSeen;
    }

    /** Checks and records the version of an acknowledged command. */
    public void acknowledged(String manager, long version, long localVersion) {
        if (localVersion < version) {
            throw verdict.violation(
                    ORDER, manager + " acknowledged version " + version + " while it is at " + localVersion);
        }
        versionSeen = Math.max(versionSeen, version);
    }

    /** Checks and records the version of a completed read. */
    public void read(String manager, long mustSee, long version) {
        if (version < mustSee) {
            throw verdict.violation(
                    ORDER, manager + " read version " + version + " after version " + mustSee + " had been seen");
        }
        versionSeen = Math.max(versionSeen, version);
    }

    // State

    private void checkEvents(Commit commit) {
        Set<String> services = new LinkedHashSet<>();
        Set<String> nodes = new LinkedHashSet<>();
        List<Event<?>> events = commit.events();
        for (Event<?> event : events) {
            Event<Task> task = event.as(Kind.TASK);
            if (task != null) {
                checkTask(task);
                release(task.before());
                services.add(task.object().getServiceId());
                nodes.add(task.object().getNodeId());
            }
            Event<Service> service = event.as(Kind.SERVICE);
            if (service != null) {
                release(service.before());
                services.add(service.id());
                noteService(service.object());
            }
            Event<Node> node = event.as(Kind.NODE);
            if (node != null) {
                release(node.before());
                nodes.add(node.id());
                noteNode(commit, node);
            }
        }
        for (Event<?> event : events) {
            claim(event);
        }
        for (Event<?> event : events) {
            Event<Task> task = event.as(Kind.TASK);
            if (task != null
                    && task.after() != null
                    && isPlaced(task.before(), task.after())
                    && task.after().equals(state.tasks().get(task.id()))) {
                checkPlacement(task.after());
            }
        }
        services.forEach(this::checkSlots);
        nodes.forEach(this::checkNode);
        this.services.committed(commit);
        checkNetworks(events);
    }

    private void checkNetworks(List<Event<?>> events) {
        for (Event<?> event : events) {
            Message last = event.after() == null ? null : lastOf(event);
            switch (last) {
                case Task task when holdsNetwork(task) -> networks.check(task);
                case Service service -> networks.check(service, state);
                case Node node -> networks.check(node);
                case null, default -> {}
            }
        }
    }

    private void checkTask(Event<Task> event) {
        Task before = event.before();
        Task after = event.after();
        if (before == null) {
            if (removedTasks.contains(event.id())) {
                throw verdict.violation(BACKWARD, "task " + event.id() + " reappeared after its removal");
            }
            return;
        }
        if (after == null) {
            removedTasks.add(event.id());
            if (before.getServiceId().isEmpty()) {
                // A container that was detached gives up its address at once.
                abandoned.add(event.id());
            } else if (running.containsKey(event.id())
                    && !abandoned.contains(event.id())
                    && state.nodes().get(before.getNodeId()) != null) {
                throw verdict.violation(BACKWARD, "task " + event.id() + " is removed while its container runs");
            }
            return;
        }
        int reached = before.getStatus().getStateValue();
        if (after.getStatus().getStateValue() < reached
                || (reached > TaskState.RUNNING_VALUE && after.getStatus().getStateValue() != reached)) {
            throw verdict.violation(
                    BACKWARD,
                    "task " + event.id() + " was " + before.getStatus().getState() + " and is "
                            + after.getStatus().getState());
        }
        if (after.getDesiredStateValue() < before.getDesiredStateValue()) {
            throw verdict.violation(
                    BACKWARD,
                    "the desired state of task " + event.id() + " went from " + before.getDesiredState() + " to "
                            + after.getDesiredState());
        }
        if (before.getDesiredState() == TaskState.READY && isWanted(after) && hasStopWaitExpired(after)) {
            // A replacement waits at most one minute, by the leader's clock, for its predecessors to stop.
            for (Task other : state.tasksOfService(after.getServiceId())) {
                if (!isWanted(other) && slotOf(other).equals(slotOf(after))) {
                    abandoned.add(other.getId());
                }
            }
        }
        boolean decided = after.getStatus().getState() == TaskState.ORPHANED
                || after.getStatus().getMessage().equals(TaskPredicates.ENFORCED);
        if (decided && after.getStatus().getStateValue() != before.getStatus().getStateValue()) {
            // The leader abandoned the task, as Docker does, and replaces it without waiting for its node.
            abandoned.add(after.getId());
        }
        boolean moved = !before.getNodeId().isEmpty() && !before.getNodeId().equals(after.getNodeId());
        if (moved
                || before.getSlot() != after.getSlot()
                || !before.getServiceId().equals(after.getServiceId())) {
            throw verdict.violation(BACKWARD, "task " + event.id() + " changed its service, slot or node");
        }
    }

    private static boolean hasStopWaitExpired(Task task) {
        return task.getMeta().getUpdatedAt().getSeconds()
                        - task.getMeta().getCreatedAt().getSeconds()
                >= PATIENCE_SECONDS;
    }

    private void noteService(Service service) {
        orders.put(service.getId(), service.getSpec().getUpdate().getOrder());
        if (service.getSpec().hasGlobal() || service.getSpec().hasGlobalJob()) {
            globalServices.add(service.getId());
        }
    }

    private void noteNode(Commit commit, Event<Node> event) {
        Node after = event.after();
        if (after == null || after.getStatus().getState() == NodeStatus.State.DOWN) {
            commit.before().tasksOfNode(event.id()).forEach(task -> abandoned.add(task.getId()));
            commit.after().tasksOfNode(event.id()).forEach(task -> abandoned.add(task.getId()));
        }
    }

    private static boolean holdsNetwork(Task task) {
        return task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE;
    }

    private static boolean holdsResources(Task task) {
        int current = task.getStatus().getStateValue();
        return current >= TaskState.ASSIGNED_VALUE && current <= TaskState.RUNNING_VALUE;
    }

    private static boolean isWanted(Task task) {
        return task.getDesiredStateValue() <= TaskState.COMPLETE_VALUE;
    }

    private void release(@Nullable Message object) {
        if (object != null) {
            for (String each : held(object)) {
                owners.remove(each, nameOf(object));
            }
        }
    }

    private void claim(Event<?> event) {
        Message object = event.after();
        if (object == null) {
            return;
        }
        // An object may change several times in a transaction; only its final version counts.
        Message last = lastOf(event);
        if (last == null) {
            return;
        }
        String name = nameOf(last);
        for (String each : held(last)) {
            String owner = owners.putIfAbsent(each, name);
            if (owner != null && !owner.equals(name)) {
                throw verdict.violation(OWNERS, each + " belongs to " + owner + " and to " + name);
            }
        }
    }

    private <T extends Message> @Nullable Message lastOf(Event<T> event) {
        return state.table(event.kind()).get(event.id());
    }

    private static String nameOf(Message object) {
        return switch (object) {
            case Task task -> "task " + task.getId();
            case Service service -> "service " + service.getId();
            case Node node -> "node " + node.getId();
            default -> "";
        };
    }

    private List<String> held(Message object) {
        List<String> all = new ArrayList<>();
        switch (object) {
            case Task task -> {
                if (holdsNetwork(task)) {
                    task.getNetworksList().forEach(attachment -> addresses(attachment, isWanted(task), all));
                }
            }
            case Service service -> {
                for (Endpoint.VirtualIP address : service.getEndpoint().getVirtualIpsList()) {
                    if (!address.getAddr().isEmpty()) {
                        all.add("address " + bare(address.getAddr()) + " of network " + address.getNetworkId());
                    }
                }
                for (PortConfig port : service.getEndpoint().getPortsList()) {
                    if (port.getPublishMode() == PortConfig.PublishMode.INGRESS && port.getPublishedPort() != 0) {
                        all.add("port " + port.getPublishedPort() + "/" + port.getProtocol());
                    }
                }
            }
            case Node node -> node.getAttachmentsList().forEach(attachment -> addresses(attachment, true, all));
            default -> {}
        }
        return all;
    }

    private void addresses(NetworkAttachment attachment, boolean wanted, List<String> all) {
        Network network = attachment.getNetwork();
        // A task that is about to stop does not prevent the removal of its network.
        if (!wanted && state.networks().get(network.getId()) == null) {
            return;
        }
        for (String address : attachment.getAddressesList()) {
            if (!address.isEmpty()) {
                all.add("address " + bare(address) + " of network " + network.getId());
            }
        }
    }

    private static String bare(String address) {
        int slash = address.indexOf('/');
        return slash < 0 ? address : address.substring(0, slash);
    }

    private static boolean isPlaced(@Nullable Task before, Task after) {
        return after.getStatus().getStateValue() == TaskState.ASSIGNED_VALUE
                && (before == null || before.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE);
    }

    private void checkPlacement(Task task) {
        Node node = state.nodes().get(task.getNodeId());
        if (node == null) {
            throw verdict.violation(
                    PLACEMENT, "task " + task.getId() + " was placed on unknown node " + task.getNodeId());
        }
        if (node.getStatus().getState() != NodeStatus.State.READY
                || node.getDescription().getConditionsCount() > 0
                || (node.getSpec().getAvailability() != Availability.ACTIVE
                        && !VolumePredicates.awaitsMove(state, task))) {
            throw verdict.violation(
                    PLACEMENT,
                    "task " + task.getId() + " was placed on " + node.getId() + ", which is "
                            + node.getStatus().getState() + " and "
                            + node.getSpec().getAvailability() + " with "
                            + node.getDescription().getConditionsCount() + " conditions");
        }
        for (String constraint : task.getSpec().getPlacement().getConstraintsList()) {
            if (!TaskPredicates.matches(constraint, node)) {
                throw verdict.violation(
                        PLACEMENT,
                        "task " + task.getId() + " was placed on " + node.getId() + " against " + constraint);
            }
        }
        var platforms = task.getSpec().getPlacement().getPlatformsList();
        var platform = node.getDescription().getPlatform();
        if (!platforms.isEmpty()
                && platforms.stream()
                        .noneMatch(wanted -> wanted.getOs().equals(platform.getOs())
                                && wanted.getArchitecture().equals(platform.getArchitecture()))) {
            throw verdict.violation(
                    PLACEMENT,
                    "task " + task.getId() + " was placed on " + node.getId() + ", which has the wrong platform");
        }
    }

    private Slot slotOf(Task task) {
        return globalServices.contains(task.getServiceId())
                ? new Slot(task.getServiceId(), 0, task.getNodeId())
                : new Slot(task.getServiceId(), task.getSlot(), "");
    }

    private int atOnce(String serviceId) {
        return orders.get(serviceId) == UpdateOrder.START_FIRST ? 2 : 1;
    }

    /** With start-first updates, nothing waits for stopping tasks, so they do not count. */
    private boolean counts(Task task) {
        return isWanted(task) || orders.get(task.getServiceId()) != UpdateOrder.START_FIRST;
    }

    private void checkSlots(String serviceId) {
        if (state.services().get(serviceId) == null) {
            return;
        }
        Map<Slot, Integer> wanted = new HashMap<>();
        Map<Slot, Integer> active = new HashMap<>();
        for (Task task : state.tasksOfService(serviceId)) {
            if (abandoned.contains(task.getId())
                    || handovers.isExtra(task)
                    || task.getStatus().getStateValue() > TaskState.RUNNING_VALUE) {
                continue;
            }
            if (task.getDesiredStateValue() <= TaskState.RUNNING_VALUE) {
                wanted.merge(slotOf(task), 1, Integer::sum);
            }
            if (task.getStatus().getStateValue() >= TaskState.STARTING_VALUE && counts(task)) {
                active.merge(slotOf(task), 1, Integer::sum);
            }
        }
        int limit = atOnce(serviceId);
        wanted.forEach((slot, count) -> {
            if (count > limit) {
                throw verdict.violation(SLOTS, count + " tasks have desired state RUNNING in " + slot);
            }
        });
        active.forEach((slot, count) -> {
            if (count > limit) {
                throw verdict.violation(SLOTS, count + " tasks run in " + slot);
            }
        });
    }

    private void checkNode(String nodeId) {
        Node node = state.nodes().get(nodeId);
        if (node == null) {
            return;
        }
        Set<String> ports = new HashSet<>();
        Map<String, Integer> active = new HashMap<>();
        long nanoCpus = 0;
        long memoryBytes = 0;
        for (Task task : state.tasksOfNode(nodeId)) {
            if (!holdsResources(task)) {
                continue;
            }
            for (PortConfig port : task.getEndpoint().getPortsList()) {
                if (port.getPublishMode() == PortConfig.PublishMode.HOST
                        && port.getPublishedPort() != 0
                        && !ports.add(port.getPublishedPort() + "/" + port.getProtocol())) {
                    throw verdict.violation(
                            OWNERS, "port " + port.getPublishedPort() + " of " + nodeId + " belongs to two tasks");
                }
            }
            nanoCpus += task.getSpec().getResources().getReservations().getNanoCpus();
            memoryBytes += task.getSpec().getResources().getReservations().getMemoryBytes();
            if (isWanted(task)) {
                long limit = task.getSpec().getPlacement().getMaxReplicas();
                int count = active.merge(task.getServiceId(), 1, Integer::sum);
                if (limit > 0 && count > limit && state.services().get(task.getServiceId()) != null) {
                    throw verdict.violation(
                            PLACEMENT, count + " tasks of " + task.getServiceId() + " are on " + nodeId);
                }
            }
        }
        if (nanoCpus > node.getDescription().getResources().getNanoCpus()
                || memoryBytes > node.getDescription().getResources().getMemoryBytes()) {
            throw verdict.violation(PLACEMENT, "the reservations on " + nodeId + " exceed its resources");
        }
    }

    // Nodes

    /** Checks the assignments that a manager sends to a node. */
    public void onAssignments(String manager, ClusterState known, String nodeId, AssignmentsMessage message) {
        for (AssignmentChange change : message.getChangesList()) {
            if (change.getAction() != AssignmentChange.AssignmentAction.UPDATE) {
                continue;
            }
            if (change.getAssignment().hasTask()
                    && !change.getAssignment().getTask().getNodeId().equals(nodeId)) {
                throw verdict.violation(
                        SECRETS,
                        manager + " sent " + nodeId + " a task of "
                                + change.getAssignment().getTask().getNodeId());
            }
            if (change.getAssignment().hasSecret()) {
                requireUse(
                        manager,
                        known,
                        nodeId,
                        change.getAssignment().getSecret().getId());
            }
            if (change.getAssignment().hasConfig()) {
                requireUse(
                        manager,
                        known,
                        nodeId,
                        change.getAssignment().getConfig().getId());
            }
        }
    }

    private void requireUse(String manager, ClusterState known, String nodeId, String dependency) {
        for (Task task : known.tasksOfNode(nodeId)) {
            if (task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE && uses(task, dependency)) {
                return;
            }
        }
        throw verdict.violation(SECRETS, manager + " sent " + dependency + " to " + nodeId + ", where no task uses it");
    }

    /** Returns whether the leader has abandoned a task, which exempts its behaviour on the node from checks. */
    public boolean isAbandoned(String taskId) {
        return abandoned.contains(taskId);
    }

    /** Returns the secrets and configs that a task uses and that still exist. */
    public Set<String> needed(Task task) {
        Set<String> found = used(task);
        found.removeIf(id -> state.secrets().get(id) == null && state.configs().get(id) == null);
        return found;
    }

    /** Returns the secrets and configs that a task uses. */
    public static Set<String> used(Task task) {
        Set<String> found = new LinkedHashSet<>();
        task.getSpec().getContainer().getSecretsList().forEach(each -> found.add(each.getSecretId()));
        task.getSpec().getContainer().getConfigsList().forEach(each -> found.add(each.getConfigId()));
        return found;
    }

    static boolean uses(Task task, String dependency) {
        for (SecretReference each : task.getSpec().getContainer().getSecretsList()) {
            if (each.getSecretId().equals(dependency)) {
                return true;
            }
        }
        for (ConfigReference each : task.getSpec().getContainer().getConfigsList()) {
            if (each.getConfigId().equals(dependency)) {
                return true;
            }
        }
        for (ResourceReference each : task.getSpec().getResourceReferencesList()) {
            if (each.getResourceId().equals(dependency)) {
                return true;
            }
        }
        return false;
    }

    /** Records and checks the start of a container. */
    public void onContainerStart(String nodeId, Task task) {
        trace.log("starts", nodeId, () -> describe(task));
        running.put(task.getId(), new Running(task, nodeId, !started.add(task.getId())));
        volumes.onContainerStart(task);
        networks.starts(task, abandoned);
        if (state.services().get(task.getServiceId()) == null || abandoned.contains(task.getId())) {
            return;
        }
        Slot slot = slotOf(task);
        int count = 0;
        for (Running each : running.values()) {
            Task known = state.tasks().get(each.task().getId());
            if (known != null
                    && !abandoned.contains(known.getId())
                    && !handovers.isExtra(known)
                    && !(each.again() && isReportedEnded(known.getId()))
                    && slotOf(known).equals(slot)
                    && counts(known)) {
                count++;
            }
        }
        if (count > atOnce(task.getServiceId())) {
            throw verdict.violation(SLOTS, count + " containers run in " + slot);
        }
    }

    /**
     * Checks a task that cannot start because a secret or config is missing. As in Docker, these may be removed once no
     * service references them, even if tasks of an older service version still need them.
     */
    public void onMissingDependency(String nodeId, Task task, String dependency) {
        if (needed(task).contains(dependency) && !isReportedEnded(task.getId())) {
            throw verdict.violation(
                    SECRETS, nodeId + " did not receive " + dependency + ", which " + task.getId() + " needs");
        }
    }

    /**
     * Returns whether a task is terminal or removed in the cluster state. A stateless agent starts such a task again if
     * it reported the exit before a restart, and that report is committed only afterwards.
     */
    private boolean isReportedEnded(String taskId) {
        Task known = state.tasks().get(taskId);
        return known == null || TaskPredicates.isTerminal(known);
    }

    public void onContainerExit(String nodeId, String taskId) {
        volumes.onContainerExit(taskId);
        Running ended = running.remove(taskId);
        if (ended != null) {
            networks.ends(ended.task());
        }
        trace.log("ends", nodeId, () -> "task " + shortened(taskId));
    }

    /** Returns whether a task is expected to wait, because an operator adopted a copy that no longer exists. */
    public boolean awaitsMissingVolume(Task task) {
        return task.getStatus().getErr().contains("is missing on this node") && volumes.lacksAdoptedCopy(state, task);
    }

    /** Returns the ids of the tasks whose containers run on a node. */
    public Set<String> running(String nodeId) {
        Set<String> found = new HashSet<>();
        for (Running each : running.values()) {
            if (each.nodeId().equals(nodeId)) {
                found.add(each.task().getId());
            }
        }
        return found;
    }

    // Text

    private static String shortened(String id) {
        return id.length() > 8 ? id.substring(id.length() - 6) : id;
    }

    public static String describe(Task task) {
        return "task " + shortened(task.getId()) + " of "
                + task.getServiceAnnotations().getName() + "." + task.getSlot()
                + (task.getNodeId().isEmpty() ? "" : " on " + task.getNodeId()) + " "
                + task.getStatus().getState() + " desired " + task.getDesiredState() + " v"
                + task.getSpecVersion().getIndex();
    }

    public static String describe(Commit commit) {
        StringBuilder text = new StringBuilder();
        int shown = 0;
        for (Event<?> event : commit.events()) {
            if (shown++ == 40) {
                return text + "… (" + commit.events().size() + " changes)";
            }
            text.append(shown == 1 ? "" : "; ");
            Message object = event.object();
            String what = switch (object) {
                case Task task -> describe(task);
                case Service service ->
                    "service " + service.getSpec().getAnnotations().getName() + " "
                            + service.getUpdateStatus().getState() + " v"
                            + service.getSpecVersion().getIndex();
                case Node node ->
                    "node " + node.getId() + " " + node.getStatus().getState() + " "
                            + node.getSpec().getAvailability() + " " + node.getRole()
                            + (node.getRole() == node.getSpec().getDesiredRole()
                                    ? ""
                                    : " to be " + node.getSpec().getDesiredRole());
                case VolumeRecord volume ->
                    "volume " + volume.getName() + " on " + volume.getNodeId() + " generation " + volume.getGeneration()
                            + " " + volume.getData() + (volume.getAmbiguous() ? " ambiguous" : "")
                            + (volume.hasHold() ? " held" : "") + " stale "
                            + volume.getStaleCopiesList().stream()
                                    .map(StaleCopy::getNodeId)
                                    .toList()
                            + (volume.hasMove()
                                    ? " move to " + volume.getMove().getTargetId() + " "
                                            + volume.getMove().getPhase()
                                    : "")
                            + describeWork(volume);
                case StackUpdate update ->
                    "update " + update.getNumber() + " " + update.getPhase() + " "
                            + (update.getUndoes().isEmpty() ? "" : "returns to its copy ") + update.getAwaited()
                            + update.getError();
                default -> event.kind() + " " + shortened(event.id());
            };
            text.append(event.before() == null ? "+ " : event.after() == null ? "- " : "")
                    .append(what);
        }
        return text.length() == 0 ? "request outcomes only" : text.toString();
    }

    private static String describeWork(VolumeRecord volume) {
        ReplicaPair pair = volume.getReplication().getPair();
        return (volume.hasJob()
                        ? (volume.getJob().getRestore() ? " restore " : " backup ")
                                + volume.getJob().getPhase()
                        : "")
                + (volume.hasRename() ? " rename " + volume.getRename().getPhase() : "")
                + (volume.getReplication().hasPair()
                        ? " " + pair.getState() + " epoch " + pair.getEpoch() + " standby " + pair.getStandbyId()
                        : "")
                + (pair.getManual() ? " manual" : "")
                + (pair.getPrimaryOutdated() ? " outdated" : "")
                + (pair.getPrimaryUnavailable() ? " unavailable" : "")
                + describeCopies(volume);
    }

    private static String describeCopies(VolumeRecord volume) {
        PeriodicSetState set = PeriodicCopies.set(volume);
        PeriodicTakeover takeover = set.getTakeover();
        String cause = takeover.getRequested()
                ? " requested "
                : takeover.getMoveId().isEmpty() ? " unattended " : " switchover ";
        return !volume.getPeriodic().hasSet()
                ? ""
                : " pass " + set.getPasses() + " to " + set.getTarget().getNodeId()
                        + (PeriodicCopies.hasCopy(volume)
                                ? " copy " + PeriodicCopies.copy(volume).getPass() + " on "
                                        + PeriodicCopies.standbyId(volume)
                                : "")
                        + (set.getLeased() ? " leased" : "")
                        + (set.hasTakeover() ? cause + takeover.getPhase() : "")
                        + (PeriodicCopies.isAway(volume) ? " away " : " ") + set.getError();
    }
}
