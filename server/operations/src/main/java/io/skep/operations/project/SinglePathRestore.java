package io.skep.operations.project;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.apitypes.volume.FormerVersion;
import io.skep.apitypes.volume.LocalFileQuery;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticException;
import io.skep.common.container.SavedApps;
import io.skep.common.json.JsonView;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.OldData;
import io.skep.engine.Engine;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.volume.LiveFiles;
import io.skep.operations.backup.PathRestorer;
import io.skep.operations.volume.FormerVersions;
import io.skep.task.data.path.BoundPath;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Restores one file or directory of an app, which goes on running. What was there is kept as old data. */
final class SinglePathRestore {
    private final ProjectHost host;
    private final Engine engine;
    private final ProjectRestoreOrder order;
    private final ProjectRecipe recipe;

    SinglePathRestore(ProjectHost host, ProjectRestoreOrder order) {
        this.host = host;
        this.engine = host.engine();
        this.order = order;
        this.recipe = order.getRecipe();
    }

    /** The outcome has the path's place on the node as its existing data, and a note on the old data. */
    AppRestoreReport.Outcome run() throws IOException, InterruptedException {
        for (Path path : meanings()) {
            Optional<ProjectRecipe.Data> data = recipe.getDataList().stream()
                    .filter(each -> tree(each).contains(path))
                    .findFirst();
            Optional<ProjectRecipe.Sealed> sealed = recipe.getSealedList().stream()
                    .filter(each -> hasEntry(each, path))
                    .findFirst();
            List<SavedPaths.Entry> entries = recipe.getFiles().getEntriesList().stream()
                    .filter(each -> !each.getTar().isEmpty()
                            && !each.getLink()
                            && Path.of(each.getPath()).startsWith(path))
                    .toList();
            if (data.isPresent() || sealed.isPresent() || !entries.isEmpty()) {
                String kept = order.getDryRun()
                        ? ""
                        : data.isPresent()
                                ? restore(data.get(), path)
                                : sealed.isPresent() ? restore(sealed.get(), path) : restore(entries);
                return new AppRestoreReport.Outcome(
                        List.of((path.isAbsolute() ? "" : "volume ") + path),
                        List.of(),
                        false,
                        List.of(),
                        List.of(),
                        kept.isEmpty()
                                ? List.of()
                                : List.of("the old data is " + kept
                                        + "; a container that has it open uses it until it restarts"));
            }
        }
        throw notFound();
    }

    private ApiException notFound() {
        return new ApiException(
                404,
                "that " + (order.hasRepository() ? "backup" : "restore point") + " has no " + order.getPath()
                        + "; name a path on the host or in a container, or choose another point in \"skep app history "
                        + SavedApps.appName(recipe.getName()) + "\"");
    }

    /** Returns what the path may stand for: real host paths, and relative ones that start with a volume's name. */
    private List<Path> meanings() throws IOException {
        Path given = Path.of(order.getPath()).normalize();
        List<Path> paths = new ArrayList<>(
                List.of(given, Path.of(recipe.getDirectory()).resolve(given).normalize()));
        List<JsonView> mounts = new RecipeObjects(recipe)
                .containers().stream()
                        .flatMap(container -> container.list("Mounts").stream())
                        .sorted(Comparator.comparingInt(
                                mount -> -mount.text("Destination").length()))
                        .toList();
        for (String side : List.of("Source", "Destination")) {
            for (JsonView mount : mounts) {
                if (!mount.text(side).isEmpty() && given.startsWith(mount.text(side))) {
                    paths.add(Path.of(mount.text(mount.text("Type").equals("volume") ? "Name" : "Source"))
                            .resolve(Path.of(mount.text(side)).relativize(given)));
                }
            }
        }
        for (Path path : List.copyOf(paths)) {
            recipe.getRealPathsMap().forEach((link, real) -> {
                if (path.startsWith(link)) {
                    paths.add(Path.of(real).resolve(Path.of(link).relativize(path)));
                }
            });
        }
        return paths;
    }

    private PartialTree tree(ProjectRecipe.Data data) {
        return new PartialTree(
                Path.of(recipe.getRealPathsOrDefault(data.getSource(), data.getSource())),
                Set.copyOf(data.getHolesList()));
    }

    private static boolean hasEntry(ProjectRecipe.Sealed sealed, Path path) {
        return List.of(ProjectRecipe.Sealed.Kind.PATH, ProjectRecipe.Sealed.Kind.TOP_FILES)
                        .contains(sealed.getKind())
                && sealed.getUnitsMap().keySet().stream()
                        .anyMatch(unit ->
                                path.startsWith(Path.of(sealed.getPath()).resolve(unit)));
    }

    private String restore(ProjectRecipe.Data data, Path path) throws IOException, InterruptedException {
        PartialTree tree = tree(data);
        if (tree.holes().stream().anyMatch(hole -> tree.root().resolve(hole).startsWith(path))
                || (path.equals(tree.root()) && !Files.isRegularFile(path))) {
            throw new ApiException(
                    400,
                    order.getPath() + " is a whole mount, or has other data inside; name a path below it, or "
                            + (order.hasRepository()
                                    ? "run \"skep volume restore " + ShellWords.quote(data.getSource()) + "\""
                                    : "omit the path"));
        }
        Path inside = tree.root().relativize(path);
        return withDownloads(directory -> {
            Path saved = order.hasRepository() ? download(data, inside, directory) : Path.of(data.getPath());
            if (path.equals(tree.root())) {
                return installBeside(path, saved, directory);
            }
            boolean isVolume = !path.isAbsolute();
            LiveFiles live = isVolume
                    ? LiveFiles.ofLocal(engine.volumes().require(data.getSource()))
                    : new LiveFiles(
                            data.getName(), BoundPath.of(tree.root().toString()).real());
            String replaced = install(live, inside, saved);
            if (replaced.isEmpty()) {
                return "";
            }
            FormerVersion former = new FormerVersions(engine.volumes())
                    .keep(
                            isVolume ? data.getSource() : data.getName(),
                            live,
                            LocalFileQuery.of(inside.toString(), isVolume ? "" : data.getSource(), false),
                            replaced);
            return !former.volume().isEmpty()
                    ? "in volume " + former.volume()
                    : former.hostPath().isEmpty()
                            ? tree.root().resolve(former.inside()).toString()
                            : former.hostPath();
        });
    }

    /** Returns the root of the data, of which only one path has been fetched. */
    private Path download(ProjectRecipe.Data data, Path inside, Path directory)
            throws IOException, InterruptedException {
        String snapshot = data.getVerdict().getSnapshot();
        try (Restic restic = new Restic(order.getRepository(), host.directories())) {
            if (data.getPath().isEmpty()) {
                return restic.restoreEntry(snapshot, directory);
            }
            Path root = Path.of(data.getPath());
            restic.restoreTrees(snapshot, List.of(PartialTree.of(root.resolve(inside), List.of())), directory);
            return DownloadBatch.inside(directory, Path.of("/").relativize(root));
        } catch (ResticException e) {
            if (e.isDamage()
                    && String.valueOf(e.getMessage())
                            .endsWith(" lacks " + Path.of(data.getPath()).resolve(inside))) {
                throw notFound();
            }
            throw e;
        }
    }

    private String restore(ProjectRecipe.Sealed sealed, Path path) throws IOException, InterruptedException {
        return withDownloads(directory -> {
            DownloadBatch batch = new DownloadBatch(directory);
            Path saved = batch.add(sealed, recipe.getSealedKey());
            try (Restic restic = new Restic(order.getRepository(), host.directories())) {
                batch.run(restic);
            }
            Path root = Path.of(sealed.getPath());
            if (path.equals(root)) {
                return installBeside(path, saved, directory);
            }
            String replaced = install(
                    new LiveFiles(root.toString(), BoundPath.of(root.toString()).real()), root.relativize(path), saved);
            return replaced.isEmpty() ? "" : root.resolve(replaced).toString();
        });
    }

    private static String restore(List<SavedPaths.Entry> entries) throws IOException {
        SavedPaths saved = SavedPaths.newBuilder().addAllEntries(entries).build();
        String suffix = OldData.replacedSuffix();
        List<String> differing = PathRestorer.differing(saved);
        List<String> warnings = PathRestorer.replace(saved, suffix).warnings();
        if (!warnings.isEmpty()) {
            throw new IOException(warnings.getFirst());
        }
        return differing.stream().map(path -> path + suffix).collect(Collectors.joining(", "));
    }

    /** Replaces a file that is itself a mount's source. */
    private String installBeside(Path file, Path saved, Path directory) throws IOException, InterruptedException {
        Path parent = Objects.requireNonNull(file.getParent());
        Path staged = Files.createTempDirectory(directory, "");
        Files.copy(
                saved,
                staged.resolve(file.getFileName()),
                StandardCopyOption.COPY_ATTRIBUTES,
                LinkOption.NOFOLLOW_LINKS);
        String replaced = install(
                new LiveFiles(parent.toString(), BoundPath.of(parent.toString()).real()), file.getFileName(), staged);
        return replaced.isEmpty() ? "" : parent.resolve(replaced).toString();
    }

    private String install(LiveFiles live, Path inside, Path savedRoot) throws IOException, InterruptedException {
        if (!Files.exists(savedRoot.resolve(inside), LinkOption.NOFOLLOW_LINKS)) {
            throw notFound();
        }
        return live.installCopy(inside.toString(), new LiveFiles(recipe.getName(), savedRoot));
    }

    private interface Work {
        String run(Path directory) throws IOException, InterruptedException;
    }

    private String withDownloads(Work work) throws IOException, InterruptedException {
        return host.directories().withStaging(staging -> work.run(Files.createDirectories(staging.resolve("path"))));
    }
}
