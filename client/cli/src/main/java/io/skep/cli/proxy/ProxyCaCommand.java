package io.skep.cli.proxy;

import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep proxy ca}: prints the private CA's root. */
@Command(
        name = "ca",
        description = "Print the root certificate for LAN names, to import into your devices.",
        footer = "skep proxy ca",
        mixinStandardHelpOptions = true)
final class ProxyCaCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    ProxyCaCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        daemon.api().call(HttpsProxyRoutes.CA.at()).certificate().lines().forEach(terminal.out()::println);
        return CommandLine.ExitCode.OK;
    }
}
