package io.skep.cli.stack;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.compose.deploy.ExistingStacks;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.spec.CommandSite;
import io.skep.compose.spec.DeployedStack;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep stack config}: prints the merged files, and checks them without a cluster. */
@Command(
        name = "config",
        description = {
            "Print the merged Compose files with their variables replaced, and check their keys.",
            "Needs no cluster. Fails if a key prevents the deployment."
        },
        footer = "skep stack config -c compose.yaml",
        mixinStandardHelpOptions = true)
final class StackConfigCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private StackFileOptions files = new StackFileOptions();

    @Option(
            names = {"-q", "--quiet"},
            description = "Only check the files")
    private boolean quiet;

    StackConfigCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        return StackFindings.report(terminal.err(), diagnostics -> {
            ExistingStacks stacks = new ExistingStacks(() -> new DaemonClient(terminal, null, null).connect());
            ComposeProject project = files.load(terminal.environment(), stacks.ifReachable(), List.of(), diagnostics);
            if (!quiet) {
                terminal.out().print(format.isJson() ? JsonText.compact(project.document()) + "\n" : project.toYaml());
                terminal.out().flush();
            }
            var _ = files.convert(project, DeployedStack.NONE, CommandSite.ELSEWHERE, diagnostics);
            return 0;
        });
    }
}
