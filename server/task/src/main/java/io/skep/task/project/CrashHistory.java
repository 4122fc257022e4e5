package io.skep.task.project;

import io.skep.common.EngineEvent;
import io.skep.common.container.StableRun;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Recognizes crash loops by the last runs of each container, and times its pauses. Thread-safe. */
final class CrashHistory {
    static final int CRASHES = 3;
    private static final Duration WINDOW = Duration.ofMinutes(10);

    /** A longer run that exits with 0 has done its work, and its restart policy repeats it. */
    private static final Duration SHORT_RUN = Duration.ofSeconds(10);

    private final Map<String, Instant> starts = new HashMap<>();
    private final Map<String, List<Crash>> crashes = new HashMap<>();
    private final Map<String, Instant> loops = new HashMap<>();
    private final Map<String, Instant> pauses = new HashMap<>();

    private record Crash(Instant time, Duration run, String cause) {}

    /**
     * A crash loop.
     *
     * @param stable how long a run must last to end it
     */
    record CrashLoop(Instant since, String cause, Duration stable) {}

    synchronized void onEvent(EngineEvent event) {
        if (List.of("unpause", "die", "destroy").contains(event.action())) {
            pauses.remove(event.id());
        }
        switch (event.action()) {
            case "start" -> starts.put(event.id(), event.time());
            case "die" -> onExit(event.id(), event.time(), event.attributes().getOrDefault("exitCode", "0"));
            case "destroy" -> {
                starts.remove(event.id());
                forget(event.id());
            }
            default -> {}
        }
    }

    /** Returns when a paused container was first seen in this pause. */
    synchronized Instant pausedSince(String id, Instant now) {
        return pauses.computeIfAbsent(id, _ -> now);
    }

    private void onExit(String id, Instant now, String code) {
        Instant start = starts.remove(id);
        Duration run = start == null ? WINDOW : Duration.between(start, now);
        boolean wasStable =
                run.compareTo(loops.containsKey(id) ? stable(crashes.getOrDefault(id, List.of())) : WINDOW) >= 0;
        boolean crashed = !code.equals("0") || run.compareTo(SHORT_RUN) < 0;
        if (wasStable || !crashed) {
            forget(id);
        }
        if (crashed) {
            List<Crash> last = crashes.computeIfAbsent(id, _ -> new ArrayList<>());
            last.add(new Crash(now, wasStable ? Duration.ZERO : run, "exit code " + code));
            last.removeIf(crash -> crash.time().plus(WINDOW).isBefore(now));
            if (last.size() > CRASHES) {
                last.removeFirst();
            }
            if (last.size() == CRASHES) {
                loops.putIfAbsent(id, last.getFirst().time());
            }
        }
    }

    private void forget(String id) {
        crashes.remove(id);
        loops.remove(id);
    }

    private static Duration stable(List<Crash> last) {
        return StableRun.after(last.stream().map(Crash::run).toList());
    }

    /** @param restarts by its policy, since a user last started the container; a user's restarts are no crashes */
    synchronized Optional<CrashLoop> loopOf(String id, int restarts) {
        Instant since = loops.get(id);
        List<Crash> last = crashes.get(id);
        return since == null || last == null || restarts < CRASHES
                ? Optional.empty()
                : Optional.of(new CrashLoop(since, last.getLast().cause(), stable(last)));
    }
}
