package io.skep.operations.project;

import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.common.Times;
import io.skep.common.container.ProjectMember;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.BackupMounts;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.operations.backup.PathSaver;
import io.skep.operations.inventory.ComposeFileFinder;
import io.skep.operations.inventory.NodeData;
import io.skep.task.container.ContainerStates;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.path.HostPathReader;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Decides what the periodic copy of a project takes of each mount. It reads the host, and changes nothing. */
final class ProjectSurvey {
    /** Every host has these, or they are interfaces of its kernel and daemons. */
    private static final Pattern OF_ANY_HOST = Pattern.compile(
            "/|.*\\.(sock|socket)|/(dev|proc|sys|run|var/run|lib|usr|tmp|var/log|var/lib/(docker|containerd)"
                    + "|etc/(localtime|timezone|machine-id|passwd|group|hosts|hostname|os-release|resolv.conf|ssl/certs))(/.*)?");

    /** A container's mount. */
    record Use(LocalProject.Member member, MountPoint mount, Map<String, String> labels) {
        boolean isListedIn(SkepLabel label) {
            return MountLabels.entries(labels, label.key()).stream()
                    .anyMatch(entry -> MountLabels.normalized(entry.strip())
                            .equals(MountLabels.normalized(mount.getDestination())));
        }

        boolean isRunning() {
            return ContainerStates.isRunning(member.record().getState());
        }

        String title() {
            return mount.getDestination() + " of " + member.place().service();
        }
    }

    /** @param tree where its files are */
    private record Data(String source, Path tree) {}

    private final Engine engine;
    private final LocalProject project;
    private final List<String> copied;
    private final ProjectRecipe.Builder recipe;
    /** The mounts of the other containers, by source. */
    private final Map<String, List<ContainerRecord>> foreignWriters = new HashMap<>();

    private final List<Data> data = new ArrayList<>();
    private final Map<String, List<Use>> readOnly = new TreeMap<>();
    private final List<SavedPaths.Entry> outlines = new ArrayList<>();

    /**
     * @param copied the sources that the last copy has taken
     * @param recipe gets the files, and what is left out
     */
    ProjectSurvey(Engine engine, LocalProject project, List<String> copied, ProjectRecipe.Builder recipe) {
        this.engine = engine;
        this.project = project;
        this.copied = copied;
        this.recipe = recipe;
    }

    /** Returns the volumes and host paths to copy. */
    List<String> run() throws IOException, InterruptedException {
        Set<String> own = project.members().stream()
                .map(member -> member.record().getId())
                .collect(Collectors.toSet());
        for (Container other : engine.containers().listed()) {
            ContainerRecord record = other.record();
            if (!own.contains(record.getId())
                    && !project.name().equals(record.getConfig().getLabelsMap().get(ProjectMember.PROJECT))) {
                record.getMountsList().stream()
                        .filter(MountPoint::getWritable)
                        .forEach(mount -> foreignWriters
                                .computeIfAbsent(NodeData.source(engine, mount), _ -> new ArrayList<>())
                                .add(record));
            }
        }
        // Sorted, so that a directory comes before those inside it.
        Map<String, List<Use>> bySource = new TreeMap<>();
        for (LocalProject.Member member : project.members()) {
            Map<String, String> labels = NodeData.ownLabels(engine, member.record());
            member.record().getMountsList().stream()
                    .filter(mount -> List.of("volume", "bind").contains(mount.getType()))
                    .forEach(mount -> bySource.computeIfAbsent(NodeData.source(engine, mount), _ -> new ArrayList<>())
                            .add(new Use(member, mount, labels)));
            member.record().getHostConfig().getResources().getDevicesList().stream()
                    .filter(_ -> ContainerStates.isRunning(member.record().getState()))
                    .forEach(device -> recipe.addNeeds(device.getPathOnHost()));
        }
        for (Map.Entry<String, List<Use>> each : bySource.entrySet()) {
            if (each.getKey().startsWith("/")) {
                addPath(each.getKey(), each.getValue());
            } else {
                addVolume(each.getKey(), each.getValue());
            }
        }
        addFiles();
        return data.stream().map(Data::source).toList();
    }

    private void addVolume(String name, List<Use> uses) {
        Volume volume = engine.volumes().require(name);
        if (isDisposable(uses) || volume.getOptionsOrDefault("type", "").equals("tmpfs")) {
            return;
        } else if (!VolumeGeneration.appliesTo(volume)) {
            omit(uses, "volume " + name + " is on another server or has a plugin", false);
            share(name, uses);
        } else if (!isLeftOut(name, uses)) {
            data.add(new Data(name, Path.of(volume.getMountpoint())));
        }
    }

    private void addPath(String path, List<Use> uses) throws IOException, InterruptedException {
        boolean chosen = uses.stream().anyMatch(use -> use.isListedIn(SkepLabel.BACKUP_MOUNTS));
        if (!MountLabels.isReplaceable(path) && !(chosen && path.startsWith("/etc/"))) {
            if (!OF_ANY_HOST.matcher(path).matches() && !isDisposable(uses)) {
                omit(uses, path + " belongs to the host", path.startsWith("/etc/") && !isDeclared(uses));
            }
            need(path, uses);
            return;
        }
        HostPathReader.Found found = HostPathCheck.read(path);
        if (!found.exists()) {
            if (copied.contains(path)) {
                throw new IOException(path + " is missing; check that its disk is mounted");
            }
            omit(uses, path + " is missing", uses.stream().anyMatch(Use::isRunning));
            return;
        }
        Path real = BoundPath.of(path).real();
        if (!real.toString().equals(path)) {
            recipe.putRealPaths(path, real.toString());
        }
        if (data.stream().anyMatch(each -> real.startsWith(each.tree()))) {
            return;
        } else if (isDisposable(uses)) {
            outline(path, Files.isDirectory(real));
        } else if (!isLeftOut(path, uses) && (chosen || !isTooWide(path, found, uses))) {
            if (uses.stream().anyMatch(use -> use.mount().getWritable()) || chosen) {
                addPathData(path, uses);
            } else {
                readOnly.put(path, uses);
            }
        }
    }

    /** A failover of such a path would replace all apps of a host, or a whole file server. */
    private boolean isTooWide(String path, HostPathReader.Found found, List<Use> uses) throws IOException {
        Optional<String> inner = foreignWriters.keySet().stream()
                .filter(other -> !other.equals(path) && MountLabels.isWithin(other, path))
                .min(Comparator.naturalOrder());
        if (inner.isPresent() && NodeData.isWide(Path.of(path))) {
            omit(uses, path + " contains " + inner.get() + ", which another app writes", false);
            outline(path, true);
        } else if (found.state().getShared()) {
            omit(uses, path + " is on a file server", false);
            share(path, uses);
            need(path, uses);
        } else {
            return false;
        }
        return true;
    }

    private void addPathData(String path, List<Use> uses) throws IOException {
        Path real = BoundPath.of(path).real();
        if (!Files.isDirectory(real) && !Files.isRegularFile(real)) {
            need(path, uses);
        } else {
            data.add(new Data(path, real));
            outline(path, false);
        }
    }

    /** Applies the labels that exclude a mount, and leaves data that the project only reads to its writer. */
    private boolean isLeftOut(String source, List<Use> uses) {
        List<ContainerRecord> writers = foreignWriters.getOrDefault(source, List.of());
        if (uses.stream().anyMatch(use -> use.isListedIn(SkepLabel.BACKUP_ELSEWHERE))) {
            omit(uses, "another tool backs it up", false);
        } else if (!writers.isEmpty()
                && uses.stream().noneMatch(use -> use.mount().getWritable())) {
            omit(
                    uses,
                    "it only reads " + source + ", which container "
                            + writers.getFirst().getName() + " writes",
                    false);
        } else {
            return false;
        }
        need(source, uses);
        return true;
    }

    private static boolean isDisposable(List<Use> uses) {
        return uses.stream().anyMatch(use -> use.isListedIn(SkepLabel.BACKUP_DISPOSABLE));
    }

    private static boolean isDeclared(List<Use> uses) {
        return uses.stream()
                .anyMatch(use -> BackupMounts.isOff(use.labels()) || use.isListedIn(SkepLabel.BACKUP_ELSEWHERE));
    }

    /** The Compose files come first. A read-only path that does not fit beside them becomes data. */
    private void addFiles() throws IOException {
        ComposeFileFinder compose = new ComposeFileFinder(
                project.standalone()
                        ? Map.of()
                        : Collections.max(
                                        project.members(),
                                        Comparator.comparing(member ->
                                                Times.of(member.record().getCreated())))
                                .record()
                                .getConfig()
                                .getLabelsMap());
        recipe.setDirectory(compose.directory());
        List<String> paths = Stream.concat(
                        compose.all().stream()
                                .filter(path -> compose.named().contains(path) || !MountLabels.isSystemPath(path)),
                        readOnly.keySet().stream())
                .distinct()
                .toList();
        SavedPaths saved = save(paths);
        List<String> large = saved.getFailuresMap().keySet().stream()
                .filter(readOnly::containsKey)
                .sorted()
                .toList();
        for (String path : large) {
            addPathData(path, readOnly.getOrDefault(path, List.of()));
        }
        if (!large.isEmpty()) {
            saved = save(paths.stream().filter(path -> !large.contains(path)).toList());
        }
        new TreeMap<>(saved.getFailuresMap())
                .forEach((path, reason) -> recipe.addOmissionsBuilder().setText(path + ": " + reason));
        List<String> absent = saved.getAbsentList();
        compose.named().stream()
                .filter(absent::contains)
                .forEach(path -> recipe.addOmissionsBuilder()
                        .setText(path
                                + ", which is not on the host; the app would run, but Compose could not change it"));
        if (Files.isDirectory(Path.of(compose.directory()))
                && MountLabels.isReplaceable(compose.directory())
                && !compose.directory().isEmpty()) {
            outline(compose.directory(), true);
        }
        recipe.setFiles(saved.toBuilder().addAllEntries(outlines));
    }

    private SavedPaths save(List<String> paths) {
        AppBackupCalls.Selection selection = new AppBackupCalls.Selection(
                paths,
                Stream.concat(
                                data.stream().map(each -> each.tree().toString()),
                                recipe.getNeedsList().stream()
                                        .filter(MountLabels::isReplaceable)
                                        .filter(need -> need.startsWith("/")
                                                && !MountLabels.isWithin(recipe.getDirectory(), need)))
                        .toList());
        return PathSaver.saveAsNamed(selection);
    }

    private void outline(String path, boolean itself) throws IOException {
        outlines.add(PathSaver.outlineAsNamed(Path.of(path), itself));
    }

    private void share(String source, List<Use> uses) {
        if (uses.stream().anyMatch(use -> use.mount().getWritable())) {
            recipe.addShares(source);
        }
    }

    private void need(String source, List<Use> uses) {
        if (uses.stream().anyMatch(Use::isRunning)) {
            recipe.addNeeds(source);
        }
    }

    private void omit(List<Use> uses, String reason, boolean missing) {
        recipe.addOmissionsBuilder()
                .setText(uses.getFirst().title() + ": " + reason)
                .setMissing(missing);
    }
}
