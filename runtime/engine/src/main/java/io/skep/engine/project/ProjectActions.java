package io.skep.engine.project;

import io.skep.common.EngineException;
import io.skep.common.container.ProjectMember;
import io.skep.engine.EngineEvents;
import io.skep.engine.project.LocalProject.Member;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Starts and stops the containers of a project in the order of {@code depends_on}, as Docker Compose does. */
public final class ProjectActions {
    private final LocalProject project;
    private final EngineEvents events;

    @FunctionalInterface
    private interface Action {
        void run(Member member) throws InterruptedException;
    }

    public ProjectActions(LocalProject project, EngineEvents events) {
        this.project = project;
        this.events = events;
    }

    /** Starts some services and those that they depend on; all if none is named. */
    public void start(List<String> services) throws InterruptedException {
        Set<String> wanted = selected(services);
        for (List<Member> stage : stages().reversed()) {
            stage.stream()
                    .filter(member -> wanted.contains(member.place().service()))
                    .forEach(member -> wanted.addAll(dependencies(member).keySet()));
        }
        run(stages(), wanted, member -> {
            awaitDependencies(member);
            start(member);
        });
    }

    public void stop(List<String> services) throws InterruptedException {
        run(
                stages().reversed(),
                selected(services),
                member -> member.container().stop("", null));
    }

    /** Stops all of them first, so that a container that shares a network namespace joins the new one. */
    public void restart(List<String> services) throws InterruptedException {
        stop(services);
        startAnyway(services);
    }

    /** Starts all containers, also those whose dependencies fail. */
    public void startAll() throws InterruptedException {
        startAnyway(List.of());
    }

    /** Whatever is unhealthy, a restart must not leave a container stopped. */
    private void startAnyway(List<String> services) throws InterruptedException {
        run(stages(), selected(services), member -> {
            try {
                if (services.isEmpty()) {
                    awaitDependencies(member);
                }
            } finally {
                start(member);
            }
        });
    }

    private static void start(Member member) {
        if (member.container().record().getState().getPid() == 0) {
            member.container().start();
        }
    }

    private Set<String> selected(List<String> services) {
        Set<String> known = project.members().stream()
                .map(member -> member.place().service())
                .collect(Collectors.toCollection(TreeSet::new));
        for (String service : services) {
            if (!known.contains(service)) {
                throw EngineException.notFound("project " + project.name() + " has no service " + service + "; it has "
                        + String.join(", ", known));
            }
        }
        return services.isEmpty() ? known : new HashSet<>(services);
    }

    /** Returns the conditions of a container's dependencies, by service. */
    private static Map<String, String> dependencies(Member member) {
        Map<String, String> conditions = new HashMap<>();
        for (String entry : member.label(ProjectMember.DEPENDS_ON).split(",", -1)) {
            String[] parts = entry.split(":", -1);
            conditions.put(parts[0], parts.length > 1 ? parts[1] : "");
        }
        return conditions;
    }

    /** Returns groups of containers that depend only on earlier groups. A cycle forms the last one. */
    private List<List<Member>> stages() {
        List<List<Member>> stages = new ArrayList<>();
        List<Member> left = new ArrayList<>(project.members());
        while (!left.isEmpty()) {
            Set<String> waiting =
                    left.stream().map(member -> member.place().service()).collect(Collectors.toSet());
            List<Member> ready = left.stream()
                    .filter(member -> Collections.disjoint(dependencies(member).keySet(), waiting))
                    .toList();
            stages.add(ready.isEmpty() ? List.copyOf(left) : ready);
            left.removeAll(stages.getLast());
        }
        return stages;
    }

    /** Acts on all selected containers, and then fails if one of the actions has. */
    private static void run(List<List<Member>> stages, Set<String> services, Action action)
            throws InterruptedException {
        Queue<String> failures = new ConcurrentLinkedQueue<>();
        for (List<Member> stage : stages) {
            List<Thread> threads = stage.stream()
                    .filter(member -> services.contains(member.place().service()))
                    .map(member -> Thread.startVirtualThread(
                            () -> attempt(action, member).ifPresent(failures::add)))
                    .toList();
            for (Thread thread : threads) {
                thread.join();
            }
        }
        if (!failures.isEmpty()) {
            throw EngineException.conflict(String.join("; ", failures));
        }
    }

    private static Optional<String> attempt(Action action, Member member) {
        String prefix = "container " + member.record().getName() + ": ";
        try {
            action.run(member);
            return Optional.empty();
        } catch (EngineException e) {
            return e.kind() == EngineException.Kind.NOT_MODIFIED ? Optional.empty() : Optional.of(prefix + e.text());
        } catch (InterruptedException | RuntimeException e) {
            return Optional.of(prefix + e);
        }
    }

    private void awaitDependencies(Member member) throws InterruptedException {
        Map<String, String> conditions = dependencies(member);
        for (Member other : project.members()) {
            String condition = conditions.getOrDefault(other.place().service(), "");
            if (condition.equals("service_healthy")) {
                ContainerState state = await(
                        other,
                        now -> now.getStatus() != ContainerStatus.RUNNING
                                || !now.getHealth().getStatus().equals("starting"));
                require(
                        other,
                        state.getStatus() == ContainerStatus.RUNNING
                                && !state.getHealth().getStatus().equals("unhealthy"),
                        "is not healthy");
            } else if (condition.equals("service_completed_successfully")) {
                ContainerState state = await(other, now -> now.getPid() == 0);
                require(other, state.getExitCode() == 0, "has exited with " + state.getExitCode());
            }
        }
    }

    private void require(Member dependency, boolean met, String failure) {
        if (!met) {
            String service = dependency.place().service();
            throw EngineException.conflict("its dependency " + service + " " + failure + "; see \"skep app logs "
                    + project.name() + " " + service + "\"");
        }
    }

    private ContainerState await(Member member, Predicate<ContainerState> done) throws InterruptedException {
        Semaphore changes = new Semaphore(0);
        try (var _ = events.listen(_ -> changes.release())) {
            ContainerState state = member.container().record().getState();
            while (!done.test(state)) {
                changes.acquire();
                state = member.container().record().getState();
            }
            return state;
        }
    }
}
