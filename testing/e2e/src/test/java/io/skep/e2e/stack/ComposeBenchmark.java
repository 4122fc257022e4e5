package io.skep.e2e.stack;

import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;

/**
 * Times {@code up} on a small app with a volume and a port. The seats take turns, and each update pulls a new image.
 */
final class ComposeBenchmark {
    private static final double MARGIN_SECONDS = 1;
    private static final Duration PROBE_TIMEOUT = Duration.ofMillis(100);
    private static final Duration PROBE_PERIOD = Duration.ofMillis(20);

    private final ComposeLab lab;
    private final int runs;
    private final Map<String, Map<String, List<Long>>> nanosByFigureAndSeat = new LinkedHashMap<>();

    ComposeBenchmark(ComposeLab lab, int runs) {
        this.lab = lab;
        this.runs = runs;
    }

    /** Prints the medians as a table, and returns the missed targets. */
    List<String> run() throws IOException {
        measure(true);
        measure(false);
        List<String> missed = new ArrayList<>();
        System.out.println(
                "| median of " + runs + " | Compose | Skep on a node | Skep from a laptop |\n|---|---|---|---|");
        nanosByFigureAndSeat.forEach((figure, bySeat) -> {
            List<Double> medians = bySeat.values().stream()
                    .map(nanos -> nanos.stream().sorted().toList().get(runs / 2) / 1e9)
                    .toList();
            System.out.println(medians.stream()
                    .map(seconds -> String.format(Locale.ROOT, "%.2f s", seconds))
                    .collect(Collectors.joining(" | ", "| " + figure + " | ", " |")));
            if (medians.stream().anyMatch(seconds -> seconds > medians.getFirst() + MARGIN_SECONDS)) {
                missed.add(figure + ": over a second more than with Compose");
            }
        });
        return missed;
    }

    private void measure(boolean checked) throws IOException {
        String project = checked ? "checked" : "unchecked";
        String variant = checked ? "with a health check: " : "without one: ";
        lab.images().publishApp(project + "/app", "1", "1");
        for (ComposeSeat seat : lab.seats()) {
            seat.create(project, "small");
            seat.type(project, "edit UNCHECKED " + !checked + "; docker compose up --wait")
                    .expect();
        }
        for (int run = 0; run < runs; run++) {
            String version = String.valueOf(run + 2);
            lab.images().publishApp(project + "/app", version, version);
            for (ComposeSeat seat : lab.seats()) {
                note(variant + "an unchanged `up -d`", seat, time(seat, project, "docker compose up -d"));
                seat.type(project, "edit TAG " + version).expect();
                CompletableFuture<Long> downtime =
                        CompletableFuture.supplyAsync(() -> longestGap(seat, version), Thread::startVirtualThread);
                note(variant + "`up --wait` with a new image", seat, time(seat, project, "docker compose up --wait"));
                note(variant + "the downtime of that update", seat, downtime.join());
            }
        }
        lab.seats().forEach(seat -> seat.remove(project).expect());
    }

    /** The seat's shell takes the time, so that entering the node does not count. */
    private static long time(ComposeSeat seat, String project, String command) {
        return Long.parseLong(
                seat.type(project, "start=$(date +%s%N); " + command + " >&2 && echo $(($(date +%s%N) - start))")
                        .expect());
    }

    /** Returns the longest time between two answers, until a version answers. */
    private static long longestGap(ComposeSeat seat, String version) {
        long answered = System.nanoTime();
        long end = answered + Shell.COMMAND_TIMEOUT.toNanos();
        long longest = 0;
        while (System.nanoTime() < end) {
            String answer = seat.answer(PROBE_TIMEOUT);
            if (!answer.isEmpty()) {
                longest = Math.max(longest, System.nanoTime() - answered);
                answered = System.nanoTime();
            }
            if (answer.equals(version)) {
                return longest;
            }
            LockSupport.parkNanos(PROBE_PERIOD.toNanos());
        }
        throw new AssertionError(seat.name() + ": version " + version + " did not answer");
    }

    private void note(String figure, ComposeSeat seat, long nanos) {
        nanosByFigureAndSeat
                .computeIfAbsent(figure, _ -> new LinkedHashMap<>())
                .computeIfAbsent(seat.name(), _ -> new ArrayList<>())
                .add(nanos);
    }
}
