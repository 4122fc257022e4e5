package io.skep.cli.proxy;

import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.proxy.DeviceRoute;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep proxy route ls}: lists the routes to devices. */
@Command(
        name = "ls",
        description = "List the routes to devices.",
        footer = "skep proxy route ls",
        mixinStandardHelpOptions = true)
final class RouteListCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    RouteListCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        List<DeviceRoute> routes =
                daemon.api().call(HttpsProxyRoutes.STATUS.at()).externalRoutes();
        if (format.isJson()) {
            terminal.printJson(JsonEncoder.tree(routes));
        } else {
            List<List<String>> rows = new ArrayList<>();
            rows.add(List.of("NAME", "URL", "SETTINGS"));
            routes.forEach(route -> rows.add(List.of(route.name(), route.url(), settings(route))));
            TextTable.lines(rows).forEach(terminal.out()::println);
        }
        return CommandLine.ExitCode.OK;
    }

    private static String settings(DeviceRoute route) {
        return route.settings().entrySet().stream()
                .map(each -> each.getKey() + "="
                        + (each.getValue().contains("-----BEGIN") ? "(certificate)" : each.getValue()))
                .sorted()
                .collect(Collectors.joining(" "));
    }
}
