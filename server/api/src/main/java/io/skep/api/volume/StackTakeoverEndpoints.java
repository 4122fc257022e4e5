package io.skep.api.volume;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.ApiException;
import io.skep.api.http.Router;
import io.skep.apitypes.volume.StackProtectionRoutes;
import io.skep.apitypes.volume.StackTakeover;
import io.skep.control.data.protect.ProtectionCommands;
import io.skep.control.data.protect.ProtectionScope;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChangePeriodicCopy;
import io.skep.wire.Command;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** {@code /skep/stacks/{name}/failover} and {@code failback}. A Skep extension. */
final class StackTakeoverEndpoints {
    private final ClusterProvider clusterProvider;

    StackTakeoverEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    void addTo(Router router) {
        router.add(
                StackProtectionRoutes.FAIL_OVER,
                call -> failOver(
                        call.path("name"), call.body(), call.strictQuery().dryRun()));
        router.add(
                StackProtectionRoutes.FAIL_BACK,
                call -> failBack(call.path("name"), call.strictQuery().dryRun()));
    }

    private static List<VolumeRecord> volumes(ClusterState state, String stack) {
        var _ = ProtectionCommands.require(state, stack);
        return ProtectionScope.of(state, stack).volumesWithUnused(state);
    }

    private static List<List<VolumeRecord>> sets(List<VolumeRecord> volumes, Predicate<VolumeRecord> wanted) {
        return List.copyOf(volumes.stream()
                .filter(wanted)
                .collect(Collectors.groupingBy(
                        volume -> volume.getPeriodic().hasSet()
                                ? PeriodicCopies.set(volume).getId()
                                : volume.getName(),
                        LinkedHashMap::new,
                        Collectors.toList()))
                .values());
    }

    private StackTakeover failOver(String stack, StackTakeover.Request request, boolean dryRun) {
        ClusterState state = clusterProvider.cluster().read();
        List<List<VolumeRecord>> sets = failing(state, stack);
        ChangePeriodicCopy.FailOver.Builder failOver =
                ChangePeriodicCopy.FailOver.newBuilder().setSourceIsOff(request.nodeIsOff());
        if (request.copiedAt() != null) {
            failOver.setAsOf(ProtoTimes.timestamp(request.copiedAt()));
        }
        run(sets, ChangePeriodicCopy.newBuilder().setFailOver(failOver), dryRun);
        return takeover(
                state,
                stack,
                sets.stream()
                        .map(set -> move(
                                state,
                                set,
                                PeriodicCopies.standbyId(set.getFirst()),
                                PeriodicCopies.asOf(set.getFirst())))
                        .toList());
    }

    /** Returns the sets whose node is lost, or else those whose disk may be. There is none after a failover. */
    private static List<List<VolumeRecord>> failing(ClusterState state, String stack) {
        List<VolumeRecord> all = volumes(state, stack);
        List<VolumeRecord> lost = all.stream()
                .filter(volume -> !volume.getNodeId().isEmpty() && !Nodes.isReady(state, volume.getNodeId()))
                .toList();
        List<List<VolumeRecord>> sets = lost.isEmpty()
                ? sets(
                        all,
                        volume -> PeriodicCopies.hasCopy(volume)
                                && (PeriodicCopies.set(volume).getFailures() > 0
                                        || PeriodicCopies.set(volume).hasTakeover()))
                : sets(lost, volume -> volume.getPeriodic().hasSet());
        if (!sets.isEmpty()
                || (lost.isEmpty()
                        && all.stream()
                                .anyMatch(volume -> PeriodicCopies.isAway(volume) && !Replicas.isReplicated(volume)))) {
            return sets;
        }
        String reason = lost.isEmpty()
                ? "no node with its data is down. If one has just failed, try again in a few seconds; to change the node without a loss, use \"skep volume move\""
                : lost.stream().anyMatch(Replicas::isReplicated)
                        ? "its volumes on node " + VolumeRecords.ownerName(state, lost.getFirst())
                                + " are synchronous, and fail over by themselves where that is safe; \"skep status\" names the choices"
                        : "its data on node " + VolumeRecords.ownerName(state, lost.getFirst())
                                + " has no second copy; \"skep status\" names the choices";
        throw new ApiException(409, "cannot fail over stack " + stack + ": " + reason);
    }

    private StackTakeover failBack(String stack, boolean dryRun) {
        ClusterState state = clusterProvider.cluster().read();
        List<List<VolumeRecord>> sets = sets(volumes(state, stack), PeriodicCopies::isAway);
        run(sets, ChangePeriodicCopy.newBuilder().setFailBack(true), dryRun);
        return takeover(
                state,
                stack,
                sets.stream()
                        .map(set ->
                                move(state, set, set.getFirst().getPeriodic().getHomeId(), null))
                        .toList());
    }

    private static StackTakeover takeover(ClusterState state, String stack, List<StackTakeover.Move> moves) {
        return new StackTakeover(
                moves,
                ProtectionScope.of(state, stack).services().stream()
                        .map(DisplayFormat::serviceName)
                        .toList());
    }

    private static StackTakeover.Move move(
            ClusterState state, List<VolumeRecord> set, String targetId, @Nullable Instant copiedAt) {
        return new StackTakeover.Move(
                set.stream().map(VolumeRecord::getName).toList(),
                VolumeRecords.ownerName(state, set.getFirst()),
                VolumeRecords.nodeName(state, targetId),
                copiedAt);
    }

    /** Tries all commands first, so that none runs if another would be refused. */
    private void run(List<List<VolumeRecord>> sets, ChangePeriodicCopy.Builder change, boolean dryRun) {
        ClusterAccess cluster = clusterProvider.cluster();
        List<Command> commands = sets.stream()
                .map(set -> Command.newBuilder()
                        .setRequestId(UUID.randomUUID().toString())
                        .setUpdateVolume(UpdateVolume.newBuilder()
                                .setName(set.getFirst().getName())
                                .setPeriodic(change))
                        .build())
                .toList();
        commands.forEach(cluster.dryRun(cluster.now())::execute);
        if (!dryRun) {
            commands.forEach(cluster::execute);
        }
    }
}
