package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.status.Explanation;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.model.IdSource;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.OlderNodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.JobRuns;
import io.skep.control.service.orchestrator.RestartSupervisor;
import io.skep.control.service.orchestrator.SlotKey;
import io.skep.control.service.orchestrator.Slots;
import io.skep.control.service.scheduler.Scheduler;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateStatus.UpdateState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Explains why tasks are pending, rescheduled, restarted or rejected, and suggests fixes. Backs {@code skep why}.
 *
 * <p>It has no decision logic of its own. It builds a scheduler and a restart supervisor from the state, as a new
 * leader does, and queries them. An explanation therefore costs as much as a leader change: one pass over all tasks.
 */
public final class Explainer {
    private final ClusterState state;
    private final ClusterState visible;
    private final Instant now;
    private final Slots slots;
    private final Scheduler scheduler;
    private final TaskExplainer taskExplainer;
    private final VolumeExplainer volumeExplainer;
    private final RecentDeployments deployments;

    /**
     * Creates an explainer for one snapshot of the state.
     *
     * @param state the unfiltered state of any manager, from which the reasons are derived
     * @param seen the caller's view; only its objects are named
     */
    public Explainer(ClusterState state, ClusterState seen, Instant now) {
        this.state = state;
        this.visible = seen;
        this.now = now;
        this.deployments = new RecentDeployments(state, seen, now);
        this.slots = new Slots(state, new NoIds());
        this.scheduler = new Scheduler(state, now);
        this.volumeExplainer = new VolumeExplainer(state, seen, scheduler);
        this.taskExplainer = new TaskExplainer(state, seen, now, slots, new RestartSupervisor(state, slots), scheduler);
    }

    /** Returns the newest task with this name, not counting the ID suffix, or null. */
    public static @Nullable Task newestTaskNamed(ClusterState state, String name) {
        return state.tasks().values().stream()
                .filter(task -> DisplayFormat.name(task).equals(name))
                .max(Comparator.comparing(TaskStates::createdAt).thenComparing(Task::getId))
                .orElse(null);
    }

    /** Placeholder ID source: explaining never creates an object. */
    private static final class NoIds implements IdSource {
        @Override
        public String nextId() {
            throw new UnsupportedOperationException();
        }

        @Override
        public byte[] randomBytes(int count) {
            throw new UnsupportedOperationException();
        }

        @Override
        public int nextInt(int bound) {
            throw new UnsupportedOperationException();
        }
    }

    public Explanation explain(Service service) {
        FindingCollector findings = new FindingCollector();
        if (service.getStopped()) {
            String name = DisplayFormat.serviceName(service);
            findings.add(
                    name,
                    Finding.of(
                            FindingCode.SERVICE_STOPPED,
                            "it was stopped on request, and gets no tasks",
                            new Hint("start it", "skep start " + ShellWords.quote(name))));
            return new Explanation("service", service.getId(), name, "stopped", findings.list());
        }
        addUpdate(service, findings);
        new StartExplainer(state, visible).addIgnoredLabel(service, findings);
        ScheduleExplainer.add(service, now, findings);
        List<Task> newest = JobRuns.isActive(service) ? newest(service) : List.of();
        int running = 0;
        int done = 0;
        for (Task task : newest) {
            running += taskExplainer.isRunning(task)
                            || slots.tasks(state, SlotKey.of(service, task)).stream()
                                    .anyMatch(HandoverExplainer::isLeaving)
                    ? 1
                    : 0;
            boolean complete = task.getStatus().getState() == TaskState.COMPLETE;
            done += complete ? 1 : 0;
            if (!(complete && TaskStates.isJob(service)) && isNotable(service, task)) {
                findings.add(DisplayFormat.name(task), taskExplainer.explainCurrent(service, task));
            } else if (!complete) {
                TaskOutage.unusedPorts(task).ifPresent(unused -> findings.add(DisplayFormat.name(task), unused));
            }
        }
        if (TaskStates.isGlobal(service) && JobRuns.isActive(service)) {
            addSkippedNodes(service, newest, findings);
        }
        Finding apart = NearFindings.apart(visible, service);
        if (apart != null) {
            findings.add(DisplayFormat.serviceName(service), apart);
        }
        volumeExplainer.addAmbiguous(service, findings);
        new MoveExplainer(visible).add(service, findings);
        HandoverExplainer.add(visible, visible.tasksOfService(service.getId()), now, findings);
        if (service.getSpec().getAnnotations().containsLabels(SkepLabel.PROXY_HOST.key())) {
            new ProxyStatus(state, visible, now).explain(service, findings);
        }
        int conditions = addConditions(service, newest, findings);
        ServiceHealth health = ServiceHealth.of(state, service, now);
        if (!health.outages().isEmpty()) {
            ProbeFindings.explain(state, visible, each -> each.getServiceId().equals(service.getId()), findings);
        }
        ProbeFindings.notice(state, service)
                .ifPresent(notice -> findings.add(DisplayFormat.serviceName(service), notice));
        addDeployment(service, health, findings);
        return new Explanation(
                "service",
                service.getId(),
                DisplayFormat.serviceName(service),
                summary(service, running, done, newest.size()) + health.describeOutages() + conditionCount(conditions),
                findings.list());
    }

    private void addDeployment(Service service, ServiceHealth health, FindingCollector findings) {
        UpdateState update = service.getUpdateStatus().getState();
        if (health.state() != ServiceHealth.State.HEALTHY
                || update == UpdateState.PAUSED
                || update == UpdateState.ROLLBACK_PAUSED
                || state.tasksOfService(service.getId()).stream()
                        .anyMatch(task -> TaskExplainer.failed(task)
                                && task.getSpecVersion().equals(service.getSpecVersion()))) {
            String stack = StackUpdates.stackOf(service);
            deployments
                    .of(List.of(service))
                    .ifPresent(deployment -> findings.add(StackUpdates.title(stack), deployment));
        }
    }

    /** Adds the node conditions that may keep a service from working, and returns their number. */
    private int addConditions(Service service, List<Task> tasks, FindingCollector findings) {
        Set<String> nodeIds = tasks.stream().map(Task::getNodeId).collect(Collectors.toSet());
        // Any node may be the one that a pending task waits for.
        boolean pending = nodeIds.contains("");
        int count = 0;
        for (Node node : visible.nodes().values()) {
            boolean hasTask = pending || nodeIds.contains(node.getId());
            count += addConditions(node, ClusterConditions.affecting(visible, node, service, hasTask), findings);
        }
        return count;
    }

    private static int addConditions(Node node, List<NodeConditionReport> conditions, FindingCollector findings) {
        boolean current = Nodes.isReady(node);
        for (NodeConditionReport condition : conditions) {
            findings.add(
                    "node " + DisplayFormat.name(node),
                    Finding.of(
                            FindingCode.ofCondition(condition.getType()),
                            (current ? "" : "last reported: ") + condition.getMessage(),
                            Hint.ofFix(condition.getFix())));
        }
        return conditions.size();
    }

    /** Returns the command that shows a node's own view, with the docker CLI only on a Docker Engine. */
    static String localStatusCommand(Node node) {
        return NodeCapabilities.isSkep(node) ? "skep status" : "docker info";
    }

    private static String conditionCount(int count) {
        return count == 0
                ? ""
                : "; " + count + (count == 1 ? " node condition needs" : " node conditions need") + " attention";
    }

    /** Returns the newest task of each slot that should have a task. */
    private List<Task> newest(Service service) {
        List<Task> newest = new ArrayList<>();
        for (SlotKey key : slots.of(service.getId())) {
            List<Task> tasks = slots.tasks(state, key);
            // An older task keeps serving if its replacement was withdrawn.
            Task last = tasks.reversed().stream()
                    .filter(TaskStates::isDesired)
                    .findFirst()
                    .orElse(tasks.getLast());
            boolean present = !TaskStates.isJob(service)
                    || last.getJobIteration().equals(service.getJobStatus().getJobIteration());
            if (present && (TaskStates.isDesired(last) || TaskExplainer.failed(last))) {
                newest.add(last);
            }
        }
        newest.sort((one, other) -> Long.compareUnsigned(one.getSlot(), other.getSlot()));
        return newest;
    }

    /** A running task is reported if it is unreachable, or replaced one of its version that failed or ran elsewhere. */
    private boolean isNotable(Service service, Task task) {
        Task before = taskExplainer.predecessor(service, task);
        return !taskExplainer.isRunning(task)
                || taskExplainer.outage(service, task) != null
                || (before != null
                        && TaskStates.sameVersion(before, task)
                        && (TaskExplainer.failed(before) || !before.getNodeId().equals(task.getNodeId())));
    }

    private String summary(Service service, int running, int done, int tasks) {
        if (service.hasSchedule()) {
            return ScheduleExplainer.summary(service, now);
        }
        if (service.getSpec().hasReplicatedJob()) {
            long total = service.getSpec().getReplicatedJob().getTotalCompletions();
            return done >= total
                    ? "job completed: " + total + "/" + total + " tasks completed"
                    : done + "/" + total + " tasks completed, " + running + " running";
        }
        if (service.getSpec().hasGlobalJob()) {
            return "job completed on " + done + "/" + tasks + " nodes";
        }
        if (service.getSpec().hasGlobal()) {
            return running == tasks
                    ? "running on all eligible nodes (" + tasks + ")"
                    : "running on " + running + "/" + tasks + " eligible nodes";
        }
        long wanted = service.getSpec().getReplicated().getReplicas();
        if (wanted == 0) {
            return "no tasks: the service is scaled to 0";
        }
        return running + "/" + wanted + " tasks running";
    }

    private static void addUpdate(Service service, FindingCollector findings) {
        UpdateState update = service.getUpdateStatus().getState();
        String name = ShellWords.quote(DisplayFormat.serviceName(service));
        if (update == UpdateState.PAUSED || update == UpdateState.ROLLBACK_PAUSED) {
            findings.add(
                    DisplayFormat.serviceName(service),
                    Finding.of(
                            FindingCode.UPDATE_PAUSED,
                            service.getUpdateStatus().getMessage(),
                            new Hint("roll back to the previous spec", "skep service rollback " + name),
                            new Hint("resume the update", "skep service update " + name)));
        } else if (update == UpdateState.ROLLBACK_STARTED || update == UpdateState.ROLLBACK_COMPLETED) {
            findings.add(
                    DisplayFormat.serviceName(service),
                    Finding.of(
                            FindingCode.UPDATE_ROLLED_BACK,
                            service.getUpdateStatus().getMessage()));
        }
    }

    /** Adds the reasons why nodes have no task of a global service. */
    private void addSkippedNodes(Service service, List<Task> tasks, FindingCollector findings) {
        PlacementExplainer words = new PlacementExplainer(state, visible, DisplayFormat.serviceName(service));
        Map<List<String>, List<String>> names = new LinkedHashMap<>();
        scheduler.forEachNode(sample(service), (load, filters, ofService) -> {
            Node node = load.node();
            if (node != null
                    && tasks.stream().noneMatch(task -> task.getNodeId().equals(node.getId()))) {
                List<String> reasons = words.reasons(load, filters, ofService);
                if (!reasons.isEmpty()) {
                    names.computeIfAbsent(reasons, key -> new ArrayList<>()).add(words.nameOf(node));
                }
            }
        });
        if (!names.isEmpty()) {
            findings.add(
                    DisplayFormat.serviceName(service),
                    Finding.of(FindingCode.SERVICE_SKIPS_NODES, "not scheduled on these nodes")
                            .withRejections(FindingCollector.groupByReasons(names)));
        }
    }

    /** Returns a sample task with the service's current spec. */
    private Task sample(Service service) {
        Task.Builder task = Task.newBuilder()
                .setServiceId(service.getId())
                .setServiceAnnotations(ProtectedMounts.annotations(service))
                .setSpec(service.getSpec().getTask())
                .setEndpoint(service.getEndpoint());
        for (Task known : state.tasksOfService(service.getId())) {
            return task.addAllNetworks(known.getNetworksList()).build();
        }
        return task.build();
    }

    /** Explains a task's current status, or why it terminated. */
    public Explanation explain(Task task) {
        FindingCollector findings = new FindingCollector();
        Service service = state.services().get(task.getServiceId());
        String name = DisplayFormat.name(task);
        String summary;
        if (service == null) {
            summary = "does not belong to a service"
                    + (task.getNodeId().isEmpty() ? "" : "; assigned to " + taskExplainer.nodeOf(task));
        } else {
            Task next = taskExplainer.successor(service, task);
            if (next == null) {
                Finding said = taskExplainer.explainCurrent(service, task);
                summary = said.message();
                if (!said.rejections().isEmpty() || !said.hints().isEmpty()) {
                    findings.add(name, said);
                }
            } else {
                summary = taskExplainer.describeTermination(task, next)
                        + (task.getNodeId().isEmpty() ? "" : "; it was assigned to " + taskExplainer.nodeOf(task));
                findings.add(name, Finding.of(FindingCode.TASK_REPLACED, "replaced by task " + next.getId()));
                findings.add(name, taskExplainer.explainCurrent(service, next));
            }
        }
        if (service != null && !TaskStates.isTerminal(task)) {
            summary += conditionCount(addConditions(service, List.of(task), findings));
        }
        if (service != null) {
            addDeployment(service, ServiceHealth.of(state, service, now), findings);
        }
        return new Explanation("task", task.getId(), name, summary, findings.list());
    }

    /** Explains a node's status, and why services have no task on it. */
    public Explanation explain(Node node) {
        FindingCollector findings = new FindingCollector();
        String name = DisplayFormat.name(node);
        boolean ready = Nodes.isReady(node);
        boolean available = Nodes.isAvailable(node);
        int conditions = addConditions(node, ClusterConditions.of(visible, node), findings);
        ProbeFindings.listeners(state, visible).stream()
                .filter(finding -> finding.subject().id().equals(node.getId()))
                .forEach(finding -> findings.add(name, finding));
        int running = 0;
        for (Task task : visible.tasksOfNode(node.getId())) {
            running += taskExplainer.isRunning(task) ? 1 : 0;
            Service service = state.services().get(task.getServiceId());
            Task next = service == null ? null : taskExplainer.successor(service, task);
            if (next != null && !next.getNodeId().equals(node.getId()) && TaskStates.sameVersion(task, next)) {
                findings.add(
                        DisplayFormat.name(task),
                        Finding.of(FindingCode.TASK_RESCHEDULED, taskExplainer.describeTermination(task, next)));
            }
        }
        String summary = (available ? "node is ready and active" : PlacementExplainer.unavailable(node))
                + (running == 0
                        ? "; no tasks running"
                        : "; " + running + (running == 1 ? " task" : " tasks") + " running");
        if (available) {
            addServices(node, running, findings);
        } else if (ready && node.getSpec().getAvailability() != Availability.ACTIVE) {
            findings.add(
                    name,
                    Finding.of(
                            FindingCode.NODE_NOT_ACTIVE,
                            "does not accept new tasks",
                            PlacementExplainer.activateHint(node)));
        } else if (!ready) {
            findings.add(
                    name,
                    Finding.of(
                            FindingCode.NODE_UNAVAILABLE,
                            OlderNodes.isOlder(node)
                                    ? SupportedReleases.refusal("it")
                                    : "no manager receives its heartbeats",
                            new Hint(
                                    "on that node, check that the daemon is running"
                                            + " and can reach a manager on port 2377",
                                    localStatusCommand(node))));
        }
        new MoveExplainer(visible).add(node, findings);
        HandoverExplainer.add(visible, visible.tasksOfNode(node.getId()), now, findings);
        if (!available) {
            volumeExplainer.addStranded(node, findings);
        }
        return new Explanation("node", node.getId(), name, summary + conditionCount(conditions), findings.list());
    }

    /** Adds the services without a task on the node, and whether each could run there. */
    private void addServices(Node node, int running, FindingCollector findings) {
        Map<List<String>, List<String>> names = new LinkedHashMap<>();
        for (Service service : visible.services().values()) {
            boolean there = state.tasksOfService(service.getId()).stream()
                    .anyMatch(task -> task.getNodeId().equals(node.getId()) && TaskStates.isDesired(task));
            if (!there && !TaskStates.isJob(service)) {
                String name = DisplayFormat.serviceName(service);
                PlacementExplainer words = new PlacementExplainer(state, visible, name);
                scheduler.visitNode(sample(service), node.getId(), (load, filters, ofService) -> {
                    List<String> reasons = new ArrayList<>(words.reasons(load, filters, ofService));
                    String volume = volumeExplainer.pinnedElsewhere(service, node);
                    if (volume != null) {
                        reasons.add("volume " + volume + " is pinned to another node");
                    }
                    if (!reasons.isEmpty()) {
                        names.computeIfAbsent(reasons, key -> new ArrayList<>()).add(name);
                    } else if (running == 0) {
                        findings.add(
                                name,
                                Finding.of(
                                        FindingCode.NODE_IDLE,
                                        "could run on this node, but running tasks are"
                                                + " not rebalanced when a node becomes available",
                                        new Hint(
                                                "see which tasks a rebalance would move",
                                                "skep node rebalance --dry-run")));
                    }
                });
            }
        }
        if (!names.isEmpty()) {
            findings.add(
                    DisplayFormat.name(node),
                    Finding.of(FindingCode.NODE_UNSUITABLE, "cannot run these services")
                            .withRejections(FindingCollector.groupByReasons(names)));
        }
    }
}
