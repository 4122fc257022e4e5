package io.skep.cli.app;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ApiCommand;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import java.io.IOException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep app probe}. */
@Command(
        name = "probe",
        description = {
            "Have a published HTTP port of a project's service checked, without recreating it.",
            "From then on, the stored value replaces the service's label io.skep.probe."
        },
        footer = {"skep app probe photos web 2283/", "skep app probe photos web --reset"},
        mixinStandardHelpOptions = true)
final class AppProbeCommand extends ApiCommand {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Parameters(index = "0", paramLabel = "PROJECT", description = "A project, or NODE/PROJECT")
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

    AppProbeCommand(CommandContext terminal) {
        super(terminal);
    }

    @Override
    protected void run(ApiClient api) throws IOException {
        if (reset != value.isBlank()) {
            throw new ParameterException(spec.commandLine(), "expected either a VALUE or --reset");
        }
        ProjectSummary project = NamedApp.project(api, name)
                .orElseThrow(() -> new IOException("no such project: " + name
                        + "; see: skep app ls. A stack gets its probes from the label " + SkepLabel.PROBE.key()));
        api.call(AppRoutes.SET_PROBE
                .at(project.nodeId(), project.name(), service)
                .withQuery(new ProjectSummary.ProbeSetting(value)));
        print("Stored. In a few seconds, \"skep app ls\" shows the result.");
    }
}
