package io.skep.cli.dashboard;

import io.skep.apitypes.dashboard.DashboardRoutes;
import io.skep.apitypes.dashboard.DashboardStatus;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.json.JsonView;
import io.skep.common.text.HumanDuration;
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
        description = {"List the dashboard's invitations and logins.", "\"skep user ls\" also lists files and tokens."},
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
        JsonView json = daemon.api().json(DashboardRoutes.STATUS.at());
        DashboardStatus status = DashboardRoutes.STATUS.response().read(json);
        if (format.isJson()) {
            terminal.printJson(json);
        } else {
            List<List<String>> rows = new ArrayList<>();
            rows.add(List.of("ID", "USER", "ROLE", "STACKS", "ALLOWED", "LAST LOGIN", "STATE"));
            status.logins().forEach(login -> rows.add(row(login)));
            TextTable.lines(rows).forEach(terminal.out()::println);
        }
        return CommandLine.ExitCode.OK;
    }

    private List<String> row(DashboardStatus.Login login) {
        List<String> stacks = login.stacks();
        return List.of(
                login.id(),
                login.user(),
                login.role(),
                stacks.isEmpty() ? "all" : String.join(",", stacks),
                String.join(",", login.allowed()),
                login.lastLoginAt() != null ? distance(login.lastLoginAt()) + " ago" : "never",
                state(login));
    }

    private String state(DashboardStatus.Login login) {
        if (login.invitationExpiresAt() != null) {
            return "invited, expires in " + distance(login.invitationExpiresAt());
        }
        List<DashboardStatus.Session> sessions = login.sessions();
        return sessions.isEmpty()
                ? "logged out"
                : "logged in, expires in " + distance(sessions.getLast().expiresAt());
    }

    private String distance(Instant time) {
        return HumanDuration.format(
                        Duration.between(terminal.clock().instant(), time).abs())
                .toLowerCase(Locale.ROOT);
    }
}
