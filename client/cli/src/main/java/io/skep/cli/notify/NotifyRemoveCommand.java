package io.skep.cli.notify;

import io.skep.apitypes.notification.NotificationRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep notify rm}: removes channels. */
@Command(
        name = "rm",
        description = "Remove notification channels, with their credentials and undelivered messages.",
        footer = "skep notify rm phone",
        mixinStandardHelpOptions = true)
final class NotifyRemoveCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(arity = "1..*", paramLabel = "NAME", description = "Channels to remove")
    private List<String> names = new ArrayList<>();

    NotifyRemoveCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        ApiClient api = daemon.api();
        for (String name : names) {
            api.call(NotificationRoutes.REMOVE.at(name));
            terminal.out().println(name);
        }
        return CommandLine.ExitCode.OK;
    }
}
