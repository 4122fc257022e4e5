package io.skep.cli.secret;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.rotation.RotationRoutes;
import io.skep.apitypes.rotation.RotationStatus;
import io.skep.apitypes.rotation.VersionList;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.dashboard.UserErrorText;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep secret versions} and {@code skep config versions}. */
@Command(name = "versions", mixinStandardHelpOptions = true)
final class VersionsCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    private final String kind;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", description = "Name, as the docker CLI lists it")
    private String name = "";

    VersionsCommand(CommandContext terminal, String kind) {
        this.terminal = terminal;
        this.kind = kind;
    }

    @Override
    public Integer call() throws IOException {
        var call = RotationRoutes.versions(kind).at(SecretCommand.validName(kind, name));
        if (format.isJson()) {
            terminal.printJson(daemon.api().json(call));
            return CommandLine.ExitCode.OK;
        }
        VersionList response = daemon.api().call(call);

        List<List<String>> rows = new ArrayList<>(List.of(List.of("VERSION", "ID", "CREATED", "STATUS", "SERVICES")));
        for (VersionList.Version version : response.versions()) {
            List<String> services = version.services().stream()
                    .map(service -> JsonFields.printable(service.name()))
                    .toList();
            rows.add(List.of(
                    JsonFields.printable(version.version()),
                    JsonFields.printable(version.id()),
                    version.createdAt().truncatedTo(ChronoUnit.SECONDS).toString(),
                    version.current() ? "current" : "old",
                    services.isEmpty() ? "-" : String.join(",", services)));
        }
        TextTable.lines(rows).forEach(terminal.out()::println);
        RotationStatus rotation = response.rotation();
        if (rotation != null) {
            terminal.out()
                    .println("Rotation to version " + rotation.version() + ": "
                            + JsonEnums.name(rotation.state())
                            + (!rotation.error().isEmpty()
                                    ? " (" + JsonFields.printable(UserErrorText.clean(rotation.error())) + ")"
                                    : ""));
        }
        return CommandLine.ExitCode.OK;
    }
}
