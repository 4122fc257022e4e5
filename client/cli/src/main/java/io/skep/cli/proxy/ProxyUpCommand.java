package io.skep.cli.proxy;

import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.apitypes.proxy.ProxyChange;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.WideningOption;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep proxy up}: starts the proxy, or changes its settings. */
@Command(
        name = "up",
        description = {
            "Start the proxy on all Skep nodes, or change its settings. Omitted options keep their values.",
            DaemonClient.AWAITS_NODES
        },
        footer = "skep proxy up --lan-subnet 203.0.113.0/24",
        mixinStandardHelpOptions = true)
final class ProxyUpCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private OutsideOptions outside = new OutsideOptions();

    @Option(names = "--http-port", paramLabel = "PORT", description = "Port for HTTP (default: 80)")
    private @Nullable Integer httpPort;

    @Option(names = "--https-port", paramLabel = "PORT", description = "Port for HTTPS (default: 443)")
    private @Nullable Integer httpsPort;

    @Option(
            names = "--lan-domain",
            paramLabel = "DOMAIN",
            description = "Domain of the names for LAN clients only (default: the nodes' lan-domain)")
    private @Nullable String lanDomain;

    @Option(
            names = "--request-log",
            negatable = true,
            description = "Log each request, for skep logs --proxy and fail2ban (default: off)")
    private @Nullable Boolean requestLog;

    @Option(
            names = "--lan-subnet",
            paramLabel = "CIDR",
            description = "Public subnet whose clients count as LAN clients; repeatable, or \"\" for none")
    private List<String> lanSubnets = new ArrayList<>();

    @Option(
            names = "--accept",
            paramLabel = "SERVICE",
            description = "Accept the names that a service requested while the proxy was off; repeatable")
    private List<String> accept = new ArrayList<>();

    @Mixin
    private WideningOption unusedYes = new WideningOption();

    ProxyUpCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        ProxyChange change = change();
        daemon.api().call(HttpsProxyRoutes.ENABLE.at().withBody(change));
        daemon.awaitApplied("proxy");
        ProxyStatusCommand.print(terminal.out(), daemon.api().call(HttpsProxyRoutes.STATUS.at()));
        return CommandLine.ExitCode.OK;
    }

    private ProxyChange change() {
        return new ProxyChange(
                httpPort,
                httpsPort,
                lanDomain,
                lanSubnets.isEmpty()
                        ? null
                        : lanSubnets.stream()
                                .filter(subnet -> !subnet.isEmpty())
                                .toList(),
                accept,
                outside.outsidePort(),
                outside.tunnel(),
                requestLog,
                null);
    }
}
