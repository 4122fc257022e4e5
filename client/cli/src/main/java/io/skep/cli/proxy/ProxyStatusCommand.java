package io.skep.cli.proxy;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.JsonView;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep proxy status}: shows the routes, their certificates and all problems. */
@Command(
        name = "status",
        description = "Show the proxy's routes, their certificates, and what needs attention.",
        footer = "skep proxy status",
        mixinStandardHelpOptions = true)
final class ProxyStatusCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    ProxyStatusCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView status = daemon.api().get(ProxyCommand.PATH);
        if (format.isJson()) {
            terminal.printJson(status);
        } else {
            print(terminal.out(), status);
        }
        return CommandLine.ExitCode.OK;
    }

    static void print(PrintWriter out, JsonView status) {
        if (!status.flag("Enabled")) {
            out.println("The proxy is off. Start it with \"skep proxy up\".");
            return;
        }
        out.println(
                "Ports:       " + status.number("HTTPPort") + " (HTTP), " + status.number("HTTPSPort") + " (HTTPS)");
        if (status.number("OutsidePort") != 0) {
            out.println("Outside:     port " + status.number("OutsidePort"));
        }
        JsonView tunnel = status.at("Tunnel");
        if (tunnel.has("Port")) {
            out.println("Tunnel:      port " + tunnel.number("Port") + " from "
                    + String.join(", ", tunnel.strings("Sources")) + ", client address in "
                    + tunnel.text("ClientAddress"));
        }
        out.println("Nodes:       " + String.join(", ", status.strings("Nodes")));
        out.println("LAN domain:  " + (status.text("LANDomain").isEmpty() ? "none" : status.text("LANDomain")));
        if (status.flag("RequestLog")) {
            out.println("Request log: on (skep logs --proxy)");
        }
        if (!status.strings("LANSubnets").isEmpty()) {
            out.println("LAN subnets: " + String.join(", ", status.strings("LANSubnets")));
        }
        if (!status.strings("SourceSubnets").isEmpty()) {
            out.println("Source:      " + String.join(", ", status.strings("SourceSubnets"))
                    + " (for applications' trusted proxies)");
        }
        out.println();
        printRoutes(out, status.list("Routes"));
        status.list("Findings").forEach(finding -> printFinding(out, finding));
    }

    private static void printRoutes(PrintWriter out, List<JsonView> routes) {
        if (routes.isEmpty()) {
            out.println("No routes. Give a service the labels io.skep.proxy.host and io.skep.proxy.port.");
            return;
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("URL", "SERVICE", "TASKS", "ACCESS", "CERTIFICATE"));
        for (JsonView route : routes) {
            rows.add(List.of(
                    route.text("URL"),
                    backend(route),
                    route.text("Service").isEmpty() ? "-" : Long.toString(route.number("RunningTasks")),
                    route.text("Access"),
                    route.text("Certificate")));
        }
        TextTable.lines(rows).forEach(out::println);
    }

    private static String backend(JsonView route) {
        if (route.flag("Dashboard")) {
            return "(dashboard)";
        } else if (route.text("Redirect").startsWith("http")) {
            return "(redirect to " + route.text("Redirect") + ")";
        }
        List<String> options = route.strings("Options");
        return (route.text("Service").isEmpty()
                        ? route.text("Target")
                        : route.text("Service") + ":" + route.number("Port"))
                + (options.isEmpty() ? "" : " (" + String.join(", ", options) + ")");
    }

    private static void printFinding(PrintWriter out, JsonView finding) {
        String name = finding.text("Name");
        out.println();
        out.println((name.isEmpty() ? "" : finding.text("ObjectType") + " " + name + ": ") + finding.text("Message"));
        for (JsonView hint : finding.list("Hints")) {
            out.println("  " + hint.text("Text"));
            hint.text("Command").lines().forEach(line -> out.println("    " + line));
        }
    }
}
