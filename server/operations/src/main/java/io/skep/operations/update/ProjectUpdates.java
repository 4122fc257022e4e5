package io.skep.operations.update;

import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.apitypes.backup.ForgottenApp;
import io.skep.common.EngineEvent;
import io.skep.common.Times;
import io.skep.common.container.ProjectMember;
import io.skep.control.project.ImageVersions;
import io.skep.engine.Engine;
import io.skep.engine.gate.UpdateWatch;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
import io.skep.engine.volume.NameLocks;
import io.skep.operations.project.LocalProjectBackups;
import io.skep.task.container.ContainerStates;
import io.skep.task.data.worker.BackupPauses;
import io.skep.wire.ImageChange;
import io.skep.wire.NamedImage;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectVersions;
import io.skep.wire.ProjectVersions.Member;
import io.skep.wire.ProjectVersions.Update;
import io.skep.wire.ReportedUpdates;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the projects of this node for updates, and has a restore point taken before each. It needs no manager.
 *
 * <p>Compose creates all new containers, stops the old ones, and then starts the new ones. Watchtower stops, creates
 * and starts one service after the other. The first step of either begins the copy of the data, and the first start
 * completes it. The rest of the point is from the last time that a container of the old version started.
 */
public final class ProjectUpdates implements UpdateWatch, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ProjectUpdates.class);

    /** Another service that changes this soon is a part of the same update. */
    private static final Duration NEXT_SERVICE = Duration.ofMinutes(1);

    /** So is the start of the image with which {@code docker compose run} has migrated the data. */
    private static final Duration AFTER_COMMAND = Duration.ofHours(1);

    /** By then, most programs listen on their ports. */
    private static final Duration SETTLED = Duration.ofSeconds(5);

    private static final Duration HOUSEKEEPING = Duration.ofMinutes(1);

    /** The images of a project without containers are held for this long, as for {@code down --rmi all}. */
    private static final Duration DOWN_MAX = Duration.ofHours(1);

    private static final int UPDATES_MAX = 50;
    private static final int REPORTED_MAX = 8;

    private final Engine engine;
    private final LocalProjectBackups projects;
    private final VersionStore store;
    private final PointSpace space;
    private final PointTaker points;
    private final RejectedImages rejected;
    private final ProjectRollbacks rollbacks;
    private final NameLocks turns = new NameLocks();
    private final ScheduledExecutorService background = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("project-updates").factory());

    /** The projects with a start that their recipe does not show yet. */
    private final Set<String> started = ConcurrentHashMap.newKeySet();

    private final Map<String, Long> lastStartNanos = new ConcurrentHashMap<>();
    private final Map<String, Long> downSinceNanos = new ConcurrentHashMap<>();
    private boolean holdsImages = true;

    public ProjectUpdates(Engine engine, LocalProjectBackups projects, BackupPauses pauses) {
        this.engine = engine;
        this.projects = projects;
        this.store = new VersionStore(engine.settings().dataRoot());
        this.space = new PointSpace(engine, store, projects.journals());
        this.points = new PointTaker(engine, projects, store, space, pauses);
        this.rejected = new RejectedImages(engine, store);
        this.rollbacks = new ProjectRollbacks(engine, projects, store, space, rejected);
    }

    /**
     * Begins to watch. Call it before any interrupted restore is resumed.
     *
     * @param changed called when a {@link #report} may have changed
     */
    public void start(Runnable changed) {
        store.setListener(changed);
        store.all().keySet().forEach(rollbacks::settle);
        engine.watchUpdates(this, this::heldImages);
        var _ = engine.events().listen(this::onEvent);
        later(Duration.ZERO, "", this::describeUnknown);
        var _ = background.scheduleWithFixedDelay(
                () -> attempt("", this::keepHouse),
                HOUSEKEEPING.toSeconds(),
                HOUSEKEEPING.toSeconds(),
                TimeUnit.SECONDS);
    }

    public ProjectRollbacks rollbacks() {
        return rollbacks;
    }

    /** Deletes what an app has on this node, or only lists it. */
    public ForgottenApp remove(AppBackupCalls.Remains request) throws IOException, InterruptedException {
        return new AppRemains(engine, projects, this, request).run();
    }

    public ProjectVersions versions(String project) {
        return store.read(project);
    }

    private interface Work {
        void run() throws IOException, InterruptedException;
    }

    /** An update never fails because of its restore point. */
    private static void attempt(String project, Work work) {
        try {
            work.run();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (IOException | RuntimeException e) {
            LOG.warn("restore points{}: {}", project.isEmpty() ? "" : " of project " + project, e.toString());
        }
    }

    private void inTurn(String project, Work work) {
        try (var _ = turns.lock(project)) {
            attempt(project, work);
        }
    }

    private void later(Duration delay, String project, Work work) {
        try {
            var _ = background.schedule(() -> attempt(project, work), delay.toMillis(), TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException _) {
            // The daemon is stopping.
        }
    }

    private Set<String> heldImages() {
        Set<String> ids = new HashSet<>();
        store.all().forEach((project, versions) -> {
            versions.getUpdatesList()
                    .forEach(update -> ids.addAll(update.getPoint().getImageIdsList()));
            if (!isDownFor(project, DOWN_MAX)) {
                versions.getMembersList().stream()
                        .filter(member -> !member.getAbsent())
                        .forEach(member -> ids.add(member.getImage().getId()));
            }
        });
        return ids;
    }

    private boolean isDownFor(String project, Duration time) {
        return System.nanoTime() - downSinceNanos.getOrDefault(project, System.nanoTime()) > time.toNanos();
    }

    /** Returns the place of a container, also of one that runs a single command for a service. */
    private Optional<ProjectMember> placeOf(String name, Config config, HostConfig host) {
        Map<String, String> labels = new HashMap<>(config.getLabelsMap());
        if (isOneOff(config)) {
            labels.remove(ProjectMember.ONE_OFF);
            labels.put(ProjectMember.NUMBER, "1");
        }
        return ProjectMember.of(
                        name.replaceFirst("^/", ""),
                        labels,
                        host.getRestartPolicy().getName())
                .map(place -> place.standalone() && isComposeProject(place.project())
                        ? new ProjectMember(place.project() + LocalProject.CLASH_SUFFIX, place.service(), 1, true)
                        : place);
    }

    private boolean isComposeProject(String name) {
        return engine.containers()
                        .find(record -> ProjectMember.projectOf(
                                        record.getConfig().getLabelsMap())
                                .equals(Optional.of(name)))
                != null;
    }

    private Optional<ProjectMember> placeOf(ContainerRecord record) {
        return record.getForDrill()
                ? Optional.empty()
                : placeOf(record.getName(), record.getConfig(), record.getHostConfig());
    }

    private static boolean isOneOff(Config config) {
        return config.getLabelsOrDefault(ProjectMember.ONE_OFF, "").equalsIgnoreCase("true");
    }

    private ProjectMembers members(String project) {
        return new ProjectMembers(
                engine,
                LocalProject.named(engine.containers(), project).orElse(new LocalProject(project, false, List.of())));
    }

    @Override
    public Optional<String> pulled(String name) {
        return rejected.pulled(name);
    }

    @Override
    public Optional<Substitute> creating(String name, CreateContainer request) {
        Optional<ProjectMember> place = placeOf(name, request.getConfig(), request.getHostConfig());
        place.ifPresent(each -> catchUp(each.project()));
        return rejected.creating(place, request.getConfig().getImage());
    }

    @Override
    public void created(ContainerRecord container) {
        placeOf(container).filter(_ -> !isOneOff(container.getConfig())).ifPresent(place -> {
            ProjectVersions versions = store.read(place.project());
            if (versions.getMembersCount() > 0) {
                attempt(
                        place.project(),
                        () -> members(place.project())
                                .change(versions, place, container)
                                .ifPresent(change -> prepare(place.project(), change)));
            }
        });
    }

    @Override
    public void stopping(ContainerRecord container) {
        placeOf(container)
                .filter(_ -> !isOneOff(container.getConfig()) && ContainerStates.isRunning(container.getState()))
                .ifPresent(place -> attempt(place.project(), () -> {
                    catchUp(place.project());
                    judge(place.project());
                    List<ImageChange> refused = store.read(place.project()).getRejectedList();
                    engine.images()
                            .queries()
                            .idOf(container.getConfig().getImage())
                            .filter(id -> !id.equals(container.getImageId())
                                    && refused.stream()
                                            .noneMatch(
                                                    each -> each.getTo().getId().equals(id)))
                            .ifPresent(id -> prepare(
                                    place.project(),
                                    ImageChange.newBuilder()
                                            .setService(place.service())
                                            .setTo(NamedImage.newBuilder().setId(id))
                                            .build()));
                }));
    }

    private void prepare(String project, ImageChange change) {
        inTurn(project, () -> {
            // Without a running container, the copy would save no downtime.
            if (!continues(store.read(project), List.of(change))
                    && members(project).project().members().stream()
                            .anyMatch(member -> member.record().getState().getPid() != 0)) {
                points.prepare(project);
            }
        });
    }

    @Override
    public void restoring(ContainerRecord container) {
        placeOf(container).ifPresent(place -> {
            rollbacks.settle(place.project());
            store.change(place.project(), versions -> {
                if (versions.getMembersCount() > 0) {
                    versions.clearMembers().clearOneOffImages().setNumber(versions.getNumber() + 1);
                }
            });
        });
    }

    @Override
    public void starting(ContainerRecord container) {
        placeOf(container).ifPresent(place -> {
            String project = place.project();
            if (!container.getState().hasStartedAt() && store.read(project).getMembersCount() > 0) {
                inTurn(project, () -> beforeFirstStart(place, container));
            }
            if (!isOneOff(container.getConfig())) {
                lastStartNanos.put(project, System.nanoTime());
                downSinceNanos.remove(project);
                if (!isDescribed(project, container)) {
                    // At once, because the owner may edit the files as soon as Compose has returned.
                    describeSoon(project);
                }
                later(SETTLED, project, () -> {
                    if (isQuietFor(project, SETTLED)) {
                        started.add(project);
                        catchUp(project);
                    }
                });
            }
        });
    }

    private boolean isDescribed(String project, ContainerRecord container) {
        return store.read(project).getMembersList().stream()
                .anyMatch(member -> member.getContainerId().equals(container.getId()));
    }

    private void describeSoon(String project) {
        if (started.add(project)) {
            Thread.ofPlatform().daemon().name("project-recipe").start(() -> catchUp(project));
        }
    }

    private boolean isQuietFor(String project, Duration time) {
        Long last = lastStartNanos.get(project);
        return last == null || System.nanoTime() - last >= time.toNanos();
    }

    private void beforeFirstStart(ProjectMember place, ContainerRecord container) {
        String project = place.project();
        ProjectMembers members = members(project);
        ProjectVersions versions = store.read(project);
        List<ImageChange> changes = new ArrayList<>(members.pending(versions));
        boolean oneOff = isOneOff(container.getConfig());
        if (oneOff) {
            NamedImage last = versions.getOneOffImagesMap().get(place.service());
            if (last == null || !last.getId().equals(container.getImageId())) {
                members.change(versions, place, container)
                        .or(() -> Optional.ofNullable(last)
                                .filter(_ -> versions.getMembersList().stream()
                                        .noneMatch(member -> member.getService().equals(place.service())))
                                .map(before -> ImageChange.newBuilder()
                                        .setService(place.service())
                                        .setFrom(before)
                                        .setTo(members.image(container))
                                        .build()))
                        .filter(change -> !changes.contains(change))
                        .ifPresent(changes::add);
                store.change(project, next -> next.putOneOffImages(place.service(), members.image(container)));
            }
        }
        if (!changes.isEmpty() && !engine.containers().holds().has(project)) {
            record(members, changes);
            describeSoon(project);
        }
    }

    /** Returns whether some changes are the next step of the last update. */
    private static boolean continues(ProjectVersions versions, List<ImageChange> changes) {
        if (versions.getUpdatesCount() == 0) {
            return false;
        }
        Update last = versions.getUpdatesList().getLast();
        Duration since =
                Duration.between(Times.of(last.getChangedAt()), Instant.now()).abs();
        return !last.hasUndoneAt()
                && last.getNumber() == versions.getNumber() - 1
                && changes.stream()
                        .allMatch(change -> last.getChangesList().stream()
                                .filter(earlier -> earlier.getService().equals(change.getService()))
                                .findFirst()
                                .map(earlier -> earlier.getTo()
                                                .getId()
                                                .equals(change.getTo().getId())
                                        && since.compareTo(AFTER_COMMAND) < 0)
                                .orElse(since.compareTo(NEXT_SERVICE) < 0));
    }

    private void record(ProjectMembers members, List<ImageChange> changes) {
        String project = members.project().name();
        Instant now = Instant.now();
        store.change(project, next -> members.judge(next, now));
        ProjectVersions versions = store.read(project);
        boolean continues = continues(versions, changes);
        Update.Builder update = continues
                ? versions.getUpdatesList().getLast().toBuilder()
                : Update.newBuilder()
                        .setNumber(versions.getNumber())
                        .setAt(Times.of(now))
                        .setRanSeconds(Math.max(
                                0, now.getEpochSecond() - versions.getSince().getSeconds()))
                        .addAllFailing(versions.getMembersList().stream()
                                .filter(member -> member.getFailing() && !member.getAbsent())
                                .map(Member::getService)
                                .distinct()
                                .toList());
        if (!continues) {
            points.take(members.project(), update);
            LOG.info(
                    "project {}: {} before the update of {}",
                    project,
                    update.hasPoint()
                            ? "took restore point " + update.getNumber()
                            : "no restore point, because " + update.getNoPoint() + ",",
                    changes.stream().map(ImageVersions::text).collect(Collectors.joining(", ")));
        }
        changes.stream()
                .filter(change -> update.getChangesList().stream()
                        .noneMatch(known -> known.getService().equals(change.getService())))
                .forEach(update::addChanges);
        versions.getRejectedList().stream()
                .filter(each -> changes.stream()
                        .anyMatch(change -> change.getService().equals(each.getService())
                                && !change.getTo().getName().equals(each.getTo().getName())))
                .forEach(update::addLifted);
        update.setChangedAt(Times.of(Instant.now()));
        store.change(project, next -> {
            if (continues) {
                next.getUpdatesBuilder(next.getUpdatesCount() - 1)
                        .setChangedAt(update.getChangedAt())
                        .clearChanges()
                        .addAllChanges(update.getChangesList())
                        .clearLifted()
                        .addAllLifted(update.getLiftedList());
            } else {
                next.addUpdates(update).setNumber(update.getNumber() + 1).setSince(update.getAt());
            }
            // The registry has another image now.
            List<ImageChange> left = next.getRejectedList().stream()
                    .filter(each -> changes.stream()
                            .noneMatch(change -> change.getService().equals(each.getService())))
                    .toList();
            next.clearRejected().addAllRejected(left);
            members.adopt(next);
        });
        later(SETTLED, project, () -> space.enforce(Instant.now()));
    }

    /** Brings a project's recipe up to date with its last start. */
    private void catchUp(String project) {
        inTurn(project, () -> {
            if (started.remove(project)) {
                describe(project);
            }
        });
    }

    private void describe(String project) throws IOException, InterruptedException {
        ProjectMembers members = members(project);
        ProjectVersions versions = store.read(project);
        if (members.project().members().isEmpty() || !members.pending(versions).isEmpty()) {
            return;
        }
        int number = versions.getNumber();
        Optional<ProjectRecipe> own = store.recipe(project, number, VersionStore.Recipe.RUNNING);
        ProjectRecipe previous = own.isPresent()
                ? own.get()
                : store.recipe(project, number - 1, VersionStore.Recipe.RUNNING)
                        .orElse(ProjectRecipe.getDefaultInstance());
        ProjectRecipe recipe = projects.recipes()
                .describe(
                        members.project(),
                        previous,
                        versions.getMembersList().stream()
                                .filter(member -> !member.getAbsent() && !members.hasContainer(member))
                                .map(Member::getContainerId)
                                .collect(Collectors.toSet()));
        if (!own.equals(Optional.of(recipe))) {
            store.write(project, number, VersionStore.Recipe.RUNNING, recipe);
            if (!recipe.getDataList().equals(previous.getDataList())
                    || members.project().members().stream().anyMatch(each -> !isDescribed(project, each.record()))) {
                points.discard(project);
            }
        }
        String key = RenamedProjects.key(recipe.getDirectory());
        String former =
                versions.hasSince() ? versions.getFormerName() : new RenamedProjects(engine, store).formerName(key);
        store.change(project, next -> {
            if (next.getMembersCount() == 0) {
                next.setSince(Times.of(Instant.now()));
            }
            members.adopt(next.setDirectory(recipe.getDirectory())
                    .setDirectoryKey(key)
                    .setFormerName(former));
        });
    }

    /** Describes the projects that have run since before this node took restore points, or whose recipe was lost. */
    private void describeUnknown() throws IOException {
        for (LocalProject project : LocalProject.all(engine.containers())) {
            if (store.read(project.name()).getMembersCount() == 0
                    || store.recipe(project.name(), store.read(project.name()).getNumber(), VersionStore.Recipe.RUNNING)
                            .isEmpty()) {
                started.add(project.name());
                catchUp(project.name());
            }
        }
    }

    private void onEvent(EngineEvent event) {
        String project = event.attributes()
                .getOrDefault(ProjectMember.PROJECT, event.attributes().getOrDefault("name", ""));
        if ((event.action().equals("die") || event.action().startsWith("health_status"))
                && store.read(project).getMembersCount() > 0) {
            later(Duration.ZERO, project, () -> judge(project));
        }
    }

    private void judge(String project) {
        ProjectMembers members = members(project);
        store.change(project, versions -> members.judge(versions, Instant.now()));
    }

    private void keepHouse() throws IOException {
        Instant now = Instant.now();
        space.enforce(now);
        Map<String, LocalProject> present = LocalProject.all(engine.containers()).stream()
                .collect(Collectors.toMap(LocalProject::name, project -> project));
        for (String project : store.all().keySet()) {
            inTurn(project, () -> keepHouse(project, present.get(project), now));
        }
        if (holdsImages) {
            engine.images().held().sweep();
        }
        holdsImages = !store.all().isEmpty();
    }

    private void keepHouse(String project, @Nullable LocalProject present, Instant now) throws IOException {
        points.expire(project);
        if (present == null) {
            downSinceNanos.putIfAbsent(project, System.nanoTime());
        } else {
            downSinceNanos.remove(project);
        }
        store.change(project, versions -> {
            if (present != null && isQuietFor(project, NEXT_SERVICE) && isUp(present)) {
                ProjectMembers members = new ProjectMembers(engine, present);
                versions.getMembersBuilderList()
                        .forEach(member -> member.setAbsent(!members.hasContainer(member.build())));
            }
            while (versions.getUpdatesCount() > UPDATES_MAX) {
                versions.removeUpdates(versions.getUpdates(0).hasPoint() ? firstWithoutPoint(versions) : 0);
            }
            if (!new RenamedProjects(engine, store).isLeftBehind(versions.getFormerName())) {
                versions.clearFormerName();
            }
        });
        if (store.recipe(project, store.read(project).getNumber(), VersionStore.Recipe.RUNNING)
                .isPresent()) {
            space.deleteUnused(project);
        }
        if (isDownFor(project, PointRetention.AGE_MAX)
                && store.read(project).getRejectedCount() == 0
                && store.read(project).getUpdatesList().stream()
                        .allMatch(each -> PointRetention.isOld(each.getAt(), now))) {
            forget(project);
        }
    }

    /** An update may leave a service without a container for as long as it likes, but then nothing runs. */
    private static boolean isUp(LocalProject project) {
        return project.members().stream()
                .anyMatch(member -> member.record().getState().getPid() != 0);
    }

    private static int firstWithoutPoint(ProjectVersions.Builder versions) {
        return IntStream.range(0, versions.getUpdatesCount())
                .filter(index -> !versions.getUpdates(index).hasPoint())
                .findFirst()
                .orElse(0);
    }

    /** Deletes a project's restore points, and all else that is known about its versions. */
    void forget(String project) throws IOException {
        try (var _ = turns.lock(project)) {
            points.discard(project);
            store.delete(project);
            lastStartNanos.remove(project);
            downSinceNanos.remove(project);
            store.all().forEach((other, versions) -> {
                if (versions.getFormerName().equals(project)) {
                    store.change(other, ProjectVersions.Builder::clearFormerName);
                }
            });
        }
        engine.images().held().sweep();
    }

    /** Returns what the managers learn about a project's updates. Does not block. */
    public ReportedUpdates report(String project) {
        ProjectVersions versions = store.read(project);
        ReportedUpdates.Builder report = ReportedUpdates.newBuilder()
                .setFormerName(versions.getFormerName())
                .addAllRejected(
                        versions.getRejectedList().stream().limit(REPORTED_MAX).toList());
        versions.getUpdatesList().reversed().stream()
                .limit(1)
                .filter(last -> !last.hasUndoneAt()
                        && last.getNumber() == versions.getNumber() - 1
                        && !PointRetention.isOld(last.getAt(), Instant.now()))
                .forEach(last -> report.setAt(last.getAt())
                        .addAllChanges(last.getChangesList().stream()
                                .limit(REPORTED_MAX)
                                .toList())
                        .setCanRollBack(PointRetention.toUndo(versions)
                                .filter(Update::hasPoint)
                                .isPresent())
                        .setShortfall(shortfall(last)));
        return report.build();
    }

    /** Returns the projects that have run here, and have a restore point or unused volumes. */
    public List<String> withRemains() {
        Set<String> withVolumes = new RenamedProjects(engine, store).leftBehind();
        return store.all().entrySet().stream()
                .filter(project -> withVolumes.contains(project.getKey())
                        || project.getValue().getUpdatesList().stream().anyMatch(Update::hasPoint))
                .map(Map.Entry::getKey)
                .toList();
    }

    private static String shortfall(Update update) {
        if (!update.hasPoint()) {
            return "no restore point, because " + update.getNoPoint();
        }
        String database = update.getPoint().getLeftDatabase();
        return database.isEmpty() ? "" : "a restore point without the database in " + database;
    }

    @Override
    public void close() {
        background.shutdownNow();
    }
}
