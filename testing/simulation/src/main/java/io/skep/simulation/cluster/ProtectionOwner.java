package io.skep.simulation.cluster;

import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.replica.PeriodicStatus;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.simulation.workload.SpecGenerator;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.ChangePeriodicCopy;
import io.skep.wire.Command;
import io.skep.wire.CopyLocation;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** The commands of {@link ActivitySimulation} that protect a stack, and that fail it over and back. */
final class ProtectionOwner {
    private final ActivityCluster cluster;
    private final Random random;
    private final ProtectionSettings.Method method;

    ProtectionOwner(ActivityCluster cluster, ProtectionSettings.Method method, Random random) {
        this.cluster = cluster;
        this.method = method;
        this.random = random;
    }

    void doAnything() {
        VolumeRecord volume = SpecGenerator.pick(copied(), random);
        int choice = random.nextInt(12);
        if (volume == null || choice == 0) {
            protect();
        } else if (choice == 1) {
            unprotect();
        } else if (choice == 2) {
            change(volume, ChangePeriodicCopy.newBuilder().setCopyNow(true));
        } else if (choice < 6 && !cluster.hasDamagedPrimary()) {
            change(volume, ChangePeriodicCopy.newBuilder().setFailBack(true));
        } else {
            failOver(volume.getNodeId());
        }
    }

    void tidyUp() {
        if (!isProtected()) {
            protect();
        }
    }

    private void protect() {
        Command.Builder command = Command.newBuilder();
        ProtectionSettings.Builder settings = command.getChangeStackProtectionBuilder()
                .setStack(ActivityStack.NAME)
                .getEnableBuilder()
                .setMethod(method);
        long intervalSeconds = 8L + random.nextInt(20);
        settings.getIntervalBuilder().setSeconds(intervalSeconds);
        if (random.nextInt(3) > 0) {
            settings.getAcceptedLossBuilder().setSeconds(random.nextInt(4) == 0 ? 2 * intervalSeconds : 600);
        }
        if (random.nextInt(4) == 0) {
            settings.setStandby(SpecGenerator.pickOne(ActivityCluster.NODES, random));
        }
        submitIfSafe(command);
    }

    private void unprotect() {
        // A move to the standby ends with the copies.
        copied().forEach(volume -> cluster.activities.excuse(volume.getMove().getId()));
        Command.Builder command = Command.newBuilder();
        command.getChangeStackProtectionBuilder().setStack(ActivityStack.NAME).setDisable(true);
        submitIfSafe(command);
    }

    private void submitIfSafe(Command.Builder command) {
        if (!cluster.hasDamagedPrimary()) {
            cluster.submit(command);
        }
    }

    private boolean isProtected() {
        return ProtectedMounts.isProtected(cluster.state(), ActivityStack.NAME);
    }

    /** Fails over all copied data of a node. It says that the node is off only if that is true. */
    void failOver(String nodeId) {
        for (VolumeRecord volume : copied()) {
            if (volume.getNodeId().equals(nodeId)) {
                ChangePeriodicCopy.Builder change = ChangePeriodicCopy.newBuilder();
                change.getFailOverBuilder()
                        .setAsOf(PeriodicCopies.copy(volume).getAsOf())
                        .setSourceIsOff(cluster.host(nodeId).isOff());
                change(volume, change);
            }
        }
    }

    private void change(VolumeRecord volume, ChangePeriodicCopy.Builder change) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateVolumeBuilder().setName(volume.getName()).setPeriodic(change);
        cluster.submit(command);
    }

    private List<VolumeRecord> copied() {
        return SpecGenerator.sorted(cluster.state(), Kind.VOLUME).stream()
                .filter(volume -> volume.getPeriodic().hasSet())
                .toList();
    }

    /** Returns what keeps the stack's protection from being complete and tidy, or null. */
    @Nullable
    String unsettled(ActivityStack stack) {
        ClusterState state = cluster.state();
        if (!isProtected()) {
            return "the stack cannot be protected";
        }
        for (VolumeRecord volume : stack.services().stream()
                .flatMap(service -> stack.volumes(service).stream())
                .toList()) {
            PeriodicSetState set = PeriodicCopies.set(volume);
            boolean copied = PeriodicCopies.hasCopy(volume)
                    && PeriodicCopies.copy(volume).getLocation().equals(set.getTarget())
                    && !PeriodicCopies.isOfEarlierData(volume)
                    && !set.hasTakeover()
                    && set.getError().isEmpty()
                    && set.getLeased() != set.getGuardId().isEmpty();
            boolean optedOut = volume.getProtection().getOverridden() && !volume.hasPeriodicWish();
            if (!copied && !optedOut && !Replicas.isReplicated(volume)) {
                return "volume " + volume.getName() + " is not protected: " + PeriodicStatus.describe(state, volume)
                        + " " + volume.getProtection().getReason();
            }
        }
        List<String> known = state.volumes().values().stream()
                .flatMap(PeriodicCopies::locations)
                .map(CopyLocation::getId)
                .toList();
        for (ActivityCluster.Host host : cluster.hosts) {
            if (!known.containsAll(host.copies.copyIds())) {
                return host.id + " has the copies " + host.copies.copyIds() + ", but only " + known + " are in use";
            }
        }
        return cluster.periodic.unnamedFiles();
    }
}
