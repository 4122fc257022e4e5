package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.JsonView;
import io.skep.compose.deploy.ServiceWatch.Phase;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** Waits until the services of a deployment run and its jobs have completed, or until that cannot happen any more. */
public final class StackWaiter {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);
    private static final Duration BLOCKED_MAX = Duration.ofSeconds(30);
    private static final Duration UNREACHABLE_MAX = Duration.ofSeconds(60);
    private static final Duration LOG_TIMEOUT = Duration.ofSeconds(15);
    private static final int LOG_LINES = 20;
    private static final int EXPLAINED_MAX = 10;
    private static final int FRAME_HEADER_BYTES = 8;

    /**
     * A service that did not come up.
     *
     * @param why the response of {@code GET /skep/why}; empty if it is not available
     * @param task the ID of the task that failed last, or empty
     * @param log the last lines of that task
     */
    public record Failure(String service, String status, JsonView why, String task, List<String> log) {}

    private final StackApi api;
    private final InstantSource clock;
    private final Consumer<String> progress;
    private final Map<String, ServiceWatch> watches = new LinkedHashMap<>();
    private final Set<String> cameUp = new HashSet<>();

    /** Reports a line of progress whenever the status of a service changes. */
    public StackWaiter(StackApi api, InstantSource clock, Consumer<String> progress) {
        this.api = api;
        this.clock = clock;
        this.progress = progress;
    }

    /** Returns the services that did not come up. */
    public List<Failure> await(StackPlan plan, Duration timeout) throws IOException, InterruptedException {
        for (StackPlan.ServiceStep step : plan.services()) {
            boolean changed = step.change().action() != StackChange.Action.UNCHANGED;
            watches.put(step.change().name(), new ServiceWatch(changed, plan.earlierTasks()));
        }
        Instant start = clock.instant();
        Instant reached = start;
        Instant active = start;
        while (true) {
            try {
                observe(DeployedService.list(api, plan.name()));
                reached = clock.instant();
            } catch (IOException e) {
                // The manager may be restarting, or electing a leader.
                if (clock.instant().isAfter(reached.plus(UNREACHABLE_MAX))) {
                    throw new IOException("failed to follow the deployment, which continues: " + e.getMessage(), e);
                }
            }
            Instant now = clock.instant();
            if (any(Phase.STARTING)) {
                active = now;
            } else if (any(Phase.FAILED) || !any(Phase.BLOCKED) || now.isAfter(active.plus(BLOCKED_MAX))) {
                return failures("");
            }
            if (now.isAfter(start.plus(timeout))) {
                return failures("timed out: ");
            }
            Thread.sleep(POLL_INTERVAL);
        }
    }

    private void observe(Map<String, DeployedService> services) {
        Instant now = clock.instant();
        int upBefore = cameUp.size();
        watches.forEach((name, watch) -> {
            String before = watch.status();
            DeployedService service = services.get(name);
            if (service == null) {
                watch.removed();
            } else {
                watch.observe(service, now);
            }
            if (watch.phase() == Phase.READY) {
                cameUp.add(name);
            }
            if (!watch.status().equals(before)) {
                progress.accept(name + ": " + watch.status());
            }
        });
        if (cameUp.size() > upBefore) {
            watches.values().forEach(ServiceWatch::forgiveFailures);
        }
    }

    private boolean any(Phase phase) {
        return watches.values().stream().anyMatch(watch -> watch.phase() == phase);
    }

    private List<Failure> failures(String prefix) {
        List<Failure> failures = new ArrayList<>();
        watches.forEach((name, watch) -> {
            if (watch.phase() != Phase.READY) {
                boolean explain = failures.size() < EXPLAINED_MAX;
                JsonView task = watch.lastFailure();
                failures.add(new Failure(
                        name,
                        (watch.phase() == Phase.FAILED ? "" : prefix) + watch.status(),
                        explain ? why(name) : new JsonView(null),
                        task.text("ID"),
                        explain && DeployedService.state(task).equals("failed") ? log(task) : List.of()));
            }
        });
        return failures;
    }

    private JsonView why(String service) {
        try {
            return api.get("/skep/why/" + StackApi.encode(service) + "?type=service");
        } catch (IOException e) {
            return new JsonView(null);
        }
    }

    private List<String> log(JsonView task) {
        try {
            byte[] stream = api.download(
                    "/tasks/" + task.text("ID") + "/logs?stdout=1&stderr=1&tail=" + LOG_LINES, LOG_TIMEOUT);
            byte[] text = task.flag("Spec", "ContainerSpec", "TTY") ? stream : withoutFrames(stream);
            return new String(text, UTF_8).lines().toList();
        } catch (IOException e) {
            return List.of("(failed to read the log: " + e.getMessage() + ")");
        }
    }

    private static byte[] withoutFrames(byte[] stream) {
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        for (int at = 0; at + FRAME_HEADER_BYTES <= stream.length; ) {
            int length = Math.clamp(ByteBuffer.wrap(stream).getInt(at + 4), 0, stream.length - at - FRAME_HEADER_BYTES);
            text.write(stream, at + FRAME_HEADER_BYTES, length);
            at += FRAME_HEADER_BYTES + length;
        }
        return text.toByteArray();
    }
}
