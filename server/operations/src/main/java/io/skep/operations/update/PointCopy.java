package io.skep.operations.update;

import com.google.common.io.Closer;
import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import io.skep.control.data.mount.BackupMounts;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.copy.TreeMirror;
import io.skep.engine.copy.TreeSize;
import io.skep.engine.file.HostMounts;
import io.skep.linux.DiskSync;
import io.skep.operations.inventory.FileSurvey;
import io.skep.operations.inventory.NodeData;
import io.skep.operations.project.RecipeObjects;
import io.skep.task.data.path.PathSwap;
import io.skep.task.data.worker.BackupPauses;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectVersions;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * The copies of a project's data for one restore point. They are made while the old version still runs, if possible, so
 * that the update waits only for the last changes. It needs a platform thread.
 */
final class PointCopy implements Closeable {
    /** The names by which databases are known, so that their data is copied first. */
    private static final Pattern DATABASE = Pattern.compile("(?s)(.*/)?(PG_VERSION|ibdata1|aria_log_control|WiredTiger"
            + "|dump\\.rdb|appendonlydir|(?!Thumbs\\.db$)[^/]+\\.(db|sqlite3?))");

    /**
     * How much a point may copy.
     *
     * @param clonedFiles the limit on the files that only need a reflink
     * @param time after which the attempt is given up
     */
    record Limits(long bytes, long files, long clonedFiles, Duration time) {
        static final Limits USUAL = new Limits(4L << 30, 50_000, 1_000_000, Duration.ofSeconds(60));
        /** For a second attempt, on a disk that is too slow for the first. */
        static final Limits SMALL = new Limits(256L << 20, 10_000, 10_000, Duration.ofSeconds(15));
    }

    /** Frees space for a copy by deleting older points. */
    interface Budget {
        /**
         * Returns why a copy does not fit.
         *
         * @param onDisk the bytes that the point will have on the directory's disk
         * @param total those on all disks
         */
        Optional<String> admit(Path directory, long onDisk, long total) throws IOException;
    }

    private record Part(
            String source, PartialTree tree, Path directory, TreeSize size, boolean cloned, boolean database) {
        long cost() {
            return cloned ? TreeMirror.reflinkCost(size) : size.bytes();
        }
    }

    private final Engine engine;
    private final VersionStore store;
    private final String project;
    private final int number;
    private final ProjectRecipe recipe;
    private final Map<Path, List<Part>> byDirectory = new LinkedHashMap<>();
    private final List<TreeMirror> mirrors = new ArrayList<>();
    private final ProjectVersions.Point.Builder point = ProjectVersions.Point.newBuilder();
    private String firstObstacle = "";

    PointCopy(Engine engine, VersionStore store, int number, ProjectRecipe recipe) {
        this.engine = engine;
        this.store = store;
        this.project = recipe.getName();
        this.number = number;
        this.recipe = recipe;
    }

    /** Chooses the data, and copies it while it is in use. */
    void begin(NodeData node, Limits limits, Budget budget) throws IOException {
        store.deleteCopies(project, number);
        recipe.getOmissionsList().forEach(omission -> point.addLeft(omission.getText()));
        List<Part> parts = new ArrayList<>();
        for (String source : writtenSources()) {
            Set<String> others = node.otherWriters(project, source);
            Path root = node.real(source);
            if (!others.isEmpty()) {
                point.addLeft(title(source) + ": " + String.join(" and ", others) + " can write it too");
            } else if (root.isAbsolute() && Files.exists(root)) {
                parts.add(measure(source, root, node, limits));
            }
        }
        choose(parts, limits, budget);
        if (byDirectory.isEmpty() && !parts.isEmpty()) {
            throw new NoPointException(firstObstacle);
        }
        for (Map.Entry<Path, List<Part>> group : byDirectory.entrySet()) {
            mirrors.add(TreeMirror.of(
                    group.getValue().stream().map(Part::tree).toList(),
                    Files.createDirectories(group.getKey().resolve("copies"))));
            mirrors.getLast().pass(false, _ -> {});
        }
    }

    /** No data fits, or an image is gone, so a smaller attempt is of no use. */
    static final class NoPointException extends IOException {
        private static final long serialVersionUID = 1;

        NoPointException(String reason) {
            super(reason);
        }
    }

    private List<String> writtenSources() throws IOException {
        Set<String> readOnly = new HashSet<>();
        Set<String> written = new HashSet<>();
        for (JsonView container : new RecipeObjects(recipe).containers()) {
            container
                    .list("Mounts")
                    .forEach(mount -> (mount.flag("RW") ? written : readOnly)
                            .add(mount.text(mount.text("Type").equals("volume") ? "Name" : "Source")));
        }
        return recipe.getDataList().stream()
                .map(ProjectRecipe.Data::getSource)
                .filter(source -> !readOnly.contains(source)
                        || written.stream().anyMatch(other -> Path.of(other).startsWith(source)))
                .toList();
    }

    private static String title(String source) {
        return (source.startsWith("/") ? "" : "volume ") + source;
    }

    private Part measure(String source, Path root, NodeData node, Limits limits) throws IOException {
        List<Path> holes = new ArrayList<>(node.savedByOthers(project));
        for (HostMounts.MountInfo mount : HostMounts.all()) {
            if (mount.target().startsWith(root) && !mount.target().equals(root)) {
                holes.add(mount.target());
                point.addLeft(mount.target() + ": it is another file system");
            }
        }
        PartialTree tree = PartialTree.of(root, holes);
        Path directory = directoryFor(root);
        boolean cloned = TreeMirror.hasReflinks(List.of(root), directory);
        long filesMax = cloned ? limits.clonedFiles() : limits.files();
        List<String> oldData = new ArrayList<>();
        var found = new Object() {
            long bytes;
            long files;
            boolean database;
        };
        tree.walk((path, status) -> {
            if (!path.isEmpty() && FileSurvey.isSkeps(path, status)) {
                oldData.add(path);
                return false;
            }
            found.bytes += status.allocatedBytes() / (status.isDirectory() ? 1 : Math.max(1, status.links()));
            found.database = found.database || DATABASE.matcher(path).matches();
            return ++found.files <= filesMax;
        });
        return new Part(
                source,
                tree.without(oldData),
                directory,
                new TreeSize(found.bytes, found.files),
                cloned,
                found.database);
    }

    /** Data on another disk is copied within that, unless a container could reach the copy there. */
    private Path directoryFor(Path root) throws IOException {
        Path own = Files.createDirectories(store.directory(project, number));
        Path disk = HostMounts.containing(root).target();
        if (Files.getAttribute(root, "unix:dev").equals(Files.getAttribute(own, "unix:dev"))
                || disk.getParent() == null
                || !Files.isDirectory(disk)
                || !Files.isWritable(disk)
                || engine.containers().listed().stream()
                        .anyMatch(container -> engine.containers()
                                .holds()
                                .mayWrite(container.record(), List.of(disk.resolve(VersionStore.ON_DISK))))) {
            return own;
        }
        return store.directoryOn(disk, project, number);
    }

    /** Takes the databases first, and then the smallest of the rest. */
    private void choose(List<Part> parts, Limits limits, Budget budget) throws IOException {
        parts.sort(Comparator.comparing((Part part) -> !part.database()).thenComparingLong(Part::cost));
        TreeSize copied = new TreeSize(0, 0);
        long clonedFiles = 0;
        for (Part part : parts) {
            TreeSize total = part.cloned() ? copied : copied.plus(part.size());
            long cloned = clonedFiles + (part.cloned() ? part.size().files() : 0);
            List<Part> beside = byDirectory.getOrDefault(part.directory(), List.of());
            Optional<String> obstacle;
            if (total.files() > limits.files() || cloned > limits.clonedFiles()) {
                obstacle = Optional.of("the copy would have more than "
                        + (part.cloned() ? limits.clonedFiles() : limits.files()) + " files");
            } else if (total.bytes() > limits.bytes()) {
                obstacle = Optional.of("the copy would exceed " + ByteSizes.format(limits.bytes()));
            } else {
                obstacle = budget.admit(
                        part.directory(),
                        part.cost() + beside.stream().mapToLong(Part::cost).sum(),
                        part.cost() + point.getBytes());
            }
            if (obstacle.isPresent()) {
                leave(part, obstacle.get());
            } else {
                copied = total;
                clonedFiles = cloned;
                point.setBytes(point.getBytes() + part.cost());
                byDirectory
                        .computeIfAbsent(part.directory(), _ -> new ArrayList<>())
                        .add(part);
            }
        }
    }

    private void leave(Part part, String reason) {
        firstObstacle = firstObstacle.isEmpty() ? reason : firstObstacle;
        point.addLeft(title(part.source()) + ": " + reason);
        if (part.database() && point.getLeftDatabase().isEmpty()) {
            point.setLeftDatabase(title(part.source()) + ", because " + reason);
        }
    }

    /** Copies the last changes with the project's writers paused, stores the recipe, and returns the point. */
    ProjectVersions.Point finish(List<Container> containers, BackupPauses pauses) throws IOException {
        List<Path> roots = byDirectory.values().stream()
                .flatMap(List::stream)
                .map(part -> part.tree().root())
                .toList();
        List<Container> writers = containers.stream()
                .filter(container -> container.record().getState().getPid() != 0
                        && engine.containers().holds().mayWrite(container.record(), roots))
                .toList();
        try (var _ = pauses.pause(writers)) {
            for (TreeMirror mirror : mirrors) {
                mirror.copyChanges(true, _ -> {});
            }
        }
        for (TreeMirror mirror : mirrors) {
            mirror.sync();
        }
        ProjectRecipe.Builder saved = recipe.toBuilder().clearData().clearOmissions();
        for (Map.Entry<Path, List<Part>> group : byDirectory.entrySet()) {
            for (int index = 0; index < group.getValue().size(); index++) {
                Part part = group.getValue().get(index);
                // A restore needs a directory for each.
                Path copy = Files.createDirectory(group.getKey().resolve("data-" + index))
                        .resolve("_data");
                PathSwap.rename(group.getKey().resolve("copies/" + index), copy);
                saved.addDataBuilder()
                        .setName(
                                part.source().startsWith("/")
                                        ? BackupMounts.bindName(project, part.source())
                                        : part.source())
                        .setSource(part.source())
                        .setPath(copy.toString())
                        .setBytes(part.size().bytes())
                        .addAllHoles(new TreeSet<>(part.tree().holes()));
            }
            DiskSync.directory(group.getKey());
            point.addDirectories(group.getKey().toString());
        }

        store.write(project, number, VersionStore.Recipe.POINT, saved.build());
        recipe.getImagesList().forEach(image -> point.addImageIds(image.getId()));
        return point.build();
    }

    /** Leaves the copies where they are. */
    @Override
    public void close() throws IOException {
        try (Closer all = Closer.create()) {
            mirrors.forEach(all::register);
        }
    }
}
