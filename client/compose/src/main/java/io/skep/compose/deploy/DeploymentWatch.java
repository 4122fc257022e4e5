package io.skep.compose.deploy;

import io.skep.apitypes.stack.DeploymentProgress.ServiceState;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.stack.StackDeployment.Phase;
import io.skep.compose.deploy.DeployFailedException.Failure;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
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
    private StackDeployment update;
    private int applied;
    private List<Failure> failures = List.of();

    /** Follows a deployment that was submitted without a plan, or by another client. */
    DeploymentWatch(StackApi api, StackDeployment update, StackDeployer.Waiting waiting, Consumer<String> progress) {
        this(api, update, waiting, progress, null, new ServiceWaiter(api, update.stack(), waiting));
    }

    DeploymentWatch(
            StackApi api,
            StackDeployment update,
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
        this.stack = update.stack();
        services.countFrom(update.startedAt());
    }

    /** Follows a deployment that has just been submitted, as far as {@link StackDeployer.Waiting#detach} says. */
    void awaitSubmission() throws IOException, InterruptedException {
        if (update.plain()) {
            reportChanges();
        } else {
            progress.accept("Updating " + String.join(", ", update.services()));
        }
        if (waiting.detach() && update.plain() && !isSubmitted(update)) {
            await(polled -> polled.finished() || isSubmitted(polled));
        }
        if (!waiting.detach() || update.finished()) {
            awaitSuccess();
        } else if (update.plain()) {
            reportNotes();
        }
    }

    private static boolean isSubmitted(StackDeployment update) {
        return update.pending().isEmpty() && update.isIn(Phase.STARTING);
    }

    /** Returns the deployment once it has finished, however it did. */
    StackDeployment awaitEnd() throws IOException, InterruptedException {
        return await(polled -> polled.finished());
    }

    /** Throws unless the deployment succeeds. */
    StackDeployment awaitSuccess() throws IOException, InterruptedException {
        if (awaitEnd().isIn(Phase.SUCCEEDED) && update.restartError().isEmpty()) {
            reportNotes();
            if (!update.plain()) {
                // A plain deployment has listed the state of each service.
                update.stoppedServices()
                        .forEach(name -> progress.accept(
                                "Service " + name + " is stopped; to start it, run: skep start " + name));
            }
            return update;
        } else if (!update.plain()) {
            throw new SafeUpdateFailedException(
                    update, failures.isEmpty() ? List.of() : failures.getFirst().log());
        } else if (failures.isEmpty() || update.isIn(Phase.SUPERSEDED, Phase.ABANDONED)) {
            throw new IOException(new SafeUpdateFailedException(update, List.of()).getMessage());
        }
        reportNotes();
        throw new DeployFailedException(
                "deploy",
                stack,
                isUndone() ? failures.stream().map(Failure::undone).toList() : failures,
                outcome());
    }

    /** Prints the notes that it has not printed yet, such as what was copied. */
    void reportNotes() {
        api.withoutConfirmed(update.notes()).stream().filter(reported::add).forEach(progress);
    }

    /** Asks whether the leader has begun to undo the deployment. */
    boolean isRollingBack() throws IOException, InterruptedException {
        PollLoop.OutageLimit outage = services.outageLimit();
        return PollLoop.every(ServiceWaiter.POLL_INTERVAL)
                .until(_ -> outage.attempt(() -> api.call(DeploymentRoutes.INSPECT.at(update.id()))))
                .isIn(Phase.REVERTING, Phase.RESTARTING, Phase.ROLLED_BACK);
    }

    /** Returns whether the deployment has ended with its changes undone. */
    boolean isUndone() {
        return update.isIn(Phase.ROLLED_BACK, Phase.ABORTED);
    }

    private String outcome() {
        if (!isUndone()) {
            return update.first() ? "" : DeployFailedException.stays(stack, update.keptReason());
        }
        List<String> kept = update.keptServices();
        return "the stack was rolled back"
                + (kept.isEmpty()
                        ? ""
                        : ", except for " + String.join(", ", kept) + ", whose new image may have changed data"
                                + " (skep stack rollback " + stack + " returns that too, without the data)")
                + (update.restartError().isEmpty()
                        ? kept.isEmpty() ? "; it runs the previous version" : ""
                        : ", but the previous version did not come up either: " + update.restartError());
    }

    private StackDeployment await(Predicate<StackDeployment> done) throws IOException, InterruptedException {
        PollLoop.OutageLimit outage = services.outageLimit();
        return PollLoop.backingOff(Duration.ofMillis(10), 25)
                .until(_ -> outage.attempt(this::poll).filter(done));
    }

    StackDeployment poll() throws IOException {
        update = api.call(DeploymentRoutes.INSPECT
                .at(update.id())
                .withQuery(new StackDeployment.InspectQuery(String.valueOf(applied))));
        waiting.observer().accept(update);
        List<ServiceState> unhealthy = List.of();
        if (update.plain() && !update.isIn(Phase.WAITING, Phase.PREPARING)) {
            reportChanges();
            unhealthy = services.poll(plan == null ? update.services() : plan.serviceNames());
        } else if (!update.finished()) {
            Stream.concat(update.details().stream(), Stream.of(update.status()))
                    .filter(line -> !update.notes().contains(line))
                    .filter(reported::add)
                    .forEach(line -> waiting.status().accept(stack + ": " + line));
            if (update.isIn(Phase.STARTING, Phase.RESTARTING)) {
                services.printLogs();
            }
        }
        // Look at once, because the rollback replaces or removes what has failed.
        if (failures.isEmpty() && !update.failedService().isEmpty()) {
            failures = failures(update.isIn(Phase.REVERTING, Phase.FAILED) ? unhealthy : List.of());
        }
        if (update.plain()
                && update.isIn(Phase.REVERTING, Phase.RESTARTING, Phase.ROLLED_BACK)
                && reported.add("rollback")) {
            progress.accept("Rolling back stack " + stack);
        }
        return update;
    }

    /** Returns the failure that the leader has recorded, followed by the others that can still be seen. */
    private List<Failure> failures(List<ServiceState> unhealthy) {
        String name = update.failedService();
        String task = update.failedTask();
        List<String> log = services.log(task);
        List<Failure> all = new ArrayList<>(services.failures(
                unhealthy.stream()
                        .filter(service -> !service.name().equals(name))
                        .toList(),
                false));
        all.addFirst(new Failure(
                name,
                ServiceWaiter.cause(update.error().replace("service " + name + " ", "")),
                false,
                unhealthy.isEmpty() ? null : services.why(name),
                task,
                log));
        return all;
    }

    private void reportChanges() {
        List<String> names = update.applied();
        List<String> fresh = names.subList(Math.min(applied, names.size()), names.size());
        applied = names.size();
        if (plan == null || fresh.isEmpty()) {
            return;
        }
        for (StackChange change : plan.changes()) {
            if (change.kind().equals("service") && fresh.contains(change.name())) {
                progress.accept(
                        change.action() == StackChange.Action.UNCHANGED
                                ? PlannedStates.inProgress(plan, change.name())
                                : change.inProgress());
                if (update.warnings() != null) {
                    plan.reportWarnings(update.warnings().getOrDefault(change.name(), List.of()), progress);
                }
            }
        }
        List<String> awaited =
                fresh.stream().filter(plan.serviceNames()::contains).toList();
        if (!update.pending().isEmpty() && !awaited.isEmpty()) {
            progress.accept("Waiting for " + String.join(", ", awaited) + " before updating the other services");
        }
    }
}
