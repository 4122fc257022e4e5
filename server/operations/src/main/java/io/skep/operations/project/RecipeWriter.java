package io.skep.operations.project;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import io.skep.agent.HostDescription;
import io.skep.common.Times;
import io.skep.common.container.ProjectMember;
import io.skep.engine.Engine;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.Volume;
import io.skep.operations.inventory.NodeData;
import io.skep.wire.ProjectActivity;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Describes a project of this node for its periodic copy. */
final class RecipeWriter {
    /** No event says that Docker Compose has finished, so a pause of this length stands for that. */
    private static final Duration QUIET = Duration.ofSeconds(2);

    private static final Duration SETTLING_MAX = Duration.ofMinutes(2);
    private static final Set<String> CHANGES = Set.of("create", "destroy", "rename", "kill", "stop");

    private final Engine engine;
    private final DockerJson json;
    private final String name;

    /** The recipe of the last pass; empty if there is none. */
    private final ProjectRecipe previous;

    RecipeWriter(Engine engine, DockerJson json, String name, ProjectRecipe previous) {
        this.engine = engine;
        this.json = json;
        this.name = name;
        this.previous = previous;
    }

    private List<LocalProject.Member> members() {
        return LocalProject.named(engine.containers(), name)
                .map(LocalProject::members)
                .orElse(List.of());
    }

    /** Returns whether the project has exactly the containers that the previous recipe stands for. */
    boolean isCurrent() throws IOException {
        Set<String> described = previous.getActivity() == ProjectActivity.PROJECT_DOWN
                ? Set.of()
                : new RecipeObjects(previous)
                        .containers().stream()
                                .map(container -> container.text("Id"))
                                .collect(Collectors.toSet());
        return described.equals(
                members().stream().map(member -> member.record().getId()).collect(Collectors.toSet()));
    }

    void awaitSettled() throws InterruptedException {
        Semaphore changes = new Semaphore(0);
        long end = System.nanoTime() + SETTLING_MAX.toNanos();
        try (var _ = engine.events().listen(event -> {
            if (CHANGES.contains(event.action())
                    && name.equals(event.attributes()
                            .getOrDefault(
                                    ProjectMember.PROJECT, event.attributes().get("name")))) {
                changes.release();
            }
        })) {
            boolean settled = hash(members()).equals(previous.getObjectsHash());
            while (!settled && end - System.nanoTime() > 0) {
                changes.drainPermits();
                settled = !changes.tryAcquire(QUIET.toMillis(), TimeUnit.MILLISECONDS)
                        && members().stream().noneMatch(RecipeWriter::isInTransit);
            }
        }
    }

    /** Compose creates all containers first, and starts each when its dependencies are ready. */
    private static boolean isInTransit(LocalProject.Member member) {
        ContainerState state = member.record().getState();
        return switch (state.getStatus()) {
            case CREATED ->
                state.getError().isEmpty()
                        && Times.of(member.record().getCreated())
                                .plus(SETTLING_MAX)
                                .isAfter(Instant.now());
            case RUNNING -> state.getStopRequested();
            default -> state.getStatus() == ContainerStatus.REMOVING;
        };
    }

    /** Leaves out what changes while the project is idle, such as the results of its health checks. */
    private static ByteString hash(List<LocalProject.Member> members) {
        Hasher hasher = Hashing.sha256().newHasher();
        for (LocalProject.Member member : members) {
            ContainerRecord record = member.record();
            hasher.putBytes(record.getConfig().toByteArray())
                    .putBytes(record.getHostConfig().toByteArray())
                    .putUnencodedChars(record.getId()
                            + record.getName()
                            + new TreeSet<>(record.getEndpointsMap().keySet()))
                    .putBoolean(VolumeUsers.isRunning(record));
        }
        return ByteString.copyFrom(hasher.hash().asBytes());
    }

    /**
     * Returns the project's recipe. Without containers, that is the previous one.
     *
     * @param keeps whether data may stay in the copy although no container mounts it now
     */
    ProjectRecipe describe(Predicate<String> keeps) throws IOException, InterruptedException {
        LocalProject project = LocalProject.named(engine.containers(), name).orElse(null);
        if (engine.containers().isShuttingDown()) {
            throw new IOException("its host is shutting down");
        } else if (project == null && previous.getName().isEmpty()) {
            throw new IOException("project " + name + " has no containers; start it with Docker Compose");
        } else if (project == null) {
            return previous.toBuilder()
                    .setActivity(ProjectActivity.PROJECT_DOWN)
                    .setObjectsHash(hash(List.of()))
                    .build();
        }
        ProjectRecipe.Builder recipe = ProjectRecipe.newBuilder()
                .setName(name)
                .setArchitecture(HostDescription.platform().getArchitecture())
                .setObjectsHash(hash(project.members()))
                .setActivity(
                        project.members().stream()
                                        .map(LocalProject.Member::record)
                                        .allMatch(RecipeWriter::isIdle)
                                ? ProjectActivity.PROJECT_STOPPED
                                : ProjectActivity.PROJECT_UP);
        List<ContainerRecord> records =
                project.members().stream().map(LocalProject.Member::record).toList();
        RecipeObjects.describe(engine, json, records, List.of(), recipe);
        if (recipe.getObjectsHash().equals(previous.getObjectsHash())) {
            recipe.setObjects(previous.getObjects()).clearNetworks().addAllNetworks(previous.getNetworksList());
        }
        for (ProjectRecipe.Image.Builder image : RecipeObjects.images(engine, records)) {
            recipe.addImages(image.setDigest(engine.images().spares().versionOf(image.getId())));
        }
        List<String> before = previous.getDataList().stream()
                .map(ProjectRecipe.Data::getSource)
                .toList();
        Set<String> sources = new TreeSet<>(new ProjectSurvey(engine, project, before, recipe).run());
        before.stream()
                .filter(keeps)
                .filter(source -> isLeftOver(project, source))
                .forEach(sources::add);
        for (String source : sources) {
            Volume volume = source.startsWith("/") ? null : engine.volumes().find(source);
            recipe.addDataBuilder().setSource(source).putAllLabels(volume == null ? Map.of() : volume.getLabelsMap());
        }
        return recipe.build();
    }

    private static boolean isIdle(ContainerRecord record) {
        ContainerState state = record.getState();
        return !VolumeUsers.isRunning(record)
                && state.getError().isEmpty()
                && (state.getStoppedByUser() || state.getExitCode() == 0);
    }

    /** After {@code docker compose up SERVICE}, the data of the other services is still the project's. */
    private boolean isLeftOver(LocalProject project, String source) {
        boolean exists = source.startsWith("/")
                ? Files.exists(Path.of(source))
                : engine.volumes().find(source) != null && !source.matches("[0-9a-f]{64}");
        return exists
                && project.members().stream()
                        .flatMap(member -> member.record().getMountsList().stream())
                        .noneMatch(mount -> NodeData.source(engine, mount).equals(source));
    }
}
