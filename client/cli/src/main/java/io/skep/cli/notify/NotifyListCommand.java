package io.skep.cli.notify;

import io.skep.apitypes.notification.ChannelSummary;
import io.skep.apitypes.notification.NotificationRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.text.HumanDuration;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep notify ls}: lists the channels. */
@Command(
        name = "ls",
        description = "List the notification channels.",
        footer = "skep notify ls",
        mixinStandardHelpOptions = true)
final class NotifyListCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    NotifyListCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {

        if (format.isJson()) {
            terminal.printJson(daemon.api().json(NotificationRoutes.LIST.at()));
            return CommandLine.ExitCode.OK;
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("NAME", "TYPE", "SERVER", "LAST MESSAGE", "PENDING", "ERROR"));
        for (ChannelSummary channel : daemon.api().call(NotificationRoutes.LIST.at())) {
            rows.add(List.of(
                    channel.name(),
                    channel.type(),
                    channel.target(),
                    age(channel.lastSent()),
                    Long.toString(channel.pending()),
                    channel.error()));
        }
        TextTable.lines(rows).forEach(terminal.out()::println);
        return CommandLine.ExitCode.OK;
    }

    private String age(String time) {
        return time.isEmpty()
                ? "-"
                : HumanDuration.format(Duration.between(
                                Instant.parse(time), terminal.clock().instant())) + " ago";
    }
}
