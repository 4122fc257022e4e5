package io.skep.compose.deploy;

import io.skep.common.JsonView;
import io.skep.compose.deploy.DeployFailedException.Failure;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Follows one deployment on the leader: the phases of a safe update, or the services of a plain one. */
final class DeploymentWatch {
    private final StackApi api;
    private final StackDeployer.Waiting waiting;
    private final Consumer<String> progress;
    private final @Nullable StackPlan plan;
    private final ServiceWaiter services;
    private final String stack;
    private final Set<String> reported = new HashSet<>();
    private JsonView update;
    private int applied;
    private List<Failure> failures = List.of();

    /** Follows a deployment that was submitted without a plan, or by another client. */
    DeploymentWatch(StackApi api, JsonView update, StackDeployer.Waiting waiting, Consumer<String> progress) {
        this(api, update, waiting, progress, null, new ServiceWaiter(api, update.text("Stack"), waiting));
    }

    DeploymentWatch(
            StackApi api,
            JsonView update,
            StackDeployer.Waiting waiting,
            Consumer<String> progress,
            @Nullable StackPlan plan,
            ServiceWaiter services) {
        this.api = api;
        this.update = update;
        this.waiting = waiting;
        this.progress = progress;
        this.plan = plan;
        this.services = services;
        this.stack = update.text("Stack");
        services.countFrom(update.text("StartedAt"));
    }

    /** Follows a deployment that has just been submitted, as far as {@link StackDeployer.Waiting#detach} says. */
    void awaitSubmission() throws IOException, InterruptedException {
        if (update.flag("Plain")) {
            reportChanges();
        } else {
            progress.accept("Updating " + String.join(", ", update.strings("Services")));
        }
        if (waiting.detach() && update.flag("Plain") && !isSubmitted(update)) {
            await(polled -> polled.flag("Finished") || isSubmitted(polled));
        }
        if (!waiting.detach() || update.flag("Finished")) {
            awaitSuccess();
        }
    }

    private static boolean isSubmitted(JsonView update) {
        return update.list("Pending").isEmpty() && update.text("Phase").equals("starting");
    }

    /** Returns the deployment once it has finished, however it did. */
    JsonView awaitEnd() throws IOException, InterruptedException {
        return await(polled -> polled.flag("Finished"));
    }

    /** Throws unless the deployment succeeds. */
    JsonView awaitSuccess() throws IOException, InterruptedException {
        if (awaitEnd().text("Phase").equals("succeeded")
                && update.text("RestartError").isEmpty()) {
            update.strings("Notes").forEach(progress);
            if (!update.flag("Plain")) {
                // A plain deployment has listed the state of each service.
                update.strings("StoppedServices")
                        .forEach(name -> progress.accept(
                                "Service " + name + " is stopped; to start it, run: skep start " + name));
            }
            return update;
        } else if (!update.flag("Plain")) {
            throw new SafeUpdateFailedException(
                    update, failures.isEmpty() ? List.of() : failures.getFirst().log());
        } else if (failures.isEmpty() || update.text("Phase").matches("superseded|abandoned")) {
            throw new IOException(new SafeUpdateFailedException(update, List.of()).getMessage());
        }
        throw new DeployFailedException("deploy", stack, failures, outcome());
    }

    /** Returns whether the deployment has ended with its changes undone. */
    boolean isUndone() {
        return update.text("Phase").matches("rolled_back|aborted");
    }

    private String outcome() {
        if (!isUndone()) {
            return update.flag("First") ? "" : DeployFailedException.stays(stack, update.text("KeptReason"));
        }
        List<String> kept = update.strings("KeptServices");
        return "the stack was rolled back"
                + (kept.isEmpty()
                        ? ""
                        : ", except for " + String.join(", ", kept) + ", whose new image may have upgraded its data"
                                + " (skep stack rollback " + stack + " returns that too)")
                + (update.text("RestartError").isEmpty()
                        ? ""
                        : ", but the previous version did not come up either: " + update.text("RestartError"));
    }

    private JsonView await(Predicate<JsonView> done) throws IOException, InterruptedException {
        PollLoop.OutageLimit outage = services.outageLimit();
        return PollLoop.every(ServiceWaiter.POLL_INTERVAL)
                .until(_ -> outage.attempt(this::poll).filter(done));
    }

    private JsonView poll() throws IOException {
        update = api.get("/skep/stack-updates/" + update.text("ID") + "?warningsFrom=" + applied);
        List<JsonView> unhealthy = List.of();
        if (update.flag("Plain")) {
            reportChanges();
            unhealthy = services.poll(plan == null ? update.strings("Services") : plan.serviceNames());
        } else if (!update.flag("Finished")) {
            Stream.concat(update.strings("Details").stream(), Stream.of(update.text("Status")))
                    .filter(line -> !update.strings("Notes").contains(line))
                    .filter(reported::add)
                    .forEach(line -> waiting.status().accept(stack + ": " + line));
        }
        // Look at once, because the rollback replaces or removes what has failed.
        if (failures.isEmpty() && !update.text("FailedService").isEmpty()) {
            failures = failures(update.text("Phase").matches("reverting|failed") ? unhealthy : List.of());
        }
        if (update.flag("Plain")
                && update.text("Phase").matches("reverting|restarting|rolled_back")
                && reported.add("rollback")) {
            progress.accept("Rolling back stack " + stack);
        }
        return update;
    }

    /** Returns the failure that the leader has recorded, followed by the others that can still be seen. */
    private List<Failure> failures(List<JsonView> unhealthy) {
        String name = update.text("FailedService");
        String task = update.text("FailedTask");
        List<String> log = services.log(task);
        List<Failure> all = new ArrayList<>(services.failures(
                unhealthy.stream()
                        .filter(service -> !service.text("Name").equals(name))
                        .toList(),
                false));
        all.addFirst(new Failure(
                name,
                ServiceWaiter.cause(update.text("Error").replace("service " + name + " ", "")),
                false,
                unhealthy.isEmpty() ? JsonView.EMPTY : services.why(name),
                task,
                log));
        return all;
    }

    private void reportChanges() {
        List<String> names = update.strings("Applied");
        List<String> fresh = names.subList(Math.min(applied, names.size()), names.size());
        applied = names.size();
        if (plan == null || fresh.isEmpty()) {
            return;
        }
        for (StackChange change : plan.changes()) {
            if (change.kind().equals("service") && fresh.contains(change.name())) {
                progress.accept(change.inProgress());
                plan.reportWarnings(update.strings("Warnings", change.name()), progress);
            }
        }
        List<String> awaited =
                fresh.stream().filter(plan.serviceNames()::contains).toList();
        if (!update.list("Pending").isEmpty() && !awaited.isEmpty()) {
            progress.accept("Waiting for " + String.join(", ", awaited) + " before updating the other services");
        }
    }
}
