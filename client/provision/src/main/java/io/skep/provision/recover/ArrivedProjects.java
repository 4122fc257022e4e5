package io.skep.provision.recover;

import io.skep.apitypes.backup.SurvivorStatus;
import io.skep.backup.file.StateBackup;
import io.skep.common.Times;
import io.skep.common.container.ProjectMember;
import io.skep.http.ApiClient;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.StateExport;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.PeriodicState;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.time.Instant;
import java.util.Set;
import java.util.stream.Collectors;

/** Corrects a saved cluster state for the protected projects that have moved to the survivor since. */
final class ArrivedProjects {
    private ArrivedProjects() {}

    /** A standby that runs a project and no longer has its copy has installed that. */
    static StateBackup apply(ApiClient api, StateBackup saved, String nodeId, SurvivorStatus status)
            throws IOException {
        Set<String> running = api.get("/containers/json").list().stream()
                .map(container -> container
                        .texts("Labels")
                        .getOrDefault(
                                ProjectMember.PROJECT,
                                container.strings("Names").getFirst().substring(1)))
                .collect(Collectors.toSet());
        Set<String> arrived = saved.state().volumes().values().stream()
                .filter(volume -> volume.hasProject()
                        && volume.getPeriodic()
                                .getCopy()
                                .getLocation()
                                .getNodeId()
                                .equals(nodeId)
                        && running.contains(volume.getProject().getName())
                        && status.copies().stream()
                                .noneMatch(copy -> copy.source().equals(volume.getName())))
                .map(VolumeRecord::getStack)
                .collect(Collectors.toSet());
        ClusterState state = saved.state();
        Node node = state.nodes().get(nodeId);
        for (VolumeRecord volume : saved.state().volumes().values()) {
            if (node != null && arrived.contains(volume.getStack())) {
                state = StateExport.withObject(
                        state, Kind.VOLUME, volume.getName(), moved(volume, node, saved.createdAt()));
            }
        }
        return new StateBackup(saved.header(), state);
    }

    /** The stale copy tells the former node that the project has left. */
    private static VolumeRecord moved(VolumeRecord volume, Node owner, Instant at) {
        VolumeRecord.Builder next = volume.toBuilder()
                .setNodeId(owner.getId())
                .setNodeName(DisplayFormat.name(owner))
                .setData(VolumeRecord.Data.ADOPTED)
                .setGeneration(volume.getGeneration() + 1)
                .clearStaleCopies()
                .addAllStaleCopies(volume.getStaleCopiesList().stream()
                        .filter(copy -> !copy.getNodeId().equals(owner.getId()))
                        .toList());
        next.addStaleCopiesBuilder()
                .setNodeId(volume.getNodeId())
                .setGeneration(volume.getGeneration())
                .setSince(Times.of(at));
        PeriodicState.Builder periodic = next.getPeriodicBuilder().clearCopy().clearPass();
        periodic.getSetBuilder().clearTarget().clearTakeover();
        if (periodic.getHomeId().isEmpty()) {
            periodic.setHomeId(volume.getNodeId());
        } else if (periodic.getHomeId().equals(owner.getId())) {
            periodic.clearHomeId();
        }
        return next.build();
    }

    /** Returns whether a project has left a node, which the records of its reports and backups still name. */
    static boolean hasLeft(ClusterState state, String nodeId, String project) {
        VolumeRecord recipe = state.volumes().get(ProjectMember.recipeName(project));
        return recipe != null
                && recipe.getProject().getSettledOn().equals(nodeId)
                && !recipe.getNodeId().equals(nodeId);
    }
}
