package io.skep.simulation.invariants;

import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.wire.Task;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.Supplier;

/**
 * Lets the running containers write, and checks that each write has seen all acknowledged ones. That excludes lost
 * data, stale data and a second writer. Only a command that names the data may replace it.
 */
public final class AcknowledgedWrites implements VolumeObserver {
    public static final String RULE = "acknowledged data";

    /** A rename changes only what follows this in a volume's name. */
    public static final char RENAMED = '-';

    private static final class Writer {
        /** Has the leader's latest claims, because a host path is claimed only once a task has started with it. */
        Task task;

        final Map<String, SimulatedVolumes.Copy> mounts = new TreeMap<>();
        boolean isolated;

        Writer(Task task) {
            this.task = task;
        }
    }

    private final ViolationRecorder verdict;
    private final SimulatedVolumes volumes;
    private final BiPredicate<String, String> frozen;
    private final Map<String, Writer> writers = new TreeMap<>();
    private final Set<String> isolatingNodes = new HashSet<>();

    /** The last acknowledged write, by the first name of its volume. */
    private final Map<String, Long> acknowledged = new HashMap<>();

    /** By a record's UID, the generation that a command began on another node. It gave the earlier ones up. */
    private final Map<String, Long> firstGenerations = new HashMap<>();

    private ClusterState latest = ClusterState.empty();

    /** @param frozen whether the writers on a node lack the lease for a mount */
    public AcknowledgedWrites(ViolationRecorder verdict, SimulatedVolumes volumes, BiPredicate<String, String> frozen) {
        this.frozen = frozen;
        this.verdict = verdict;
        this.volumes = volumes;
    }

    public static String firstName(String name) {
        int end = name.indexOf(RENAMED);
        return end < 0 ? name : name.substring(0, end);
    }

    public static String source(VolumeRecord volume) {
        return volume.getHostPath().isEmpty() ? volume.getName() : volume.getHostPath();
    }

    private long last(String name) {
        return acknowledged.getOrDefault(firstName(name), 0L);
    }

    /** Returns whether a copy has all acknowledged writes of a volume. */
    public boolean isCurrent(String name, SimulatedVolumes.Copy copy) {
        return volumes.contains(copy.lastWrite(), last(name));
    }

    public void committed(Commit commit) {
        latest = commit.after();
        writers.values().forEach(writer -> writer.task = latest(writer.task));
        for (Event<?> event : commit.events()) {
            if (event.before() instanceof VolumeRecord before
                    && event.after() instanceof VolumeRecord after
                    && after.getJob().getRestore()
                    && after.getJob().getPhase() == VolumeJob.Phase.SUCCEEDED
                    && before.getJob().getPhase() != VolumeJob.Phase.SUCCEEDED) {
                acknowledged.put(
                        firstName(source(after)),
                        Objects.requireNonNull(
                                volumes.restores.get(after.getJob().getId())));
                firstGenerations.put(after.getUid(), after.getGeneration());
            }
        }
    }

    private Task latest(Task task) {
        return Objects.requireNonNullElse(latest.tasks().get(task.getId()), task);
    }

    /** Says whether the tasks that a node starts now take no requests. Its isolated ones take them once that ends. */
    public void setIsolating(String nodeId, boolean isolating) {
        if (isolating) {
            isolatingNodes.add(nodeId);
        } else if (isolatingNodes.remove(nodeId)) {
            writers.values()
                    .forEach(writer ->
                            writer.isolated &= !writer.task.getNodeId().equals(nodeId));
        }
    }

    @Override
    public void onContainerStart(Task task) {
        Writer writer = new Writer(latest(task));
        writer.isolated = isolatingNodes.contains(task.getNodeId()) && !task.hasOneOff();
        VolumePredicates.mounted(task).forEach(name -> writer.mounts.put(name, volumes.open(task.getNodeId(), name)));
        writers.put(task.getId(), writer);
        write(writer);
    }

    @Override
    public void onContainerExit(String taskId) {
        Writer writer = writers.remove(taskId);
        if (writer != null) {
            write(writer);
        }
    }

    /** Returns whether a task's container takes writes from its clients. */
    public boolean isServing(Task task) {
        Writer writer = writers.get(task.getId());
        return writer != null
                && !writer.isolated
                && !isFrozen(writer)
                && writer.mounts.values().stream().noneMatch(SimulatedVolumes.Copy::isBlocked);
    }

    /** Lets each container write to those of its volumes that are not blocked. */
    public void write() {
        writers.values().forEach(this::write);
    }

    private boolean isFrozen(Writer writer) {
        return writer.mounts.keySet().stream().anyMatch(name -> frozen.test(writer.task.getNodeId(), name));
    }

    boolean canWrite(String nodeId, String name) {
        return writers.values().stream()
                .anyMatch(writer ->
                        writer.task.getNodeId().equals(nodeId) && writer.mounts.containsKey(name) && !isFrozen(writer));
    }

    /** Returns the last acknowledged writes, by the first names of their volumes. */
    Map<String, Long> snapshot() {
        return Map.copyOf(acknowledged);
    }

    private void write(Writer writer) {
        if (isFrozen(writer)) {
            return;
        }
        writer.mounts.forEach((name, copy) -> {
            if (copy.isBlocked()) {
                return;
            }
            boolean counts = !isGivenUp(writer.task, name);
            if (counts) {
                requireCurrent(() -> Invariants.describe(writer.task), name, copy);
            }
            long write = volumes.write(copy);
            if (counts && !writer.isolated) {
                acknowledged.put(firstName(name), write);
            }
        });
    }

    private boolean isGivenUp(Task task, String name) {
        for (VolumeClaim claim : task.getVolumeClaimsList()) {
            if (SimulatedVolumes.source(claim).equals(name)
                    && claim.getGeneration() < firstGenerations.getOrDefault(claim.getUid(), 0L)) {
                return true;
            }
        }
        return false;
    }

    public void requireCurrent(Supplier<String> user, String name, SimulatedVolumes.Copy copy) {
        if (!isCurrent(name, copy)) {
            throw verdict.violation(
                    RULE,
                    user.get() + " uses a copy of " + name + " that ends with write " + copy.lastWrite()
                            + " and lacks write " + last(name));
        }
    }

    /** On the owner, the data is replaced even if the node fails before it can report. */
    @Override
    public void onRestore(String nodeId, String name) {
        if (latest.volumes().values().stream()
                .anyMatch(volume ->
                        source(volume).equals(name) && volume.getNodeId().equals(nodeId))) {
            acknowledged.put(firstName(name), volumes.open(nodeId, name).lastWrite());
        }
    }

    @Override
    public void onUndo(String nodeId, String name) {
        requireCurrent(() -> "the rollback of a failed update", name, volumes.open(nodeId, name));
    }

    /** A command has added to the data. */
    public void onFileRestore(String name, SimulatedVolumes.Copy copy) {
        requireCurrent(() -> "the restore of a file", name, copy);
        acknowledged.put(firstName(name), volumes.write(copy));
    }

    /** The owner has removed a volume. */
    public void onRemoval(VolumeRecord volume) {
        acknowledged.remove(firstName(source(volume)));
        firstGenerations.put(volume.getUid(), volume.getGeneration() + 1);
    }

    @Override
    public boolean isWritten(String nodeId, String name) {
        return isMounted(nodeId, name);
    }

    @Override
    public boolean isMounted(String nodeId, String name) {
        return writers.values().stream()
                .anyMatch(writer -> writer.task.getNodeId().equals(nodeId) && writer.mounts.containsKey(name));
    }
}
