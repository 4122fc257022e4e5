package io.skep.operations.project;

import io.skep.agent.HostDescription;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.common.text.ByteSizes;
import io.skep.common.volume.OldData;
import io.skep.engine.Engine;
import io.skep.engine.copy.OwnDirectories;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.Volume;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.operations.backup.PathRestorer;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.ProjectJournal;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import io.skep.wire.ProjectStanding;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Checks a restore of a project, and downloads all that it needs while the project runs. {@link ProjectInstaller} does
 * the rest.
 */
final class ProjectRestorer {
    /**
     * A "docker compose up" that has read the replaced files would bring the newer version back. Nothing tells when it
     * ends.
     */
    private static final Duration COMPOSE_RUN = Duration.ofSeconds(10);

    private final Engine engine;
    private final DockerJson json;
    private final ResticDirectories directories;
    private final ProjectJournals journals;
    private final ProjectRestoreOrder order;
    private final ProjectRecipe recipe;
    private final RecipeObjects objects;
    private final String name;
    private final boolean whole;

    ProjectRestorer(
            Engine engine,
            DockerJson json,
            ResticDirectories directories,
            ProjectJournals journals,
            ProjectRestoreOrder order)
            throws IOException {
        this.engine = engine;
        this.json = json;
        this.directories = directories;
        this.journals = journals;
        this.order = order;
        this.recipe = order.getRecipe();
        this.objects = new RecipeObjects(recipe);
        this.name = recipe.getName();
        this.whole = order.getData().isEmpty();
    }

    AppRestoreReport.Outcome run() throws IOException, InterruptedException {
        ProjectJournal earlier = journals.read(name);
        boolean done = whole
                && earlier.getPhase() == ProjectJournal.Phase.DONE
                && earlier.getOrder().getSnapshot().equals(order.getSnapshot())
                && LocalProject.named(engine.containers(), name).isPresent();
        List<String> missing = whole ? RecipeNeeds.missing(engine, recipe, "backup", List.of()) : List.of();
        List<String> existing = existing();
        List<String> warnings = new ArrayList<>();
        if (!recipe.getArchitecture().equals(HostDescription.platform().getArchitecture())) {
            warnings.add(
                    "the backup was made on " + recipe.getArchitecture() + ", so its images may not run on this node");
        }
        if (order.getDryRun()) {
            return new AppRestoreReport.Outcome(existing, missing, done, List.of(), warnings);
        }
        if (done && order.getKeepExisting()) {
            return new AppRestoreReport.Outcome(
                    existing, missing, true, Readiness.await(engine, name, recipe), warnings);
        } else if (!missing.isEmpty()) {
            throw new ApiException(409, "project " + name + " needs " + String.join("; and ", missing));
        }
        Optional<String> move = engine.containers().holds().move(name);
        if (move.isPresent()
                && !(whole && new ProjectStandings(engine).read(name).getPhase() == ProjectStanding.Phase.AWAY)) {
            throw new ApiException(409, "project " + name + " " + move.get());
        }
        engine.containers().holds().setMove(name, "", List.of());
        boolean hadContainers = LocalProject.named(engine.containers(), name).isPresent();
        try (var _ = engine.containers().holds().refuseCreations(name)) {
            warnings.addAll(restore(earlier));
            long settled = System.nanoTime() + COMPOSE_RUN.toNanos();
            List<String> silent = whole ? Readiness.await(engine, name, recipe) : List.of();
            if (whole && hadContainers) {
                TimeUnit.NANOSECONDS.sleep(settled - System.nanoTime());
            }
            return new AppRestoreReport.Outcome(existing, missing, done, silent, warnings);
        }
    }

    private List<ProjectRecipe.Data> selected() {
        return recipe.getDataList().stream()
                .filter(data -> whole || data.getName().equals(order.getData()))
                .toList();
    }

    private List<String> existing() throws IOException {
        List<String> existing = new ArrayList<>();
        for (ProjectRecipe.Data data : selected()) {
            if (exists(data)) {
                existing.add((data.getSource().startsWith("/") ? "" : "volume ") + data.getSource());
            }
        }
        if (whole) {
            existing.addAll(PathRestorer.differing(recipe.getFiles()));
            ProjectInstaller.outdated(engine, name, objects)
                    .forEach(container ->
                            existing.add("container " + container.record().getName()));
        }
        return existing;
    }

    private boolean exists(ProjectRecipe.Data data) throws IOException {
        Volume volume =
                data.getSource().startsWith("/") ? null : engine.volumes().find(data.getSource());
        if (volume == null && !data.getSource().startsWith("/")) {
            return false;
        }
        Path tree = Path.of(volume == null ? data.getSource() : volume.getMountpoint());
        return Files.isDirectory(tree)
                ? !PathSwap.entries(tree, entry -> !entry.equals("lost+found") && !OwnDirectories.hasName(entry))
                        .isEmpty()
                : Files.exists(tree);
    }

    private List<String> restore(ProjectJournal earlier) throws IOException, InterruptedException {
        ProjectJournals.deleteStaged(earlier);
        // After a failure in the middle, what is there may be a mix of two versions.
        boolean keep = order.getKeepExisting() && !engine.containers().holds().has(name);
        ProjectJournal.Builder journal = ProjectJournal.newBuilder()
                .setPhase(ProjectJournal.Phase.DOWNLOADING)
                .setOrder(order.toBuilder().clearRepository().setKeepExisting(keep))
                .addAllStoppedIds(earlier.getStoppedIdsList())
                .setSuffix(OldData.replacedSuffix());
        try (Restic restic = new Restic(order.getRepository(), directories)) {
            RecipeDownloads downloads = new RecipeDownloads(engine, restic);
            if (whole) {
                // The directories above the data get their owners first.
                SavedPaths.Builder outlines = SavedPaths.newBuilder();
                recipe.getFiles().getEntriesList().stream()
                        .filter(entry -> entry.getTar().isEmpty())
                        .forEach(outlines::addEntries);
                var _ = PathRestorer.restore(outlines.build());
            }
            for (ProjectRecipe.Data data : selected()) {
                if (!keep || !exists(data)) {
                    download(downloads, data, journal);
                }
            }
            for (ProjectRecipe.Image image : whole ? recipe.getImagesList() : List.<ProjectRecipe.Image>of()) {
                if (!downloads.has(image)) {
                    var _ = directories.withStaging(staging -> {
                        downloads.provide(image, staging.resolve("image"));
                        return staging;
                    });
                }
            }
            return new ProjectInstaller(engine, json, journals, name).install(journal.build());
        } finally {
            if (journals.read(name).getPhase() == ProjectJournal.Phase.DOWNLOADING) {
                var _ = new ProjectInstaller(engine, json, journals, name).resume();
            }
        }
    }

    private void download(RecipeDownloads downloads, ProjectRecipe.Data data, ProjectJournal.Builder journal)
            throws IOException, InterruptedException {
        String source = recipe.getRealPathsOrDefault(data.getSource(), data.getSource());
        Path directory;
        if (source.startsWith("/")) {
            BoundPath path = BoundPath.ofMissing(source);
            PathSwap.createParents(path.real());
            directory = path.workDirectory().resolve(".skep-restore-" + HostPathStaging.fileName(name + source));
        } else {
            directory =
                    engine.volumes().staging().openImport("project." + HostPathStaging.fileName(name + "/" + source));
        }
        ProjectJournal.Staged.Builder staged =
                journal.addStagedBuilder().setSource(source).setDirectory(directory.toString());
        journals.write(name, journal.build());
        AtomicFiles.deleteTree(directory);
        HostPathStaging.createPrivate(directory);

        String snapshot = downloads.snapshot(data);
        long needed = downloads.bytes(snapshot);
        long free = Files.getFileStore(directory).getUsableSpace();
        if (needed > free) {
            throw new IOException("the backup of " + source + " needs " + ByteSizes.format(needed) + ", and only "
                    + ByteSizes.format(free) + " are free; free some space");
        }
        staged.setTree(
                downloads.download(snapshot, directory.resolve("download")).toString());
        DiskSync.fileSystem(directory);
    }
}
