package io.skep.cli.user;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.user.CredentialSummary;
import io.skep.apitypes.user.UserRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.JsonView;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep user ls}: lists the credentials. */
@Command(
        name = "ls",
        description = "List the users with their certificates, passkeys, invitations and tokens.",
        footer = "skep user ls",
        mixinStandardHelpOptions = true)
final class UserListCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    UserListCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView json = daemon.api().json(UserRoutes.LIST.at());
        if (format.isJson()) {
            terminal.printJson(json.list().stream().map(JsonView::fields).toList());
        } else {
            List<List<String>> rows = new ArrayList<>();
            rows.add(List.of("ID", "USER", "TYPE", "ROLE", "LIMITED TO"));
            for (CredentialSummary each : UserRoutes.LIST.response().read(json)) {
                rows.add(List.of(
                        each.id(),
                        each.user(),
                        JsonEnums.name(each.type()),
                        String.join(",", each.roles()),
                        String.join(",", each.scope())));
            }
            TextTable.lines(rows).forEach(terminal.out()::println);
        }
        return CommandLine.ExitCode.OK;
    }
}
