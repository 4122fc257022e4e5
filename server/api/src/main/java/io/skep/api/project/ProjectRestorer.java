package io.skep.api.project;

import io.skep.agent.HostDescription;
import io.skep.api.backup.PathRestorer;
import io.skep.api.http.ApiException;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import io.skep.common.volume.OldData;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.copy.OwnDirectories;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.Volume;
import io.skep.http.DockerSnapshot;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.task.container.ContainerStates;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.HostPathCheck;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.ProjectJournal;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;

/**
 * Checks a restore of a project, and downloads all that it needs while the project runs. {@link ProjectInstaller} does
 * the rest.
 */
final class ProjectRestorer {
    private static final Duration ANSWER_TIMEOUT = Duration.ofMinutes(3);
    /**
     * A "docker compose up" that has read the replaced files would bring the newer version back. Nothing tells when it
     * ends.
     */
    private static final Duration COMPOSE_RUN = Duration.ofSeconds(10);

    private static final Duration POLL_PERIOD = Duration.ofMillis(200);

    private final Engine engine;
    private final ResticDirectories directories;
    private final ProjectJournals journals;
    private final ProjectRestoreOrder order;
    private final ProjectRecipe recipe;
    private final RecipeObjects objects;
    private final String name;
    private final boolean whole;

    ProjectRestorer(Engine engine, ResticDirectories directories, ProjectJournals journals, ProjectRestoreOrder order)
            throws IOException {
        this.engine = engine;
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
        List<String> missing = whole ? missing() : List.of();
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
            return new AppRestoreReport.Outcome(existing, missing, true, awaitAnswers(), warnings);
        } else if (!missing.isEmpty()) {
            throw new ApiException(409, "project " + name + " needs " + String.join("; and ", missing));
        }
        boolean hadContainers = LocalProject.named(engine.containers(), name).isPresent();
        try (var _ = engine.containers().holds().refuseCreations(name)) {
            warnings.addAll(restore(earlier));
            long settled = System.nanoTime() + COMPOSE_RUN.toNanos();
            List<String> silent = whole ? awaitAnswers() : List.of();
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

    private List<String> missing() throws IOException, InterruptedException {
        List<String> missing = new ArrayList<>();
        for (String disk : recipe.getDisksList()) {
            if (!Files.isDirectory(Path.of(disk))
                    || !HostPathCheck.read(disk).unmounted().isEmpty()) {
                missing.add("the disk at " + disk + "; mount it, or create that directory to use another disk");
            }
        }
        for (String need : new TreeSet<>(recipe.getNeedsList())) {
            if (need.startsWith("/dev/") && !Files.exists(Path.of(need))) {
                missing.add("the device " + need + "; attach it");
            } else if (need.startsWith("/") && !HostPathCheck.read(need).exists()) {
                missing.add(need + ", which the backup lacks; put it there, or create it empty");
            } else if (!need.startsWith("/") && engine.volumes().find(need) == null) {
                missing.add("volume " + need + ", which the backup lacks; restore it, or create it empty");
            }
        }
        for (String other : objects.foreignContainers()) {
            if (engine.containers().find(record -> record.getName().equals(other)) == null) {
                missing.add("container " + other + " of another app; restore that first");
            }
        }
        for (JsonView container : objects.containers()) {
            Container namesake =
                    engine.containers().find(record -> record.getName().equals(DockerSnapshot.name(container)));
            if (namesake != null && !ProjectInstaller.belongsTo(name, namesake.record())) {
                missing.add("the name " + DockerSnapshot.name(container)
                        + ", which another container has; remove or rename that");
            }
        }
        return missing;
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
            return new ProjectInstaller(engine, journals, name).install(journal.build());
        } finally {
            if (journals.read(name).getPhase() == ProjectJournal.Phase.DOWNLOADING) {
                var _ = new ProjectInstaller(engine, journals, name).resume();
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

    /** Returns why the containers that ran at the time of the backup do not answer. */
    private List<String> awaitAnswers() throws InterruptedException {
        long end = System.nanoTime() + ANSWER_TIMEOUT.toNanos();
        while (true) {
            List<String> silent = new ArrayList<>();
            boolean mayChange = false;
            for (LocalProject.Member member : LocalProject.named(engine.containers(), name)
                    .map(LocalProject::members)
                    .orElse(List.of())) {
                ContainerRecord record = member.record();
                ProjectRecipe.Ports ports = recipe.getListeningMap().get(record.getId());
                boolean completed = record.getState().getStatus() == ContainerStatus.EXITED
                        && record.getState().getExitCode() == 0;
                String problem = ports == null || completed ? "" : Readiness.problem(record, ports.getTcpList());
                if (!problem.isEmpty()) {
                    silent.add("container " + record.getName() + " " + problem);
                    mayChange |= ContainerStates.isRunning(record.getState());
                }
            }
            if (!mayChange || System.nanoTime() - end > 0) {
                return silent;
            }
            Thread.sleep(POLL_PERIOD);
        }
    }
}
