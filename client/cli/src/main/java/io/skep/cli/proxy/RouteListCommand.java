package io.skep.cli.proxy;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.JsonView;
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
        JsonView routes = daemon.api().get(ProxyCommand.PATH).at("ExternalRoutes");
        if (format.isJson()) {
            terminal.printJson(routes.list().stream().map(JsonView::fields).toList());
        } else {
            List<List<String>> rows = new ArrayList<>();
            rows.add(List.of("NAME", "URL", "SETTINGS"));
            routes.list().forEach(route -> rows.add(List.of(route.text("Name"), route.text("URL"), settings(route))));
            TextTable.lines(rows).forEach(terminal.out()::println);
        }
        return CommandLine.ExitCode.OK;
    }

    private static String settings(JsonView route) {
        return route.texts("Settings").entrySet().stream()
                .map(each -> each.getKey() + "="
                        + (each.getValue().contains("-----BEGIN") ? "(certificate)" : each.getValue()))
                .sorted()
                .collect(Collectors.joining(" "));
    }
}
