package io.skep.cli.app;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.json.JsonEnums;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.text.HumanDuration;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep app ps}. */
@Command(
        name = "ps",
        description = "List the containers of a project, or the tasks of a stack.",
        footer = "skep app ps photos",
        mixinStandardHelpOptions = true)
final class AppContainersCommand implements Callable<Integer> {
    private final CommandContext terminal;
    private final ToIntFunction<List<String>> skep;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    @Parameters(paramLabel = "APP", description = NamedApp.HELP)
    private String name = "";

    AppContainersCommand(CommandContext terminal, ToIntFunction<List<String>> skep) {
        this.terminal = terminal;
        this.skep = skep;
    }

    @Override
    public Integer call() throws IOException {
        return switch (NamedApp.find(daemon.api(), name)) {
            case NamedApp.OfServices(AppSummary app) ->
                skep.applyAsInt(Stream.of(
                                List.of(app.stack() ? "stack" : "service", "ps"),
                                daemon.options(),
                                List.of(format.isJson() ? "--format=json" : "--format=text", "--", name))
                        .flatMap(List::stream)
                        .toList());
            case NamedApp.OfProject(ProjectSummary project) -> print(project.containers());
        };
    }

    private int print(List<ProjectSummary.Member> containers) {
        if (format.isJson()) {
            terminal.printJson(containers.stream().map(JsonEncoder::object).toList());
            return CommandLine.ExitCode.OK;
        }
        List<List<String>> rows =
                new ArrayList<>(List.of(List.of("NAME", "SERVICE", "IMAGE", "STATE", "SINCE", "PORTS")));
        for (ProjectSummary.Member container : containers) {
            rows.add(Stream.of(
                            container.name(),
                            container.service(),
                            container.image(),
                            JsonEnums.name(container.state()).replace('_', ' ')
                                    + (container.cause().isEmpty() ? "" : ": " + container.cause()),
                            HumanDuration.format(Duration.between(
                                            container.since(), terminal.clock().instant())) + " ago",
                            String.join(", ", container.ports()))
                    .map(JsonFields::printable)
                    .toList());
        }
        TextTable.lines(rows).forEach(terminal.out()::println);
        return CommandLine.ExitCode.OK;
    }
}
