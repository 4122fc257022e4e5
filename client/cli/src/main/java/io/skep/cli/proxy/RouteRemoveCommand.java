package io.skep.cli.proxy;

import io.skep.apitypes.proxy.DeviceRoute;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.WideningOption;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep proxy route rm}: removes routes to devices. */
@Command(
        name = "rm",
        description = {"Remove routes to devices.", DaemonClient.AWAITS_NODES},
        footer = "skep proxy route rm nas.home",
        mixinStandardHelpOptions = true)
final class RouteRemoveCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(arity = "1..*", paramLabel = "NAME", description = "Name of a route")
    private List<String> names = new ArrayList<>();

    @Mixin
    private WideningOption unusedYes = new WideningOption();

    RouteRemoveCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        for (String name : names) {
            daemon.api().call(HttpsProxyRoutes.REMOVE_ROUTE.at().withQuery(new DeviceRoute.Query(name)));
            terminal.out().println(name);
        }
        daemon.awaitApplied("proxy");
        return CommandLine.ExitCode.OK;
    }
}
