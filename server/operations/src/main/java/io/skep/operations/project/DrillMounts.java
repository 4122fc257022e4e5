package io.skep.operations.project;

import io.skep.common.volume.MountLabels;
import io.skep.engine.file.ConfinedRoot;
import io.skep.engine.file.TreeArchive;
import io.skep.engine.record.Mount;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** Restores an app's data and files in scratch space, and gives each of its mounts a source there. */
final class DrillMounts {
    private static final Pattern CLOCK_SETTINGS = Pattern.compile("/etc/(localtime|timezone)");

    private final ProjectRecipe recipe;
    private final Path scratch;
    private final Path secrets;
    private final Set<String> withheld;
    /** By the volume's name, or the real host path. A directory comes before the paths inside it. */
    private final Map<String, Path> trees = new TreeMap<>();
    /** The containers' own files, by their IDs. */
    private final Map<String, Path> layers = new HashMap<>();

    private int emptyCount;

    /**
     * @param secrets has the secrets and configs of the drill's tasks
     * @param withheld gets the mounts that have no source
     */
    DrillMounts(ProjectRecipe recipe, Path scratch, Path secrets, Set<String> withheld) {
        this.recipe = recipe;
        this.scratch = scratch;
        this.secrets = secrets;
        this.withheld = withheld;
    }

    void download(RecipeDownloads downloads) throws IOException, InterruptedException {
        DownloadBatch batch = new DownloadBatch(scratch.resolve("data"));
        for (ProjectRecipe.Data data : recipe.getDataList()) {
            trees.put(real(data.getSource()), batch.add(data));
        }
        for (ProjectRecipe.Sealed sealed : recipe.getSealedList()) {
            switch (sealed.getKind()) {
                case PATH -> trees.put(sealed.getPath(), batch.add(sealed, recipe.getSealedKey()));
                case LAYER -> layers.put(sealed.getContainerId(), batch.add(sealed, recipe.getSealedKey()));
                case SETTING, TOP_FILES, UNRECOGNIZED -> {}
            }
        }
        batch.run(downloads.restic());
        try (ConfinedRoot root = ConfinedRoot.of(Files.createDirectory(files()))) {
            for (SavedPaths.Entry entry : recipe.getFiles().getEntriesList()) {
                String parent = entry.getPath().replaceFirst("/[^/]*$", "");
                createDirectories(parent);
                if (!entry.getTar().isEmpty()) {
                    TreeArchive.extract(
                            root, ConfinedRoot.clean(parent), entry.getTar().newInput(), true);
                }
            }
        }
        // Data may be mounted inside a read-only directory.
        for (Map.Entry<String, Path> tree : trees.entrySet()) {
            if (tree.getKey().startsWith("/") && Files.isDirectory(tree.getValue())) {
                createDirectories(tree.getKey());
            }
        }
    }

    /** Has the saved files under their host paths. */
    private Path files() {
        return scratch.resolve("files");
    }

    private void createDirectories(String hostPath) throws IOException {
        Path directory = files();
        for (Path name : Path.of(ConfinedRoot.clean(hostPath))) {
            directory = directory.resolve(name);
            if (Files.isSymbolicLink(directory)) {
                return;
            }
            Files.createDirectories(directory);
        }
    }

    private String real(String source) {
        return source.startsWith("/")
                ? recipe.getRealPathsOrDefault(MountLabels.normalized(source), MountLabels.normalized(source))
                : source;
    }

    /** Returns what takes the place of a mount, if anything does. */
    Optional<Mount> substitute(Mount mount) throws IOException {
        if (!mount.getType().matches("bind|volume")) {
            return Optional.of(mount).filter(_ -> mount.getType().equals("tmpfs"));
        } else if (mount.getType().equals("bind")
                && Path.of(mount.getSource()).normalize().startsWith(secrets)) {
            return Optional.of(mount);
        }
        String source = real(mount.getSource());
        Optional<Path> restored = find(source, mount.getVolumeOptions().getSubpath());
        if (restored.isPresent()) {
            return Optional.of(bind(restored.get(), mount));
        } else if (recipe.getNeedsList().contains(source)
                && !CLOCK_SETTINGS.matcher(source).matches()) {
            withheld.add(source);
        }
        if (MountLabels.isSystemPath(source) && source.startsWith("/")) {
            return Optional.empty();
        } else if (source.startsWith("/")) {
            return Optional.of(bind(Files.setAttribute(emptyDirectory(), "unix:mode", 0777), mount));
        }
        // An anonymous volume gets the image's files, and is removed with the container.
        return Optional.of(Mount.newBuilder()
                .setType("volume")
                .setTarget(mount.getTarget())
                .build());
    }

    private Optional<Path> find(String source, String subpath) throws IOException {
        Path path = source.startsWith("/") && !MountLabels.isSystemPath(source) ? Path.of(files() + source) : null;
        for (Map.Entry<String, Path> tree : trees.entrySet()) {
            if (source.equals(tree.getKey())
                    || (source.startsWith("/") && MountLabels.isWithin(source, tree.getKey()))) {
                path = Path.of(tree.getValue() + source.substring(tree.getKey().length()), subpath);
            }
        }
        // A link in the data may lead anywhere on this host.
        return path != null && Files.exists(path) && path.toRealPath().startsWith(scratch.toRealPath())
                ? Optional.of(path.toRealPath())
                : Optional.empty();
    }

    Optional<Path> layerOf(String containerId) {
        return Optional.ofNullable(layers.get(containerId));
    }

    boolean has(Mount mount) {
        return trees.containsKey(mount.getSource());
    }

    Path emptyDirectory() throws IOException {
        return Files.createDirectories(scratch.resolve("empty-" + emptyCount++).resolve("_data"));
    }

    static Mount bind(Path source, Mount original) {
        return Mount.newBuilder()
                .setType("bind")
                .setSource(source.toString())
                .setTarget(original.getTarget())
                .setReadOnly(original.getReadOnly())
                .build();
    }
}
