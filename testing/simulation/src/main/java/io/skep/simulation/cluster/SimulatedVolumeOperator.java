package io.skep.simulation.cluster;

import io.skep.agent.exec.VolumeOperator;
import io.skep.simulation.environment.SimulatedProcess;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.invariants.VolumeObserver;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeMark;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeProgress;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeReport.State;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Carries out a node's volume operations on {@link SimulatedVolumes}. A source sends its last pass when the leader says
 * so, whatever still runs, so that a wrong order of steps shows as lost data.
 */
final class SimulatedVolumeOperator implements VolumeOperator {
    private static final int STEP_MILLIS_MAX = 800;
    private static final int FAILURE_ONE_IN = 12;

    /** Takes the place of a checkpoint that has been restored. */
    private static final long USED = -1;

    /** The node that carries out the operations. */
    interface Machine {
        /** Runs a step after a random delay, unless the daemon stops first. */
        void later(Runnable step);

        boolean faultsEnded();

        boolean hasFileSystem();

        boolean stopsTasksFor(VolumeJob backup);

        List<VolumeMark> marks();
    }

    private final SimulatedVolumes volumes;
    private final VolumeObserver containers;
    private final Machine machine;
    private final Random random;

    SimulatedVolumeOperator(SimulatedVolumes volumes, VolumeObserver containers, Machine machine, Random random) {
        this.volumes = volumes;
        this.containers = containers;
        this.machine = machine;
        this.random = random;
    }

    /** Creates the operator of a daemon in a simulated cluster. */
    static SimulatedVolumeOperator of(SimulatedCluster world, SimulatedProcess process, Random random) {
        Machine machine = new Machine() {
            @Override
            public void later(Runnable step) {
                world.time().afterNanos(1_000_000L * (1 + random.nextInt(STEP_MILLIS_MAX)), () -> process.run(step));
            }

            @Override
            public boolean faultsEnded() {
                return world.faultsEnded();
            }

            @Override
            public boolean hasFileSystem() {
                return world.hasFileSystem(process.host());
            }

            // These services have no backup labels.
            @Override
            public boolean stopsTasksFor(VolumeJob backup) {
                return random.nextBoolean();
            }

            @Override
            public List<VolumeMark> marks() {
                return world.nodes().stream()
                        .filter(node -> node.host.equals(process.host()))
                        .flatMap(node ->
                                node.nodeId == null ? Stream.empty() : world.volumes().marks(node.nodeId).stream())
                        .toList();
            }
        };
        return new SimulatedVolumeOperator(world.volumes(), world.invariants().volumes(), machine, random);
    }

    @Override
    public Execution start(VolumeOperation operation, Context context) {
        Run run = new Run(operation, context);
        run.later(
                switch (operation.getKindCase()) {
                    case SEND -> run::catchUp;
                    case RECEIVE -> run::receive;
                    case DELETE_COPY -> run::delete;
                    case JOB -> run::startJob;
                    case CHECKPOINT -> run::startCheckpoint;
                    case RESTORE_CHECKPOINT -> run::restoreCheckpoint;
                    case DISCARD_CHECKPOINT -> run::discardCheckpoint;
                    case RENAME -> run::rename;
                    case PULL -> () -> run.report(State.SUCCEEDED);
                    default ->
                        throw new IllegalArgumentException(
                                "operation " + operation.getKindCase() + " is not simulated");
                });
        return run;
    }

    @Override
    public List<VolumeMark> marks() {
        return machine.marks();
    }

    private final class Run implements Execution {
        private final Context context;
        private VolumeOperation operation;
        private boolean cancelled;

        Run(VolumeOperation operation, Context context) {
            this.operation = operation;
            this.context = context;
        }

        @Override
        public void cancel() {
            cancelled = true;
        }

        @Override
        public void update(VolumeOperation next) {
            operation = next;
        }

        void later(Runnable step) {
            machine.later(() -> {
                if (cancelled) {
                    return;
                }
                if (copies().anyMatch(SimulatedVolumes.Copy::isBlocked)) {
                    later(step);
                } else {
                    step.run();
                }
            });
        }

        private SimulatedVolumes.@Nullable Copy find(VolumeClaim claim) {
            return volumes.find(operation.getNodeId(), SimulatedVolumes.source(claim));
        }

        private Stream<SimulatedVolumes.Copy> copies() {
            return operation.getVolumesList().stream().flatMap(claim -> Stream.ofNullable(find(claim)));
        }

        /** Fails the operation unless exactly the claimed replicas are mounted. */
        private boolean requireReplicas() {
            for (VolumeClaim claim : operation.getVolumesList()) {
                SimulatedVolumes.Copy copy = find(claim);
                if (!claim.getReplicaId().equals(copy == null ? "" : copy.replicaId())) {
                    fail(
                            claim.getReplicaId().isEmpty()
                                    ? "the volume is still replicated"
                                    : "its replica is not mounted",
                            false);
                    return false;
                }
            }
            return true;
        }

        private void report(State state) {
            var _ = context.report(VolumeReport.newBuilder()
                    .setState(state)
                    .setProgress(VolumeProgress.newBuilder().setPass(1))
                    .build());
        }

        private void fail(String error, boolean retryable) {
            var _ = context.report(VolumeReport.newBuilder()
                    .setState(State.FAILED)
                    .setError(error)
                    .setRetryable(retryable)
                    .build());
        }

        /** The part of the ID that both ends of one attempt share. */
        private String attempt() {
            return operation.getId().substring(0, operation.getId().lastIndexOf('/'));
        }

        void catchUp() {
            if (requireReplicas()) {
                report(State.READY);
                later(this::send);
            }
        }

        private void send() {
            if (!machine.faultsEnded() && random.nextInt(FAILURE_ONE_IN) == 0) {
                fail("the connection was lost", true);
            } else if (!operation.getSend().getLast()) {
                later(this::send);
            } else {
                sendLastPass();
            }
        }

        private void sendLastPass() {
            Map<String, Long> data = new HashMap<>();
            for (VolumeClaim claim : operation.getVolumesList()) {
                SimulatedVolumes.Copy copy = find(claim);
                if (copy == null && claim.getData() != VolumeRecord.Data.NEW) {
                    fail("volume " + claim.getName() + " is missing", false);
                    return;
                }
                // As on a real node: a task that the leader rejected counts as stopped before its container is.
                if (containers.isWritten(operation.getNodeId(), SimulatedVolumes.source(claim))) {
                    fail("a container writes to volume " + claim.getName(), false);
                    return;
                }
                data.put(SimulatedVolumes.source(claim), copy == null ? 0 : copy.lastWrite());
            }
            volumes.transfers.putIfAbsent(attempt(), data);
        }

        void receive() {
            if (operation.getReceive().getRelayId().isEmpty()) {
                return;
            }
            for (VolumeClaim claim : operation.getVolumesList()) {
                // What a host path has is set aside.
                if (find(claim) != null
                        && claim.getHostPath().isEmpty()
                        && !operation.getReceive().getReplaceList().contains(claim.getName())) {
                    fail("volume " + claim.getName() + " exists", false);
                    return;
                }
            }
            Map<String, Long> data = volumes.transfers.get(attempt());
            if (data == null) {
                later(this::receive);
            } else if (isMounted()) {
                fail("the volume is in use", true);
            } else {
                data.forEach((name, lastWrite) -> volumes.install(operation.getNodeId(), name, lastWrite));
                for (VolumeClaim claim : operation.getVolumesList()) {
                    SimulatedVolumes.Copy copy = volumes.open(operation.getNodeId(), SimulatedVolumes.source(claim));
                    copy.mark(claim);
                }
                later(() -> report(State.SUCCEEDED));
            }
        }

        void startJob() {
            if (SimulatedVolumes.isShared(operation.getVolumes(0).getName()) && !machine.hasFileSystem()) {
                fail("this node has no cluster file system", false);
            } else if (operation.getJob().getJob().getRestore()
                    || machine.stopsTasksFor(operation.getJob().getJob())) {
                report(State.READY);
                later(this::finishJob);
            } else {
                backUp();
            }
        }

        private void finishJob() {
            VolumeJob job = operation.getJob().getJob();
            if (job.getPhase() != VolumeJob.Phase.FINISHING) {
                later(this::finishJob);
            } else if (!job.getRestore()) {
                backUp();
            } else if (isMounted()) {
                fail("the volume is in use", false);
            } else {
                swap(SimulatedVolumes.source(operation.getVolumes(0)), job);
            }
        }

        /**
         * Like {@code SharedVolumeStorage}: prepares, confirms with the leader, and commits unless a writer has
         * started.
         */
        private void swap(String name, VolumeJob job) {
            BooleanSupplier untouched;
            if (SimulatedVolumes.isShared(name)) {
                volumes.swaps.put(name, job.getId());
                untouched = () -> volumes.swaps.remove(name, job.getId());
            } else {
                long generation = generation(name);
                untouched = () -> generation(name) == generation;
            }
            var _ = context.report(
                            VolumeReport.newBuilder().setState(State.READY).build())
                    .thenAccept(current -> later(() -> {
                        if (current && untouched.getAsBoolean()) {
                            install(name, job);
                        } else {
                            fail("a task has started meanwhile", false);
                        }
                    }));
        }

        private long generation(String name) {
            SimulatedVolumes.Copy copy = volumes.find(operation.getNodeId(), name);
            return copy == null ? 0 : copy.content().generation();
        }

        private void install(String name, VolumeJob job) {
            if (!requireReplicas()) {
                return;
            } else if (SimulatedVolumes.isShared(name)) {
                // A writer that is cut off keeps the former directory.
                volumes.delete(operation.getNodeId(), name);
            }
            SimulatedVolumes.Copy copy = volumes.open(operation.getNodeId(), name);
            copy.store(new SimulatedVolumes.Content(
                    Long.parseLong(job.getSnapshot(), 16), "", 0, copy.content().checkpoints()));
            // An extra write distinguishes the restored data from the original.
            copy.setLastWrite(volumes.restores.computeIfAbsent(job.getId(), _ -> volumes.write(copy)));
            containers.onRestore(operation.getNodeId(), name);
            later(() -> report(State.SUCCEEDED));
        }

        /** A snapshot's ID is the number of the last write that it contains. */
        private void backUp() {
            SimulatedVolumes.Copy copy = find(operation.getVolumes(0));
            if (copy == null) {
                fail("the volume is missing", false);
            } else {
                var _ = context.report(VolumeReport.newBuilder()
                        .setState(State.SUCCEEDED)
                        .setSnapshot("%08x".formatted(copy.lastWrite()))
                        .build());
            }
        }

        void startCheckpoint() {
            if (requireReplicas()) {
                VolumeOperation.Checkpoint wanted = operation.getCheckpoint();
                discard(id ->
                        !id.equals(wanted.getId()) && !wanted.getKeepIdsList().contains(id));
                report(State.READY);
                later(this::finishCheckpoint);
            }
        }

        private void finishCheckpoint() {
            if (!operation.getCheckpoint().getLast()) {
                later(this::finishCheckpoint);
            } else if (requireReplicas()) {
                for (VolumeClaim claim : operation.getVolumesList()) {
                    SimulatedVolumes.Copy copy = volumes.open(operation.getNodeId(), SimulatedVolumes.source(claim));
                    copy.changeCheckpoints(
                            all -> all.putIfAbsent(operation.getCheckpoint().getId(), copy.lastWrite()));
                }
                report(State.SUCCEEDED);
            }
        }

        /** A checkpoint is used up, so that a repeated operation changes nothing. */
        void restoreCheckpoint() {
            String id = operation.getRestoreCheckpoint().getId();
            if (isMounted()) {
                fail("the volume is in use", true);
            } else if (copies().filter(copy -> copy.content().checkpoints().containsKey(id))
                            .count()
                    < operation.getVolumesCount()) {
                fail("the copy from before the update is missing", false);
            } else {
                operation.getVolumesList().forEach(claim -> restoreCheckpoint(SimulatedVolumes.source(claim), id));
                later(() -> report(State.SUCCEEDED));
            }
        }

        private void restoreCheckpoint(String name, String id) {
            SimulatedVolumes.Copy copy = volumes.open(operation.getNodeId(), name);
            long saved = copy.content().checkpoints().getOrDefault(id, USED);
            if (saved == USED) {
                return;
            }
            copy.setLastWrite(saved);
            copy.changeCheckpoints(all -> all.put(id, USED));
            if (operation.getRestoreCheckpoint().getKeptSuffix().startsWith(".replaced-")) {
                containers.onRestore(operation.getNodeId(), name);
            } else {
                containers.onUndo(operation.getNodeId(), name);
            }
        }

        void discardCheckpoint() {
            discard(operation.getDiscardCheckpoint()::equals);
            report(State.SUCCEEDED);
        }

        private void discard(Predicate<String> ids) {
            copies().forEach(copy -> copy.changeCheckpoints(all -> all.keySet().removeIf(ids)));
        }

        void rename() {
            SimulatedVolumes.Copy from = find(operation.getVolumes(0));
            VolumeClaim to = operation.getVolumes(1);
            if (from == null ? find(to) == null : isMounted()) {
                fail(from == null ? "the volume is missing" : "the volume is in use", false);
                return;
            } else if (from != null) {
                volumes.put(operation.getNodeId(), to.getName(), from);
                from.mark(to);
                volumes.delete(operation.getNodeId(), operation.getVolumes(0).getName());
            }
            later(() -> report(State.SUCCEEDED));
        }

        void delete() {
            if (isMounted()) {
                fail("the volume is in use", false);
            } else {
                volumes.delete(operation.getNodeId(), operation.getVolumes(0).getName());
                later(() -> report(State.SUCCEEDED));
            }
        }

        /** The engine neither replaces nor deletes a volume that a running container has mounted. */
        private boolean isMounted() {
            return operation.getVolumesList().stream()
                    .anyMatch(claim -> containers.isMounted(operation.getNodeId(), SimulatedVolumes.source(claim)));
        }
    }
}
