package io.skep.cli.proxy;

import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep proxy acme unset}: disables ACME. */
@Command(
        name = "unset",
        description = "Stop ordering and renewing certificates through ACME.",
        footer = "skep proxy acme unset",
        mixinStandardHelpOptions = true)
final class AcmeUnsetCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    AcmeUnsetCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        daemon.api().call(HttpsProxyRoutes.UNSET_ACME.at());
        daemon.awaitApplied("proxy");
        terminal.out().println("ACME is off. Its certificates are still served, but not renewed.");
        return CommandLine.ExitCode.OK;
    }
}
