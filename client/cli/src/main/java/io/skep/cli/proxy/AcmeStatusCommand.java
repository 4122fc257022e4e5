package io.skep.cli.proxy;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.JsonView;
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
        JsonView settings = daemon.api().get(AcmeCommand.PATH);
        if (format.isJson()) {
            terminal.printJson(settings);
        } else if (settings.flag("Enabled")) {
            TextTable.lines(rows(settings)).forEach(terminal.out()::println);
        } else {
            terminal.out().println("ACME is off. Enable it with \"skep proxy acme set\".");
        }
        return CommandLine.ExitCode.OK;
    }

    private static List<List<String>> rows(JsonView settings) {
        String directory = settings.text("Directory");
        return Stream.of(
                        List.of("Directory:", directory.isEmpty() ? "Let's Encrypt" : directory),
                        List.of("Email:", settings.text("Email")),
                        List.of("DNS provider:", settings.text("DNSProvider")),
                        List.of("DNS secret:", settings.text("DNSSecret")),
                        List.of("DNS server:", settings.text("DNSServer")),
                        List.of("DNS command:", settings.text("DNSCommand")),
                        List.of("DNS resolver:", settings.text("DNSResolver")),
                        List.of("Wildcards:", String.join(", ", settings.strings("Wildcards"))))
                .filter(row -> !row.getLast().isEmpty())
                .toList();
    }
}
