package io.skep.backup.app;

import io.skep.backup.mount.MountCoverage;
import io.skep.common.container.SavedApps;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ProjectBackup;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * What a run saves for some names of volumes, data or apps.
 *
 * @param needsState whether a stack is among them, whose specs and images are saved with the cluster state
 */
public record NamedBackups(List<String> volumes, List<NodeApp> apps, boolean needsState) {
    /** A volume's name comes first. The data of a project stands for all of it. */
    public static NamedBackups of(ClusterState state, List<String> names) {
        Set<String> volumes = new LinkedHashSet<>();
        Set<NodeApp> apps = new LinkedHashSet<>();
        boolean needsState = false;
        List<NodeApp> known = NodeApp.known(state);
        for (String name : names) {
            boolean isVolume = state.volumes().get(name) != null;
            Optional<ProjectBackup> owner = isVolume
                    ? Optional.empty()
                    : ProjectBackups.findData(state, name).map(ProjectBackups.Data::project);
            List<NodeApp> found = known.stream()
                    .filter(app -> !isVolume
                            && (owner.isPresent()
                                    ? app.record(state).equals(owner)
                                    : List.of(
                                                    app.name(),
                                                    DisplayFormat.name(app.node()) + "/" + app.name(),
                                                    app.node().getId() + "/" + app.name())
                                            .contains(name)))
                    .toList();
            Optional<String> stack = isVolume ? Optional.empty() : AppSaver.find(state, name);
            if (stack.isPresent()) {
                // As in the other commands, a name without a node means the stack.
                found = List.of();
            } else if (found.size() > 1 && SavedApps.isProject(name)) {
                throw new CommandException(
                        Code.INVALID_ARGUMENT,
                        "project " + name + " is on several nodes; choose one of "
                                + found.stream()
                                        .map(app -> DisplayFormat.name(app.node()) + "/" + name)
                                        .collect(Collectors.joining(", ")));
            }
            apps.addAll(found);
            if (stack.isPresent()) {
                needsState = true;
                new AppVolumes(state).scheduled(stack.get()).forEach(volume -> volumes.add(volume.getName()));
                AppSaver.apps(state).getOrDefault(stack.get(), List.of()).stream()
                        .flatMap(service -> MountCoverage.nodes(state, service))
                        .map(node -> new NodeApp(node, SavedApps.ofStack(stack.get())))
                        .filter(app -> NodeCapabilities.isSkep(app.node()) && app.isCovered(state))
                        .forEach(apps::add);
            } else if (found.isEmpty()) {
                volumes.add(name);
            }
        }
        return new NamedBackups(List.copyOf(volumes), List.copyOf(apps), needsState);
    }
}
