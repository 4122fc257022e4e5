package io.skep.cli.secret;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.JsonView;
import java.io.IOException;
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
        JsonView response = daemon.api().get(SecretCommand.path(kind, name) + "/versions");
        if (format.isJson()) {
            terminal.printJson(response);
            return CommandLine.ExitCode.OK;
        }

        List<List<String>> rows = new ArrayList<>(List.of(List.of("VERSION", "ID", "CREATED", "STATUS", "SERVICES")));
        for (JsonView version : response.list("Versions")) {
            List<String> services = version.list("Services").stream()
                    .map(service -> JsonFields.text(service, "Name"))
                    .toList();
            rows.add(List.of(
                    JsonFields.text(version, "Version"),
                    JsonFields.text(version, "ID"),
                    JsonFields.text(version, "CreatedAt").replaceAll("\\..*Z$", "Z"),
                    version.flag("Current") ? "current" : "old",
                    services.isEmpty() ? "-" : String.join(",", services)));
        }
        TextTable.lines(rows).forEach(terminal.out()::println);
        JsonView rotation = response.at("Rotation");
        if (rotation.has()) {
            terminal.out()
                    .println("Rotation to version " + JsonFields.text(rotation, "Version") + ": "
                            + JsonFields.text(rotation, "State")
                            + (rotation.has("Error") ? " (" + JsonFields.message(rotation, "Error") + ")" : ""));
        }
        return CommandLine.ExitCode.OK;
    }
}
