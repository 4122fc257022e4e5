package io.skep.cli.proxy;

import io.skep.apitypes.proxy.AcmeStatus;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep proxy acme status}: shows the ACME settings. */
@Command(
        name = "status",
        description = "Show the ACME settings.",
        footer = "skep proxy acme status",
        mixinStandardHelpOptions = true)
final class AcmeStatusCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    AcmeStatusCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView json = daemon.api().json(HttpsProxyRoutes.ACME.at());
        AcmeStatus settings = HttpsProxyRoutes.ACME.response().read(json);
        if (format.isJson()) {
            terminal.printJson(json);
        } else if (settings.enabled()) {
            TextTable.lines(rows(settings)).forEach(terminal.out()::println);
        } else {
            terminal.out().println("ACME is off. Enable it with \"skep proxy acme set\".");
        }
        return CommandLine.ExitCode.OK;
    }

    private static List<List<String>> rows(AcmeStatus settings) {
        String directory = settings.directory();
        return Stream.of(
                        List.of("Directory:", directory.isEmpty() ? "Let's Encrypt" : directory),
                        List.of("Email:", settings.email()),
                        List.of("DNS provider:", settings.dnsProvider()),
                        List.of("DNS secret:", settings.dnsSecret()),
                        List.of("DNS server:", settings.dnsServer()),
                        List.of("DNS command:", settings.dnsCommand()),
                        List.of("DNS resolver:", settings.dnsResolver()),
                        List.of("Wildcards:", String.join(", ", settings.wildcards())))
                .filter(row -> !row.getLast().isEmpty())
                .toList();
    }
}
