package io.skep.simulation.cluster;

import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.VolumeClaims;
import io.skep.agent.exec.VolumeOperator;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.wire.PeriodicReport;
import io.skep.wire.Task;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A model of a node's {@code PeriodicWorkers}. A commit is atomic, and an installation takes a step for each volume.
 */
final class HostPeriodicCopies implements StackDataHost.PeriodicWork {
    private static final int FAILURE_ONE_IN = 15;

    private static final class Stored {
        /** The last write of each root. */
        Map<String, Long> data = Map.of();

        /** For each installed root, where the data went that was in its way; or the empty string. */
        final Map<String, String> installed = new HashMap<>();
    }

    private final ActivityCluster cluster;
    private final ActivityCluster.Host host;
    private final Random random;
    private final Map<String, Stored> copies = new TreeMap<>();

    HostPeriodicCopies(ActivityCluster cluster, ActivityCluster.Host host, Random random) {
        this.cluster = cluster;
        this.host = host;
        this.random = random;
    }

    Set<String> copyIds() {
        return copies.keySet();
    }

    /** Returns the last write in a copy that could still be installed, or null. */
    @Nullable
    Long find(String copyId, String source) {
        Stored stored = copies.get(copyId);
        return stored == null || !stored.installed.isEmpty() ? null : stored.data.get(source);
    }

    @Override
    public boolean admits(Task task) {
        return host.leases.admits(task);
    }

    @Override
    public VolumeOperator.Execution start(VolumeOperation operation, VolumeOperator.Context context) {
        Run run = new Run(operation, context);
        switch (operation.getPeriodic().getRole()) {
            case SEND -> run.later(run::send);
            case RECEIVE -> run.later(run::receive);
            case INSTALL -> run.later(run::install);
            case DELETE -> run.later(run::delete);
            case KEEP -> run.later(run::keep);
            case HOLD_LEASE, GRANT_LEASE, UNRECOGNIZED -> {}
        }
        return run;
    }

    private final class Run implements VolumeOperator.Execution {
        private final VolumeOperation operation;
        private final VolumeOperator.Context context;
        private final String copyId;
        private final String transfer;
        private final PeriodicReport.Builder result = PeriodicReport.newBuilder();
        private boolean cancelled;

        Run(VolumeOperation operation, VolumeOperator.Context context) {
            this.operation = operation;
            this.context = context;
            this.copyId = operation.getPeriodic().getLocation().getId();
            this.transfer = operation.getId().substring(0, operation.getId().lastIndexOf('/'));
        }

        @Override
        public void update(VolumeOperation next) {}

        @Override
        public void cancel() {
            cancelled = true;
        }

        void later(Runnable step) {
            host.tasks.later(() -> {
                if (cancelled) {
                    return;
                }
                if (!host.tasks.faultsEnded() && random.nextInt(FAILURE_ONE_IN) == 0) {
                    fail("an injected error", random.nextInt(4) > 0);
                } else {
                    step.run();
                }
            });
        }

        void send() {
            Map<String, Long> data = new TreeMap<>();
            for (VolumeClaim claim : operation.getVolumesList()) {
                String source = SimulatedVolumes.source(claim);
                if (!isReadable(claim)) {
                    result.addEmptied(claim.getName());
                    fail(source + " is missing, replicated or of another generation", false);
                    return;
                } else if (operation.getPeriodic().getLast() && cluster.writes.isWritten(host.id, source)) {
                    fail("a container writes to " + source, false);
                    return;
                }
                SimulatedVolumes.Copy copy = cluster.volumes.open(host.id, source);
                copy.mark(claim);
                data.put(source, copy.lastWrite());
            }
            host.leases.beforePass(operation);
            cluster.periodic.onCapture(data);
            cluster.volumes.transfers.put(transfer, data);
        }

        private boolean isReadable(VolumeClaim claim) {
            SimulatedVolumes.Copy copy = cluster.volumes.find(host.id, SimulatedVolumes.source(claim));
            try {
                VolumeClaims.require(
                        claim,
                        copy != null,
                        copy == null || !claim.getHostPath().isEmpty() ? 0 : copy.generation(claim));
                return copy == null || copy.replicaId().isEmpty();
            } catch (TaskFailure _) {
                return false;
            }
        }

        void receive() {
            Stored stored = copies.computeIfAbsent(copyId, _ -> new Stored());
            Map<String, Long> data = cluster.volumes.transfers.get(transfer);
            if (!stored.installed.isEmpty()) {
                fail("the copy has been installed", false);
            } else if (data == null) {
                later(this::receive);
            } else {
                var _ = context.report(VolumeReport.newBuilder()
                                .setState(VolumeReport.State.READY)
                                .build())
                        .thenAccept(current -> later(() -> {
                            if (current) {
                                stored.data = data;
                                succeed();
                            } else {
                                fail("the pass was cancelled", false);
                            }
                        }));
            }
        }

        void install() {
            Stored stored = copies.get(copyId);
            if (stored == null
                    || !operation.getVolumesList().stream()
                            .map(SimulatedVolumes::source)
                            .allMatch(stored.data::containsKey)) {
                fail("it has no complete copy", false);
                return;
            }
            result.clearKept();
            for (VolumeClaim claim : operation.getVolumesList()) {
                String aside = stored.installed.get(SimulatedVolumes.source(claim));
                if (aside == null) {
                    install(stored, claim);
                    return;
                } else if (!aside.isEmpty()) {
                    result.addKeptBuilder().setVolume(claim.getName()).setLocation(aside);
                }
            }
            succeed();
        }

        private void install(Stored stored, VolumeClaim claim) {
            String source = SimulatedVolumes.source(claim);
            SimulatedVolumes.Copy former = cluster.volumes.find(host.id, source);
            if (cluster.writes.isMounted(host.id, source)
                    || (former != null && !former.replicaId().isEmpty())) {
                fail(source + " is in use", false);
                return;
            }
            cluster.periodic.beforeInstallation(host.id, claim);
            stored.installed.put(source, former == null ? "" : source + ".replaced-" + copyId);
            cluster.volumes.install(host.id, source, Objects.requireNonNull(stored.data.get(source)));
            cluster.volumes.open(host.id, source).mark(claim);
            later(this::install);
        }

        void delete() {
            copies.remove(copyId);
            succeed();
        }

        void keep() {
            for (VolumeClaim claim : operation.getVolumesList()) {
                host.leases.killWriters(claim.getName(), SimulatedVolumes.source(claim));
                result.addKeptBuilder()
                        .setVolume(claim.getName())
                        .setLocation(SimulatedVolumes.source(claim))
                        .setNewerFiles(1);
            }
            succeed();
        }

        private void succeed() {
            var _ = context.report(VolumeReport.newBuilder()
                    .setState(VolumeReport.State.SUCCEEDED)
                    .setPeriodic(result)
                    .build());
        }

        private void fail(String error, boolean retryable) {
            var _ = context.report(VolumeReport.newBuilder()
                    .setState(VolumeReport.State.FAILED)
                    .setError(error)
                    .setRetryable(retryable)
                    .setPeriodic(result)
                    .build());
        }
    }
}
