package io.skep.operations.update;

import io.skep.apitypes.ApiException;
import io.skep.apitypes.app.AppRollback;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.common.Times;
import io.skep.control.project.ImageVersions;
import io.skep.engine.Engine;
import io.skep.operations.backup.PathRestorer;
import io.skep.operations.project.LocalProjectBackups;
import io.skep.wire.ImageChange;
import io.skep.wire.NamedImage;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import io.skep.wire.ProjectVersions;
import io.skep.wire.ProjectVersions.Update;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Returns a project of this node to a restore point, which that uses up. Thread-safe. */
public final class ProjectRollbacks {
    private static final Logger LOG = LoggerFactory.getLogger(ProjectRollbacks.class);
    private static final int REJECTED_MAX = 64;

    private final Engine engine;
    private final LocalProjectBackups projects;
    private final VersionStore store;
    private final PointSpace space;
    private final RejectedImages rejected;
    private final Set<String> running = ConcurrentHashMap.newKeySet();

    ProjectRollbacks(
            Engine engine,
            LocalProjectBackups projects,
            VersionStore store,
            PointSpace space,
            RejectedImages rejected) {
        this.engine = engine;
        this.projects = projects;
        this.store = store;
        this.space = space;
        this.rejected = rejected;
    }

    public AppRollback run(String project, AppRollback.Request request) throws IOException, InterruptedException {
        if (request.allow()) {
            List<ImageChange> allowed =
                    request.dryRun() ? store.read(project).getRejectedList() : rejected.allow(project);
            return AppRollback.allowed(project, changes(allowed));
        } else if (!running.add(project)) {
            throw new ApiException(409, "project " + project + " is being rolled back; wait for that");
        }
        try (var _ = space.keep(project)) {
            return rollBack(project, request);
        } finally {
            running.remove(project);
            settle(project);
        }
    }

    private AppRollback rollBack(String project, AppRollback.Request request) throws IOException, InterruptedException {
        ProjectVersions versions = store.read(project);
        Optional<String> source = projects.journals().restoredFrom(project);
        Optional<Update> interrupted = projects.journals().isUnfinished(project)
                ? versions.getUpdatesList().stream()
                        .filter(each -> source.equals(Optional.of(id(each))))
                        .findFirst()
                : Optional.empty();
        Update update = interrupted.isPresent() ? interrupted.get() : choose(project, versions, request.to());
        ProjectRecipe recipe = store.recipe(project, update.getNumber(), VersionStore.Recipe.POINT)
                .orElseThrow(() -> new IOException("restore point " + update.getNumber() + " has lost its settings"));
        List<ImageChange> undone = undone(versions, update);
        boolean whole = request.path().isEmpty();
        AppRestoreReport.Outcome outcome;
        if (interrupted.isPresent()) {
            List<String> warnings = request.dryRun() ? List.of() : projects.finish(project);
            outcome = new AppRestoreReport.Outcome(
                    List.of(),
                    List.of(),
                    false,
                    List.of(),
                    warnings,
                    List.of("this completes an interrupted rollback"));
        } else {
            if (whole && !request.dryRun()) {
                recipe.getImagesList().forEach(image -> engine.images().held().reveal(image.getId()));
                store.change(project, next -> next.setUndoing(update.getNumber()));
            }
            outcome = projects.restore(ProjectRestoreOrder.newBuilder()
                    .setRecipe(recipe.toBuilder().setFiles(PathRestorer.onThisHost(recipe.getFiles())))
                    .setSnapshot(id(update))
                    .setKey(project)
                    .setPath(request.path())
                    .setDryRun(request.dryRun())
                    .build());
        }
        return new AppRollback(
                project,
                update.getNumber(),
                Times.of(update.getAt()).truncatedTo(ChronoUnit.SECONDS),
                whole ? changes(latest(undone)) : List.of(),
                whole
                        ? recipe.getDataList().stream()
                                .map(ProjectRecipe.Data::getSource)
                                .toList()
                        : outcome.existing(),
                whole ? update.getPoint().getLeftList() : List.of(),
                whole ? remarks(versions, update) : List.of(),
                outcome);
    }

    private static String id(Update update) {
        return "restore point " + update.getNumber() + " of " + Times.of(update.getAt());
    }

    private static Update choose(String project, ProjectVersions versions, @Nullable Long number) {
        String history = "; see \"skep app history " + project + "\"";
        Update update = (number == null
                        ? PointRetention.toUndo(versions)
                        : versions.getUpdatesList().stream()
                                .filter(each -> each.getNumber() == number)
                                .findFirst())
                .orElseThrow(() -> new ApiException(
                        404,
                        "project " + project
                                + (number == null ? " has no update to undo" : " has no restore point " + number)
                                + history));
        if (update.hasUndoneAt()) {
            throw new ApiException(
                    409,
                    (number == null ? "the last" : "that") + " update of project " + project
                            + " has been rolled back already" + history);
        } else if (!update.hasPoint()) {
            throw new ApiException(
                    404,
                    "that update of project " + project + " has no restore point, because " + update.getNoPoint()
                            + "; for its backups, " + history.substring(2));
        }
        return update;
    }

    /** Returns a change from the image at a point to each image that a service has had since. */
    private static List<ImageChange> undone(ProjectVersions versions, Update point) {
        Map<String, NamedImage> atPoint = new HashMap<>();
        List<ImageChange> changes = new ArrayList<>();
        versions.getUpdatesList().stream()
                .filter(update -> update.getNumber() >= point.getNumber())
                .flatMap(update -> update.getChangesList().stream())
                .forEach(change -> changes.add(change.toBuilder()
                        .setFrom(atPoint.computeIfAbsent(change.getService(), _ -> change.getFrom()))
                        .build()));
        changes.removeIf(
                change -> change.getFrom().getId().equals(change.getTo().getId()));
        return changes;
    }

    private static List<ImageChange> latest(List<ImageChange> changes) {
        Map<String, ImageChange> byService = new TreeMap<>();
        changes.forEach(change -> byService.put(change.getService(), change));
        return List.copyOf(byService.values());
    }

    public static List<AppRollback.Change> changes(List<ImageChange> changes) {
        return changes.stream()
                .map(change -> new AppRollback.Change(
                        change.getService(), ImageVersions.text(change.getFrom()), ImageVersions.text(change.getTo())))
                .toList();
    }

    private static List<String> remarks(ProjectVersions versions, Update point) {
        List<String> remarks = new ArrayList<>();
        long later = versions.getUpdatesList().stream()
                .filter(update -> update.getNumber() > point.getNumber() && !update.hasUndoneAt())
                .count();
        if (later > 0) {
            remarks.add("this also undoes " + (later == 1 ? "a later update" : later + " later updates"));
        }
        if (point.getFailingCount() > 0) {
            remarks.add(String.join(" and ", point.getFailingList()) + " failed before that update too");
        }
        return remarks;
    }

    /** Records a rollback whose journal says that it will be completed, and forgets one that has not got that far. */
    void settle(String project) {
        try {
            Optional<String> source = store.read(project).getUndoing() == 0
                    ? Optional.empty()
                    : projects.journals().restoredFrom(project);
            store.change(project, versions -> {
                Optional<Update> done = versions.getUpdatesList().stream()
                        .filter(each ->
                                each.getNumber() == versions.getUndoing() && source.equals(Optional.of(id(each))))
                        .findFirst();
                done.ifPresent(update -> markUndone(versions, update));
                if (done.isPresent() || !running.contains(project)) {
                    versions.clearUndoing();
                }
            });
        } catch (IOException e) {
            LOG.warn("project {}: failed to read its journal: {}", project, e.getMessage());
        }
    }

    private static void markUndone(ProjectVersions.Builder versions, Update point) {
        List<ImageChange> undone = undone(versions.build(), point);
        List<ImageChange> all = Stream.concat(
                        versions.getRejectedList().stream()
                                .filter(each -> undone.stream()
                                        .noneMatch(change -> change.getService().equals(each.getService()))),
                        Stream.concat(point.getLiftedList().stream(), undone.stream()))
                .distinct()
                .toList();
        versions.clearRejected()
                .addAllRejected(all.subList(Math.max(0, all.size() - REJECTED_MAX), all.size()))
                .clearOneOffImages();
        versions.getUpdatesBuilderList().stream()
                .filter(update -> update.getNumber() >= point.getNumber() && !update.hasUndoneAt())
                .forEach(update -> update.clearPoint().setUndoneAt(Times.of(Instant.now())));
    }
}
