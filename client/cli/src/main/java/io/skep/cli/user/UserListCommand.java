package io.skep.cli.user;

import io.skep.apitypes.access.RoleGrant;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.user.CredentialSummary;
import io.skep.apitypes.user.UserRoutes;
import io.skep.apitypes.user.UserSummary;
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
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep user ls}: lists the users and their credentials. */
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
            rows.add(List.of("ID", "USER", "TYPE", "ROLE", "LIMITED TO", "NAME", "LAST USED"));
            for (CredentialSummary each : UserRoutes.LIST.response().read(json)) {
                rows.add(List.of(
                        each.id(),
                        each.user(),
                        JsonEnums.name(each.type()),
                        String.join(",", each.roles()),
                        String.join(",", each.scope()),
                        each.name(),
                        age(each.lastUsedAt())));
            }
            List<UserSummary> users = UserDirectory.read(daemon).all();
            users.forEach(user -> rows.addAll(rolesWithoutCredential(user)));
            rows.subList(1, rows.size()).sort(Comparator.comparing(row -> row.get(1)));
            TextTable.lines(rows).forEach(terminal.out()::println);
            users.forEach(user -> UserDirectory.warnIfMixed(terminal, user));
        }
        return CommandLine.ExitCode.OK;
    }

    /** Returns rows for the rules that no listed file has, or for the role that the next credential inherits. */
    private static List<List<String>> rolesWithoutCredential(UserSummary user) {
        boolean hasRules = !user.rules().isEmpty();
        boolean isShown = user.credentials().stream()
                .map(CredentialSummary::type)
                .anyMatch(type ->
                        hasRules ? type == CredentialSummary.Type.CERTIFICATE : type != CredentialSummary.Type.TOKEN);
        if (isShown) {
            return List.of();
        }
        List<RoleGrant> roles = hasRules ? user.rules() : user.roles();
        return roles.stream()
                .map(role -> List.of(
                        "-",
                        user.name(),
                        hasRules ? "rule" : "-",
                        role.role(),
                        String.join(",", RoleChoice.scope(role)),
                        "-",
                        "-"))
                .toList();
    }

    private String age(@Nullable Instant time) {
        return time == null
                ? "-"
                : HumanDuration.format(Duration.between(time, terminal.clock().instant())
                                        .abs())
                                .toLowerCase(Locale.ROOT)
                        + " ago";
    }
}
