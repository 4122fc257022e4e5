package io.skep.operations.update;

import com.google.common.collect.Iterables;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.apitypes.backup.ForgottenApp;
import io.skep.common.container.ProjectMember;
import io.skep.common.container.SavedApps;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.OldData;
import io.skep.control.data.mount.BackupMounts;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.Volumes;
import io.skep.linux.AtomicFiles;
import io.skep.operations.inventory.AppPlace;
import io.skep.operations.inventory.NodeData;
import io.skep.operations.project.LocalProjectBackups;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.PathSwap;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;

/** What one app has on this node. The directories that it mounts are the owner's own, and stay. */
final class AppRemains {
    private final Engine engine;
    private final LocalProjectBackups projects;
    private final ProjectUpdates updates;
    private final AppBackupCalls.Remains request;
    private final String app;
    private final List<Container> containers;
    private final Set<String> volumes = new TreeSet<>();
    private final Set<String> oldVolumes = new TreeSet<>();
    private final Set<Path> oldPaths = new TreeSet<>();
    private final Set<String> kept = new TreeSet<>();

    AppRemains(Engine engine, LocalProjectBackups projects, ProjectUpdates updates, AppBackupCalls.Remains request)
            throws IOException {
        this.engine = engine;
        this.projects = projects;
        this.updates = updates;
        this.request = request;
        this.app = request.app();
        NodeData node = projects.data();
        this.containers = engine.containers().listed().stream()
                .filter(container -> SavedApps.isProject(app)
                        && node.appOf(container.record()).equals(app))
                .toList();
        Set<String> originals = new HashSet<>(request.volumes());
        containers.forEach(container -> originals.add(container.record().getName()));
        for (AppPlace place : SavedApps.isProject(app) ? node.places(app) : List.<AppPlace>of()) {
            add(node, place, originals);
        }
        for (String directory : SavedApps.isProject(app) ? node.directories(app) : Set.<String>of()) {
            if (!NodeData.isWide(Path.of(directory))) {
                kept.add(directory + ", which is yours to delete");
                for (Path old : PathSwap.entries(node.real(directory), OldData::isName)) {
                    if (node.otherUsers(
                                    app,
                                    old.resolveSibling(OldData.originalName(
                                            old.getFileName().toString())))
                            .isEmpty()) {
                        oldPaths.add(old);
                    }
                }
            }
        }
        for (Volume volume : engine.volumes().all()) {
            String original = OldData.originalName(volume.getName());
            if (Volumes.isOldData(volume)
                    && !engine.volumes().isUsed(volume.getName())
                    && (originals.contains(original)
                            || (engine.volumes().find(original) == null
                                    && volume.getLabelsOrDefault(ProjectMember.PROJECT, "")
                                            .equals(app)))) {
                oldVolumes.add(volume.getName());
            }
        }
    }

    private void add(NodeData node, AppPlace place, Set<String> originals) throws IOException {
        Set<String> others = node.otherUsers(app, place.real());
        Volume volume = place.isVolume() ? engine.volumes().find(place.source()) : null;
        String title = (place.isVolume() ? "volume " : "") + place.source();
        if (AppPlace.isOfSystem(place.source())) {
            return;
        } else if (!others.isEmpty()) {
            kept.add(title + ", which " + String.join(" and ", others) + " can use too");
        } else if (!place.isVolume()) {
            originals.add(BackupMounts.bindName(app, place.source()));
            if (node.directories(app).stream().noneMatch(place.real()::startsWith)) {
                kept.add(title + ", which is yours to delete");
            }
            if (Files.exists(place.real())) {
                oldPaths.addAll(PathSwap.setAside(BoundPath.of(place.source())));
            }
        } else if (volume != null && isOwn(volume, place)) {
            volumes.add(volume.getName());
            originals.add(volume.getName());
        } else if (volume != null) {
            kept.add(title + ", which was not created for it");
        }
    }

    /** An external volume of a Compose project is not, and neither is one of another server. */
    private boolean isOwn(Volume volume, AppPlace place) {
        String project = volume.getLabelsOrDefault(ProjectMember.PROJECT, "");
        return Volumes.isOnThisNode(volume)
                && !volume.containsLabels(StackLabels.NAMESPACE)
                && (project.equals(app)
                        || NodeData.isAnonymous(volume)
                        || (project.isEmpty()
                                && place.uses().stream()
                                        .noneMatch(use -> use.user().labels().containsKey(ProjectMember.PROJECT))));
    }

    ForgottenApp run() throws IOException, InterruptedException {
        List<String> deleted = new ArrayList<>();
        containers.forEach(
                container -> deleted.add("container " + container.record().getName()));
        volumes.forEach(name -> deleted.add("volume " + name));
        oldVolumes.forEach(name -> deleted.add("the old data in volume " + name));
        oldPaths.forEach(path -> deleted.add("the old data in " + path));
        if (updates.versions(app).hasSince()) {
            deleted.add("its restore points");
        }
        if (SavedApps.isProject(app) && engine.containers().holds().has(app)) {
            throw new ApiException(
                    409,
                    "project " + app + " is being restored; wait for that, or run \"skep app restore --release " + app
                            + "\"");
        }
        if (!request.dryRun()) {
            delete();
        }
        return new ForgottenApp(app, SavedApps.isStack(app), deleted, List.copyOf(kept));
    }

    private void delete() throws IOException, InterruptedException {
        for (Container container : containers) {
            engine.containers().remove(container, true, false);
        }
        for (String volume : Iterables.concat(oldVolumes, volumes)) {
            engine.volumes().remove(volume, true);
        }
        for (Path path : oldPaths) {
            // A container may have replaced a directory above it with a link.
            if (Objects.requireNonNull(path.getParent()).toRealPath().equals(path.getParent())
                    && HostMounts.all().stream()
                            .noneMatch(mount -> mount.target().startsWith(path))) {
                AtomicFiles.deleteTree(path);
            }
        }
        if (SavedApps.isProject(app)) {
            projects.forget(app);
            updates.forget(app);
        }
    }
}
