package io.skep.backup.app;

import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.stack.StackFiles;
import io.skep.common.container.SavedApps;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.bind.ProjectBinds;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.deployment.update.StackHistory;
import io.skep.control.deployment.update.StackSources;
import io.skep.control.model.Nodes;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.wire.AppBackup;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.StackSource;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The directory on a node from which a stack was deployed.
 *
 * @param binds the project's paths that its services mount read-only
 * @param selection those, and the files that the deployment has read
 */
public record ProjectDirectory(Node node, String path, List<String> binds, AppBackupCalls.Selection selection) {
    /** A stack may have no stored files that name them. */
    private static final List<String> USUAL_FILES =
            List.of("compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml", ".env");

    /** Returns nothing for a stack that was deployed from another computer, whose files only the state has. */
    static Optional<ProjectDirectory> of(ClusterState state, String stack, List<Service> services) throws IOException {
        StackSource source = StackSources.latest(state, stack, new StackHistory(state, stack));
        StackFiles files = JsonDecoder.read(
                StackFiles.class,
                source == null
                        ? JsonView.EMPTY
                        : JsonView.read(source.getFiles().toByteArray()));
        Map<Node, String> places = new LinkedHashMap<>();
        for (Service service : services) {
            Node node = state.nodes().get(label(service, SkepLabel.PROJECT_NODE));
            if (node != null) {
                places.putIfAbsent(node, label(service, SkepLabel.PROJECT_DIRECTORY));
            }
        }
        if (places.isEmpty() && !files.origin().host().isEmpty()) {
            state.nodes().values().stream()
                    .filter(node -> node.getDescription()
                            .getHostname()
                            .equals(files.origin().host()))
                    .forEach(node -> places.put(node, files.origin().directory()));
        }
        return places.entrySet().stream()
                .filter(place -> place.getValue().startsWith("/"))
                .max(Comparator.comparing(place -> Nodes.isReady(place.getKey())))
                .map(place -> of(state, place.getKey(), place.getValue(), services, files));
    }

    private static ProjectDirectory of(
            ClusterState state, Node node, String directory, List<Service> services, StackFiles files) {
        List<String> binds = new ArrayList<>();
        Set<String> excluded = new TreeSet<>();
        for (Service service : services) {
            for (Mount mount : binds(service)) {
                (mount.getReadonly() && !isDeclared(service, mount) ? binds : excluded).add(source(mount));
            }
        }
        state.volumes().values().stream()
                .filter(volume -> volume.getNodeId().equals(node.getId())
                        && !volume.getHostPath().isEmpty())
                .forEach(volume -> excluded.add(volume.getHostPath()));
        binds.removeIf(bind -> excluded.stream().anyMatch(data -> MountLabels.isWithin(bind, data)));
        Stream<String> read = files.files().stream()
                .filter(file -> file.kind() != StackFiles.Kind.SHELL)
                .map(StackFiles.File::path);
        List<String> paths = Stream.of(USUAL_FILES.stream(), read, binds.stream(), files.omitted().stream())
                .flatMap(each -> each)
                .map(path -> MountLabels.normalized(path.startsWith("/") ? path : directory + "/" + path))
                .distinct()
                .toList();
        return new ProjectDirectory(node, directory, binds, new AppBackupCalls.Selection(paths, List.copyOf(excluded)));
    }

    /**
     * Returns the project's paths that a service needs, and that neither a saved directory nor a volume brings back.
     */
    public static List<String> lostBinds(ClusterState state, Service service, AppBackup.Directory saved) {
        return binds(service).stream()
                .filter(mount ->
                        !MountData.of(mount).isDisposable(service.getSpec().getAnnotations()))
                .map(ProjectDirectory::source)
                .filter(path -> !isCovered(state, saved, path))
                .toList();
    }

    static boolean isCovered(ClusterState state, AppBackup.Directory saved, String path) {
        return saved.getBindsList().contains(path)
                || ProjectBackups.all(state).stream()
                        .anyMatch(record -> SavedApps.isStack(record.getName())
                                && record.getDirectory().equals(saved.getPath())
                                && MountLabels.isWithin(path, saved.getPath())
                                && record.getOmissionsList().stream()
                                        .noneMatch(omission -> MountLabels.overlap(omission.getSource(), path)))
                || state.volumes().values().stream()
                        .anyMatch(volume -> MountLabels.isWithin(path, volume.getHostPath()));
    }

    /** Returns whether a label says that Skep need not back a mount up. */
    static boolean isDeclared(Service service, Mount mount) {
        String target = BackupLabels.cleanPath(mount.getTarget());
        return BackupMounts.isOff(service.getSpec().getAnnotations().getLabelsMap())
                || BackupLabels.disposableTargets(service.getSpec()).contains(target)
                || BackupLabels.targetsBackedUpElsewhere(service.getSpec()).contains(target);
    }

    static String source(Mount mount) {
        return MountLabels.normalized(mount.getSource());
    }

    private static List<Mount> binds(Service service) {
        return ProjectBinds.of(service.getSpec().getTask(), service.getSpec().getAnnotations());
    }

    private static String label(Service service, SkepLabel label) {
        return service.getSpec().getAnnotations().getLabelsOrDefault(label.key(), "");
    }
}
