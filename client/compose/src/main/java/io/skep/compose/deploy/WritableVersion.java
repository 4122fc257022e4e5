package io.skep.compose.deploy;

import static io.skep.common.label.SkepLabel.FILES;
import static io.skep.common.label.SkepLabel.FILES_OVERWRITE;
import static io.skep.common.label.SkepLabel.FILES_REMOVED;
import static io.skep.common.label.SkepLabel.FILES_REVISION;
import static io.skep.common.label.SkepLabel.FILES_SEED;
import static io.skep.common.label.SkepLabel.FILES_UNTRACKED;

import io.skep.apitypes.files.FilesOfStack;
import io.skep.apitypes.files.ShippedFileRoutes;
import io.skep.apitypes.files.VolumeComparison;
import io.skep.apitypes.files.VolumeComparison.Difference;
import io.skep.apitypes.files.VolumeComparison.Reason;
import io.skep.apitypes.files.VolumeComparison.Shipped;
import io.skep.common.files.FileTree;
import io.skep.common.files.FileTree.Entry;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ByteSizes;
import io.skep.common.text.ShellWords;
import io.skep.compose.deploy.ShipmentReader.UnreadableException;
import io.skep.compose.deploy.StackChange.Field;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.ship.LocalTree;
import io.skep.compose.ship.UntrackedFiles;
import io.skep.compose.spec.Shipment;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Plans the next version of a writable volume's files.
 *
 * <p>The files that git tracks are part of the version. The others fill a new volume as its seed. Later they make a new
 * version only if the volume would take one of them, so that neither a fresh clone nor local data restarts a service.
 */
final class WritableVersion {
    private static final int NAMES_SHOWN_MAX = 5;

    /** In a source that exceeds the size limit, settings are looked for only this deep. */
    private static final int SETTINGS_DEPTH_MAX = 3;

    /** The most that is uploaded only so that the node knows the files of a volume which no seed has filled. */
    private static final long RECORDED_BYTES_MAX = 16 << 20;

    private static final Difference NOT_LISTED = new Difference("", Reason.UNKNOWN, false, Shipped.UNKNOWN);

    private static final List<SkepLabel> INHERITED =
            List.of(FILES_SEED, FILES_OVERWRITE, FILES_UNTRACKED, FILES_REMOVED, FILES_REVISION);

    /**
     * A planned version.
     *
     * @param tree the files that git tracks
     * @param trees all trees that were read for its labels
     * @param changes those of the files that git does not track
     * @param removed the paths that it removes from the volume
     */
    record Planned(
            LocalTree tree,
            List<LocalTree> trees,
            Map<String, String> labels,
            List<Field> changes,
            Set<String> removed) {}

    private final StackApi api;
    private final String stack;
    private final ShipmentReader reader;
    private final Shipment shipment;
    private final DeployedFiles deployed;
    private final Diagnostics diagnostics;
    private final UntrackedFiles local;
    private final Map<String, String> labels = new HashMap<>();
    private final List<LocalTree> trees = new ArrayList<>();
    private final Set<String> removed = new HashSet<>();
    private final TreeChanges changes;

    /** The project's files, without databases. */
    private final Map<String, Entry> files = new LinkedHashMap<>();

    /** The node's report on those that the volume lacks or has with other content. */
    private final Map<String, Difference> differences = new LinkedHashMap<>();

    private Set<String> tracked = Set.of();

    /** Whether the application has run on the project's copy, so that its files may depend on each other. */
    private boolean dataDirectory;

    WritableVersion(
            StackApi api, String stack, ShipmentReader reader, DeployedFiles deployed, Diagnostics diagnostics) {
        this.api = api;
        this.stack = stack;
        this.reader = reader;
        this.shipment = reader.shipment();
        this.deployed = deployed;
        this.diagnostics = diagnostics;
        this.local = new UntrackedFiles(reader.location());
        this.changes = new TreeChanges(reader.names());
    }

    Planned plan() throws IOException {
        tracked = reader.tracked();
        LocalTree tree = reader.read(path -> path.isEmpty() ? !tracked.isEmpty() : tracked.contains(path));
        labels.putAll(deployed.labels());
        labels.keySet().retainAll(INHERITED.stream().map(SkepLabel::key).toList());
        put(FILES, tree);
        VolumeComparison volume = compare(reader.readWithoutMountPoints(_ -> false));
        boolean empty = volume != null && !volume.exists();
        boolean seeded = false;
        if (!shipment.overwrite().isEmpty()) {
            put(FILES_SEED, reader.read(this::isOverwritten));
            labels.put(
                    FILES_OVERWRITE.key(),
                    String.valueOf(
                            Math.max(Long.parseLong(labels.getOrDefault(FILES_OVERWRITE.key(), "0")) + 1, now())));
        } else if (empty && !deployed.has(FILES_OVERWRITE)) {
            LocalTree seed = reader.read(_ -> true);
            seeded = !seed.digest().equals(tree.digest());
            if (seeded) {
                put(FILES_SEED, seed);
                labels.remove(FILES_UNTRACKED.key());
                labels.remove(FILES_REMOVED.key());
            }
        }
        if (!seeded) {
            update(tree, volume != null && volume.exists(), volume != null);
        }
        if (!empty && !removed.isEmpty()) {
            warnAboutRemoved();
        }
        if (isNew()) {
            long first = empty ? 1 : now();
            labels.put(FILES_REVISION.key(), String.valueOf(deployed.has(FILES) ? deployed.revision() + 1 : first));
        }
        return new Planned(tree, trees, labels, changes.fields(), removed);
    }

    /** A counter is lost when the services are removed but the volume remains, so it restarts at the current time. */
    private long now() {
        return reader.options().clock().instant().getEpochSecond();
    }

    private boolean isNew() {
        return Stream.concat(Stream.of(FILES), INHERITED.stream())
                .map(SkepLabel::key)
                .anyMatch(key ->
                        !labels.getOrDefault(key, "").equals(deployed.labels().getOrDefault(key, "")));
    }

    private void put(SkepLabel label, LocalTree tree) {
        labels.put(label.key(), tree.digest());
        trees.add(tree);
    }

    private boolean isOverwritten(String path) {
        return path.isEmpty()
                || shipment.overwrite().stream()
                        .anyMatch(named -> named.isEmpty()
                                || (path + "/").startsWith(named + "/")
                                || named.startsWith(path + "/"));
    }

    /** Returns the node's response, or null if the node cannot be asked. */
    private @Nullable VolumeComparison compare(LocalTree tree) throws IOException {
        try {
            return api.call(
                    ShippedFileRoutes.COMPARE.at(shipment.volume()).withQuery(new FilesOfStack(stack)),
                    request -> request.withBytes(ByteBuffer.wrap(tree.index())));
        } catch (ApiStatusException e) {
            noteNotCompared(e);
            return null;
        }
    }

    private void noteNotCompared(IOException cause) {
        note(shipment.path() + " is not compared with volume " + shipment.volume() + ": " + cause.getMessage());
    }

    private void note(String message) {
        diagnostics.note(shipment.origin(), message);
    }

    private void update(LocalTree tree, boolean exists, boolean compared) throws IOException {
        LocalTree project = readProject(tree);
        deployed.offer(tree);
        deployed.offer(project);
        project.entries().stream()
                .filter(entry -> entry.kind() != FileTree.Kind.DIRECTORY)
                .forEach(entry -> files.put(entry.path(), entry));
        VolumeComparison comparison = exists && !project.isEmpty() ? compare(project) : null;
        if (comparison != null) {
            comparison.differences().forEach(file -> differences.put(file.path(), file));
        }
        boolean unlisted = comparison != null && comparison.count() > differences.size();
        Map<String, Entry> shipped = deployed.shipped();
        dataDirectory |= unlisted
                || !local.skipped().isEmpty()
                || untracked()
                        .anyMatch(file ->
                                differences.containsKey(file.path()) && !isUpdatable(file) && local.isBinary(file));
        List<Entry> arriving = compared ? arriving(shipped) : List.of();
        remove(shipped, arriving);
        if ((compared || deployed.has(FILES_UNTRACKED)) && needsUntrackedTree(arriving)) {
            shipUntracked(shipped, arriving);
        }
        if (exists) {
            noteLeft(shipped, Set.copyOf(arriving), unlisted);
        }
    }

    private LocalTree readProject(LocalTree tree) throws IOException {
        if (reader.options().allTracked() && shipment.mountPoints().isEmpty()) {
            return tree;
        }
        Predicate<String> read = path -> (!tracked.contains(path) || local.isDirectory(path)) && local.isRead(path);
        try {
            try {
                return reader.readWithoutMountPoints(read.or(tracked::contains));
            } catch (UnreadableException e) {
                if (!e.isTooLarge()) {
                    throw e;
                }
            }
            dataDirectory = true;
            LocalTree settings = reader.readWithoutMountPoints(read.and(path ->
                            UntrackedFiles.parents(path).size() <= SETTINGS_DEPTH_MAX && local.mayHaveSettings(path))
                    .or(tracked::contains));
            note(shipment.path() + " exceeds the limit of "
                    + ByteSizes.format(reader.options().bytesMax())
                    + ", so only the settings in its first " + SETTINGS_DEPTH_MAX + " levels and the files that git"
                    + " tracks are updated; to compare all, add --max-ship-size SIZE");
            return settings;
        } catch (UnreadableException e) {
            noteNotCompared(e);
            return reader.readWithoutMountPoints(path -> path.isEmpty() || tracked.contains(path));
        }
    }

    private Stream<Entry> untracked() {
        return files.values().stream().filter(file -> !tracked.contains(file.path()));
    }

    private Difference difference(Entry file) {
        return differences.getOrDefault(file.path(), NOT_LISTED);
    }

    private boolean isUpdatable(Entry file) {
        return difference(file).updatable();
    }

    private boolean mayShip(Entry file) {
        return !dataDirectory || local.isSettings(file);
    }

    private static long bytes(Stream<Entry> entries) {
        return entries.mapToLong(Entry::size).sum();
    }

    /** An overwrite replaces the seed with the overwritten files. */
    private boolean hasWholeSeed() {
        return deployed.has(FILES_SEED) && !deployed.has(FILES_OVERWRITE);
    }

    /** Returns the untracked files that the volume would take. */
    private List<Entry> arriving(Map<String, Entry> shipped) throws IOException {
        // Without a seed, a file that the volume lacks may be one that the application has deleted.
        boolean allNew = deployed.has(FILES)
                ? hasWholeSeed() && !deployed.isLost(FILES_SEED)
                : bytes(untracked()) <= RECORDED_BYTES_MAX;
        Predicate<Entry> isNew = file -> allNew
                || (deployed.has(FILES)
                        ? local.hasAppearedAfter(file.path(), deployed.created())
                        : local.isSettings(file));
        Set<String> earlier = deployed.files(FILES_UNTRACKED).keySet();
        return untracked()
                .filter(file -> isUpdatable(file) && mayShip(file) && !isOverwritten(file.path()))
                .filter(file -> difference(file).reason() == Reason.CHANGED
                        || earlier.contains(file.path())
                        || (!shipped.containsKey(file.path()) && isNew.test(file)))
                .toList();
    }

    private void remove(Map<String, Entry> shipped, List<Entry> arriving) throws IOException {
        List<Entry> added = Stream.concat(
                        arriving.stream(), files.values().stream().filter(file -> tracked.contains(file.path())))
                .filter(file -> !shipped.containsKey(file.path()))
                .toList();
        Set<String> paths = RemovedFiles.find(deployed, local, reader.isCheckout(), files.keySet(), added);
        removed.addAll(paths);
        if (paths.isEmpty()) {
            labels.remove(FILES_REMOVED.key());
        } else if (!paths.equals(deployed.files(FILES_REMOVED).keySet())) {
            put(FILES_REMOVED, RemovedFiles.tree(paths, local));
            Set<String> wasTracked = deployed.files(FILES).keySet();
            paths.stream()
                    .filter(path -> shipped.containsKey(path) && !wasTracked.contains(path))
                    .sorted()
                    .forEach(path -> changes.add(path, shipped.get(path), null));
        }
    }

    /** Names the files that this version removes, beyond those of earlier versions. */
    private void warnAboutRemoved() throws IOException {
        Set<String> earlier = deployed.files(FILES_REMOVED).keySet();
        List<String> paths = removed.stream()
                .filter(path -> !earlier.contains(path))
                .sorted()
                .toList();
        if (!paths.isEmpty()) {
            diagnostics.warning(
                    shipment.origin(),
                    "the project no longer has " + reader.listNames(paths)
                            + "; unless the application has changed them, these files move from volume "
                            + shipment.volume()
                            + " to the volume " + shipment.volume() + ".replaced-TIME");
        }
    }

    private boolean needsUntrackedTree(List<Entry> arriving) throws IOException {
        Map<String, Entry> earlier = deployed.files(FILES_UNTRACKED);
        return !deployed.has(FILES)
                || !shipment.overwrite().isEmpty()
                || (deployed.isLost(FILES_UNTRACKED) && isNew())
                || arriving.stream().anyMatch(file -> !file.equals(earlier.get(file.path())))
                || earlier.keySet().stream().anyMatch(path -> tracked.contains(path) || removed.contains(path));
    }

    /** Ships the arriving files, those of the deployed tree, and for the record a few that the seed lacks. */
    private void shipUntracked(Map<String, Entry> shipped, List<Entry> arriving) throws IOException {
        Map<String, Entry> earlier = deployed.files(FILES_UNTRACKED);
        Map<String, Entry> seed = shipment.overwrite().isEmpty() ? deployed.files(FILES_SEED) : Map.of();
        List<Entry> others = untracked()
                .filter(file -> !isUpdatable(file) && !isOverwritten(file.path()))
                .filter(file -> earlier.containsKey(file.path()) || !seed.containsKey(file.path()))
                .filter(this::mayShip)
                .toList();
        if (bytes(others.stream().filter(file -> !earlier.containsKey(file.path()))) > RECORDED_BYTES_MAX) {
            Predicate<Entry> known = file -> earlier.containsKey(file.path());
            List<Entry> settings =
                    others.stream().filter(known.or(local::isSettings)).toList();
            others = bytes(settings.stream().filter(known.negate())) > RECORDED_BYTES_MAX
                    ? others.stream().filter(known).toList()
                    : settings;
        }
        Set<String> paths = Stream.concat(arriving.stream(), others.stream())
                .flatMap(file -> Stream.concat(Stream.of(file.path()), UntrackedFiles.parents(file.path()).stream()))
                .collect(Collectors.toSet());
        if (paths.isEmpty()) {
            labels.remove(FILES_UNTRACKED.key());
        } else {
            put(FILES_UNTRACKED, reader.readWithoutMountPoints(paths::contains));
        }
        if (deployed.has(FILES)) {
            arriving.forEach(file -> changes.add(file.path(), shipped.get(file.path()), file));
        }
    }

    /** Names the changes of the project that do not reach the volume. Those of the application alone are no news. */
    private void noteLeft(Map<String, Entry> shipped, Set<Entry> arriving, boolean unlisted) {
        List<String> left = new ArrayList<>();
        differences.forEach((path, difference) -> {
            // Otherwise the project has a directory where the application has put a file.
            Entry file = files.get(path);
            if (!isOverwritten(path) && (file == null || (!arriving.contains(file) && isLeft(file, shipped)))) {
                left.add(path);
            }
        });
        local.skipped().stream()
                .filter(path -> path.isEmpty() ? !shipment.overwrite().contains("") : !isOverwritten(path))
                .filter(path -> local.isModifiedAfter(path, deployed.updated()))
                .forEach(left::add);
        if (left.isEmpty()) {
            return;
        }
        left.replaceAll(reader.names());
        boolean more = left.size() > NAMES_SHOWN_MAX || unlisted;
        note("volume " + shipment.volume() + " differs from the project in "
                + String.join(", ", left.subList(0, Math.min(left.size(), NAMES_SHOWN_MAX)))
                + (more ? " and more" : "")
                + "; deploy updates neither the application's data nor the files that it has changed."
                + " To apply the project's version, run: skep stack deploy " + stack + overwriteOptions(left, more));
    }

    /** Never suggests all of a data directory for the sake of some of its files. */
    private String overwriteOptions(List<String> names, boolean more) {
        if (more) {
            return " --overwrite " + (dataDirectory ? "PATH" : ShellWords.quote(shipment.path()));
        }
        return names.stream()
                .map(name -> " --overwrite " + ShellWords.quote(name))
                .collect(Collectors.joining());
    }

    private boolean isLeft(Entry file, Map<String, Entry> shipped) {
        // An empty file, such as acme.json, only gives the application a place to write to.
        if ((file.kind() == FileTree.Kind.FILE && file.size() == 0)
                || (isUpdatable(file) && tracked.contains(file.path()))) {
            return false;
        }
        Entry last = shipped.get(file.path());
        return switch (difference(file).shipped()) {
            case THIS -> false;
            case OTHER -> true;
            case UNKNOWN ->
                last != null
                        ? !last.digest().equals(file.digest()) || !last.target().equals(file.target())
                        : !deployed.has(FILES)
                                || tracked.contains(file.path())
                                || hasWholeSeed()
                                || local.isModifiedAfter(file.path(), deployed.updated());
        };
    }
}
