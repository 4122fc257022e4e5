package io.skep.operations.project;

import com.google.common.io.Closer;
import com.google.protobuf.ByteString;
import io.skep.agent.HostDescription;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticException;
import io.skep.common.container.SavedApps;
import io.skep.common.volume.OldData;
import io.skep.engine.Engine;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.volume.NameLocks;
import io.skep.operations.backup.PathRestorer;
import io.skep.wire.ProjectJournal;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import io.skep.wire.ProjectStanding;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Checks a restore of an app, and downloads all that it needs while the app runs. {@link ProjectInstaller} does the
 * rest.
 */
final class ProjectRestorer {
    /**
     * A "docker compose up" that has read the replaced files would bring the newer version back. Nothing tells when it
     * ends.
     */
    private static final Duration COMPOSE_RUN = Duration.ofSeconds(10);

    private final ProjectHost host;
    private final Engine engine;
    private final ProjectJournals journals;
    private final NameLocks sources;
    private final ProjectRestoreOrder order;
    private final ProjectRecipe recipe;
    private final String name;
    private final boolean whole;
    private final List<String> warnings = new ArrayList<>();
    private final List<String> notes = new ArrayList<>();

    ProjectRestorer(ProjectHost host, NameLocks sources, ProjectRestoreOrder order) {
        this.host = host;
        this.engine = host.engine();
        this.journals = host.journals();
        this.sources = sources;
        this.recipe = order.getRecipe();
        this.name = recipe.getName();
        this.whole = order.getData().isEmpty();
        // After a failure in the middle, what is there may be a mix of two versions.
        this.order = order.toBuilder()
                .setKeepExisting(
                        order.getKeepExisting() && !engine.containers().holds().has(name))
                .build();
    }

    AppRestoreReport.Outcome run() throws IOException, InterruptedException {
        if (!order.getPath().isEmpty()) {
            return new SinglePathRestore(host, order).run();
        }
        ProjectJournal earlier = journals.read(name);
        boolean hadContainers = LocalProject.named(engine.containers(), name).isPresent();
        boolean done = whole
                && earlier.getPhase() == ProjectJournal.Phase.DONE
                && earlier.getOrder().getSnapshot().equals(order.getSnapshot())
                && (hadContainers
                        || !SavedApps.isProject(name)
                        || new RecipeObjects(recipe).containers().isEmpty());
        List<String> missing = whole
                ? RecipeNeeds.missing(engine, recipe, order.hasRepository() ? "backup" : "restore point", List.of())
                : List.of();
        if (!recipe.getArchitecture().equals(HostDescription.platform().getArchitecture())) {
            warnings.add(
                    "the backup was made on " + recipe.getArchitecture() + ", so its images may not run on this node");
        }
        if (!whole && SavedApps.isProject(name)) {
            warnOfOtherImages();
        }
        if (order.getDryRun()) {
            RestoreChanges changes = new RestoreChanges(host, order);
            return new AppRestoreReport.Outcome(changes.existing, missing, done, List.of(), warnings, changes.notes);
        } else if (done && order.getKeepExisting()) {
            return new AppRestoreReport.Outcome(
                    List.of(), missing, true, Readiness.await(engine, name, recipe), warnings, notes);
        }
        List<String> existing = order.getUnlessExisting() ? new RestoreChanges(host, order).existing : List.of();
        if (!existing.isEmpty()) {
            return new AppRestoreReport.Outcome(existing, missing, false, List.of(), warnings, notes);
        } else if (!missing.isEmpty()) {
            throw new ApiException(
                    409,
                    (SavedApps.isProject(name) ? "project " + name : "it") + " needs "
                            + String.join("; and ", missing));
        }
        Optional<String> move = engine.containers().holds().move(name);
        if (move.isPresent()
                && !(whole && new ProjectStandings(engine).read(name).getPhase() == ProjectStanding.Phase.AWAY)) {
            throw new ApiException(409, "project " + name + " " + move.get());
        }
        engine.containers().holds().setMove(name, "", List.of());
        try (var _ = engine.containers().holds().refuseCreations(name)) {
            List<String> replaced = restore(earlier);
            long settled = System.nanoTime() + COMPOSE_RUN.toNanos();
            List<String> silent = whole ? Readiness.await(engine, name, recipe) : List.of();
            // After a rollback, the newer version is rejected.
            if (whole && hadContainers && order.hasRepository()) {
                TimeUnit.NANOSECONDS.sleep(settled - System.nanoTime());
            }
            return new AppRestoreReport.Outcome(
                    order.getUnlessExisting() ? List.of() : replaced, missing, done, silent, warnings, notes);
        }
    }

    /** Only a restore of the whole app returns its images too. */
    private void warnOfOtherImages() {
        Set<String> saved =
                recipe.getImagesList().stream().map(ProjectRecipe.Image::getId).collect(Collectors.toSet());
        List<String> changed = LocalProject.named(engine.containers(), name).stream()
                .flatMap(project -> project.members().stream())
                .map(LocalProject.Member::record)
                .filter(container -> !saved.isEmpty() && !saved.contains(container.getImageId()))
                .map(ContainerRecord::getName)
                .toList();
        if (!changed.isEmpty()) {
            warnings.add(String.join(", ", changed) + " had another image at the time of the backup; check that the"
                    + " present one can read the data, or restore both with \"skep app restore " + name + "\"");
        }
    }

    /** Returns what the node had already. */
    private List<String> restore(ProjectJournal earlier) throws IOException, InterruptedException {
        ProjectJournals.deleteStaged(earlier);
        ProjectJournal.Builder journal = ProjectJournal.newBuilder()
                .setPhase(ProjectJournal.Phase.DOWNLOADING)
                .setOrder(order.toBuilder().clearRepository())
                .addAllStoppedIds(earlier.getStoppedIdsList())
                .setSuffix(OldData.replacedSuffix());
        try (Closer locks = Closer.create()) {
            for (String source : new TreeSet<>(Stream.concat(
                            recipe.getDataList().stream()
                                    .map(data -> recipe.getRealPathsOrDefault(data.getSource(), data.getSource())),
                            recipe.getSealedList().stream().map(ProjectRecipe.Sealed::getPath))
                    .toList())) {
                locks.register(sources.lockInterruptibly(source)::close);
            }
            if (whole) {
                // The directories above the data get their owners first, and the links to it come before what needs
                // them.
                warnings.addAll(PathRestorer.restore(PathRestorer.outlines(recipe.getFiles()))
                        .warnings());
            }
            RestoreChanges changes = new RestoreChanges(host, order);
            notes.addAll(changes.notes);
            journal.addAllNewerFiles(changes.newerFiles);
            if (order.hasRepository()) {
                download(changes, journal);
            } else {
                new StagedRestore(host, journal).take(changes);
            }
            host.settings()
                    .adopt(whole ? recipe.getDaemonSettings() : ByteString.EMPTY)
                    .ifPresent(notes::add);
            warnings.addAll(host.installer(name).install(journal.build()));
            if (changes.keepsOldData()) {
                notes.add("the old data is beside what has replaced it, under names that end in " + journal.getSuffix()
                        + "; \"skep volume ls\" lists the volumes among it");
            }
            return changes.existing;
        } catch (ResticException e) {
            throw e.isDamage()
                    ? new ApiException(AppRestoreReport.DAMAGED, String.valueOf(e.getMessage()))
                    : new ApiException(500, String.valueOf(e.getMessage()));
        } finally {
            if (journals.read(name).getPhase() == ProjectJournal.Phase.DOWNLOADING) {
                var _ = host.installer(name).resume();
            }
        }
    }

    private void download(RestoreChanges changes, ProjectJournal.Builder journal)
            throws IOException, InterruptedException {
        try (Restic restic = new Restic(order.getRepository(), host.directories())) {
            RecipeDownloads downloads = new RecipeDownloads(engine, restic, order.getImageSnapshotsMap());
            new StagedRestore(host, journal).download(changes, downloads).ifPresent(notes::add);
            for (ProjectRecipe.Image image : whole ? recipe.getImagesList() : List.<ProjectRecipe.Image>of()) {
                var _ = host.directories().withStaging(staging -> {
                    if (!downloads.has(image)) {
                        downloads.provide(image, staging.resolve("image"));
                    }
                    return staging;
                });
            }
        }
    }
}
