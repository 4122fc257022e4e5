package io.skep.cli.stack;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.WideningOption;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.ExistingStacks;
import io.skep.compose.deploy.SafeUpdateFailedException;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep stack deploy}: validates, builds and applies Compose files, and waits for the tasks. */
@Command(
        name = "deploy",
        description = {
            "Create or update a stack from Compose files, and wait until it runs.",
            "Validates first, updates only the objects that changed, and copies and rolls back by the stack's policy."
        },
        footer = {
            "skep stack deploy",
            "skep stack deploy --service web",
            "skep stack deploy shop -c compose.yaml -c production.yaml --prune"
        },
        mixinStandardHelpOptions = true)
final class StackDeployCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private StackFileOptions files = new StackFileOptions();

    @Mixin
    private StackClusterOptions cluster = new StackClusterOptions();

    @Option(names = "--no-build", description = "Build nothing: use a service's image, or keep the deployed one")
    private boolean noBuild;

    @Option(
            names = {"-d", "--detach"},
            description = "Exit once the changes are submitted; in an update, that is after its migration jobs")
    private boolean detach;

    @Option(names = "--no-rollback", description = "Leave a failed update as it is, to inspect it")
    private boolean noRollback;

    @Option(
            names = "--safe",
            description = "Stop the stack, copy its volumes, and restore the data too if the update fails")
    private boolean safe;

    @Mixin
    private StackWaitOptions wait = new StackWaitOptions();

    @Mixin
    private WideningOption yes = new WideningOption();

    StackDeployCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (safe && noRollback) {
            throw new IOException(
                    "--safe and --no-rollback exclude each other; a safe update keeps what a failed version wrote as old data");
        }
        cluster.daemon(terminal).setConfirmed(yes.isConfirmed());
        try (StackApi api = cluster.connect(terminal)) {
            StackPlan plan = StackFindings.report(terminal.err(), diagnostics -> {
                ComposeProject project = files.load(
                        terminal.environment(), new ExistingStacks(api::connect), cluster.services(), diagnostics);
                StackModel stack = files.convert(api, project, cluster.services(), diagnostics);
                return noBuild
                        ? cluster.planner(api, stack, terminal, diagnostics).plan(Map.of())
                        : cluster.buildAndPlan(api, stack, terminal, diagnostics);
            });
            StackOutput output = new StackOutput(terminal);
            StackDeployer.Waiting waiting = new StackDeployer.Waiting(
                    detach, !noRollback, wait.timeout(), terminal.clock(), wait.progress(output));
            try {
                new StackDeployer(api, output::print)
                        .deploy(
                                plan,
                                new StackDeployer.Submission(safe ? StackDeployer.Kind.SAFE : StackDeployer.Kind.PLAIN),
                                waiting);
            } catch (SafeUpdateFailedException e) {
                throw output.explain(e);
            } catch (DeployFailedException e) {
                throw output.explain(e);
            }
            if (!detach) {
                StackCertificates.awaitOrWarn(api, plan.name(), terminal.err());
            }
            boolean changed =
                    plan.changes().stream().anyMatch(change -> change.action() != StackChange.Action.UNCHANGED);
            output.print(cluster.subject(plan.name())
                    + (!changed ? " is up to date." : detach ? " is submitted." : " is deployed."));
            return 0;
        }
    }
}
