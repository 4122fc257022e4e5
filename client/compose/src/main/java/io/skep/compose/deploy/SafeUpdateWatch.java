package io.skep.compose.deploy;

import io.skep.common.JsonView;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Follows one safe update, and reports each change of its status. */
final class SafeUpdateWatch {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration UNREACHABLE_MAX = Duration.ofSeconds(60);

    private final StackApi api;
    private final StackDeployer.Waiting waiting;
    private final Set<String> reported = new HashSet<>();
    private JsonView update;
    private List<String> log = List.of();

    SafeUpdateWatch(StackApi api, JsonView update, StackDeployer.Waiting waiting) {
        this.api = api;
        this.update = update;
        this.waiting = waiting;
    }

    /** Returns the update once it has finished, however it did. */
    JsonView awaitEnd() throws IOException, InterruptedException {
        PollLoop.OutageLimit outage = new PollLoop.OutageLimit(
                waiting.clock(),
                UNREACHABLE_MAX,
                cause -> "failed to follow the update: " + cause + "; it continues in the cluster, see skep update ls");
        return PollLoop.every(POLL_INTERVAL)
                .until(_ -> outage.attempt(this::poll).filter(polled -> polled.flag("Finished")));
    }

    /** Throws {@link SafeUpdateFailedException} unless the update succeeds. */
    JsonView awaitSuccess() throws IOException, InterruptedException {
        if (!awaitEnd().text("Phase").equals("succeeded")
                || !update.text("RestartError").isEmpty()) {
            throw new SafeUpdateFailedException(update, log);
        }
        return update;
    }

    private JsonView poll() throws IOException {
        update = api.get("/skep/stack-updates/" + update.text("ID"));
        if (!update.flag("Finished")) {
            Stream.concat(update.strings("Details").stream(), Stream.of(update.text("Status")))
                    .filter(reported::add)
                    .forEach(line -> waiting.status().accept(update.text("Stack") + ": " + line));
        }
        // Read the log early, because a service that the update created is removed with it.
        String taskId = update.text("FailedTask");
        if (!taskId.isEmpty() && reported.add(taskId)) {
            JsonView task = api.find("/tasks/" + taskId);
            log = DeployedService.state(task).matches("failed|complete") ? StackWaiter.log(api, task) : List.of();
        }
        return update;
    }
}
