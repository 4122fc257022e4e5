package io.skep.operations.volume;

import io.skep.control.data.DataRecords;
import io.skep.manager.ClusterAccess;
import io.skep.operations.volume.NodeVolumes.Inventory;
import io.skep.wire.LocalVolume;
import io.skep.wire.Node;
import io.skep.wire.VolumeSurvey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Asks nodes whether they have remembered volumes and host paths. A node that cannot be asked gives no answer. */
final class DataSurveyor {
    private DataSurveyor() {}

    static List<VolumeSurvey.Path> ask(ClusterAccess cluster, Collection<Node> nodes, Set<String> sources)
            throws InterruptedException {
        List<VolumeSurvey.Path> answers = new ArrayList<>(NodePaths.survey(
                cluster, nodes, sources.stream().filter(DataRecords::isHostPath).collect(Collectors.toSet())));
        List<String> names = sources.stream()
                .filter(source -> !DataRecords.isHostPath(source))
                .toList();
        if (names.isEmpty()) {
            return answers;
        }
        for (Inventory inventory : new NodeVolumes(cluster).list(nodes, names).values()) {
            for (String name : inventory.error() == null ? names : List.<String>of()) {
                LocalVolume volume = inventory.volumes().get(name);
                answers.add(VolumeSurvey.Path.newBuilder()
                        .setPath(name)
                        .setNodeId(inventory.node().getId())
                        .setExists(volume != null)
                        .setShared(volume != null && volume.getExternal())
                        .build());
            }
        }
        return answers;
    }
}
