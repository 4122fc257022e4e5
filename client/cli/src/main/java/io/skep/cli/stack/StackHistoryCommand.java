package io.skep.cli.stack;

import io.skep.apitypes.stack.DeploymentHistory;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.ResponseText;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackRollback;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep stack history}: lists the deployments of a stack, and the copies of its data. */
@Command(
        name = "history",
        description = {
            "List a stack's deployments and the kept copies of its data, with the commands that return to them.",
            "Times are in UTC. To delete a copy, pass its name to skep volume rm."
        },
        footer = "skep stack history shop",
        mixinStandardHelpOptions = true)
final class StackHistoryCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private StackTarget target = new StackTarget();

    @Mixin
    private FormatOption format = new FormatOption();

    StackHistoryCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        String stack = target.name(terminal);
        JsonView history;
        try (StackApi api = target.connect()) {
            history = StackRollback.history(api, stack, false);
        }
        if (format.isJson()) {
            terminal.printJson(history.fields());
        } else {
            DeploymentHistory typed = DeploymentRoutes.HISTORY.response().read(history);
            new StackHistoryText(stack, typed).lines().forEach(terminal.out()::println);
            ResponseText.printWarnings(terminal, typed.warnings());
        }
        return 0;
    }
}
