package io.skep.cli;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackWaiter;
import io.skep.compose.spec.StackModel;
import io.skep.dashboard.UserErrorText;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep stack deploy}: validates, builds and applies Compose files, and waits for the tasks. */
@Command(
        name = "deploy",
        description = {
            "Create or update a stack from Compose files, and wait until it runs.",
            "Validates everything first, and updates only the objects that changed."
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
            description = "Exit once the changes are submitted")
    private boolean detach;

    @Option(
            names = {"-q", "--quiet"},
            description = "Print no progress while waiting")
    private boolean quiet;

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Longest time to wait for the tasks (default: 15m)")
    private Duration timeout = Duration.ofMinutes(15);

    StackDeployCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        try (StackApi api = cluster.connect()) {
            StackPlan plan = StackFindings.report(terminal.err(), diagnostics -> {
                StackModel stack = files.convert(files.load(terminal.environment(), diagnostics), diagnostics);
                return noBuild
                        ? cluster.planner(api, stack, terminal, diagnostics).plan(Map.of())
                        : cluster.buildAndPlan(api, stack, terminal, diagnostics);
            });
            new StackDeployer(api, this::print).apply(plan);
            if (!detach) {
                requireNone(
                        plan,
                        new StackWaiter(api, terminal.clock(), quiet ? _ -> {} : this::print).await(plan, timeout));
            }
            boolean changed =
                    plan.changes().stream().anyMatch(change -> change.action() != StackChange.Action.UNCHANGED);
            print("Stack " + plan.name()
                    + (!changed ? " is up to date." : detach ? " is submitted." : " is deployed."));
            return 0;
        }
    }

    private void print(String line) {
        terminal.out().println(printable(UserErrorText.clean(line)));
    }

    private void requireNone(StackPlan plan, List<StackWaiter.Failure> failures) throws IOException {
        PrintWriter err = terminal.err();
        for (StackWaiter.Failure failure : failures) {
            err.println();
            err.println("Service " + failure.service() + " did not come up: "
                    + printable(UserErrorText.clean(failure.status())));
            if (failure.why().value() instanceof Map<?, ?> why) {
                WhyCommand.print(why, err);
            }
            if (!failure.log().isEmpty()) {
                err.println();
                err.println("Last log lines of task " + failure.task() + ":");
                failure.log().forEach(line -> err.println("  " + line));
            }
        }
        if (!failures.isEmpty()) {
            err.println();
            throw new IOException("failed to deploy stack " + plan.name() + ": "
                    + failures.stream().map(StackWaiter.Failure::service).collect(Collectors.joining(", "))
                    + " did not come up; fix the cause and deploy again");
        }
    }
}
