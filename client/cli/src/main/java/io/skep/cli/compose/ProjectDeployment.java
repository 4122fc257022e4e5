package io.skep.cli.compose;

import io.skep.apitypes.service.RunState;
import io.skep.cli.command.CommandContext;
import io.skep.cli.service.TaskProgress;
import io.skep.cli.service.TaskWaitOptions;
import io.skep.compose.deploy.CommandSites;
import io.skep.compose.deploy.ComposeAdjustments;
import io.skep.compose.deploy.ComposeDeployer;
import io.skep.compose.deploy.DeployOptions;
import io.skep.compose.deploy.DeployedService;
import io.skep.compose.deploy.PullPolicy;
import io.skep.compose.deploy.ServiceSelection;
import io.skep.compose.deploy.ShippingOptions;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackBuilds;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackPlan.ServiceStep;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.ProjectPaths;
import io.skep.compose.ship.ProjectDigestCache;
import io.skep.compose.spec.BindOptions;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Converts, plans and deploys services of a project, with Compose's defaults. Make the choices before the first step.
 */
final class ProjectDeployment {
    /** Which services get new containers. */
    enum Recreate {
        NONE,
        CHANGED,
        /** Also the named services, or all if none is named. */
        NAMED,
        /** Also the dependencies of the named services. */
        DEPENDENCIES,
        ALL
    }

    private final ComposeSession session;
    private final List<String> services;
    private boolean dependencies = true;
    private boolean removeOrphans;
    private StackBuilds.When build = StackBuilds.When.MISSING;
    private boolean quietBuild;
    private boolean quietPull;
    private long shipBytesMax = ShippingOptions.DEFAULT_BYTES_MAX;
    private Set<String> overwrite = Set.of();
    private PullPolicy pull = PullPolicy.POLICY;
    private Recreate recreate = Recreate.CHANGED;
    private Map<String, Long> scales = Map.of();
    private @Nullable Duration waitTimeout;
    private @Nullable Integer stopTimeoutSeconds;
    private ComposeAdjustments adjustments = new ComposeAdjustments(Map.of());

    ProjectDeployment(ComposeSession session, List<String> services) {
        this.session = session;
        this.services = services;
    }

    /** Sets whether the services' dependencies are included, which is the default. */
    void dependencies(boolean included) {
        dependencies = included;
    }

    void removeOrphans(boolean removed) {
        removeOrphans = removed;
    }

    void build(StackBuilds.When when) {
        build = when;
    }

    void quietBuild(boolean quiet) {
        quietBuild = quiet;
    }

    void quietPull(boolean quiet) {
        quietPull = quiet;
    }

    void pull(PullPolicy policy) {
        pull = policy;
    }

    void ship(long bytesMax, List<String> overwritten) {
        shipBytesMax = bytesMax;
        overwrite = overwritten.stream()
                .map(path -> ProjectPaths.resolve(".", path))
                .collect(Collectors.toSet());
    }

    void recreate(Recreate which) {
        recreate = which;
    }

    void scale(Map<String, Long> replicas) {
        scales = replicas;
    }

    void timeouts(@Nullable Duration wait, @Nullable Integer stopSeconds) {
        waitTimeout = wait;
        stopTimeoutSeconds = stopSeconds;
    }

    /** Converts the selected services for the cluster's present stack. */
    StackModel model(Diagnostics diagnostics) throws IOException {
        return ServiceSelection.select(wholeModel(diagnostics), services, dependencies);
    }

    /** Also converts the other active services, which are not fit to be deployed. */
    StackModel wholeModel(Diagnostics diagnostics) throws IOException {
        ComposeProject project = session.project(services, diagnostics).withScales(scales);
        ComposeSession.requireServices(project, scales.keySet());
        DeployedStack deployed = StackPlanner.deployed(session.api(), project.name());
        return StackConverter.convert(
                project,
                new BindOptions(
                        RelativeBinds.SHIP,
                        overwrite,
                        CommandSites.locate(session.api(), project, deployed, true, diagnostics)),
                deployed,
                diagnostics);
    }

    /** Builds the images that are needed, plans, and prints the findings. */
    StackPlan plan() throws IOException, InterruptedException {
        return session.report(true, diagnostics -> plan(model(diagnostics), diagnostics));
    }

    StackPlan plan(StackModel stack, Diagnostics diagnostics) throws IOException, InterruptedException {
        adjustments = new ComposeAdjustments(DeployedService.list(session.api(), stack.name()));
        boolean prune = removeOrphans || session.isEnabled("COMPOSE_REMOVE_ORPHANS");
        Set<String> orphans = adjustments.orphans(stack);
        if (!prune && !orphans.isEmpty() && !session.isEnabled("COMPOSE_IGNORE_ORPHANS")) {
            diagnostics.warning(
                    stack.origin(),
                    "the project also has " + String.join(", ", orphans)
                            + ", which the files lack; --remove-orphans removes such services");
        }
        StackModel wanted = prune ? stack : adjustments.ignoringOrphans(stack);
        if (!dependencies) {
            wanted = adjustments.withoutUnmetDependencies(wanted);
        }
        if (recreate == Recreate.NONE) {
            return adjustments.withExisting(
                    buildAndPlan(adjustments.withoutExisting(wanted), prune, diagnostics), wanted);
        }
        StackPlan plan = adjustments.recreating(
                buildAndPlan(wanted, prune, diagnostics),
                forced(stack).map(StackModel.Service::name).toList());
        return adjustments.restartingDependents(plan, stack);
    }

    /** Returns the services that get new containers even if they have not changed. */
    Stream<StackModel.Service> forced(StackModel stack) {
        return stack.services().stream().filter(this::isForced);
    }

    private boolean isForced(StackModel.Service service) {
        boolean named = services.isEmpty() || services.contains(ServiceSelection.key(service));
        return recreate == Recreate.ALL || recreate == (named ? Recreate.NAMED : Recreate.DEPENDENCIES);
    }

    private StackPlan buildAndPlan(StackModel stack, boolean prune, Diagnostics diagnostics)
            throws IOException, InterruptedException {

        DeployOptions options = new DeployOptions(prune, DeployOptions.Resolve.CHANGED, session::login, shipping())
                .keepingImages(pull)
                .withComposeStops();
        return new StackPlanner(session.api(), stack, options, diagnostics)
                .plan(new ComposeBuilds(session, quietBuild, diagnostics).provide(stack, build, pull));
    }

    ShippingOptions shipping() {
        CommandContext terminal = session.terminal();
        return new ShippingOptions(
                shipBytesMax,
                terminal.clock(),
                session::progress,
                false,
                ProjectDigestCache.directory(terminal.environment()));
    }

    /** Carries out a plan as {@code up -d} does, or as {@code up --wait}: all its services start, also exited ones. */
    void up(StackPlan plan, boolean untilHealthy) throws IOException, InterruptedException {
        if (session.dryRun()) {
            describe(plan.withStates(_ -> RunState.RUNNING), exited(plan));
            return;
        }
        ComposeDeployer deployer = starter(plan);
        deployer.submit(exited(plan));
        deployer.await(untilHealthy);
    }

    /** Does the same as a safe update, and waits for its outcome. */
    void upSafely(StackPlan plan) throws IOException, InterruptedException {
        if (session.dryRun() || !plan.changesServices()) {
            up(plan, true);
        } else {
            starter(plan).deploySafely();
        }
    }

    /** Returns the deployer of {@link #up}, for a caller that acts between its steps. */
    ComposeDeployer starter(StackPlan plan) throws IOException {
        StackPlan running = plan.withStates(_ -> RunState.RUNNING);
        // As part of the deployment, a migration runs before the services that wait for it are updated.
        return deployer(plan.changesServices() ? adjustments.recreating(running, exited(plan)) : running);
    }

    List<String> exited(StackPlan plan) {
        return adjustments.exited(plan);
    }

    /** Carries out a plan without starting a container. */
    void create(StackPlan plan) throws IOException, InterruptedException {
        StackPlan created = plan.withStates(adjustments::created);
        if (session.dryRun()) {
            describe(created, List.of());
            return;
        }
        deployer(created).submit(List.of());
        List<String> replaced = created.services().stream()
                .filter(step -> step.currentState() == RunState.RUNNING && step.state() == RunState.STOPPED)
                .map(ServiceStep::name)
                .toList();
        new TaskWaitOptions(0)
                .await(
                        session.terminal(),
                        session::progress,
                        replaced,
                        "stopping",
                        name -> TaskProgress.ofStop(session.api(), name));
    }

    /** Carries out a plan with the states that it has, and waits for the services that run. */
    void deploy(StackPlan plan, boolean untilHealthy) throws IOException, InterruptedException {
        if (session.dryRun()) {
            describe(plan, List.of());
            return;
        }
        ComposeDeployer deployer = deployer(plan);
        deployer.submit(List.of());
        deployer.await(untilHealthy);
    }

    private ComposeDeployer deployer(StackPlan plan) throws IOException {
        StackApi api = session.api();
        // Ask before an attached command takes Ctrl-C for a request to stop the project.
        api.confirmWidenings(plan.widenings());
        ComposeDeployer deployer =
                new ComposeDeployer(api, plan, waitTimeout, session.terminal().clock(), session::progress);
        if (quietPull) {
            deployer.hideDownloads();
        }
        if (stopTimeoutSeconds != null) {
            deployer.setStopTimeout(stopTimeoutSeconds);
        }
        return deployer;
    }

    private void describe(StackPlan plan, List<String> rerun) {
        plan.widenings().forEach(warning -> session.progress("WARNING: " + warning));
        for (StackChange change : plan.changes()) {
            if (change.action() != StackChange.Action.UNCHANGED) {
                session.progress("Would " + change.action().name().toLowerCase(Locale.ROOT) + " " + change.kind() + " "
                        + change.name());
            }
        }
        for (ServiceStep step : plan.services()) {
            boolean runs = step.state() == RunState.RUNNING;
            if (runs != (step.currentState() == RunState.RUNNING) || rerun.contains(step.name())) {
                session.progress("Would " + (runs ? "start" : "stop") + " service " + step.name());
            }
        }
    }
}
