package io.skep.operations.project;

import io.skep.common.EngineException;
import io.skep.common.container.ProjectMember;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.container.VolumeUsers;
import io.skep.engine.gate.HeldData;
import io.skep.engine.project.LocalProject;
import io.skep.engine.volume.NameLocks;
import io.skep.wire.ProjectClaim;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectStanding;
import io.skep.wire.ProjectStanding.Phase;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the managers' claims on this node's projects: stops one that is moving, starts one that has arrived, and
 * removes the containers of one that has left. Each step is recorded first, and can be repeated. Thread-safe.
 */
final class ProjectKeeper {
    private static final Logger LOG = LoggerFactory.getLogger(ProjectKeeper.class);
    private static final Duration RETRY_DELAY = Duration.ofSeconds(2);

    /** Two projects can join each other's containers. */
    private static final Duration JOINED_WAIT_MAX = Duration.ofMinutes(1);

    private final Engine engine;
    private final DockerJson json;
    private final ProjectStandings standings;
    private final NameLocks locks = new NameLocks();
    private final Set<String> resuming = ConcurrentHashMap.newKeySet();
    private final Object resumed = new Object();

    /** Null until a manager has spoken, or the node has found that it is in no swarm. */
    private volatile @Nullable Map<String, ProjectClaim> claims;

    /** Work on one project, which has that to itself. */
    interface Work<T> {
        T run(ProjectStanding standing) throws IOException, InterruptedException;
    }

    ProjectKeeper(Engine engine, DockerJson json, ProjectStandings standings) {
        this.engine = engine;
        this.json = json;
        this.standings = standings;
    }

    /** Continues what needs no manager. */
    void start() {
        standings.names().forEach(name -> inBackground(name, claims));
    }

    synchronized void setClaims(List<ProjectClaim> list) {
        Map<String, ProjectClaim> before = claims;
        Map<String, ProjectClaim> next =
                list.stream().collect(Collectors.toMap(ProjectClaim::getName, claim -> claim, (first, _) -> first));
        if (!next.equals(before)) {
            claims = next;
            Stream.of(next.keySet(), before == null ? standings.names() : before.keySet())
                    .flatMap(Collection::stream)
                    .distinct()
                    .forEach(name -> inBackground(name, next));
        }
    }

    /** Retries until other claims have started another thread. */
    private void inBackground(String name, @Nullable Map<String, ProjectClaim> cause) {
        Thread.ofPlatform().daemon().name("project-keeper").start(() -> {
            try {
                for (boolean first = true; Objects.equals(claims, cause) && !trySettle(name, first); first = false) {
                    Thread.sleep(RETRY_DELAY);
                }
            } catch (InterruptedException _) {
                LOG.debug("project {}: the next daemon continues", name);
            }
        });
    }

    private boolean trySettle(String name, boolean first) throws InterruptedException {
        try {
            return settled(name, _ -> true);
        } catch (IOException | RuntimeException e) {
            if (first) {
                LOG.warn("project {}: failed to follow the cluster, retrying: {}", name, e.getMessage());
            }
            return false;
        }
    }

    void settleAll() throws IOException, InterruptedException {
        for (String name : Objects.requireNonNullElse(claims, Map.<String, ProjectClaim>of())
                .keySet()) {
            var _ = settled(name, _ -> true);
        }
    }

    /** Runs work once the latest claim is in effect. */
    <T> T settled(String name, Work<T> work) throws IOException, InterruptedException {
        try (var _ = locks.lockInterruptibly(name)) {
            Map<String, ProjectClaim> known = claims;
            if (known != null) {
                ProjectClaim claim = known.get(name);
                apply(name, claim, standings.read(name));
                engine.containers().homes().setApplied(name, claim);
            }
            ProjectStanding standing = standings.read(name);
            engine.containers()
                    .keepImages(
                            name,
                            standing.getImagesList().stream()
                                    .map(ProjectRecipe.Image::getId)
                                    .toList());
            if (standing.getPhase() == Phase.RESUMING) {
                resume(name, standing);
            }
            return work.run(standing);
        }
    }

    private void apply(String name, @Nullable ProjectClaim claim, ProjectStanding standing)
            throws IOException, InterruptedException {
        ProjectClaim.Role role = claim == null ? ProjectClaim.Role.UNRECOGNIZED : claim.getRole();
        Phase phase = standing.getPhase();
        if (claim != null && role == ProjectClaim.Role.HELD && phase != Phase.AWAY) {
            hold(claim, standing);
        } else if (claim != null && role == ProjectClaim.Role.AWAY) {
            leave(claim, standing);
        } else if ((phase == Phase.HELD && role != ProjectClaim.Role.STANDBY)
                || (phase == Phase.INSTALLED && role == ProjectClaim.Role.OWNER)) {
            // An owner's claim does not end AWAY: it would come from a cluster state that is older than the failover.
            standings.write(
                    name,
                    standing.toBuilder()
                            .setPhase(Phase.RESUMING)
                            .clearDeparture()
                            .build());
        }
        if (claim == null || !(role == ProjectClaim.Role.STANDBY || claim.getKeepsCopy() || isDown(name, role))) {
            keepImages(name, List.of());
        }
        if (claim == null && standings.read(name).getPhase() == Phase.FREE) {
            standings.delete(name);
        }
    }

    /** No container keeps the images of a project that has arrived while it was down. */
    private boolean isDown(String name, ProjectClaim.Role role) {
        return role != ProjectClaim.Role.AWAY
                && LocalProject.named(engine.containers(), name).isEmpty();
    }

    /** Replaces the images that this node keeps for a project. Called by {@link Work}. */
    void keepImages(String name, List<ProjectRecipe.Image> images) throws IOException {
        ProjectStanding before = standings.read(name);
        standings.write(
                name, before.toBuilder().clearImages().addAllImages(images).build());
        engine.containers()
                .keepImages(
                        name, images.stream().map(ProjectRecipe.Image::getId).toList());
        before.getImagesList().stream()
                .filter(image ->
                        images.stream().noneMatch(kept -> kept.getDigest().equals(image.getDigest())))
                .forEach(image -> engine.images().spares().releaseVersion(image.getDigest()));
    }

    private List<Container> running(String name) {
        return new ContainerGroups(engine, name).running(container -> isOf(name, container));
    }

    private static boolean isOf(String name, Container container) {
        return !VolumeUsers.isTask(container.record())
                && HeldData.projectOf(container.record()).equals(name);
    }

    private void hold(ProjectClaim claim, ProjectStanding standing) throws IOException, InterruptedException {
        String name = claim.getName();
        // Before the hold, which ends the restarts of a host that has just booted.
        Set<String> ids = new LinkedHashSet<>(standing.getResumeIdsList());
        running(name).stream()
                .filter(ProjectKeeper::mayRestart)
                .map(Container::id)
                .forEach(ids::add);
        if (standing.getPhase() == Phase.FREE) {
            try {
                standings.write(new RecipeWriter(engine, json, name, standings.recipe(name)).describe(_ -> true));
            } catch (IOException | EngineException e) {
                LOG.warn("project {}: failed to describe it before its stop: {}", name, e.getMessage());
            }
        }
        standings.write(name, held(standing, ids));
        engine.containers().holds().setMove(name, claim.getReason(), List.of());
        List<Container> running = running(name);
        running.stream().filter(ProjectKeeper::mayRestart).map(Container::id).forEach(ids::add);
        standings.write(name, held(standing, ids));
        new ContainerGroups(engine, name)
                .stop(running.stream().map(Container::id).toList());
    }

    private static ProjectStanding held(ProjectStanding standing, Set<String> resumeIds) {
        return standing.toBuilder()
                .setPhase(Phase.HELD)
                .setStops(standing.getStops() + 1)
                .clearResumeIds()
                .addAllResumeIds(resumeIds)
                .build();
    }

    /** A command of {@code docker compose run} must not run twice. */
    private static boolean mayRestart(Container container) {
        return !container
                .record()
                .getConfig()
                .getLabelsOrDefault(ProjectMember.ONE_OFF, "")
                .equalsIgnoreCase("true");
    }

    private void leave(ProjectClaim claim, ProjectStanding standing) throws IOException, InterruptedException {
        String name = claim.getName();
        HeldData holds = engine.containers().holds();
        if (!claim.getOnlyWithUid().isEmpty() && !claim.getOnlyWithUid().equals(standing.getUid())) {
            return;
        } else if (claim.getDeparture().equals(standing.getDeparture())) {
            if (standing.getPhase() == Phase.AWAY && holds.move(name).isPresent()) {
                holds.setMove(name, claim.getReason(), List.of());
            }
            return;
        }
        LOG.warn(
                "project {} {}; removing its containers here, and keeping its data",
                name,
                claim.getReason().replaceFirst(";.*", ""));
        List<String> data = standings.recipe(name).getDataList().stream()
                .map(ProjectRecipe.Data::getSource)
                .toList();
        ProjectStanding away = standing.toBuilder()
                .setPhase(Phase.AWAY)
                .clearResumeIds()
                .clearLeftData()
                .addAllLeftData(data.isEmpty() ? standing.getLeftDataList() : data)
                .build();
        standings.write(name, away);
        holds.setMove(name, claim.getReason(), List.of());
        new ContainerGroups(engine, name)
                .stop(running(name).stream().map(Container::id).toList());
        for (Container container : engine.containers().listed()) {
            if (isOf(name, container) && engine.containers().exists(container)) {
                engine.containers().remove(container, true, false);
            }
        }
        standings.deleteRecipe(name);
        standings.write(
                name, away.toBuilder().setDeparture(claim.getDeparture()).build());
    }

    /** Without the lock, because a container may wait long for its dependencies. */
    private void resume(String name, ProjectStanding standing) throws IOException {
        engine.containers().holds().setMove(name, "", List.of());
        if (!resuming.add(name)) {
            return;
        }
        Thread.ofPlatform().daemon().name("project-keeper").start(() -> {
            try {
                engine.containers().homes().await(name);
                awaitJoined(name);
                List<String> failures = new ContainerGroups(engine, name).start(standing.getResumeIdsList());
                failures.forEach(failure -> LOG.warn("project {}: {}", name, failure));
                endResuming(name, standing);
            } catch (IOException | InterruptedException | RuntimeException e) {
                resuming.remove(name);
                LOG.warn("project {}: failed to start; start it with Docker Compose: {}", name, e.getMessage());
            }
        });
    }

    /** A container can join only a running one, whose project may have come in the same move. */
    private void awaitJoined(String name) throws IOException, InterruptedException {
        Collection<Container> all = engine.containers().listed();
        Set<String> joined = all.stream()
                .filter(container -> isOf(name, container))
                .flatMap(container -> RecipeObjects.joined(container.record()).stream())
                .collect(Collectors.toSet());
        long end = System.nanoTime() + JOINED_WAIT_MAX.toNanos();
        for (Container other : all) {
            String project = HeldData.projectOf(other.record());
            if (joined.contains(other.id()) && !project.equals(name) && ProjectMember.isName(project)) {
                synchronized (resumed) {
                    while (ProjectStandings.isAboutToStart(standings.read(project)) && end - System.nanoTime() > 0) {
                        TimeUnit.NANOSECONDS.timedWait(resumed, end - System.nanoTime());
                    }
                }
            }
        }
    }

    private void endResuming(String name, ProjectStanding started) throws IOException, InterruptedException {
        try (var _ = locks.lockInterruptibly(name)) {
            resuming.remove(name);
            ProjectStanding now = standings.read(name);
            if (now.getPhase() == Phase.RESUMING && now.getStops() == started.getStops()) {
                standings.write(
                        name,
                        now.toBuilder().setPhase(Phase.FREE).clearResumeIds().build());
            }
        }
        synchronized (resumed) {
            resumed.notifyAll();
        }
        inBackground(name, claims);
    }
}
