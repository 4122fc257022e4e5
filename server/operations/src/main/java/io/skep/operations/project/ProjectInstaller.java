package io.skep.operations.project;

import io.skep.common.container.ProjectMember;
import io.skep.common.container.SavedApps;
import io.skep.common.volume.OldData;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.file.HostMounts;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.DataHolds;
import io.skep.engine.record.Volume;
import io.skep.operations.backup.PathRestorer;
import io.skep.task.data.path.BoundPath;
import io.skep.task.data.path.PathSwap;
import io.skep.wire.ProjectJournal;
import io.skep.wire.ProjectJournal.Phase;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Puts downloaded data in place, and creates a project's containers from its recipe. Each phase is in the journal
 * before it begins and can be repeated, so the next daemon finishes the work. The start gate holds the data meanwhile.
 */
final class ProjectInstaller {
    private static final Set<String> RUNNING = ConcurrentHashMap.newKeySet();

    private final Engine engine;
    private final DockerJson json;
    private final ProjectJournals journals;
    private final String name;
    private final ContainerGroups groups;
    private final List<String> warnings = new ArrayList<>();

    ProjectInstaller(Engine engine, DockerJson json, ProjectJournals journals, String name) {
        this.engine = engine;
        this.json = json;
        this.journals = journals;
        this.name = name;
        this.groups = new ContainerGroups(engine, name);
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
            List<String> ids = groups.running(container -> writerIds.contains(container.id())).stream()
                    .map(Container::id)
                    .toList();
            journals.write(
                    name,
                    ProjectJournal.newBuilder()
                            .setPhase(Phase.STARTING)
                            .addAllStoppedIds(ids)
                            .build());
            groups.stop(ids);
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
                ProjectJournal.Builder next =
                        journal.toBuilder().setPhase(Phase.STARTING).clearStaged();
                if (whole) {
                    next.addAllStoppedIds(new RecipeCreator(engine, json, name, true, warnings)
                            .create(journal.getOrder().getRecipe(), this::mayTag));
                    new ContainerLayers(engine).install(journal);
                }
                ProjectJournals.deleteStaged(journal);
                yield next.build();
            }
            case STARTING -> {
                engine.containers().holds().release(name);
                warnings.addAll(groups.start(journal.getStoppedIdsList()));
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

    /** The host's own backup has the tags of all apps, as they were then. */
    private boolean mayTag(String tag) {
        return SavedApps.isProject(name) || !engine.images().queries().has(tag);
    }

    /** Returns the absolute paths of a host path's holes. */
    static Stream<String> holes(String source, Collection<String> holes) {
        return holes.stream().filter(_ -> source.startsWith("/")).map(hole -> source + "/" + hole);
    }

    private DataHolds.Hold hold(ProjectJournal journal) throws IOException {
        return DataHolds.Hold.newBuilder()
                .setProject(name)
                .setWhole(journal.getOrder().getData().isEmpty())
                .addAllSources(journal.getStagedList().stream()
                        .map(ProjectJournal.Staged::getSource)
                        .filter(source -> !source.isEmpty())
                        .toList())
                .addAllHoles(journal.getStagedList().stream()
                        .flatMap(staged -> holes(staged.getSource(), staged.getHolesList()))
                        .toList())
                .addAllOwnIds(new RecipeObjects(journal.getOrder().getRecipe())
                        .containers().stream()
                                .filter(_ -> journal.getOrder().getData().isEmpty())
                                .map(container -> container.text("Id"))
                                .toList())
                .build();
    }

    private List<Container> users(DataHolds.Hold hold) {
        return groups.running(container -> engine.containers().holds().covers(hold, container.record()));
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
        groups.stop(users.stream().map(Container::id).toList());
        return next.build();
    }

    private void replace(ProjectJournal journal, boolean whole) throws IOException {
        ProjectRecipe recipe = journal.getOrder().getRecipe();
        if (whole) {
            warnings.addAll((journal.getOrder().getKeepExisting()
                            ? PathRestorer.restore(recipe.getFiles())
                            : PathRestorer.replace(
                                    recipe.getFiles().toBuilder().clearAbsent().build(), journal.getSuffix()))
                    .warnings());
        }
        for (String newer : journal.getNewerFilesList()) {
            PathSwap.setAside(Path.of(newer), journal.getSuffix());
        }
        for (ProjectJournal.Staged staged : journal.getStagedList()) {
            Path tree = Path.of(staged.getTree());
            if (staged.getSource().isEmpty()) {
                continue;
            }
            boolean pending = Files.exists(tree, LinkOption.NOFOLLOW_LINKS) || Files.exists(PathSwap.installing(tree));
            if (!staged.getSource().startsWith("/")) {
                if (pending) {
                    engine.volumes()
                            .staging()
                            .replaceUnpinned(
                                    tree,
                                    new RecipeObjects(recipe).volumeRequest(staged.getSource()),
                                    journal.getSuffix());
                }
                returnHoles(staged, journal.getSuffix());
            } else if (pending
                    && staged.getEntry()
                    && staged.getHolesCount() == 0
                    && !HostMounts.isMounted(Path.of(staged.getSource()))) {
                Path path = Path.of(staged.getSource());
                PathSwap.replaceEntry(
                        BoundPath.ofMissing(String.valueOf(path.getParent()))
                                .real()
                                .resolve(path.getFileName()),
                        tree,
                        journal.getSuffix());
            } else if (pending) {
                PathSwap.replace(
                        BoundPath.ofMissing(staged.getSource()),
                        tree,
                        journal.getSuffix(),
                        Set.copyOf(staged.getHolesList()));
            }
        }
    }

    /** Moves what the owner has excluded from a volume's old data back into it. */
    private void returnHoles(ProjectJournal.Staged staged, String suffix) throws IOException {
        Volume old = engine.volumes().find(OldData.volumeName(staged.getSource(), suffix));
        for (String hole : old == null ? List.<String>of() : staged.getHolesList()) {
            try {
                Files.move(
                        DownloadBatch.inside(Path.of(Objects.requireNonNull(old).getMountpoint()), Path.of(hole)),
                        DownloadBatch.inside(
                                Path.of(engine.volumes()
                                        .require(staged.getSource())
                                        .getMountpoint()),
                                Path.of(hole)));
            } catch (NoSuchFileException | FileAlreadyExistsException _) {
                // It stays in the old data.
            }
        }
    }
}
