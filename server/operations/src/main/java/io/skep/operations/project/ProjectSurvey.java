package io.skep.operations.project;

import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.common.container.ProjectMember;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ByteSizes;
import io.skep.common.volume.AnonymousVolumeNames;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.BackupMounts;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.file.HostMounts;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.engine.volume.Volumes;
import io.skep.operations.backup.PathSaver;
import io.skep.task.container.ContainerStates;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.path.HostPathReader;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides what the backup or the periodic copy of a project takes of each mount. It reads the host, and changes
 * nothing.
 */
final class ProjectSurvey {
    /** A larger host path is a library, which a label has to choose. */
    static final long LIBRARY_BYTES_MIN = 10L << 30;

    private static final List<String> MODES = List.of("off", "live", "pause", "stop");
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

        String command() {
            return mount.getWritable()
                    ? labels.getOrDefault(SkepLabel.BACKUP_COMMAND.key(), "").strip()
                    : "";
        }

        String mode() {
            String value = labels.getOrDefault(SkepLabel.BACKUP.key(), "").toLowerCase(Locale.ROOT);
            return MODES.contains(value) ? value : command().isEmpty() ? "pause" : "live";
        }

        boolean isRunning() {
            return ContainerStates.isRunning(member.record().getState());
        }

        String title() {
            return mount.getDestination() + " of " + member.place().service();
        }
    }

    /**
     * A volume or host path that gets a snapshot.
     *
     * @param tree where its files are
     */
    record Data(String name, String source, Path tree, String mode, List<Use> uses) {}

    /**
     * What the survey is for.
     *
     * @param copy a periodic copy, which also takes libraries and the data that needs no backup
     * @param repository the backups' location, or empty
     * @param saved the sources that the last backup or copy has taken
     */
    record Purpose(boolean copy, String repository, List<String> saved) {}

    private final Engine engine;
    private final LocalProject project;
    private final Purpose purpose;
    private final ProjectRecipe.Builder recipe;
    /** The mounts of the other containers, by source. */
    private final Map<String, List<ContainerRecord>> foreignWriters = new HashMap<>();

    private final List<Data> data = new ArrayList<>();
    private final Map<String, List<Use>> readOnly = new TreeMap<>();
    private final List<SavedPaths.Entry> outlines = new ArrayList<>();
    private final Set<String> disks = new TreeSet<>();

    /** @param recipe gets the files, and what is left out */
    ProjectSurvey(Engine engine, LocalProject project, Purpose purpose, ProjectRecipe.Builder recipe) {
        this.engine = engine;
        this.project = project;
        this.purpose = purpose;
        this.recipe = recipe;
    }

    List<Data> run() throws IOException, InterruptedException {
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
                                .computeIfAbsent(source(engine, mount), _ -> new ArrayList<>())
                                .add(record));
            }
        }
        // Sorted, so that a directory comes before those inside it.
        Map<String, List<Use>> bySource = new TreeMap<>();
        for (LocalProject.Member member : project.members()) {
            Map<String, String> labels = ownLabels(member);
            member.record().getMountsList().stream()
                    .filter(mount -> List.of("volume", "bind").contains(mount.getType()))
                    .forEach(mount -> bySource.computeIfAbsent(source(engine, mount), _ -> new ArrayList<>())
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
        recipe.addAllDisks(purpose.copy() ? List.of() : disks);
        return data;
    }

    /** An image must not run a command, or keep data out of the backup. */
    private Map<String, String> ownLabels(LocalProject.Member member) throws IOException {
        Map<String, String> labels = new HashMap<>(member.record().getConfig().getLabelsMap());
        engine.containers().imageLabels(member.record()).forEach(labels::remove);
        String mode = labels.getOrDefault(SkepLabel.BACKUP.key(), "pause");
        if (!MODES.contains(mode.toLowerCase(Locale.ROOT))) {
            throw new IOException("invalid value \"" + mode + "\" for label " + SkepLabel.BACKUP.key() + " of service "
                    + member.place().service() + ": use pause, stop, live or off");
        }
        return labels;
    }

    /** Returns a volume's name or a host path. A volume with {@code o=bind} stands for its device. */
    static String source(Engine engine, MountPoint mount) {
        if (!mount.getType().equals("volume")) {
            return MountLabels.normalized(mount.getSource());
        }
        Volume volume = engine.volumes().find(mount.getName());
        String device = volume == null ? "" : volume.getOptionsOrDefault("device", "");
        return volume != null
                        && device.startsWith("/")
                        && volume.getOptionsOrDefault("o", "").matches("(.*,)?r?bind(,.*)?")
                ? MountLabels.normalized(device)
                : mount.getName();
    }

    private void addVolume(String name, List<Use> uses) throws IOException {
        Volume volume = engine.volumes().require(name);
        String mode = volume.getLabelsOrDefault(SkepLabel.BACKUP.key(), "").toLowerCase(Locale.ROOT);
        if (isDisposable(uses) || volume.getOptionsOrDefault("type", "").equals("tmpfs")) {
            return;
        } else if (!VolumeGeneration.appliesTo(volume)) {
            omit(uses, "volume " + name + " is on another server or has a plugin", false);
            share(name, uses);
        } else if (mode.equals("off") && !purpose.copy()) {
            omit(uses, "volume " + name + " has " + SkepLabel.BACKUP.key() + "=off", false);
            need(name, uses);
        } else if (!isLeftOut(name, uses)) {
            Use first = uses.getFirst();
            data.add(new Data(
                    volume.containsLabels(Volumes.ANONYMOUS) || name.matches("[0-9a-f]{64}")
                            ? project.name() + "." + first.member().place().service() + "."
                                    + first.member().place().number()
                                    + AnonymousVolumeNames.words(first.mount().getDestination())
                            : name,
                    name,
                    Path.of(volume.getMountpoint()),
                    MODES.contains(mode) ? mode : mode(uses),
                    uses));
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
            if (wasSaved(path)) {
                throw new IOException(path + " is missing; check that its disk is mounted");
            }
            omit(uses, path + " is missing", uses.stream().anyMatch(Use::isRunning));
            return;
        }
        Path real = BoundPath.of(path).real();
        if (!real.toString().equals(path)) {
            recipe.putRealPaths(path, real.toString());
        }
        Optional<Data> outer =
                data.stream().filter(each -> real.startsWith(each.tree())).findFirst();
        if (outer.isPresent()) {
            data.set(data.indexOf(outer.get()), merged(outer.get(), uses));
        } else if (isDisposable(uses)) {
            outline(path, Files.isDirectory(real));
        } else if (!isLeftOut(path, uses) && (chosen || !isTooWide(path, found, uses))) {
            if (uses.stream().anyMatch(use -> use.mount().getWritable()) || chosen) {
                addPathData(path, uses, chosen);
            } else {
                readOnly.put(path, uses);
            }
        }
    }

    private static Data merged(Data outer, List<Use> inner) {
        List<Use> all = Stream.concat(outer.uses().stream(), inner.stream()).toList();
        return new Data(outer.name(), outer.source(), outer.tree(), mode(all), all);
    }

    /** A restore of such a path would return other apps, or a whole file server, to the past. */
    private boolean isTooWide(String path, HostPathReader.Found found, List<Use> uses) throws IOException {
        Optional<String> inner = foreignWriters.keySet().stream()
                .filter(other -> !other.equals(path) && MountLabels.isWithin(other, path))
                .min(Comparator.naturalOrder());
        if (inner.isPresent()) {
            omit(uses, path + " contains " + inner.get() + ", which another app writes", false);
            outline(path, true);
        } else if (containsRepository(path)) {
            omit(uses, path + " contains the backup repository", false);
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

    private void addPathData(String path, List<Use> uses, boolean chosen) throws IOException {
        Path real = BoundPath.of(path).real();
        if (!Files.isDirectory(real) && !Files.isRegularFile(real)) {
            need(path, uses);
        } else if (!chosen && !purpose.copy() && !wasSaved(path) && exceeds(real, LIBRARY_BYTES_MIN)) {
            omit(
                    uses,
                    path + " has over " + ByteSizes.format(LIBRARY_BYTES_MIN) + "; list "
                            + uses.getFirst().mount().getDestination() + " in the service's label "
                            + SkepLabel.BACKUP_MOUNTS.key() + " or " + SkepLabel.BACKUP_ELSEWHERE.key(),
                    true);
            need(path, uses);
        } else {
            data.add(new Data(BackupMounts.bindName(project.name(), path), path, real, mode(uses), uses));
            outline(path, false);
        }
    }

    private boolean wasSaved(String path) {
        return purpose.saved().contains(path);
    }

    private static boolean exceeds(Path tree, long limit) throws IOException {
        long[] bytes = {0};
        Files.walkFileTree(tree, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                bytes[0] += attributes.size();
                return bytes[0] > limit ? FileVisitResult.TERMINATE : FileVisitResult.CONTINUE;
            }

            // The app deletes files meanwhile.
            @Override
            public FileVisitResult visitFileFailed(Path file, IOException e) {
                return FileVisitResult.CONTINUE;
            }
        });
        return bytes[0] > limit;
    }

    /** Applies the labels that exclude a mount, and leaves data that the project only reads to its writer. */
    private boolean isLeftOut(String source, List<Use> uses) {
        List<ContainerRecord> writers = foreignWriters.getOrDefault(source, List.of());
        if (uses.stream().anyMatch(use -> use.isListedIn(SkepLabel.BACKUP_ELSEWHERE))) {
            omit(uses, "another tool backs it up", false);
        } else if (mode(uses).equals("off") && !purpose.copy()) {
            omit(uses, "its service has " + SkepLabel.BACKUP.key() + "=off", false);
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
        return mode(uses).equals("off") || uses.stream().anyMatch(use -> use.isListedIn(SkepLabel.BACKUP_ELSEWHERE));
    }

    /** The writers decide. If they disagree, the mode that protects more applies. */
    private static String mode(List<Use> uses) {
        List<Use> writers =
                uses.stream().filter(use -> use.mount().getWritable()).toList();
        return (writers.isEmpty() ? uses : writers)
                .stream()
                        .map(Use::mode)
                        .max(Comparator.comparingInt(MODES::indexOf))
                        .orElse("pause");
    }

    /** The Compose files come first. A read-only path that does not fit beside them becomes data. */
    private void addFiles() throws IOException {
        ComposeFileFinder compose = new ComposeFileFinder(project);
        recipe.setDirectory(compose.directory());
        List<String> paths = Stream.concat(compose.all().stream(), readOnly.keySet().stream())
                .distinct()
                .toList();
        SavedPaths saved = save(paths);
        List<String> large = saved.getFailuresMap().keySet().stream()
                .filter(readOnly::containsKey)
                .sorted()
                .toList();
        for (String path : large) {
            addPathData(path, readOnly.getOrDefault(path, List.of()), false);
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
        return purpose.copy() ? PathSaver.saveAsNamed(selection) : PathSaver.save(selection);
    }

    private void outline(String path, boolean itself) throws IOException {
        outlines.addAll(
                purpose.copy()
                        ? List.of(PathSaver.outlineAsNamed(Path.of(path), itself))
                        : PathSaver.outline(Path.of(path), itself));
        disks.add(HostMounts.containing(Path.of(path).toRealPath()).target().toString());
    }

    private void share(String source, List<Use> uses) {
        if (purpose.copy() && uses.stream().anyMatch(use -> use.mount().getWritable())) {
            recipe.addShares(source);
        }
    }

    private void need(String source, List<Use> uses) {
        if (uses.stream().anyMatch(Use::isRunning)) {
            recipe.addNeeds(source);
        }
    }

    private void omit(List<Use> uses, String reason, boolean blocksStart) {
        recipe.addOmissionsBuilder()
                .setText(uses.getFirst().title() + ": " + reason)
                .setBlocksStart(blocksStart);
    }

    private boolean containsRepository(String directory) {
        return MountLabels.isWithin(purpose.repository(), directory);
    }
}
