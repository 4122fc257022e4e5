package io.skep.cli.compose;

import io.skep.compose.deploy.ComposeAdjustments;
import io.skep.compose.deploy.DeployedService;
import io.skep.compose.deploy.ServiceSelection;
import io.skep.compose.deploy.StackBuilds;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep compose up}: deploys and starts the project's services. */
@Command(
        name = "up",
        description = {
            "Create, update and start services.",
            "Keeps each image until a pull or an edit. The stack's policy decides whether a failure is rolled back. Without -d, it prints the logs, and Ctrl-C stops the services."
        },
        footer = {"skep compose up -d", "skep compose up --wait --build web"})
final class ComposeUpCommand extends ComposeVerb {
    @Mixin
    private CreationOptions options = new CreationOptions();

    @Mixin
    private AttachOptions attach = new AttachOptions();

    @Option(
            names = {"-d", "--detach"},
            description = "Exit once the containers have started")
    private boolean detach;

    @Option(names = "--wait", description = "Exit once the services run and are healthy")
    private boolean wait;

    @Option(
            names = "--wait-timeout",
            paramLabel = "SECONDS",
            description = "Longest time to wait (default: until a health check has used up its retries)")
    private int waitSeconds;

    @Option(
            names = {"-t", "--timeout"},
            paramLabel = "SECONDS",
            description = "Time until a stopping container is killed (default: its stop_grace_period)")
    private @Nullable Integer stopSeconds;

    @Option(names = "--no-deps", description = "Leave out the services that these depend on")
    private boolean noDependencies;

    @Option(
            names = "--always-recreate-deps",
            description = "Replace the containers of those services, also if nothing has changed")
    private boolean recreatesDependencies;

    @Option(names = "--safe", description = "Update as skep stack deploy --safe does, and fail if it is rolled back")
    private boolean safe;

    @Option(
            names = {"-V", "--renew-anon-volumes"},
            description = "Replace the containers, and keep their anonymous volumes as old data")
    private boolean renewsVolumes;

    @Option(names = "--no-start", description = "Start nothing, as skep compose create")
    private boolean noStart;

    @Option(names = "--quiet-build", description = "Print the output of a build only if it fails")
    private boolean quietBuild;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        if (waitSeconds < 0) {
            throw new IOException("invalid --wait-timeout " + waitSeconds + ": expected 0 or more seconds");
        }
        CreationOptions.reject(safe && noStart, "--safe and --no-start");
        attach.check(detach || wait || safe);
        CreationOptions.reject(safe && renewsVolumes, "--safe and --renew-anon-volumes");
        boolean attached = !detach && !wait && !safe && !noStart && !session.dryRun();
        if (attached) {
            session.daemon().surviveInterrupts();
        }
        session.usesDependencies(!noDependencies);
        ProjectDeployment deployment = options.deployment(session, renewsVolumes, recreatesDependencies);
        deployment.dependencies(!noDependencies);
        deployment.quietBuild(quietBuild);
        deployment.timeouts(waitSeconds == 0 ? null : Duration.ofSeconds(waitSeconds), stopSeconds);
        StackModel stack = session.report(true, deployment::model);
        attach.checkServices(stack);
        StackPlan plan = session.report(true, diagnostics -> deployment.plan(stack, diagnostics));
        if (!attached) {
            session.differences().ofCreation(stack, plan);
        }
        if (renewsVolumes) {
            plan = renewVolumes(session, deployment, stack, plan);
        }
        if (attached) {
            return new AttachedUp(session, attach, stack, options.services(), stopSeconds)
                    .run(deployment.starter(plan), deployment.exited(plan));
        } else if (noStart) {
            deployment.create(plan);
        } else if (safe) {
            deployment.upSafely(plan);
        } else {
            deployment.up(plan, wait);
            if (wait && !session.dryRun()) {
                session.differences()
                        .ofWait(new ComposeAdjustments(DeployedService.list(session.api(), plan.name()))
                                .completed(plan));
            }
        }
        return 0;
    }

    /** Deploys first, so that nothing stops before the images are there. Returns what is left of the plan. */
    private static StackPlan renewVolumes(
            ComposeSession session, ProjectDeployment deployment, StackModel stack, StackPlan plan)
            throws IOException, InterruptedException {
        deployment.create(plan);
        SelectedServices renewed = SelectedServices.of(
                session, deployment.forced(stack).map(ServiceSelection::key).toList());
        new ProjectLifecycle(session, null).takeDown(renewed.created());
        new ProjectVolumeRemoval(session, renewed).renewAnonymous();
        deployment.build(StackBuilds.When.NEVER);
        deployment.recreate(ProjectDeployment.Recreate.NONE);
        return session.dryRun() ? plan : deployment.plan();
    }
}
