package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.TaskEndReason;
import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.text.ByteSizes;
import io.skep.common.text.HumanDuration;
import io.skep.common.text.ShellWords;
import io.skep.control.data.bind.BindSources;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.NetworkGroups;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.PlatformMatcher;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.control.service.orchestrator.RestartSupervisor;
import io.skep.control.service.orchestrator.SlotKey;
import io.skep.control.service.orchestrator.Slots;
import io.skep.control.service.scheduler.NodeFilter;
import io.skep.control.service.scheduler.NodeFilters;
import io.skep.control.service.scheduler.Scheduler;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Describes a task's history and current status, and suggests fixes. */
final class TaskExplainer {
    private static final int KILLED = 137;
    private static final int NOT_EXECUTABLE = 126;
    private static final int NOT_FOUND = 127;
    private static final Pattern EXEC_ERROR = Pattern.compile("exec: \"|executable file .*not found");

    private final ClusterState state;
    private final ClusterState visible;
    private final Instant now;
    private final Slots slots;
    private final RestartSupervisor restarts;
    private final Scheduler scheduler;
    private final NetworkGroups networkGroups;
    /** Caches the diagnosis for tasks with equal filters, of which a service may have thousands. */
    private final Map<NodeFilters, Finding> placements = new LinkedHashMap<>();

    /** @param seen the caller's view; only its objects are named */
    TaskExplainer(
            ClusterState state,
            ClusterState seen,
            Instant now,
            Slots slots,
            RestartSupervisor restarts,
            Scheduler scheduler) {
        this.state = state;
        this.visible = seen;
        this.now = now;
        this.slots = slots;
        this.restarts = restarts;
        this.scheduler = scheduler;
        this.networkGroups = new NetworkGroups(state);
    }

    /** Returns the name of the node of a task. */
    String nodeOf(Task task) {
        Node node = state.nodes().get(task.getNodeId());
        if (node == null) {
            return "a removed node";
        }
        return visible.nodes().get(node.getId()) == null ? "another node" : DisplayFormat.name(node);
    }

    /** Returns how long the task has been in its state. */
    String age(Task task) {
        return HumanDuration.format(Duration.between(TaskStates.statusTime(task), now));
    }

    /** Returns whether the task is desired and reported as running, on a node that is not down. */
    boolean isRunning(Task task) {
        return TaskStates.isServing(task) && !TaskStates.isStopped(state, task);
    }

    /** Returns why clients cannot reach a running task of a service, or null. */
    @Nullable
    TaskOutage outage(Service service, Task task) {
        return isRunning(task) && !TaskStates.isJob(service)
                ? TaskOutage.of(state, task, new ProxyFaults(state, service, now), now)
                : null;
    }

    /** Returns the task that was in the slot before this one, or null. */
    @Nullable
    Task predecessor(Service service, Task task) {
        Task before = null;
        for (Task other : slots.tasks(state, SlotKey.of(service, task))) {
            if (other.getId().equals(task.getId())) {
                return before;
            }
            before = other;
        }
        return null;
    }

    /** Returns the next task in the same slot, or null. */
    @Nullable
    Task successor(Service service, Task task) {
        boolean found = false;
        for (Task other : slots.tasks(state, SlotKey.of(service, task))) {
            if (found) {
                return other;
            }
            found = other.getId().equals(task.getId());
        }
        return null;
    }

    /** Explains the status of a slot's newest task. */
    Finding explainCurrent(Service service, Task task) {
        TaskState reached = task.getStatus().getState();
        if (TaskStates.isTerminal(task)) {
            return explainTerminated(service, task);
        }
        if (TaskStates.isStoppedByUser(task)) {
            return stoppedByUser(service, FindingCode.TASK_STOPPED);
        }
        TaskOutage outage = outage(service, task);
        if (outage != null) {
            return outage.diagnosis(nodeOf(task));
        }
        Task before = predecessor(service, task);
        if (reached == TaskState.PENDING && task.getHeld()) {
            return explainHeld(service, task, before);
        }
        if (reached.getNumber() <= TaskState.PENDING_VALUE) {
            return explainPending(task, before);
        }
        String doing = describeProgress(service, task);
        if (TaskWaits.waitsFor(task, WaitingReason.HOST_PATH_DATA)) {
            // The end of the previous task, usually a reboot, is not what the owner has to fix.
            return Finding.waiting(WaitingReason.HOST_PATH_DATA, doing);
        }
        if (before != null && failed(before) && TaskStates.sameVersion(before, task)) {
            return Finding.of(
                    FindingCode.TASK_RESTARTED,
                    failures(service, before) + "; the new task " + doing,
                    failureHints(before));
        }
        if (before != null && !before.getNodeId().equals(task.getNodeId()) && TaskStates.sameVersion(before, task)) {
            String moved = "rescheduled from " + nodeOf(before) + " to " + nodeOf(task) + " because the previous task "
                    + describeTermination(before, task);
            return Finding.of(
                    FindingCode.TASK_RESCHEDULED,
                    isRunning(task) ? moved : moved + "; the new task " + doing,
                    localVolumeHints(task, before));
        }
        TaskWait wait = TaskWaits.of(task.getStatus());
        return wait.isEmpty() ? Finding.of(progressCode(task), doing) : Finding.waiting(wait.reason(), doing);
    }

    static Finding stoppedByUser(Service service, FindingCode code) {
        return Finding.of(
                code,
                "its container was stopped or killed through the Docker API, and stays stopped until it is started",
                new Hint(
                        "if no script is working on its data, start it",
                        "skep start " + ShellWords.quote(DisplayFormat.serviceName(service))));
    }

    private static FindingCode progressCode(Task task) {
        if (task.getStatus().getState() == TaskState.RUNNING) {
            return FindingCode.TASK_RUNNING;
        }

        return task.getDesiredState() == TaskState.READY ? FindingCode.TASK_START_DELAYED : FindingCode.TASK_STARTING;
    }

    private Finding explainHeld(Service service, Task task, @Nullable Task before) {
        Finding byDependency = new StartExplainer(state, visible).pending(service, task);
        if (byDependency != null) {
            return byDependency;
        }
        if (before != null && failed(before) && TaskStates.sameVersion(before, task)) {
            Duration left = Duration.between(now, restarts.startAt(state, service, task));
            return Finding.of(
                    FindingCode.TASK_RESTARTED,
                    failures(service, before) + "; the new task will start in " + HumanDuration.format(left)
                            + " (restart delay)",
                    failureHints(before));
        }
        return Finding.of(
                FindingCode.TASK_START_DELAYED,
                "pending: waiting for the previous task to stop, or for the restart delay");
    }

    private String describeProgress(Service service, Task task) {
        String node = nodeOf(task);
        Instant startAt = restarts.startAt(state, service, task);
        if (task.getDesiredState() == TaskState.READY && startAt.isAfter(now)) {
            boolean stopping = slots.tasks(state, SlotKey.of(service, task)).stream()
                    .anyMatch(other -> !other.getId().equals(task.getId()) && !TaskStates.isStopped(state, other));
            return stopping
                    ? "is waiting on " + node + " for the previous task to stop"
                    : "will start on " + node + " in " + HumanDuration.format(Duration.between(now, startAt))
                            + " (restart delay)";
        }
        String age = age(task);
        TaskWait wait = TaskWaits.of(task.getStatus());
        if (!wait.isEmpty()) {
            return "has been on " + node + " for " + age + " and " + wait.asClause();
        }
        return switch (task.getStatus().getState()) {
            case ASSIGNED, ACCEPTED ->
                "was assigned to " + node + " " + age + " ago, but the node has not started preparing it";
            case PREPARING ->
                "has been preparing on " + node + " for " + age + ": pulling image "
                        + DisplayFormat.imageName(task.getSpec()) + ", setting up networks and volumes";
            case READY -> "is ready on " + node + " and about to start";
            case STARTING -> "has been starting on " + node + " for " + age + ": its health check has not passed yet";
            default -> "has been running on " + node + " for " + age;
        };
    }

    // ---- tasks without a node

    private Finding explainPending(Task task, @Nullable Task before) {
        if (task.getStatus().getState() != TaskState.PENDING) {
            TaskWait wait = TaskWaits.of(task.getStatus());
            return Finding.waiting(
                    wait.reason() == WaitingReason.UNKNOWN ? WaitingReason.NETWORK_ALLOCATION : wait.reason(),
                    "pending: waiting for network allocation" + (wait.isEmpty() ? "" : ": " + wait.text()));
        }
        VolumeObstacle obstacle = NetworkModes.sharesNamespace(state, task)
                        && VolumePlacement.of(state, task).obstacle() == null
                ? scheduler.networkObstacle(state, networkGroups, task)
                : null;
        if (obstacle == null && BindSources.applyTo(state, task)) {
            obstacle = scheduler.bindObstacle(state, networkGroups, task);
        }
        if (obstacle != null) {
            return VolumeExplainer.diagnosis(obstacle);
        }
        Finding byVolume = new VolumeExplainer(state, visible, scheduler).pending(task);
        if (byVolume != null) {
            return byVolume;
        }
        Finding diagnosis = placement(task);
        if (before == null || before.getNodeId().isEmpty()) {
            return diagnosis;
        }
        List<Hint> hints = new ArrayList<>(diagnosis.hints());
        hints.addAll(List.of(localVolumeHints(task, before)));
        return diagnosis.withHints(hints);
    }

    /** A node and the filters that rejected it. */
    private record RejectedNode(Node node, List<NodeFilter> by) {}

    /** Explains why no node can run the task. A preassigned task is checked only against its own node. */
    private Finding placement(Task task) {
        return placements.computeIfAbsent(NodeFilters.of(task), filters -> {
            PlacementExplainer explainer = new PlacementExplainer(
                    state, visible, task.getServiceAnnotations().getName());
            Map<List<String>, List<String>> names = new LinkedHashMap<>();
            List<RejectedNode> turnedDown = new ArrayList<>();
            List<String> accepting = new ArrayList<>();
            scheduler.forEachNode(task, (load, nodeFilters, ofService) -> {
                Node node = load.node();
                if (node == null
                        || (!task.getNodeId().isEmpty() && !task.getNodeId().equals(node.getId()))) {
                    return;
                }
                List<NodeFilter> by = nodeFilters.rejections(load, ofService);
                if (by.isEmpty()) {
                    accepting.add(explainer.nameOf(node));
                } else {
                    turnedDown.add(new RejectedNode(node, by));
                    names.computeIfAbsent(explainer.reasons(load, nodeFilters, ofService), key -> new ArrayList<>())
                            .add(explainer.nameOf(node));
                }
            });
            if (!accepting.isEmpty()) {
                String first = accepting.getFirst();
                return Finding.of(
                        FindingCode.TASK_SCHEDULABLE,
                        "pending: about to be scheduled; " + (first.isEmpty() ? "a node" : first) + " can run it");
            }
            return turnedDown.isEmpty()
                    ? Finding.waiting(WaitingReason.NO_SUITABLE_NODE, "pending: no nodes to schedule it on")
                    : Finding.waiting(
                                    WaitingReason.NO_SUITABLE_NODE,
                                    "pending: no suitable node",
                                    hints(turnedDown, filters, task, explainer))
                            .withRejections(FindingCollector.groupByReasons(names));
        });
    }

    /** Returns fixes for the nodes that fail the fewest filters, since a partial fix does not help. */
    private static List<Hint> hints(
            List<RejectedNode> nodes, NodeFilters filters, Task task, PlacementExplainer explainer) {
        int fewest = nodes.stream().mapToInt(node -> node.by().size()).min().orElse(0);
        Map<NodeFilter, List<Node>> nearest = new TreeMap<>();
        for (RejectedNode node : nodes) {
            if (node.by().size() == fewest) {
                node.by()
                        .forEach(filter -> nearest.computeIfAbsent(filter, key -> new ArrayList<>())
                                .add(node.node()));
            }
        }
        List<Hint> hints = new ArrayList<>();
        nearest.forEach((filter, turnedDown) -> hints.addAll(explainer.hints(filter, filters, turnedDown, task)));
        return hints;
    }

    // ---- terminated tasks

    private Finding explainTerminated(Service service, Task task) {
        if (ComposeBehaviour.hasFinishedSetup(service, task)) {
            return Finding.of(
                    FindingCode.TASK_COMPLETED,
                    "completed on " + nodeOf(task) + " " + age(task) + " ago, and runs again when it changes",
                    new Hint("to restart it whenever it exits, add restart: always to its Compose file", ""));
        }
        if (task.getStatus().getState() == TaskState.COMPLETE) {
            return TaskStates.isJob(service)
                    ? Finding.of(FindingCode.TASK_COMPLETED, "completed on " + nodeOf(task) + " " + age(task) + " ago")
                    : Finding.of(
                            FindingCode.TASK_EXITED,
                            "exited successfully " + age(task)
                                    + " ago and will not be restarted: its restart condition is " + condition(task),
                            new Hint(
                                    "restart it whenever it exits",
                                    "skep service update --restart-condition any "
                                            + ShellWords.quote(DisplayFormat.serviceName(service))));
        }
        if (!failed(task)) {
            return Finding.of(FindingCode.TASK_STOPPED, describeTermination(task, null));
        }
        List<Hint> hints = new ArrayList<>(failureHints(task));
        if (restarts.mayRestart(state, service, task)) {
            return Finding.of(FindingCode.TASK_FAILED, failures(service, task), hints);
        }
        if (!cannotRunCommand(task) && !isForOtherPlatform(task)) {
            hints.add(
                    service.hasSchedule()
                            ? new Hint("run it again now", "skep job run " + DisplayFormat.serviceName(service))
                            : new Hint(
                                    "redeploy the service",
                                    "skep restart " + ShellWords.quote(DisplayFormat.serviceName(service))));
        }
        String why = task.getSpec().getRestart().getMaxAttempts() > 0
                        && task.getSpec().getRestart().getCondition() != RestartCondition.NONE
                ? "it reached its limit of " + task.getSpec().getRestart().getMaxAttempts() + " restart attempts"
                : "its restart condition is " + condition(task);
        return Finding.of(
                FindingCode.TASK_NOT_RESTARTED, failures(service, task) + "; it will not be restarted: " + why, hints);
    }

    private static String condition(Task task) {
        return switch (task.getSpec().getRestart().getCondition()) {
            case NONE -> "none";
            case ON_FAILURE -> "on-failure";
            default -> "any";
        };
    }

    static boolean failed(Task task) {
        return switch (task.getStatus().getState()) {
            case FAILED, REJECTED -> true;
            default -> false;
        };
    }

    /** Summarizes the failures in a slot, ending with this task's. */
    private String failures(Service service, Task last) {
        int count = 0;
        Instant first = TaskStates.statusTime(last);
        for (Task task : slots.tasks(state, SlotKey.of(service, last))) {
            if (failed(task) && TaskStates.sameVersion(task, last)) {
                if (count++ == 0) {
                    first = TaskStates.statusTime(task);
                }
            }
        }
        String often = count > 1
                ? count + " times in " + HumanDuration.format(Duration.between(first, now)) + ", most recently "
                : "";
        return switch (last.getStatus().getState()) {
            case REJECTED ->
                "was rejected " + often + "by " + nodeOf(last) + " " + age(last) + " ago" + errorSuffix(last);
            default -> "failed " + often + "on " + nodeOf(last) + " " + age(last) + " ago" + errorSuffix(last);
        };
    }

    private static TaskEndReason endReason(Task task) {
        return TaskWaits.end(task.getStatus()).reason();
    }

    private static String errorSuffix(Task task) {
        String error = error(task);
        return error.isEmpty() ? "" : ": " + error;
    }

    private static String error(Task task) {
        String error = task.getStatus().getErr();
        return error.isEmpty() ? task.getStatus().getMessage() : error;
    }

    /**
     * Describes how a task terminated, or why it is being shut down.
     *
     * @param next its successor, if any
     */
    String describeTermination(Task task, @Nullable Task next) {
        String node = nodeOf(task);
        switch (task.getStatus().getState()) {
            case FAILED -> {
                return "failed " + age(task) + " ago" + errorSuffix(task);
            }
            case REJECTED -> {
                return "was rejected " + age(task) + " ago" + errorSuffix(task);
            }
            case COMPLETE -> {
                return "exited successfully " + age(task) + " ago";
            }
            default -> {
                // Its node or the cluster stopped it; the cause is determined below.
            }
        }
        Node home = state.nodes().get(task.getNodeId());
        if (next != null && !TaskStates.sameVersion(task, next)) {
            return "was replaced by an update " + age(task) + " ago";
        }
        if (home != null && home.getSpec().getAvailability() == Availability.DRAIN) {
            return "was evicted: " + node + " is drained";
        }
        if (TaskStates.evictsTasks(home)) {
            return "was lost: " + (home == null ? "its node was removed" : node + " is down");
        }
        if (endReason(task) == TaskEndReason.HOST_SHUTDOWN) {
            return "was stopped " + age(task) + " ago, when " + node + " shut down";
        }
        if (next != null
                && !task.getNetworkTaskId().isEmpty()
                && !task.getNetworkTaskId().equals(next.getNetworkTaskId())) {
            return "was stopped " + age(task) + " ago with service " + NetworkModes.providerName(task.getSpec())
                    + ", whose network namespace it joined";
        }
        if (task.getStatus().getState() == TaskState.ORPHANED) {
            return "was lost: " + task.getStatus().getMessage();
        }
        return next == null
                ? "was stopped " + age(task) + " ago: its service was scaled down, updated or removed"
                : "was stopped " + age(task) + " ago, when its node was drained, down or disconnected";
    }

    /** Suggests fixes for a failed task. */
    private List<Hint> failureHints(Task task) {
        String error = error(task).toLowerCase(Locale.ROOT);
        String service = ShellWords.quote(task.getServiceAnnotations().getName());
        // Check these first: such an error can end with arbitrary health check output.
        if (endReason(task).isOutOfMemory()) {
            return List.of(memoryHint(task, service), logsHint(task));
        }
        if (endReason(task).isUnhealthy()) {
            return List.of(
                    logsHint(task),
                    new Hint(
                            "it was stopped because its health check failed; if it only starts slowly, give it longer",
                            "skep service update --health-start-period DURATION " + service));
        }
        if (error.contains("address already in use") || error.contains("port is already allocated")) {
            return List.of(new Hint(
                    "stop the process that uses the port on " + nodeOf(task) + ", or publish another port", ""));
        }
        if (task.getStatus().getState() == TaskState.REJECTED) {
            if (endReason(task) == TaskEndReason.BIND_SOURCE_MISSING) {
                return List.of(new Hint(
                        "create the bind mount's source path on " + nodeOf(task) + ", or exclude that node",
                        "skep service update --constraint-add " + ShellWords.quote("node.id!=" + task.getNodeId()) + " "
                                + service));
            }
            if (error.contains("image") || error.contains("manifest") || error.contains("pull")) {
                return imageHints(task, service);
            }
            return List.of();
        }
        List<Hint> hints = new ArrayList<>();
        int exitCode = task.getStatus().getContainer().getExitCode();
        if (isForOtherPlatform(task)) {
            hints.add(new Hint("use an image built for the platform of " + nodeOf(task), ""));
        } else if (exitCode == KILLED && reportsOomKills(task)) {
            hints.add(new Hint("it was killed (exit code 137), and its node saw no lack of memory", ""));
        } else if (exitCode == KILLED) {
            hints.add(new Hint(
                    "it was killed (exit code 137), possibly out of memory; raise its memory limit",
                    "skep service update --limit-memory SIZE " + service));
        } else if (cannotRunCommand(task)) {
            hints.add(
                    new Hint("its command could not be run; check that it exists in the image and is executable", ""));
        }
        hints.add(logsHint(task));
        return hints;
    }

    private List<Hint> imageHints(Task task, String service) {
        TaskSpec spec = task.getSpec();
        Node node = state.nodes().get(task.getNodeId());
        boolean windows = NodeCapabilities.isWindows(node);
        List<Hint> hints = new ArrayList<>();
        if (windows
                && spec.getPlacement().getPlatformsCount() == 0
                && !PlatformMatcher.requiresWindows(spec.getPlacement())) {
            hints.add(new Hint(
                    nodeOf(task) + " runs Windows; if this is a Linux image, keep it on Linux nodes",
                    "skep service update --constraint-add node.platform.os==linux " + service));
        }
        if (node != null && !NodeCapabilities.isSkep(node) && WindowsWarnings.pullsFromLoopback(spec)) {
            hints.add(new Hint(
                    windows
                            ? WindowsWarnings.NO_REGISTRY
                            : "a Docker Engine gets the cluster registry only from a skepd on its host with the setting registry-for-docker",
                    ""));
        }
        hints.add(new Hint(
                "check the image name and that " + nodeOf(task) + " can reach the registry; for a private"
                        + " image, run skep registry login and send the credentials to the nodes",
                "skep service update --with-registry-auth --image " + ShellWords.quote(DisplayFormat.imageName(spec))
                        + " " + service));
        return hints;
    }

    private static Hint logsHint(Task task) {
        return new Hint("check its logs", "skep logs " + ShellWords.quote(task.getId()));
    }

    private Hint memoryHint(Task task, String service) {
        long limit = task.getSpec().getResources().getLimits().getMemoryBytes();
        return limit > 0
                ? new Hint(
                        "raise its memory limit of " + ByteSizes.format(limit),
                        "skep service update --limit-memory SIZE " + service)
                : new Hint(
                        "it has no memory limit, so " + nodeOf(task) + " ran out of memory; reserve what it needs",
                        "skep service update --reserve-memory SIZE " + service);
    }

    private boolean reportsOomKills(Task task) {
        return NodeCapabilities.isSkep(state.nodes().get(task.getNodeId()));
    }

    private static boolean isForOtherPlatform(Task task) {
        return error(task).contains("exec format") && !endReason(task).isUnhealthy();
    }

    /** A shell reports this by its exit code, and the runtime by an error. */
    private static boolean cannotRunCommand(Task task) {
        int exitCode = task.getStatus().getContainer().getExitCode();
        return !endReason(task).isUnhealthy()
                && (exitCode == NOT_EXECUTABLE
                        || exitCode == NOT_FOUND
                        || EXEC_ERROR.matcher(error(task)).find());
    }

    /** Returns a hint about local volumes that remain on the previous task's node. */
    private Hint[] localVolumeHints(Task task, Task before) {
        List<String> volumes = MountData.declared(task.getSpec()).stream()
                .filter(data -> data instanceof MountData.Named && !data.isEphemeral())
                .map(MountData::name)
                .toList();
        Node home = state.nodes().get(before.getNodeId());
        if (volumes.isEmpty()
                || task.getVolumeClaimsCount() > 0
                || before.getNodeId().equals(task.getNodeId())) {
            return new Hint[0];
        }
        String which = volumes.size() == 1 ? "its local volume " : "its local volumes ";
        return new Hint[] {
            new Hint(
                    which + String.join(", ", volumes) + (volumes.size() == 1 ? " is" : " are") + " still on "
                            + nodeOf(before) + ", and on any other node the task starts with an empty volume; "
                            + (home == null
                                    ? "restore the data from a backup"
                                    : "bring that node back, or copy the data"),
                    "")
        };
    }
}
