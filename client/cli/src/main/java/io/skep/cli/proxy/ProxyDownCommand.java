package io.skep.cli.proxy;

import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep proxy down}: stops the proxy. */
@Command(
        name = "down",
        description = {"Stop the proxy on all nodes. Its settings and certificates are kept.", DaemonClient.AWAITS_NODES
        },
        footer = "skep proxy down",
        mixinStandardHelpOptions = true)
final class ProxyDownCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    ProxyDownCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        daemon.api().call(HttpsProxyRoutes.DISABLE.at());
        daemon.awaitApplied("proxy");
        terminal.out().println("The proxy is off.");
        return CommandLine.ExitCode.OK;
    }
}
