package io.skep.cli.compose;

import io.skep.cli.command.CommandContext;
import io.skep.cli.stack.DockerProcess;
import io.skep.cli.stack.StackOutput;
import io.skep.compose.deploy.CommandSites;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.DeployOptions;
import io.skep.compose.deploy.DockerLogins;
import io.skep.compose.deploy.ServiceSelection;
import io.skep.compose.deploy.ShippingOptions;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackBuilds;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.legacy.ClientSideEngine;
import io.skep.compose.ship.ProjectDigestCache;
import io.skep.compose.spec.BindOptions;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Converts, plans and deploys services of a project, with Compose's defaults. Make the choices before the first step.
 */
final class ProjectDeployment {
    private final ComposeSession session;
    private final List<String> services;
    private boolean dependencies = true;
    private boolean removeOrphans;
    private StackBuilds.When build = StackBuilds.When.MISSING;
    private DeployOptions.Resolve resolve = DeployOptions.Resolve.CHANGED;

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

    void resolve(DeployOptions.Resolve when) {
        resolve = when;
    }

    /** Converts the selected services for the cluster's present stack. */
    StackModel model(Diagnostics diagnostics) throws IOException {
        ComposeProject project = session.project(services, diagnostics);
        DeployedStack deployed = StackPlanner.deployed(session.api(), project.name());
        StackModel stack = StackConverter.convert(
                project,
                new BindOptions(
                        RelativeBinds.SHIP,
                        Set.of(),
                        CommandSites.locate(session.api(), project, deployed, true, diagnostics)),
                deployed,
                diagnostics);
        return ServiceSelection.select(stack, services, dependencies);
    }

    /** Builds the images that are needed, plans, and prints the findings. */
    StackPlan plan() throws IOException, InterruptedException {
        return session.report(true, diagnostics -> plan(model(diagnostics), diagnostics));
    }

    StackPlan plan(StackModel stack, Diagnostics diagnostics) throws IOException, InterruptedException {
        CommandContext terminal = session.terminal();
        ShippingOptions shipping = new ShippingOptions(
                ShippingOptions.DEFAULT_BYTES_MAX,
                terminal.clock(),
                session::progress,
                false,
                ProjectDigestCache.directory(terminal.environment()));
        DeployOptions options = new DeployOptions(
                removeOrphans || session.isEnabled("COMPOSE_REMOVE_ORPHANS"),
                resolve,
                new DockerLogins(terminal.environment()),
                shipping);
        StackPlanner planner = new StackPlanner(session.api(), stack, options, diagnostics);
        if (session.dryRun() || stack.services().stream().allMatch(service -> service.build() == null)) {
            return planner.planBeforeBuilds();
        }
        DockerProcess docker = new DockerProcess(session.daemon(), terminal.environment(), terminal.err()::println);
        return planner.plan(
                build == StackBuilds.When.NEVER
                        ? Map.of()
                        : new StackBuilds(session.api(), docker, diagnostics, session::progress).build(stack));
    }

    /** Carries out a plan as {@code up -d} does, or as {@code up --wait}. */
    void up(StackPlan plan, boolean untilHealthy) throws IOException, InterruptedException {
        StackApi api = session.api();
        StackDeployer.Waiting waiting = new StackDeployer.Waiting(
                !untilHealthy,
                true,
                StackDeployer.TIMEOUT_DEFAULT,
                session.terminal().clock(),
                session::progress);
        try {
            new StackDeployer(api, new ClientSideEngine(api, session::progress), session::progress)
                    .deploy(plan, new StackDeployer.Submission(false, "", ""), waiting);
        } catch (DeployFailedException e) {
            throw new StackOutput(session.terminal()).explain(e);
        }
    }
}
