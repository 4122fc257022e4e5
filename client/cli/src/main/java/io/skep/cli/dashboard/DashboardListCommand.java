package io.skep.cli.dashboard;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.HumanDuration;
import io.skep.common.JsonView;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep dashboard ls}: lists the logins. */
@Command(
        name = "ls",
        description = "List the dashboard's invitations and logins.",
        footer = "skep dashboard ls",
        mixinStandardHelpOptions = true)
final class DashboardListCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    DashboardListCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView status = daemon.api().get(DashboardCommand.PATH);
        if (format.isJson()) {
            terminal.printJson(status);
        } else {
            List<List<String>> rows = new ArrayList<>();
            rows.add(List.of("ID", "USER", "ROLE", "STACKS", "ALLOWED", "LAST LOGIN", "STATE"));
            status.list("Logins").forEach(login -> rows.add(row(login)));
            TextTable.lines(rows).forEach(terminal.out()::println);
        }
        return CommandLine.ExitCode.OK;
    }

    private List<String> row(JsonView login) {
        List<String> stacks = login.strings("Stacks");
        return List.of(
                login.text("ID"),
                login.text("User"),
                login.text("Role"),
                stacks.isEmpty() ? "all" : String.join(",", stacks),
                String.join(",", login.strings("Allowed")),
                login.has("LastLoginAt") ? distance(login.text("LastLoginAt")) + " ago" : "never",
                state(login));
    }

    private String state(JsonView login) {
        if (login.has("InvitationExpiresAt")) {
            return "invited, expires in " + distance(login.text("InvitationExpiresAt"));
        }
        List<JsonView> sessions = login.list("Sessions");
        return sessions.isEmpty()
                ? "logged out"
                : "logged in, expires in " + distance(sessions.getLast().text("ExpiresAt"));
    }

    private String distance(String time) {
        return HumanDuration.format(Duration.between(terminal.clock().instant(), Instant.parse(time))
                        .abs())
                .toLowerCase(Locale.ROOT);
    }
}
