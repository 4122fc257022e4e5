package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.JsonView;
import io.skep.compose.deploy.ServiceWatch.Phase;
import io.skep.http.ApiRequest;
import io.skep.http.PollLoop;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;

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
     * @param blocked whether it only waits for another service that did not come up
     * @param timedOut whether it might still come up
     * @param keepsFailedUpdate whether its file asks for the failure action pause or continue
     * @param why the response of {@code GET /skep/why}; empty if it is not available
     * @param task the ID of the task that failed last, or empty
     * @param log the last lines of that task
     */
    public record Failure(
            String service,
            String status,
            boolean blocked,
            boolean timedOut,
            boolean keepsFailedUpdate,
            JsonView why,
            String task,
            List<String> log) {
        public static String names(List<Failure> failures) {
            return failures.stream().map(Failure::service).collect(Collectors.joining(", "));
        }
    }

    private final StackApi api;
    private final String stack;
    private final InstantSource clock;
    private final Instant deadline;
    private final Consumer<String> progress;
    private final Map<String, ServiceWatch> watches = new LinkedHashMap<>();
    private final Set<String> cameUp = new HashSet<>();
    private final Set<String> keepingFailedUpdates = new HashSet<>();

    /** The last time during the current wait that a service was starting. */
    private Instant lastActive = Instant.EPOCH;

    /**
     * Reports a line of progress whenever the status of a service changes.
     *
     * @param timeout for all waits together, from now on
     */
    public StackWaiter(StackApi api, String stack, InstantSource clock, Duration timeout, Consumer<String> progress) {
        this.api = api;
        this.stack = stack;
        this.clock = clock;
        this.deadline = clock.instant().plus(timeout);
        this.progress = progress;
    }

    /** Follows a service that has just been submitted. */
    void watch(StackPlan.ServiceStep step, Set<String> earlierTasks) {
        watches.put(
                step.name(), new ServiceWatch(step.change().action() != StackChange.Action.UNCHANGED, earlierTasks));
        // The API shows the default, pause, for a service whose file has no failure action.
        if (new JsonView(step.spec()).text("UpdateConfig", "FailureAction").matches("pause|continue")) {
            keepingFailedUpdates.add(step.name());
        }
    }

    /** Returns the restored services that did not come up. */
    public List<Failure> await(StackRollback.Result rollback) throws IOException, InterruptedException {
        watches.putAll(rollback.watches());
        return awaitAll();
    }

    List<Failure> awaitAll() throws IOException, InterruptedException {
        return await(watches.keySet());
    }

    /**
     * Waits for the named services. Returns an empty list on success, and otherwise all watched services that are not
     * up.
     */
    List<Failure> await(Collection<String> names) throws IOException, InterruptedException {
        PollLoop.OutageLimit outage = new PollLoop.OutageLimit(
                clock,
                UNREACHABLE_MAX,
                cause -> "failed to follow the deployment: " + cause
                        + "; the submitted changes continue, and deploying again completes the stack");
        lastActive = clock.instant();
        return PollLoop.every(POLL_INTERVAL).until(_ -> {
            outage.attempt(() -> DeployedService.list(api, stack)).ifPresent(this::observe);
            return outcome(names);
        });
    }

    /** Returns the result of the wait, or empty if it continues. */
    private Optional<List<Failure>> outcome(Collection<String> names) {
        if (names.stream().map(watches::get).allMatch(watch -> watch != null && watch.phase() == Phase.READY)) {
            return Optional.of(List.of());
        }
        Instant now = clock.instant();
        if (any(Phase.STARTING)) {
            lastActive = now;
        } else if (any(Phase.FAILED) || now.isAfter(lastActive.plus(BLOCKED_MAX))) {
            return Optional.of(failures(false));
        }
        return now.isAfter(deadline) ? Optional.of(failures(true)) : Optional.empty();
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

    private List<Failure> failures(boolean late) {
        List<Failure> failures = new ArrayList<>();
        int explained = 0;
        for (Map.Entry<String, ServiceWatch> entry : watches.entrySet()) {
            String name = entry.getKey();
            ServiceWatch watch = entry.getValue();
            if (watch.phase() == Phase.READY) {
                continue;
            }
            ServiceWatch awaited = watches.get(watch.awaitedService());
            boolean blocked = awaited != null && awaited.phase() != Phase.READY;
            boolean explain = !blocked && explained++ < EXPLAINED_MAX;
            boolean timedOut = late && watch.phase() != Phase.FAILED;
            JsonView task = watch.lastFailure();
            failures.add(new Failure(
                    name,
                    (timedOut ? "timed out: " : "") + watch.status(),
                    blocked,
                    timedOut,
                    keepingFailedUpdates.contains(name),
                    explain && !watch.isSelfExplanatory() ? why(name) : JsonView.EMPTY,
                    task.text("ID"),
                    explain && DeployedService.state(task).matches("failed|complete") ? log(api, task) : List.of()));
        }
        return failures;
    }

    private JsonView why(String service) {
        try {
            return api.get("/skep/why/" + ApiRequest.encode(service) + "?type=service");
        } catch (IOException e) {
            return JsonView.EMPTY;
        }
    }

    /** Returns the last lines of a task's log. */
    static List<String> log(StackApi api, JsonView task) {
        try {
            byte[] stream = api.download(
                    ApiRequest.get("/tasks/" + task.text("ID") + "/logs?stdout=1&stderr=1&tail=" + LOG_LINES)
                            .withTimeout(LOG_TIMEOUT));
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
