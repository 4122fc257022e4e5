package io.skep.compose.deploy;

import io.skep.apitypes.service.RunState;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.apitypes.service.ServiceRoutes.StateQuery;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.stack.StackDeployment.Phase;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Carries out one plan for {@code skep compose}, which returns before the leader's verdict. */
public final class ComposeDeployer {
    private final StackApi api;
    private final StackDeployer deployer;
    private final StackPlan plan;
    private final @Nullable Duration timeout;
    private final Consumer<String> progress;
    private final StackDeployer.Waiting waiting;
    private final StartWatch start;

    /** Null until the leader has made the changes of the plan. */
    private @Nullable DeploymentWatch submitted;

    private boolean submitting;
    private boolean hidesDownloads;

    /** @param timeout see {@link StartWatch} */
    public ComposeDeployer(
            StackApi api, StackPlan plan, @Nullable Duration timeout, InstantSource clock, Consumer<String> progress)
            throws IOException {
        this.api = api;
        this.deployer = new StackDeployer(api, this::report);
        this.plan = plan;
        this.timeout = timeout;
        this.progress = progress;
        this.start = new StartWatch(api, plan.name(), timeout, clock, progress);
        // After its timeout, the leader would no longer deploy the services that wait for a migration.
        Duration verdict = dependencies(plan).anyMatch(DependencyEntry::requiresCompletion)
                ? StackDeployer.TIMEOUT_MAX
                : StackDeployer.TIMEOUT_DEFAULT;
        this.waiting = new StackDeployer.Waiting(
                true, true, timeout != null && timeout.compareTo(verdict) > 0 ? timeout : verdict, clock, this::status);
    }

    /** Returns the line of progress for something that Docker Compose does otherwise. */
    public static String differenceNote(String text) {
        return "Note: unlike in Docker Compose, " + text;
    }

    public void hideDownloads() {
        hidesDownloads = true;
    }

    /** The lines about the whole stack are those before its services change. */
    private void status(String line) {
        if (!hidesDownloads || !line.startsWith(plan.name() + ": ")) {
            report(line);
        }
    }

    /** Leaves out the advice to start a service that the plan stops on purpose. */
    private void report(String line) {
        if (plan.services().stream()
                .noneMatch(step -> step.state() != RunState.RUNNING && line.endsWith("skep start " + step.name()))) {
            progress.accept(line);
        }
    }

    /** Returns a time before the first change, if called before {@link #submit}. */
    public Instant since() {
        return start.since();
    }

    /** Sets the time that the containers which the plan replaces get to stop. */
    public void setStopTimeout(int seconds) throws IOException {
        for (ServiceStep step : plan.services()) {
            if (step.currentState() == RunState.RUNNING
                    && !step.change().restartedTasks().isEmpty()) {
                api.call(ServiceRoutes.START.at(step.id()).withQuery(new StateQuery(String.valueOf(seconds))));
            }
        }
    }

    /**
     * Returns once all services have their new specs and states.
     *
     * @param rerun the services to run again, if the plan changes no spec and therefore needs no deployment
     */
    public void submit(Collection<String> rerun) throws IOException, InterruptedException {
        plan.changedServices().stream()
                .map(ServiceStep::change)
                .filter(ComposeDeployer::restartsForFiles)
                .forEach(change -> progress.accept(
                        "Service " + change.name() + " gets new containers, because a mounted file has changed"));
        StackPlan left = plan;
        if (!plan.changesServices()) {
            for (ServiceStep step : plan.services()) {
                PlannedStates.apply(api, plan.withServices(List.of(step)), progress);
                if (rerun.contains(step.name())) {
                    progress.accept("Running service " + step.name() + " again");
                    api.call(ServiceRoutes.RESTART.at(step.id()));
                }
            }
            left = plan.keepingStates();
        }
        submitting = plan.changesServices();
        deployer.deploy(left, new StackDeployer.Submission(StackDeployer.Kind.COMPOSE), waiting, this::awaitApplied);
        submitting = false;
    }

    /** Compose restarts nothing for a file, secret or config. */
    private static boolean restartsForFiles(StackChange change) {
        return !change.restartedTasks().isEmpty()
                && change.fields().stream().anyMatch(field -> field.path().matches("(Secrets|Configs)?[./].*"));
    }

    /** Carries out the plan as a safe update instead, and waits for its verdict. */
    public void deploySafely() throws IOException, InterruptedException {
        Duration limit = Objects.requireNonNullElse(timeout, StackDeployer.TIMEOUT_DEFAULT);
        deployer.deploy(
                plan,
                new StackDeployer.Submission(StackDeployer.Kind.SAFE),
                new StackDeployer.Waiting(false, true, limit, waiting.clock(), this::status));
    }

    private void awaitApplied(DeploymentWatch watch) throws IOException, InterruptedException {
        PollLoop.OutageLimit outage = start.outageLimit();
        StackDeployment last = StartWatch.POLL.until(_ -> {
            StackDeployment update = outage.attempt(watch::poll).orElse(null);
            if (update == null) {
                return Optional.empty();
            }
            watch.reportNotes();
            if (update.finished() || isApplied(update)) {
                return Optional.of(update);
            }
            if (update.isIn(Phase.STARTING)) {
                start.checkLimits(
                        running().stream()
                                .filter(name -> !update.pending().contains(name))
                                .toList(),
                        required(),
                        outage);
            }
            return Optional.empty();
        });
        if (!isApplied(last)) {
            watch.awaitSuccess();
        }
        submitted = watch;
    }

    /** A container that has already failed has started all the same. */
    private static boolean isApplied(StackDeployment update) {
        return update.isIn(Phase.STARTING, Phase.SUCCEEDED, Phase.FAILED)
                && update.applied().containsAll(update.services());
    }

    /** Waits until the containers have started and their dependencies are met, or until all are healthy. */
    public void await(boolean untilHealthy) throws IOException, InterruptedException {
        start.await(running(), untilHealthy ? Set.copyOf(running()) : required(), this::requireNoRollback);
    }

    /** Waits until the containers have started, and meet the conditions of a service that is not in the plan. */
    public void awaitDependenciesOf(Map<String, Object> spec) throws IOException, InterruptedException {
        Set<String> ready = new HashSet<>(required());
        DependencyEntry.of(spec).stream()
                .filter(DependencyEntry::requiresReadiness)
                .forEach(entry -> ready.add(entry.service()));
        start.await(running(), ready, this::requireNoRollback);
    }

    /** The previous version that a rollback starts must not count as a success. */
    private void requireNoRollback() throws IOException, InterruptedException {
        if (submitted != null && submitted.isRollingBack()) {
            submitted.awaitSuccess();
        }
    }

    /** Ends the deployment of an interrupted {@link #submit}, so that it starts nothing later. */
    public void cancel() throws IOException {
        for (StackDeployment update : submitting ? api.deployments(plan.name()) : List.<StackDeployment>of()) {
            if (!update.finished() && update.plain() && !isApplied(update)) {
                api.cancel(plan.name(), update.isIn(Phase.STARTING));
            }
        }
    }

    private List<String> running() {
        return plan.services().stream()
                .filter(step -> step.state() == RunState.RUNNING)
                .map(ServiceStep::name)
                .toList();
    }

    private Set<String> required() {
        return dependencies(plan)
                .filter(DependencyEntry::requiresReadiness)
                .map(DependencyEntry::service)
                .collect(Collectors.toSet());
    }

    private static Stream<DependencyEntry> dependencies(StackPlan plan) {
        return plan.services().stream().flatMap(step -> DependencyEntry.of(step.spec()).stream());
    }
}
