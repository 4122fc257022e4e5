package io.skep.operations.project;

import io.skep.common.EngineException;
import io.skep.engine.container.Container;
import io.skep.engine.log.LogOptions;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * Starts the containers of a drill at once, and waits until all answer. One that exits is started again, because what
 * it depends on may not have been ready.
 */
final class DrillJudge {
    private static final Duration POLL_PERIOD = Duration.ofMillis(200);
    private static final Duration RESTART_DELAY = Duration.ofSeconds(2);
    /** For so long all must answer, which a program without a port or a health check does by running. */
    private static final Duration STEADY = Duration.ofSeconds(5);
    /** Without any container that is still starting. */
    private static final Duration HOPELESS = Duration.ofSeconds(20);

    private static final Duration TIMEOUT = Duration.ofMinutes(5);
    private static final int LOG_LINES = 10;

    /** @param log the last lines of the container that the text names */
    record Failure(String text, List<String> log) {}

    private final Map<DrillMember, Container> containers;
    private final Map<DrillMember, Long> startedNanos = new HashMap<>();
    private final Set<DrillMember> exited = new HashSet<>();

    DrillJudge(Map<DrillMember, Container> containers) {
        this.containers = containers;
    }

    Optional<Failure> run() throws IOException, InterruptedException {
        long begin = System.nanoTime();
        long lastProblem = begin;
        long lastHope = begin;
        while (true) {
            long now = System.nanoTime();
            Map<DrillMember, String> problems = new LinkedHashMap<>();
            containers.forEach((member, container) ->
                    check(member, container, now).ifPresent(problem -> problems.put(member, problem)));
            if (problems.isEmpty()) {
                if (now - lastProblem > STEADY.toNanos()) {
                    return Optional.empty();
                }
            } else {
                lastProblem = now;
                if (!exited.containsAll(problems.keySet())) {
                    lastHope = now;
                }
                if ((now - lastHope > HOPELESS.toNanos()
                                && problems.keySet().stream().anyMatch(this::hasEnded))
                        || now - begin > TIMEOUT.toNanos()) {
                    DrillMember first =
                            Collections.min(problems.keySet(), Comparator.comparing(member -> !hasEnded(member)));
                    return Optional.of(new Failure(first.name() + " " + problems.get(first), lastLines(first)));
                }
            }
            Thread.sleep(POLL_PERIOD);
        }
    }

    private Container container(DrillMember member) {
        return Objects.requireNonNull(containers.get(member));
    }

    private boolean hasEnded(DrillMember member) {
        return container(member).record().getState().getPid() == 0;
    }

    private Optional<String> check(DrillMember member, Container container, long now) {
        ContainerState state = container.record().getState();
        Long started = startedNanos.get(member);
        if (member.mayComplete()
                && member.ports().getTcpCount() == 0
                && state.getStatus() == ContainerStatus.EXITED
                && state.getExitCode() == 0) {
            return Optional.empty();
        }
        String problem = Readiness.problem(container.record(), member.ports());
        if (state.getPid() == 0 && started != null) {
            exited.add(member);
        }
        if (state.getPid() == 0 && (started == null || now - started > RESTART_DELAY.toNanos())) {
            startedNanos.put(member, now);
            try {
                container.start();
            } catch (EngineException _) {
                // Its record has the error.
            }
        }
        return Optional.of(problem).filter(text -> !text.isEmpty());
    }

    private List<String> lastLines(DrillMember member) throws IOException, InterruptedException {
        List<String> last = new ArrayList<>();
        container(member).log().read(new LogOptions(true, true, false, LOG_LINES, null, null), lines -> {
            lines.forEach(line -> last.add(line.text().toStringUtf8().stripTrailing()));
            return true;
        });
        return last;
    }
}
