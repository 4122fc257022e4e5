package io.skep.api.project;

import io.skep.api.backup.PathRestorer;
import io.skep.api.json.RecordJson;
import io.skep.common.ApiVersion;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.common.container.ProjectMember;
import io.skep.common.json.JsonView;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.project.LocalProject;
import io.skep.engine.project.ProjectActions;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.DataHolds;
import io.skep.engine.record.ImageInspect;
import io.skep.http.DockerSnapshot;
import io.skep.image.ImageQueries;
import io.skep.task.container.ContainerStates;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectJournal;
import io.skep.wire.ProjectJournal.Phase;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Puts downloaded data in place, and creates a project's containers from its recipe. Each phase is in the journal
 * before it begins and can be repeated, so the next daemon finishes the work. The start gate holds the data meanwhile.
 */
final class ProjectInstaller {
    private static final Set<String> RUNNING = ConcurrentHashMap.newKeySet();

    private final Engine engine;
    private final ProjectJournals journals;
    private final String name;
    private final List<String> warnings = new ArrayList<>();

    ProjectInstaller(Engine engine, ProjectJournals journals, String name) {
        this.engine = engine;
        this.journals = journals;
        this.name = name;
    }

    static boolean isRunning(String project) {
        return RUNNING.contains(project);
    }

    static boolean belongsTo(String project, ContainerRecord record) {
        return ProjectMember.of(
                        record.getName(),
                        record.getConfig().getLabelsMap(),
                        record.getHostConfig().getRestartPolicy().getName())
                .filter(member -> member.project().equals(project)
                        || (member.standalone() && project.equals(member.project() + LocalProject.CLASH_SUFFIX)))
                .isPresent();
    }

    /** Returns the project's containers that have been created since its backup. The others stay, with their files. */
    static List<Container> outdated(Engine engine, String project, RecipeObjects objects) {
        Set<String> saved = objects.containers().stream()
                .map(container -> container.text("Id") + container.text("Name"))
                .collect(Collectors.toSet());
        return engine.containers().listed().stream()
                .filter(container -> belongsTo(project, container.record())
                        && !saved.contains(
                                container.id() + "/" + container.record().getName()))
                .toList();
    }

    /**
     * Stops containers until the next {@link #resume}, which may be that of the next daemon. A second call does
     * nothing.
     */
    synchronized void stopForBackup(List<String> writerIds) throws IOException, InterruptedException {
        if (journals.read(name).getPhase() == Phase.DONE) {
            List<String> ids = running(container -> writerIds.contains(container.id())).stream()
                    .map(Container::id)
                    .toList();
            journals.write(
                    name,
                    ProjectJournal.newBuilder()
                            .setPhase(Phase.STARTING)
                            .addAllStoppedIds(ids)
                            .build());
            stop(ids);
        }
    }

    /** Begins with a journal whose downloads are complete, and returns warnings. */
    List<String> install(ProjectJournal downloaded) throws IOException {
        for (Container user : users(hold(downloaded))) {
            if (user.record().hasOrigin()) {
                throw new IOException(
                        "task " + user.record().getName() + " uses its data; stop that service, and try again");
            }
        }
        journals.write(name, downloaded.toBuilder().setPhase(Phase.REPLACING).build());
        return resume();
    }

    /** Finishes what the journal says, and returns warnings. An interrupt does not end it. */
    List<String> resume() throws IOException {
        FutureTask<Boolean> work = new FutureTask<>(this::advance);
        CompletableFuture.runAsync(work, Thread.ofPlatform().daemon().name("project-install")::start)
                .join();
        if (work.state() == Future.State.FAILED) {
            throw new IOException(
                    work.exceptionNow().getMessage()
                            + (engine.containers().holds().has(name)
                                    ? "; the project stays stopped until you repeat the restore"
                                    : ""),
                    work.exceptionNow());
        }
        return List.copyOf(warnings);
    }

    private boolean advance() throws IOException, InterruptedException {
        RUNNING.add(name);
        try {
            for (ProjectJournal journal = journals.read(name); journal.getPhase() != Phase.DONE; ) {
                journal = step(journal);
                journals.write(name, journal);
            }
            return true;
        } finally {
            RUNNING.remove(name);
        }
    }

    private ProjectJournal step(ProjectJournal journal) throws IOException, InterruptedException {
        boolean whole = journal.hasOrder() && journal.getOrder().getData().isEmpty();
        return switch (journal.getPhase()) {
            case REPLACING -> {
                ProjectJournal stopped = stopUsers(journal);
                replace(stopped, whole);
                yield stopped.toBuilder().setPhase(Phase.CREATING).build();
            }
            case CREATING -> {
                ProjectJournals.deleteStaged(journal);
                ProjectJournal.Builder next =
                        journal.toBuilder().setPhase(Phase.STARTING).clearStaged();
                yield (whole ? next.addAllStoppedIds(create(journal.getOrder().getRecipe())) : next).build();
            }
            case STARTING -> {
                engine.containers().holds().release(name);
                start(journal.getStoppedIdsList());
                ProjectJournal.Builder done = ProjectJournal.newBuilder();
                done.getOrderBuilder().setSnapshot(whole ? journal.getOrder().getSnapshot() : "");
                yield done.build();
            }
            default -> {
                ProjectJournals.deleteStaged(journal);
                // The hold of an earlier attempt stays, with the containers that it has stopped.
                yield ProjectJournal.newBuilder()
                        .addAllStoppedIds(journal.getStoppedIdsList())
                        .build();
            }
        };
    }

    private DataHolds.Hold hold(ProjectJournal journal) throws IOException {
        return DataHolds.Hold.newBuilder()
                .setProject(name)
                .setWhole(journal.getOrder().getData().isEmpty())
                .addAllSources(journal.getStagedList().stream()
                        .map(ProjectJournal.Staged::getSource)
                        .toList())
                .addAllOwnIds(new RecipeObjects(journal.getOrder().getRecipe())
                        .containers().stream()
                                .filter(_ -> journal.getOrder().getData().isEmpty())
                                .map(container -> container.text("Id"))
                                .toList())
                .build();
    }

    private List<Container> users(DataHolds.Hold hold) {
        return running(container -> engine.containers().holds().covers(hold, container.record()));
    }

    /** Returns the selected containers that run, and those in their namespaces, which a restart would cut off. */
    private List<Container> running(Predicate<Container> selected) {
        List<Container> running = engine.containers().listed().stream()
                .filter(container -> ContainerStates.isRunning(container)
                        || container.record().getState().getSupposedToRun())
                .toList();
        Set<String> held = running.stream().filter(selected).map(Container::id).collect(Collectors.toSet());
        return running.stream()
                .filter(container -> held.contains(container.id())
                        || RecipeObjects.joined(container.record()).stream().anyMatch(held::contains))
                .toList();
    }

    private ProjectJournal stopUsers(ProjectJournal journal) throws IOException, InterruptedException {
        DataHolds.Hold hold = hold(journal);
        engine.containers().holds().place(hold);
        List<Container> users = users(hold);
        ProjectJournal.Builder next = journal.toBuilder();
        // A whole project runs as it did at the time of its backup. A command of "docker compose run" must not run
        // twice.
        users.stream()
                .filter(user -> !(hold.getWhole() && belongsTo(name, user.record()))
                        && !user.record()
                                .getConfig()
                                .getLabelsOrDefault(ProjectMember.ONE_OFF, "")
                                .equalsIgnoreCase("true")
                        && !journal.getStoppedIdsList().contains(user.id()))
                .forEach(user -> next.addStoppedIds(user.id()));
        journals.write(name, next.build());
        stop(users.stream().map(Container::id).toList());
        return next.build();
    }

    private void stop(List<String> ids) throws InterruptedException {
        for (LocalProject project : byProject(ids)) {
            new ProjectActions(project, engine.events()).stop(List.of());
        }
    }

    /** Groups containers so that {@link ProjectActions} can order them. One outside any project is its own. */
    private List<LocalProject> byProject(List<String> ids) {
        Map<String, List<LocalProject.Member>> members = new TreeMap<>();
        for (Container container : engine.containers().listed()) {
            ContainerRecord record = container.record();
            if (ids.contains(container.id())) {
                ProjectMember place = ProjectMember.of(
                                record.getName(), record.getConfig().getLabelsMap(), "")
                        .orElse(new ProjectMember(record.getName(), record.getName(), 1, true));
                members.computeIfAbsent(place.project(), _ -> new ArrayList<>())
                        .add(new LocalProject.Member(place, container, record));
            }
        }
        return members.entrySet().stream()
                .sorted(Comparator.comparing(each -> !each.getKey().equals(name)))
                .map(each -> new LocalProject(each.getKey(), false, each.getValue()))
                .toList();
    }

    private void replace(ProjectJournal journal, boolean whole) throws IOException {
        ProjectRecipe recipe = journal.getOrder().getRecipe();
        if (whole) {
            warnings.addAll((journal.getOrder().getKeepExisting()
                            ? PathRestorer.restore(recipe.getFiles())
                            : PathRestorer.replace(recipe.getFiles(), journal.getSuffix()))
                    .warnings());
        }
        RecipeObjects objects = new RecipeObjects(recipe);
        for (ProjectJournal.Staged staged : journal.getStagedList()) {
            Path tree = Path.of(staged.getTree());
            if (!Files.exists(tree) && !Files.exists(PathSwap.installing(tree))) {
                continue;
            }
            if (staged.getSource().startsWith("/")) {
                PathSwap.replace(BoundPath.ofMissing(staged.getSource()), tree, journal.getSuffix());
            } else {
                engine.volumes()
                        .staging()
                        .replaceUnpinned(tree, objects.volumeRequest(staged.getSource()), journal.getSuffix());
            }
        }
    }

    /**
     * Returns the IDs of the containers to start. They keep them, because Compose's hashes include those of joined
     * ones.
     */
    private List<String> create(ProjectRecipe recipe) throws IOException, InterruptedException {
        RecipeObjects objects = new RecipeObjects(recipe);
        for (Container container : outdated(engine, name, objects)) {
            engine.containers().remove(container, true, false);
        }
        recipe.getImagesList().forEach(image -> image.getNamesList().forEach(tag -> giveName(image, tag)));
        for (ProjectBackup.Network network : recipe.getNetworksList()) {
            createNetwork(network);
        }
        objects.volumes().forEach(volume -> engine.volumes().create(objects.volumeRequest(volume.text("Name"))));

        List<String> running = new ArrayList<>();
        for (JsonView container : objects.containers()) {
            String id = container.text("Id");
            try {
                if (engine.containers().find(record -> record.getId().equals(id)) == null) {
                    engine.containers().createAs(identity(container), objects.request(container));
                }
            } catch (EngineException e) {
                String failure = "failed to create container " + DockerSnapshot.name(container) + ": " + e.text();
                if (DockerSnapshot.isRunning(container)) {
                    throw new IOException(failure, e);
                }
                warnings.add(failure);
            }
            if (DockerSnapshot.isRunning(container)) {
                running.add(id);
            }
        }
        return running;
    }

    private static ContainerRecord identity(JsonView container) {
        ContainerRecord.Builder record = ContainerRecord.newBuilder()
                .setId(container.text("Id"))
                .setName(DockerSnapshot.name(container))
                .setCreated(Times.of(Instant.parse(container.text("Created"))));
        record.getConfigBuilder().setImage(container.text("Config", "Image"));
        JsonView state = container.at("State");
        if (state.text("Status").equals("exited")) {
            record.getStateBuilder()
                    .setStatus(ContainerStatus.EXITED)
                    .setStoppedByUser(state.number("ExitCode") != 0)
                    .setStartedAt(Times.of(Instant.parse(state.text("StartedAt"))))
                    .setFinishedAt(Times.of(Instant.parse(state.text("FinishedAt"))))
                    .setExitCode((int) state.number("ExitCode"));
        }
        return record.build();
    }

    /** Compose recreates a container whose tag means another image. But another app must not be downgraded that way. */
    private void giveName(ProjectRecipe.Image image, String tag) {
        ImageQueries images = engine.images().queries();
        if (image.getId().contains(tag.replaceFirst("^sha256:", ""))) {
            return;
        }
        if (images.has(tag)) {
            ImageInspect present = images.inspect(tag, "", false);
            if (present.getId().equals(image.getId())) {
                return;
            }
            Container other = engine.containers()
                    .find(record -> !belongsTo(name, record)
                            && record.getImageId().equals(present.getId())
                            && record.getConfig().getImage().equals(tag));
            if (other != null && !isNewer(images.inspect(image.getId(), "", false), present)) {
                warnings.add("the tag " + tag + " stays with the image of container "
                        + other.record().getName()
                        + ", so \"docker compose up\" would update this project; pin its version in the Compose file");
                return;
            }
        }
        engine.images().restoreName(image.getId(), tag);
    }

    private static boolean isNewer(ImageInspect one, ImageInspect other) {
        return one.getCreated().compareTo(other.getCreated()) > 0;
    }

    /** Its ID gives the bridge its former name, which firewall rules may have. */
    private void createNetwork(ProjectBackup.Network network) throws IOException {
        CreateNetwork request = RecordJson.read(
                JsonView.read(network.getRequest().toByteArray()).fields(),
                CreateNetwork.getDefaultInstance(),
                ApiVersion.NEWEST);
        if (!engine.networks().named(Set.of(request.getName())).isEmpty()) {
            return;
        }
        try {
            engine.networks().createAs(network.getId(), request);
        } catch (EngineException e) {
            if (!request.getDriver().equals("bridge")) {
                throw new IOException("failed to create network " + request.getName() + ": " + e.text(), e);
            }
            engine.networks()
                    .createAs(network.getId(), request.toBuilder().clearIpam().build());
            warnings.add("network " + request.getName() + " has another subnet now: " + e.text());
        }
    }

    private void start(List<String> ids) throws InterruptedException {
        for (LocalProject project : byProject(ids)) {
            try {
                new ProjectActions(project, engine.events()).startAll();
            } catch (EngineException e) {
                warnings.add(e.text());
            }
        }
    }
}
