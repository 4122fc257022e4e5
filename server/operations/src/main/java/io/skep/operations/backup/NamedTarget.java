package io.skep.operations.backup;

import io.skep.apitypes.ApiException;
import io.skep.backup.app.AppSaver;
import io.skep.common.container.ProjectMember;
import io.skep.common.container.SavedApps;
import io.skep.common.label.StackLabels;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectBackups;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.wire.ProjectBackup;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** The stack or project that an owner has named, which may be down or have only backups left. */
public sealed interface NamedTarget {
    /** Returns its name in commands. */
    String reference();

    /**
     * A stack, or a single service.
     *
     * @param stack the name under which it is deployed
     */
    record Stack(String stack) implements NamedTarget {
        @Override
        public String reference() {
            return StackLabels.appName(stack);
        }
    }

    /**
     * A project.
     *
     * @param nodeId its node may have been removed
     */
    record OfProject(String nodeId, String name, String reference) implements NamedTarget {}

    /** A name without a node means the stack. A project that the cluster does not know is looked for on one node. */
    static NamedTarget find(ClusterState state, String reference, String ownNodeId) {
        Optional<String> stack = AppSaver.find(state, reference);
        List<Project> projects = Project.named(state, reference);
        if (stack.isPresent()) {
            return new Stack(stack.get());
        } else if (projects.size() > 1) {
            throw new ApiException(
                    400,
                    "project " + reference + " is on several nodes; choose one of "
                            + projects.stream().map(Project::qualifiedName).collect(Collectors.joining(", ")));
        } else if (projects.size() == 1) {
            return new OfProject(
                    projects.getFirst().node().getId(), projects.getFirst().name(), reference);
        }
        for (String repository : BackupRepositories.names(state)) {
            Optional<ProjectBackup> saved = ProjectBackups.find(BackupRepositories.view(state, repository), reference)
                    .filter(record -> SavedApps.isProject(record.getName()));
            if (saved.isPresent()) {
                return new OfProject(saved.get().getNodeId(), saved.get().getName(), reference);
            }
        }
        if (!volumes(state, reference).isEmpty()) {
            return new Stack(reference);
        }
        int slash = reference.lastIndexOf('/');
        return new OfProject(
                slash < 0
                        ? ownNodeId
                        : ObjectLookup.findReadyNode(state, reference.substring(0, slash))
                                .getId(),
                projectName(reference),
                reference);
    }

    /** Returns the name without its node. */
    static String projectName(String reference) {
        String name = reference.substring(reference.lastIndexOf('/') + 1);
        if (!ProjectMember.isName(name) || !SavedApps.isProject(name)) {
            throw new ApiException(400, "invalid name of an app; see \"skep app ls\"");
        }
        return name;
    }

    /** Returns the records of a stack's volumes, which outlast its services. */
    static List<VolumeRecord> volumes(ClusterState state, String stack) {
        return state.volumes().values().stream()
                .filter(volume ->
                        !stack.isEmpty() && volume.getStack().equals(stack) && !ProtectedProjects.includes(volume))
                .toList();
    }

    /** Returns the records of its backups on nodes, in the view of one repository. */
    default List<ProjectBackup> records(ClusterState view) {
        return ProjectBackups.all(view).stream()
                .filter(record -> switch (this) {
                    case Stack(String stack) -> record.getName().equals(SavedApps.ofStack(stack));
                    case OfProject(String nodeId, String name, var _) ->
                        record.getNodeId().equals(nodeId) && record.getName().equals(name);
                })
                .toList();
    }
}
