package io.skep.cli.proxy;

import io.skep.apitypes.proxy.CertificateRetry;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep proxy retry}: ends the backoff of a failed order. */
@Command(
        name = "retry",
        description = "Retry a failed certificate order now.",
        footer = "skep proxy retry photos.example.org",
        mixinStandardHelpOptions = true)
final class ProxyRetryCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", description = "DNS name of a route")
    private String name = "";

    ProxyRetryCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        daemon.api().call(HttpsProxyRoutes.RETRY.at().withBody(new CertificateRetry(name)));
        terminal.out().println("Retrying. Check the result with \"skep proxy status\".");
        return CommandLine.ExitCode.OK;
    }
}
