package io.skep.cli.app;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.label.SkepLabel;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.ToIntFunction;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep app probe}. */
@Command(
        name = "probe",
        description = {
            "Have an HTTP port of an app's service checked, without restarting it.",
            "For a project, the port need not be published, and the stored value replaces the label io.skep.probe from then on."
                    + " For a stack, this sets that label."
        },
        footer = {"skep app probe photos web 2283/", "skep app probe photos web --reset"},
        mixinStandardHelpOptions = true)
final class AppProbeCommand implements Callable<Integer> {
    private final CommandContext terminal;
    private final ToIntFunction<List<String>> skep;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Parameters(index = "0", paramLabel = "APP", description = NamedApp.HELP)
    private String name = "";

    @Parameters(index = "1", paramLabel = "SERVICE", description = "Its service")
    private String service = "";

    @Parameters(
            index = "2",
            arity = "0..1",
            paramLabel = "VALUE",
            description = "PORT, PORT/PATH, /PATH, rare or off, as for the label")
    private String value = "";

    @Option(names = "--reset", description = "Forget the stored value, and use the label again")
    private boolean reset;

    AppProbeCommand(CommandContext terminal, ToIntFunction<List<String>> skep) {
        this.terminal = terminal;
        this.skep = skep;
    }

    @Override
    public Integer call() throws IOException {
        if (reset != value.isBlank()) {
            throw new ParameterException(spec.commandLine(), "expected either a VALUE or --reset");
        }
        return switch (NamedApp.find(daemon.api(), name)) {
            case NamedApp.OfServices app -> {
                String label = SkepLabel.PROBE.key();
                yield app.update(
                        service,
                        List.of("--detach", reset ? "--label-rm=" + label : "--label-add=" + label + "=" + value),
                        daemon,
                        skep);
            }
            case NamedApp.OfProject(ProjectSummary project) -> {
                daemon.api()
                        .call(AppRoutes.SET_PROBE
                                .at(project.nodeId(), project.name(), service)
                                .withQuery(new ProjectSummary.ProbeSetting(value)));
                terminal.out().println("Stored. In a few seconds, \"skep app ls\" shows the result.");
                yield CommandLine.ExitCode.OK;
            }
        };
    }
}
