package io.skep.cli.compose;

import io.skep.apitypes.service.ServiceRoutes;
import io.skep.cli.ps.ListedContainer;
import io.skep.cli.service.ServiceOrder;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.DependencyEntry;
import io.skep.compose.deploy.DeployedService;
import io.skep.compose.deploy.RestartPlanner;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StartWatch;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Starts or restarts deployed services, and waits as long as Compose would. */
final class ProjectStart {
    private final ComposeSession session;
    private final ProjectLifecycle lifecycle;
    private final ProjectDeployment deployment;
    private final SelectedServices services;
    private final List<ListedContainer> before;
    private final StartWatch watch;

    /** @param timeoutSeconds 0 for no limit */
    ProjectStart(
            ComposeSession session,
            List<String> keys,
            SelectedServices services,
            @Nullable Integer graceSeconds,
            int timeoutSeconds)
            throws IOException {
        this.session = session;
        this.lifecycle = new ProjectLifecycle(session, graceSeconds);
        this.services = services;
        this.before = services.containers(session);
        this.deployment = session.deployment(keys);
        Duration timeout = timeoutSeconds > 0 ? Duration.ofSeconds(timeoutSeconds) : null;
        deployment.timeouts(timeout, graceSeconds);
        watch = new StartWatch(
                session.api(), session.name(), timeout, session.terminal().clock(), session::progress);
    }

    /** Starts the services that do not run. The leader holds each task until its dependencies are up. */
    void start(boolean untilHealthy) throws IOException, InterruptedException {
        List<ServiceTarget> idle = inOrder().stream()
                .filter(each -> each.service().flag("Stopped") || ProjectLifecycle.hasExited(each, before))
                .filter(each -> missingDependency(each).isEmpty())
                .toList();
        noteReplacement(idle);
        if (!startWithEditedFiles(idle)) {
            for (ServiceTarget service : idle) {
                replace(service);
            }
        }
        for (ServiceTarget service : services.created()) {
            Optional<String> missing = missingDependency(service);
            if (missing.isPresent()) {
                throw new IOException("failed to start " + service.shortName() + ": its dependency " + missing.get()
                        + " has no container; run: skep compose up -d");
            }
        }
        await(services.created(), untilHealthy);
    }

    /** Returns a service that is down, although this one needs it healthy or completed. */
    private Optional<String> missingDependency(ServiceTarget service) {
        return DependencyEntry.of(service.service().fields("Spec")).stream()
                .filter(DependencyEntry::requiresReadiness)
                .flatMap(entry ->
                        services.all().stream().filter(each -> each.name().equals(entry.service())))
                .filter(each -> each.service().flag("Down"))
                .map(ServiceTarget::shortName)
                .findFirst();
    }

    void restart() throws IOException, InterruptedException {
        noteReplacement(inOrder());
        if (startWithEditedFiles(inOrder())) {
            return;
        }
        for (List<ServiceTarget> stage : ServiceOrder.stages(services.created())) {
            for (ServiceTarget service : stage) {
                replace(service);
            }
            await(stage, false);
        }
    }

    private void noteReplacement(List<ServiceTarget> started) {
        session.differences()
                .ofReplacement(
                        started.stream().flatMap(each -> ProjectLifecycle.replicas(before, each.name()).stream()));
    }

    private List<ServiceTarget> inOrder() {
        return ServiceOrder.stages(services.created()).stream()
                .flatMap(List::stream)
                .toList();
    }

    /** Returns false, and changes nothing, unless a mounted file of one of these services was edited. */
    private boolean startWithEditedFiles(List<ServiceTarget> started) throws IOException, InterruptedException {
        List<JsonView> deployed = started.stream().map(ServiceTarget::service).toList();
        if (services.project() == null || deployed.stream().noneMatch(RestartPlanner::hasFiles)) {
            return false;
        }
        Optional<StackPlan> plan = session.report(
                false,
                diagnostics -> RestartPlanner.plan(
                        session.api(), deployment.model(diagnostics), deployed, deployment.shipping(), diagnostics));
        if (plan.isPresent()) {
            deployment.deploy(plan.get(), false);
        }
        return plan.isPresent();
    }

    private void replace(ServiceTarget service) throws IOException {
        boolean stopped = service.service().flag("Stopped");
        if (stopped) {
            lifecycle.send(ServiceRoutes.START, "start", service);
        }
        // Starting alone does not repeat a job that has succeeded.
        boolean succeeded = service.service().has("JobStatus")
                && ProjectLifecycle.replicas(before, service.name()).stream()
                        .allMatch(each -> DeployedService.state(each.task()).equals("complete"));
        if (!stopped || succeeded) {
            lifecycle.send(ServiceRoutes.RESTART, "restart", service);
        }
    }

    private void await(List<ServiceTarget> started, boolean untilHealthy) throws IOException, InterruptedException {
        if (session.dryRun()) {
            return;
        }
        List<String> names = started.stream().map(ServiceTarget::name).toList();
        // A dependency that fails would hold the tasks for ever.
        Set<String> healthy = started.stream()
                .flatMap(each -> DependencyEntry.of(each.service().fields("Spec")).stream())
                .filter(DependencyEntry::requiresReadiness)
                .map(DependencyEntry::service)
                .filter(name ->
                        services.all().stream().anyMatch(each -> each.name().equals(name)))
                .collect(Collectors.toCollection(HashSet::new));
        if (untilHealthy) {
            healthy.addAll(names);
        }
        watch.await(Stream.concat(names.stream(), healthy.stream()).distinct().toList(), healthy);
    }
}
