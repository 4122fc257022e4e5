package io.skep.control;

import io.skep.control.Explanation.Hint;
import io.skep.control.Findings.Said;
import io.skep.store.ClusterState;
import io.skep.wire.Mount;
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
import org.jspecify.annotations.Nullable;

/** What happened to a task, and what it waits for, in words. */
final class TaskStory {
    private static final int KILLED = 137;
    private static final int NOT_EXECUTABLE = 126;
    private static final int NOT_FOUND = 127;

    private final ClusterState state;
    private final ClusterState seen;
    private final Instant now;
    private final Slots slots;
    private final RestartSupervisor restarts;
    private final Scheduler scheduler;
    /** What was said of tasks that ask for the same: a service may have thousands of them. */
    private final Map<NodeFilters, Said> placements = new LinkedHashMap<>();

    /** @param seen what of the state may be named */
    TaskStory(
            ClusterState state,
            ClusterState seen,
            Instant now,
            Slots slots,
            RestartSupervisor restarts,
            Scheduler scheduler) {
        this.state = state;
        this.seen = seen;
        this.now = now;
        this.slots = slots;
        this.restarts = restarts;
        this.scheduler = scheduler;
    }

    /** Returns the name of the node of a task. */
    String nodeOf(Task task) {
        Node node = state.nodes().get(task.getNodeId());
        if (node == null) {
            return "a node that is gone";
        }
        return seen.nodes().get(node.getId()) == null ? "another node" : Words.of(node);
    }

    /** Returns how long the task has been in its state. */
    String age(Task task) {
        return Words.time(Duration.between(TaskStates.statusTime(task), now));
    }

    /** Returns whether the task runs, as far as anyone can tell. */
    boolean runs(Task task) {
        return task.getStatus().getState() == TaskState.RUNNING
                && TaskStates.isWanted(task)
                && !TaskStates.isStopped(state, task);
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

    /** Returns the task that came into the slot after this one, or null. */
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

    /** Returns what the newest task of a slot does or waits for. */
    Said present(Service service, Task task) {
        TaskState reached = task.getStatus().getState();
        if (TaskStates.isTerminal(task)) {
            return ended(service, task);
        }
        Task before = predecessor(service, task);
        if (reached.getNumber() <= TaskState.PENDING_VALUE) {
            return waiting(task, before);
        }
        String doing = doing(service, task);
        if (before != null && failed(before) && TaskStates.sameVersion(before, task)) {
            return Said.of(
                    failures(service, before) + "; now it " + doing,
                    afterFailure(before).toArray(Hint[]::new));
        }
        if (before != null && !before.getNodeId().equals(task.getNodeId()) && TaskStates.sameVersion(before, task)) {
            String moved = "moved from " + nodeOf(before) + " to " + nodeOf(task) + ", as it " + end(before, task);
            return Said.of(runs(task) ? moved : moved + "; now it " + doing, left(task, before));
        }
        return Said.of(doing);
    }

    private String doing(Service service, Task task) {
        String node = nodeOf(task);
        Instant startAt = restarts.startAt(state, service, task);
        if (task.getDesiredState() == TaskState.READY && startAt.isAfter(now)) {
            boolean stopping = slots.tasks(state, SlotKey.of(service, task)).stream()
                    .anyMatch(other -> !other.getId().equals(task.getId()) && !TaskStates.isStopped(state, other));
            return stopping
                    ? "waits on " + node + " until the task before it has stopped"
                    : "starts on " + node + " in " + Words.time(Duration.between(now, startAt)) + " (restart delay)";
        }
        String age = age(task);
        String obstacle = task.getStatus().getErr();
        if (!obstacle.isEmpty() && task.getStatus().getStateValue() < TaskState.RUNNING_VALUE) {
            return "has been on " + node + " for " + age + " and " + (obstacle.startsWith("waits") ? "" : "waits: ")
                    + obstacle;
        }
        return switch (task.getStatus().getState()) {
            case ASSIGNED, ACCEPTED -> "was given to " + node + " " + age + " ago, which has yet to begin with it";
            case PREPARING ->
                "is being prepared on " + node + " for " + age + ": image " + Words.imageOf(task.getSpec())
                        + ", networks and volumes";
            case READY -> "is ready on " + node + " and about to start";
            case STARTING -> "has been starting on " + node + " for " + age + ": its health check has yet to pass";
            default -> "runs on " + node + " for " + age;
        };
    }

    // ---- tasks without a node

    private Said waiting(Task task, @Nullable Task before) {
        if (task.getStatus().getState() != TaskState.PENDING) {
            String error = task.getStatus().getErr();
            return Said.of("pending: waits for addresses in its networks" + (error.isEmpty() ? "" : ": " + error));
        }
        Said said = placement(task);
        if (before == null || before.getNodeId().isEmpty()) {
            return said;
        }
        List<Hint> hints = new ArrayList<>(said.hints());
        hints.addAll(List.of(left(task, before)));
        return new Said(said.text(), said.places(), hints);
    }

    /** A node that does not take a task. */
    private record TurnedDown(Node node, List<NodeFilter> by) {}

    /** Returns why no node takes the task: one that has a node from the start needs only that. */
    private Said placement(Task task) {
        return placements.computeIfAbsent(NodeFilters.of(task), filters -> {
            NodeReasons words =
                    new NodeReasons(state, seen, task.getServiceAnnotations().getName());
            Map<List<String>, List<String>> names = new LinkedHashMap<>();
            List<TurnedDown> turnedDown = new ArrayList<>();
            List<String> accepting = new ArrayList<>();
            scheduler.forEachNode(task, (load, asked, ofService) -> {
                Node node = load.node();
                if (node == null
                        || (!task.getNodeId().isEmpty() && !task.getNodeId().equals(node.getId()))) {
                    return;
                }
                List<NodeFilter> by = asked.rejections(load, ofService);
                if (by.isEmpty()) {
                    accepting.add(words.nameOf(node));
                } else {
                    turnedDown.add(new TurnedDown(node, by));
                    names.computeIfAbsent(words.of(load, asked, ofService), key -> new ArrayList<>())
                            .add(words.nameOf(node));
                }
            });
            if (!accepting.isEmpty()) {
                String first = accepting.getFirst();
                return Said.of("pending: about to get a node, " + (first.isEmpty() ? "one" : first) + " can take it");
            }
            return turnedDown.isEmpty()
                    ? Said.of("pending: there is no node")
                    : new Said(
                            "pending: no node can take it",
                            Findings.places(names),
                            hints(turnedDown, filters, task, words));
        });
    }

    /** Returns what helps with the nodes that want least to take the task: there is no use in the half of a way. */
    private static List<Hint> hints(List<TurnedDown> nodes, NodeFilters filters, Task task, NodeReasons words) {
        int fewest = nodes.stream().mapToInt(node -> node.by().size()).min().orElse(0);
        Map<NodeFilter, List<Node>> nearest = new TreeMap<>();
        for (TurnedDown node : nodes) {
            if (node.by().size() == fewest) {
                node.by()
                        .forEach(filter -> nearest.computeIfAbsent(filter, key -> new ArrayList<>())
                                .add(node.node()));
            }
        }
        List<Hint> hints = new ArrayList<>();
        nearest.forEach((filter, turnedDown) -> hints.addAll(words.hints(filter, filters, turnedDown, task)));
        return hints;
    }

    // ---- tasks that ended

    private Said ended(Service service, Task task) {
        if (task.getStatus().getState() == TaskState.COMPLETE) {
            return TaskStates.isJob(service)
                    ? Said.of("is done: it ended well on " + nodeOf(task) + " " + age(task) + " ago")
                    : Said.of(
                            "ended by itself " + age(task) + " ago, and is not restarted: its restart condition is "
                                    + condition(task),
                            new Hint(
                                    "restart it whenever it ends",
                                    "docker service update --restart-condition any "
                                            + Words.shell(Words.nameOf(service))));
        }
        if (!failed(task)) {
            return Said.of(end(task, null));
        }
        List<Hint> hints = new ArrayList<>(afterFailure(task));
        if (restarts.mayRestart(state, service, task)) {
            return new Said(failures(service, task), List.of(), hints);
        }
        hints.add(new Hint("try again", "docker service update --force " + Words.shell(Words.nameOf(service))));
        String why = task.getSpec().getRestart().getMaxAttempts() > 0
                        && task.getSpec().getRestart().getCondition() != RestartCondition.NONE
                ? "its " + task.getSpec().getRestart().getMaxAttempts() + " restarts are used up"
                : "its restart condition is " + condition(task);
        return new Said(failures(service, task) + ", and is not restarted: " + why, List.of(), hints);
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

    /** Returns how the slot failed up to this task. */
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
        String often = count > 1 ? count + " times in " + Words.time(Duration.between(first, now)) + ", last " : "";
        return switch (last.getStatus().getState()) {
            case REJECTED ->
                "was refused " + often + "by " + nodeOf(last) + " " + age(last) + " ago" + afterColon(last);
            default -> "failed " + often + "on " + nodeOf(last) + " " + age(last) + " ago" + afterColon(last);
        };
    }

    private static String afterColon(Task task) {
        String error = error(task);
        return error.isEmpty() ? "" : ": " + error;
    }

    private static String error(Task task) {
        String error = task.getStatus().getErr();
        return error.isEmpty() ? task.getStatus().getMessage() : error;
    }

    /**
     * Returns the words for how a task came to its end, or why it has to.
     *
     * @param next the one after it, if there is one
     */
    String end(Task task, @Nullable Task next) {
        String node = nodeOf(task);
        switch (task.getStatus().getState()) {
            case FAILED -> {
                return "failed there " + age(task) + " ago" + afterColon(task);
            }
            case REJECTED -> {
                return "was refused there " + age(task) + " ago" + afterColon(task);
            }
            case COMPLETE -> {
                return "ended by itself " + age(task) + " ago";
            }
            default -> {
                // What the node did to it, or what the cluster wanted.
            }
        }
        Node home = state.nodes().get(task.getNodeId());
        if (next != null && !TaskStates.sameVersion(task, next)) {
            return "was replaced by an update " + age(task) + " ago";
        }
        if (home != null && home.getSpec().getAvailability() == Availability.DRAIN) {
            return "had to leave: " + node + " is drained";
        }
        if (TaskStates.losesTasks(home)) {
            return "was lost: " + node + (home == null ? "" : " is down");
        }
        if (task.getStatus().getMessage().contains("host shut down")) {
            return "was stopped " + age(task) + " ago, when " + node + " shut down";
        }
        if (task.getStatus().getState() == TaskState.ORPHANED) {
            return "was lost: " + task.getStatus().getMessage();
        }
        return next == null
                ? "was stopped " + age(task) + " ago: its service was scaled down, changed or removed"
                : "was stopped " + age(task) + " ago, when its node was drained, down or lost its managers";
    }

    /** Returns what helps after a failure, by what is known of it. */
    private List<Hint> afterFailure(Task task) {
        String error = error(task).toLowerCase(Locale.ROOT);
        TaskSpec spec = task.getSpec();
        String service = Words.shell(task.getServiceAnnotations().getName());
        if (error.contains("address already in use") || error.contains("port is already allocated")) {
            return List.of(new Hint(
                    "stop the process that holds the port on " + nodeOf(task) + ", or publish another port", ""));
        }
        if (task.getStatus().getState() == TaskState.REJECTED) {
            if (error.contains("bind source path does not exist")) {
                return List.of(new Hint(
                        "create that path on " + nodeOf(task) + ", or keep the service off that node",
                        "docker service update --constraint-add " + Words.shell("node.id!=" + task.getNodeId()) + " "
                                + service));
            }
            if (error.contains("image") || error.contains("manifest") || error.contains("pull")) {
                String image = Words.imageOf(spec);
                return List.of(new Hint(
                        "check the name and that " + nodeOf(task) + " reaches the registry; if it wants a password, log"
                                + " in and pass it on",
                        "docker service update --with-registry-auth --image " + Words.shell(image) + " " + service));
            }
            return List.of();
        }
        List<Hint> hints = new ArrayList<>();
        int exitCode = task.getStatus().getContainer().getExitCode();
        if (error.contains("exec format")) {
            hints.add(new Hint("use an image for the platform of " + nodeOf(task), ""));
        } else if (exitCode == KILLED) {
            hints.add(new Hint(
                    "it was killed, perhaps for want of memory: allow it more",
                    "docker service update --limit-memory SIZE " + service));
        } else if (exitCode == NOT_EXECUTABLE || exitCode == NOT_FOUND) {
            hints.add(new Hint("its command cannot be run: see whether the image has it", ""));
        }
        hints.add(new Hint("read what it wrote", "docker service logs " + Words.shell(task.getId())));
        return hints;
    }

    /** Returns a word on volumes that stayed behind on the node of an earlier task. */
    private Hint[] left(Task task, Task before) {
        List<String> volumes = task.getSpec().getContainer().getMountsList().stream()
                .filter(mount -> mount.getType() == Mount.Type.VOLUME
                        && !mount.getSource().isEmpty())
                .filter(mount -> List.of("", "local")
                        .contains(mount.getVolumeOptions().getDriverConfig().getName()))
                .map(Mount::getSource)
                .toList();
        Node home = state.nodes().get(before.getNodeId());
        if (volumes.isEmpty() || before.getNodeId().equals(task.getNodeId())) {
            return new Hint[0];
        }
        String which = volumes.size() == 1 ? "its volume " : "its volumes ";
        return new Hint[] {
            new Hint(
                    which + String.join(", ", volumes) + (volumes.size() == 1 ? " is" : " are") + " still on "
                            + nodeOf(before) + ", and another node begins with an empty one: "
                            + (home == null ? "restore it from a copy" : "bring that node back, or copy what is in it"),
                    "")
        };
    }
}
