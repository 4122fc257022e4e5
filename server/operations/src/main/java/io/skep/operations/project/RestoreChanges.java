package io.skep.operations.project;

import io.skep.common.container.SavedApps;
import io.skep.common.text.ShellWords;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.DataHolds;
import io.skep.engine.record.Volume;
import io.skep.operations.backup.PathRestorer;
import io.skep.operations.inventory.FileSurvey;
import io.skep.operations.inventory.NodeData;
import io.skep.task.container.ContainerStates;
import io.skep.task.data.path.BoundPath;
import io.skep.wire.BackupScope;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** What the restore of a recipe would change on this node. Its plan and the restore itself both come from this. */
final class RestoreChanges {
    /**
     * A volume, a host path, or an entry of a project's directory.
     *
     * @param source a volume's name, or a real path
     * @param holes the paths inside that stay as they are
     * @param exists whether the node has files there
     */
    record Target(String source, Set<String> holes, boolean exists) {
        String title() {
            return (source.startsWith("/") ? "" : "volume ") + source;
        }
    }

    final Map<ProjectRecipe.Data, Target> data = new LinkedHashMap<>();
    /** The entries that are missing or differ. */
    final Map<ProjectRecipe.Sealed, List<Target>> files = new LinkedHashMap<>();

    final List<ProjectRecipe.Sealed> layers = new ArrayList<>();
    final List<String> newerFiles = new ArrayList<>();
    /** All that it would replace, for the owner. */
    final List<String> existing = new ArrayList<>();

    final List<String> notes = new ArrayList<>();

    private final Engine engine;
    private final ProjectRecipe recipe;
    private final NodeData node;
    private final String key;
    private final boolean keep;
    private final List<Path> untouchable;

    /** @param order with {@code keep_existing}, only what is missing is restored */
    RestoreChanges(ProjectHost host, ProjectRestoreOrder order) throws IOException {
        this.engine = host.engine();
        this.recipe = order.getRecipe();
        this.node = host.inventory(BackupScope.newBuilder()
                .setRepositoryLocation(order.getRepository().getLocation())
                .build());
        this.key = order.getKey();
        this.keep = order.getKeepExisting();
        this.untouchable = Stream.concat(
                        node.savedByOthers(recipe.getName()).stream(),
                        HostMounts.all().stream().map(HostMounts.MountInfo::target))
                .toList();
        for (ProjectRecipe.Data each : recipe.getDataList()) {
            if (order.getData().isEmpty()) {
                addUnlessShared(each);
            } else if (each.getName().equals(order.getData())) {
                add(each, target(each));
            }
        }
        if (order.getData().isEmpty()) {
            addFiles();
        }
        addOtherApps();
    }

    boolean keepsOldData() {
        return Stream.concat(data.values().stream(), files.values().stream().flatMap(List::stream))
                .anyMatch(Target::exists);
    }

    private Target target(ProjectRecipe.Data each) throws IOException {
        String source = recipe.getRealPathsOrDefault(each.getSource(), each.getSource());
        Volume volume = source.startsWith("/") ? null : engine.volumes().find(source);
        if (volume == null && !source.startsWith("/")) {
            return new Target(source, Set.copyOf(each.getHolesList()), false);
        }
        Path root = volume == null ? BoundPath.ofMissing(source).real() : Path.of(volume.getMountpoint());
        PartialTree tree = PartialTree.of(root, untouchable).without(each.getHolesList());
        return new Target(source, tree.holes(), hasFiles(tree));
    }

    /** The directories that the restore of another app has made for its data are none. */
    private static boolean hasFiles(PartialTree tree) throws IOException {
        boolean[] found = {false};
        if (Files.exists(tree.root())) {
            tree.walk((path, status) -> {
                boolean skeps = FileSurvey.isSkeps(path, status);
                found[0] |= !status.isDirectory() && !skeps;
                return !found[0] && !skeps;
            });
        }
        return found[0];
    }

    private void addUnlessShared(ProjectRecipe.Data each) throws IOException {
        Target target = target(each);
        Set<String> others = node.otherWriters(recipe.getName(), target.source());
        if (!target.exists() || others.isEmpty()) {
            add(each, target);
        } else if (!keep) {
            notes.add(target.title() + " stays as it is, because " + String.join(" and ", others)
                    + " can write it too; to restore it, run: skep volume restore "
                    + ShellWords.quote(key.replace('/', '.') + "." + each.getName()));
        }
    }

    private void add(ProjectRecipe.Data each, Target target) {
        if (target.exists()) {
            existing.add(target.title());
        }
        if (!keep || !target.exists()) {
            data.put(each, target);
        }
    }

    private void addFiles() throws IOException {
        for (ProjectRecipe.Sealed sealed : recipe.getSealedList()) {
            switch (sealed.getKind()) {
                case PATH, TOP_FILES -> addEntries(sealed);
                case LAYER -> addLayer(sealed);
                case SETTING, UNRECOGNIZED -> {}
            }
        }
        // Skep 0.6.0 kept a project's files in its recipe.
        existing.addAll(PathRestorer.differing(
                recipe.getFiles().toBuilder().clearAbsent().build()));
        List<String> newer = recipe.getFiles().getAbsentList().stream()
                .filter(path -> Files.isRegularFile(Path.of(path)))
                .toList();
        existing.addAll(newer);
        newerFiles.addAll(keep ? List.of() : newer);
        ProjectInstaller.outdated(engine, recipe.getName(), new RecipeObjects(recipe))
                .forEach(container ->
                        existing.add("container " + container.record().getName()));
    }

    private void addEntries(ProjectRecipe.Sealed sealed) throws IOException {
        for (Map.Entry<String, Long> unit : new TreeMap<>(sealed.getUnitsMap()).entrySet()) {
            PartialTree tree = PartialTree.of(Path.of(sealed.getPath()).resolve(unit.getKey()), untouchable);
            boolean exists = Files.exists(tree.root(), LinkOption.NOFOLLOW_LINKS);
            if (exists
                    && (sealed.getKind() == ProjectRecipe.Sealed.Kind.TOP_FILES
                            || (untouchable.contains(tree.root())
                                    && !unit.getKey().isEmpty())
                            || FileSurvey.digest(tree) == unit.getValue())) {
                continue;
            }
            boolean hasFiles = exists && (Files.isSymbolicLink(tree.root()) || hasFiles(tree));
            if (hasFiles) {
                existing.add(tree.root().toString());
            }
            if (!keep || !hasFiles) {
                files.computeIfAbsent(sealed, _ -> new ArrayList<>())
                        .add(new Target(tree.root().toString(), tree.holes(), hasFiles));
            }
        }
    }

    private void addLayer(ProjectRecipe.Sealed sealed) throws IOException {
        Container container = engine.containers().find(record -> record.getId().equals(sealed.getContainerId()));
        String upper = container == null ? null : container.layerDirectories().get("UpperDir");
        if (container == null || upper == null) {
            if (sealed.getUnitsCount() > 0) {
                layers.add(sealed);
            }
        } else if (!keep
                && (SavedApps.isProject(recipe.getName()) || !ContainerStates.isRunning(container))
                && !new FileSurvey(PartialTree.of(Path.of(upper), List.of()))
                        .units()
                        .equals(sealed.getUnitsMap())) {
            existing.add("the files inside container " + container.record().getName());
            layers.add(sealed);
        }
    }

    private void addOtherApps() {
        DataHolds.Hold hold = DataHolds.Hold.newBuilder()
                .addAllSources(Stream.concat(
                                data.values().stream(), files.values().stream().flatMap(List::stream))
                        .map(Target::source)
                        .toList())
                .addAllHoles(Stream.concat(
                                data.values().stream(), files.values().stream().flatMap(List::stream))
                        .flatMap(target -> ProjectInstaller.holes(target.source(), target.holes()))
                        .toList())
                .build();
        new ContainerGroups(engine, recipe.getName())
                .running(container -> engine.containers().holds().covers(hold, container.record())).stream()
                        .filter(container -> !node.appOf(container.record()).equals(recipe.getName()))
                        .forEach(container -> notes.add("container "
                                + container.record().getName() + " of another app uses this data, and restarts too"));
    }
}
