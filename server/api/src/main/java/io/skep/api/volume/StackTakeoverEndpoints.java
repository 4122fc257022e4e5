package io.skep.api.volume;

import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.volume.StackProtectionRoutes;
import io.skep.apitypes.volume.StackTakeover;
import io.skep.common.label.StackLabels;
import io.skep.control.data.protect.ProtectionScope;
import io.skep.control.data.protect.TakeoverSets;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChangePeriodicCopy;
import io.skep.wire.Command;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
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

    private StackTakeover failOver(String stack, StackTakeover.Request request, boolean dryRun) {
        ClusterState state = clusterProvider.cluster().read();
        TakeoverSets all = new TakeoverSets(state, stack);
        String obstacle = all.failoverObstacle();
        if (obstacle != null) {
            throw new ApiException(409, "cannot fail over " + StackLabels.title(stack) + ": " + obstacle);
        }
        List<List<VolumeRecord>> sets = all.failing();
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

    private StackTakeover failBack(String stack, boolean dryRun) {
        ClusterState state = clusterProvider.cluster().read();
        List<List<VolumeRecord>> sets = new TakeoverSets(state, stack).away();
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
                Nodes.name(state, targetId),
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
