package io.skep.control;

import io.skep.control.Explanation.Hint;
import io.skep.control.Findings.Said;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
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
    private final ClusterState seen;
    private final Slots slots;
    private final Scheduler scheduler;
    private final TaskStory story;

    /**
     * Makes one for a moment.
     *
     * @param state of any manager, whole, as it decides why something is so
     * @param seen what of it may be named to who asks
     */
    public Explainer(ClusterState state, ClusterState seen, Instant now) {
        this.state = state;
        this.seen = seen;
        this.slots = new Slots(state, new NoIds());
        this.scheduler = new Scheduler(state, now);
        this.story = new TaskStory(state, seen, now, slots, new RestartSupervisor(state, slots), scheduler);
    }

    /** Returns the newest task whose name, without its id, is this one, or null. */
    public static @Nullable Task newestOf(ClusterState state, String name) {
        return state.tasks().values().stream()
                .filter(task -> Words.of(task).equals(name))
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

    /** Explains how a service stands. */
    public Explanation explain(Service service) {
        Findings findings = new Findings();
        addUpdate(service, findings);
        List<Task> newest = newest(service);
        int running = 0;
        int done = 0;
        for (Task task : newest) {
            running += story.runs(task) ? 1 : 0;
            boolean complete = task.getStatus().getState() == TaskState.COMPLETE;
            done += complete ? 1 : 0;
            if (!(complete && TaskStates.isJob(service)) && isNotable(service, task)) {
                findings.add(Words.of(task), story.present(service, task));
            }
        }
        if (TaskStates.isGlobal(service)) {
            addNodesWithout(service, newest, findings);
        }
        int conditions = addConditions(service, newest, findings);
        return new Explanation(
                "service",
                service.getId(),
                Words.nameOf(service),
                summary(service, running, done, newest.size()) + conditionCount(conditions),
                findings.list());
    }

    /** Adds the node conditions that may keep a service from working, and returns their number. */
    private int addConditions(Service service, List<Task> tasks, Findings findings) {
        Set<String> nodeIds = tasks.stream().map(Task::getNodeId).collect(Collectors.toSet());
        // Any node may be the one that a pending task waits for.
        boolean pending = nodeIds.contains("");
        int count = 0;
        for (Node node : seen.nodes().values()) {
            boolean hasTask = pending || nodeIds.contains(node.getId());
            count += addConditions(node, ClusterConditions.affecting(seen, node, service, hasTask), findings);
        }
        return count;
    }

    private static int addConditions(Node node, List<NodeConditionReport> conditions, Findings findings) {
        boolean current = node.getStatus().getState() == NodeStatus.State.READY;
        for (NodeConditionReport condition : conditions) {
            List<String> fix = condition.getFix().lines().toList();
            List<Hint> hints = new ArrayList<>();
            if (!fix.isEmpty()) {
                hints.add(new Hint(fix.getFirst(), String.join("\n", fix.subList(1, fix.size()))));
            }
            findings.add(
                    "node " + Words.of(node),
                    new Said((current ? "" : "last reported: ") + condition.getMessage(), List.of(), hints));
        }
        return conditions.size();
    }

    private static String conditionCount(int count) {
        return count == 0
                ? ""
                : "; " + count + (count == 1 ? " node condition needs" : " node conditions need") + " attention";
    }

    /** Returns the newest task of each slot that is to be there. */
    private List<Task> newest(Service service) {
        List<Task> newest = new ArrayList<>();
        for (SlotKey key : slots.of(service.getId())) {
            Task last = slots.tasks(state, key).getLast();
            boolean present = !TaskStates.isJob(service)
                    || last.getJobIteration().equals(service.getJobStatus().getJobIteration());
            if (present && (TaskStates.isWanted(last) || TaskStory.failed(last))) {
                newest.add(last);
            }
        }
        newest.sort((one, other) -> Long.compareUnsigned(one.getSlot(), other.getSlot()));
        return newest;
    }

    /** A task that runs is worth a word when it did not always run there. */
    private boolean isNotable(Service service, Task task) {
        Task before = story.predecessor(service, task);
        return !story.runs(task)
                || (before != null
                        && TaskStates.sameVersion(before, task)
                        && (TaskStory.failed(before) || !before.getNodeId().equals(task.getNodeId())));
    }

    private static String summary(Service service, int running, int done, int tasks) {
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

    private static void addUpdate(Service service, Findings findings) {
        UpdateState update = service.getUpdateStatus().getState();
        String name = Words.shell(Words.nameOf(service));
        if (update == UpdateState.PAUSED || update == UpdateState.ROLLBACK_PAUSED) {
            findings.add(
                    Words.nameOf(service),
                    Said.of(
                            service.getUpdateStatus().getMessage(),
                            new Hint("roll back to the previous spec", "docker service rollback " + name),
                            new Hint("resume the update", "docker service update " + name)));
        } else if (update == UpdateState.ROLLBACK_STARTED || update == UpdateState.ROLLBACK_COMPLETED) {
            findings.add(
                    Words.nameOf(service), Said.of(service.getUpdateStatus().getMessage()));
        }
    }

    /** Says why nodes have no task of a global service. */
    private void addNodesWithout(Service service, List<Task> tasks, Findings findings) {
        NodeReasons words = new NodeReasons(state, seen, Words.nameOf(service));
        Map<List<String>, List<String>> names = new LinkedHashMap<>();
        scheduler.forEachNode(sample(service), (load, filters, ofService) -> {
            Node node = load.node();
            if (node != null
                    && tasks.stream().noneMatch(task -> task.getNodeId().equals(node.getId()))) {
                List<String> reasons = words.of(load, filters, ofService);
                if (!reasons.isEmpty()) {
                    names.computeIfAbsent(reasons, key -> new ArrayList<>()).add(words.nameOf(node));
                }
            }
        });
        if (!names.isEmpty()) {
            findings.add(
                    Words.nameOf(service), new Said("not scheduled on these nodes", Findings.places(names), List.of()));
        }
    }

    /** Returns a task as the service would get one next. */
    private Task sample(Service service) {
        Task.Builder task = Task.newBuilder()
                .setServiceId(service.getId())
                .setServiceAnnotations(service.getSpec().getAnnotations())
                .setSpec(service.getSpec().getTask())
                .setEndpoint(service.getEndpoint());
        for (Task known : state.tasksOfService(service.getId())) {
            return task.addAllNetworks(known.getNetworksList()).build();
        }
        return task.build();
    }

    /** Explains how a task stands, or how it came to its end. */
    public Explanation explain(Task task) {
        Findings findings = new Findings();
        Service service = state.services().get(task.getServiceId());
        String name = Words.of(task);
        String summary;
        if (service == null) {
            summary = "does not belong to a service"
                    + (task.getNodeId().isEmpty() ? "" : "; assigned to " + story.nodeOf(task));
        } else {
            Task next = story.successor(service, task);
            if (next == null) {
                Said said = story.present(service, task);
                summary = said.text();
                if (!said.places().isEmpty() || !said.hints().isEmpty()) {
                    findings.add(name, said);
                }
            } else {
                summary = story.end(task, next)
                        + (task.getNodeId().isEmpty() ? "" : "; it was assigned to " + story.nodeOf(task));
                findings.add(name, new Said("replaced by task " + next.getId(), List.of(), List.of()));
                findings.add(name, story.present(service, next));
            }
        }
        if (service != null && !TaskStates.isTerminal(task)) {
            summary += conditionCount(addConditions(service, List.of(task), findings));
        }
        return new Explanation("task", task.getId(), name, summary, findings.list());
    }

    /** Explains how a node stands, and why it does not have what runs elsewhere. */
    public Explanation explain(Node node) {
        Findings findings = new Findings();
        String name = Words.of(node);
        boolean ready = node.getStatus().getState() == NodeStatus.State.READY;
        boolean available = ready && node.getSpec().getAvailability() == Availability.ACTIVE;
        int conditions = addConditions(node, ClusterConditions.of(seen, node), findings);
        int running = 0;
        for (Task task : seen.tasksOfNode(node.getId())) {
            running += story.runs(task) ? 1 : 0;
            Service service = state.services().get(task.getServiceId());
            Task next = service == null ? null : story.successor(service, task);
            if (next != null && !next.getNodeId().equals(node.getId()) && TaskStates.sameVersion(task, next)) {
                findings.add(Words.of(task), Said.of(story.end(task, next)));
            }
        }
        String summary = (available ? "node is ready and active" : NodeReasons.unavailable(node))
                + (running == 0
                        ? "; no tasks running"
                        : "; " + running + (running == 1 ? " task" : " tasks") + " running");
        if (available) {
            addServices(node, running, findings);
        } else if (ready) {
            findings.add(name, Said.of("does not accept new tasks", NodeReasons.activate(node)));
        } else {
            findings.add(
                    name,
                    Said.of(
                            "no manager receives its heartbeats",
                            new Hint(
                                    "on that node, check that the daemon is running"
                                            + " and can reach a manager on port 2377",
                                    "docker info")));
        }
        return new Explanation("node", node.getId(), name, summary + conditionCount(conditions), findings.list());
    }

    /** Says which services cannot have a task on the node, and which could. */
    private void addServices(Node node, int running, Findings findings) {
        Map<List<String>, List<String>> names = new LinkedHashMap<>();
        for (Service service : seen.services().values()) {
            boolean there = state.tasksOfService(service.getId()).stream()
                    .anyMatch(task -> task.getNodeId().equals(node.getId()) && TaskStates.isWanted(task));
            if (!there && !TaskStates.isJob(service)) {
                String name = Words.nameOf(service);
                NodeReasons words = new NodeReasons(state, seen, name);
                scheduler.showNode(sample(service), node.getId(), (load, filters, ofService) -> {
                    List<String> reasons = words.of(load, filters, ofService);
                    if (!reasons.isEmpty()) {
                        names.computeIfAbsent(reasons, key -> new ArrayList<>()).add(name);
                    } else if (running == 0) {
                        findings.add(
                                name,
                                Said.of(
                                        "could run on this node, but running tasks are"
                                                + " not rebalanced when a node becomes available",
                                        new Hint(
                                                "rebalance the service (restarts its tasks)",
                                                "docker service update --force SERVICE")));
                    }
                });
            }
        }
        if (!names.isEmpty()) {
            findings.add(Words.of(node), new Said("cannot run these services", Findings.places(names), List.of()));
        }
    }
}
