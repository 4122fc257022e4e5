package io.skep.manager;

import io.skep.common.text.ControlCharacters;
import io.skep.store.Commit;
import io.skep.store.Consensus.Leadership;
import io.skep.store.Consensus.Member;
import io.skep.store.Event;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateStatus;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;

/**
 * Logs changes of the leader, the Raft membership, nodes and service updates, and tasks that cannot be scheduled.
 *
 * <p>Each manager logs the leaders that it follows. Only the leader logs the rest, so that a change appears once in the
 * cluster, and not again when a manager replays its Raft log.
 */
final class ClusterEventLog {
    private record SchedulingFailure(String serviceId, String reason) {}

    private final String selfId;
    private final BiConsumer<Level, String> output;
    private boolean leading;
    private long loggedTerm = -1;
    private List<Member> members = List.of();

    ClusterEventLog(String selfId, BiConsumer<Level, String> output) {
        this.selfId = selfId;
        this.output = output;
    }

    synchronized void leadershipChanged(Leadership leadership) {
        leading = leadership.ready();
        String leader = leadership.leaderId();
        // Raft logs this manager's own election.
        if (leader != null && !leader.equals(selfId) && leadership.term() > loggedTerm) {
            loggedTerm = leadership.term();
            log(Level.INFO, "raft: following the leader of term " + loggedTerm + " node.id=" + leader);
        }
    }

    synchronized void membersChanged(List<Member> current) {
        if (leading && !members.isEmpty()) {
            logMissing("added", current, members);
            logMissing("removed", members, current);
        }
        members = current;
    }

    private void logMissing(String change, List<Member> candidates, List<Member> others) {
        for (Member member : candidates) {
            if (others.stream().noneMatch(other -> other.nodeId().equals(member.nodeId()))) {
                log(Level.INFO, "raft: member at " + member.address() + " " + change + " node.id=" + member.nodeId());
            }
        }
    }

    synchronized void committed(Commit commit) {
        if (!leading) {
            return;
        }
        Map<SchedulingFailure, List<Task>> failures = new LinkedHashMap<>();
        for (Event<?> event : commit.events()) {
            switch (event.object()) {
                case Task task -> {
                    if (event.after() != null && hasNewSchedulingFailure((Task) event.before(), task)) {
                        var failure = new SchedulingFailure(
                                task.getServiceId(), task.getStatus().getErr());
                        failures.computeIfAbsent(failure, _ -> new ArrayList<>())
                                .add(task);
                    }
                }
                case Node node -> {
                    if (!(event.before() instanceof Node before)) {
                        logNode(Level.INFO, node, "joined as " + name(node.getRole()));
                    } else if (event.after() == null) {
                        logNode(Level.INFO, node, "removed");
                    } else {
                        logNodeChanges(before, node);
                    }
                }
                case Service service -> {
                    if (event.before() instanceof Service before) {
                        logUpdate(before.getUpdateStatus(), service);
                    }
                }
                case VolumeRecord volume -> logVolume((VolumeRecord) event.before(), volume, event.after() == null);
                default -> {}
            }
        }
        failures.forEach(this::logSchedulingFailure);
    }

    private static boolean hasNewSchedulingFailure(@Nullable Task before, Task task) {
        TaskState state = task.getStatus().getState();
        String error = task.getStatus().getErr();
        return (state == TaskState.NEW || state == TaskState.PENDING)
                && !error.isEmpty()
                && !task.getHeld()
                && (before == null || !error.equals(before.getStatus().getErr()));
    }

    private void logSchedulingFailure(SchedulingFailure failure, List<Task> tasks) {
        log(
                Level.WARN,
                "scheduler: failed to schedule " + tasks.size() + (tasks.size() == 1 ? " task" : " tasks")
                        + " service.id=" + failure.serviceId() + " task.id="
                        + tasks.getFirst().getId() + ": "
                        + failure.reason());
    }

    private void logNodeChanges(Node before, Node node) {
        NodeStatus.State state = node.getStatus().getState();
        Level level = state == NodeStatus.State.DOWN ? Level.WARN : Level.INFO;
        logNodeChange(level, node, "state", before.getStatus().getState(), state);
        logNodeChange(
                Level.INFO,
                node,
                "availability",
                before.getSpec().getAvailability(),
                node.getSpec().getAvailability());
        logNodeChange(Level.INFO, node, "role", before.getRole(), node.getRole());
    }

    private <E extends Enum<E>> void logNodeChange(Level level, Node node, String field, E from, E to) {
        if (from != to) {
            logNode(level, node, field + " changed from " + name(from) + " to " + name(to));
        }
    }

    private void logNode(Level level, Node node, String change) {
        String hostname = node.getDescription().getHostname();
        log(
                level,
                "node: " + change + " node.id=" + node.getId()
                        + (hostname.isEmpty() ? "" : " node.hostname=" + hostname));
    }

    private void logVolume(@Nullable VolumeRecord before, VolumeRecord volume, boolean removed) {
        String fields = " volume.name=" + volume.getName() + " generation=" + volume.getGeneration();
        if (removed) {
            log(Level.INFO, "volume: record removed" + fields);
        } else if (!volume.getNodeId().equals(before == null ? "" : before.getNodeId())) {
            log(
                    Level.INFO,
                    volume.getNodeId().isEmpty()
                            ? "volume: released" + fields
                            : "volume: owner set" + fields + " node.id=" + volume.getNodeId());
        }
    }

    private void logUpdate(UpdateStatus before, Service service) {
        UpdateStatus status = service.getUpdateStatus();
        if (status.getState() == before.getState() && status.getStartedAt().equals(before.getStartedAt())) {
            return;
        }
        switch (status.getState()) {
            case UPDATING -> logService(Level.INFO, service, "update started", "");
            case COMPLETED -> logService(Level.INFO, service, "update completed", "");
            case PAUSED -> logService(Level.WARN, service, "update paused", status.getMessage());
            case ROLLBACK_STARTED -> logService(Level.WARN, service, "rollback started", status.getMessage());
            case ROLLBACK_COMPLETED -> logService(Level.INFO, service, "rollback completed", "");
            case ROLLBACK_PAUSED -> logService(Level.WARN, service, "rollback paused", status.getMessage());
            default -> {}
        }
    }

    private void logService(Level level, Service service, String change, String reason) {
        log(
                level,
                "service: " + change + " service.id=" + service.getId() + " service.name="
                        + service.getSpec().getAnnotations().getName() + (reason.isEmpty() ? "" : ": " + reason));
    }

    private void log(Level level, String line) {
        output.accept(level, ControlCharacters.escape(line));
    }

    private static String name(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }
}
