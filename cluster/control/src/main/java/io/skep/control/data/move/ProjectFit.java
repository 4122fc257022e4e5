package io.skep.control.data.move;

import io.skep.common.text.ControlCharacters;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.DataArchitecture;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.NodeCapabilities;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ProjectGrant;
import io.skep.wire.ProtectedProject;
import io.skep.wire.ReportedProject;
import io.skep.wire.VolumeRecord;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Decides which protected projects move together, and whether a node could run them. */
public final class ProjectFit {
    private ProjectFit() {}

    /** Returns whether two projects of a node share a volume or a namespace. Host paths are grouped like all others. */
    static boolean areLinked(VolumeRecord one, VolumeRecord other) {
        ProtectedProject first = one.getProject();
        ProtectedProject second = other.getProject();
        return one.getNodeId().equals(other.getNodeId())
                && (first.getJoinsList().contains(second.getName())
                        || second.getJoinsList().contains(first.getName())
                        || !Collections.disjoint(
                                first.getNeeds().getDataList(),
                                second.getNeeds().getDataList()));
    }

    /** Returns why a node could not run the projects of a group, or null. */
    public static @Nullable String rejection(ClusterState state, VolumeGroup group, Node node) {
        return group.volumes().stream()
                .filter(VolumeRecord::hasProject)
                .flatMap(recipe -> Stream.ofNullable(rejection(state, recipe, node)))
                .findFirst()
                .orElse(null);
    }

    private static @Nullable String rejection(ClusterState state, VolumeRecord recipe, Node node) {
        String name = recipe.getProject().getName();
        String peer = unprotectedPeer(state, recipe);
        if (peer != null) {
            return "project " + peer + " shares data or a namespace with " + name
                    + ", and would stay behind; protect it too, or, if node " + VolumeRecords.ownerName(state, recipe)
                    + " is lost for good, remove that";
        } else if (!NodeCapabilities.isSkep(node)) {
            return "it runs Docker Engine, which cannot take projects";
        } else if (DataArchitecture.differs(state, recipe.getNodeId(), node.getId())) {
            return "it has another architecture than the images of project " + name;
        }
        ReportedProject own =
                ProtectedProjects.report(state, recipe.getNodeId(), name).orElse(ReportedProject.getDefaultInstance());
        for (ReportedProject other : ProtectedProjects.reports(state, node.getId())) {
            // A node that the project has left removes those containers itself.
            String clash = !other.getName().equals(name)
                    ? clash(own, other)
                    : VolumeCopies.hasStaleCopy(recipe, node.getId())
                            ? null
                            : "it has a project " + name + " of its own";
            if (clash != null) {
                return clash;
            }
        }
        return null;
    }

    private static @Nullable String clash(ReportedProject own, ReportedProject other) {
        for (ProjectContainer container : own.getContainersList()) {
            for (ProjectContainer present : other.getContainersList()) {
                if (present.getName().equals(container.getName())) {
                    return "its project " + other.getName() + " has a container named "
                            + ControlCharacters.escape(present.getName());
                }
                for (ProjectContainer.Port port : container.getPortsList()) {
                    if (ProtectedProjects.isActive(present)
                            && present.getPortsList().stream().anyMatch(used -> collide(port, used))) {
                        return "its project " + other.getName() + " publishes port " + port.getPublished();
                    }
                }
            }
        }
        return null;
    }

    private static boolean collide(ProjectContainer.Port one, ProjectContainer.Port other) {
        return one.getPublished() != 0
                && one.getPublished() == other.getPublished()
                && one.getProtocol().equals(other.getProtocol())
                && (one.getAddress().isEmpty()
                        || other.getAddress().isEmpty()
                        || one.getAddress().equals(other.getAddress()));
    }

    /** One that mounts a directory above the data, such as a file manager, does not count. */
    private static @Nullable String unprotectedPeer(ClusterState state, VolumeRecord recipe) {
        ProtectedProject project = recipe.getProject();
        return ProtectedProjects.reports(state, recipe.getNodeId()).stream()
                .filter(other -> !other.getName().equals(project.getName())
                        && (project.getJoinsList().contains(other.getName())
                                || writes(other, project.getNeeds().getDataList()))
                        && ProtectedProjects.on(state, recipe.getNodeId(), other.getName())
                                .isEmpty())
                .map(ReportedProject::getName)
                .findFirst()
                .orElse(null);
    }

    private static boolean writes(ReportedProject project, List<String> data) {
        return project.getContainersList().stream()
                .flatMap(container -> container.getMountsList().stream())
                .anyMatch(mount -> mount.getWritable()
                        && data.stream().anyMatch(source -> MountLabels.isWithin(mount.getSource(), source)));
    }

    /** Returns the networks on which a project may have neighbours, such as a proxy. Those do not follow it. */
    public static List<String> foreignNetworks(VolumeRecord recipe) {
        return recipe.getProject().getNeeds().getGrantsList().stream()
                .filter(grant -> grant.getKind() == ProjectGrant.Kind.NETWORK
                        && !grant.getValue().startsWith(recipe.getProject().getName() + "_"))
                .map(ProjectGrant::getValue)
                .toList();
    }
}
