package io.skep.cli.app;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.proxy.NamePreview;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.WideningOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep app name}. */
@Command(
        name = "name",
        description = {
            "Add, change or remove an HTTPS name of a project's service, without recreating it.",
            "From then on, the stored names replace the service's proxy labels.",
            DaemonClient.AWAITS_NODES
        },
        footer = {"skep app name photos web photos.home --port 2283 --login all", "skep app name photos web --reset"},
        mixinStandardHelpOptions = true)
final class AppNameCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private WideningOption unusedYes = new WideningOption();

    @Parameters(index = "0", paramLabel = "PROJECT", description = "A project, or NODE/PROJECT")
    private String name = "";

    @Parameters(index = "1", paramLabel = "SERVICE", description = "Its service")
    private String service = "";

    @Parameters(index = "2", arity = "0..1", paramLabel = "NAME", description = "DNS name, with an optional path")
    private String address = "";

    @Option(
            names = "--port",
            paramLabel = "PORT",
            description = "The container's HTTP port (default: its only published one)")
    private String port = "";

    @Option(names = "--access", paramLabel = "CLIENTS", description = "lan or public (default: lan)")
    private String access = "";

    @Option(names = "--login", paramLabel = "USERS", description = "all, none, or users separated by commas")
    private String login = "";

    @Option(names = "--login-exempt", paramLabel = "CLIENTS", description = "lan: LAN clients need no login; or none")
    private String exempt = "";

    @Option(names = "--remove", description = "Remove this name")
    private boolean remove;

    @Option(names = "--reset", description = "Forget the stored names, and use the labels again")
    private boolean reset;

    AppNameCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        if (reset != address.isEmpty()) {
            throw new ParameterException(spec.commandLine(), "expected either a NAME or --reset");
        }
        ApiClient api = daemon.api();
        Optional<ProjectSummary> found = NamedApp.project(api, name);
        int slash = name.lastIndexOf('/');
        if (found.isEmpty() && !(reset && slash > 0)) {
            throw new IOException("no such project: " + name
                    + "; see: skep app ls. A stack gets its names from the label " + SkepLabel.PROXY_HOST.key());
        }
        String node = found.map(ProjectSummary::nodeId).orElseGet(() -> name.substring(0, slash));
        String project = name.substring(slash + 1);
        if (reset) {
            api.call(AppRoutes.RESET_NAMES.at(node, project, service));
        } else {
            String host = address.split("/", 2)[0];
            NamePreview result = api.call(AppRoutes.CHANGE_NAME
                    .at(node, project, service)
                    .withQuery(new NamePreview.Query(
                            host, address.substring(host.length()), remove, port, access, login, exempt)));
            ResponseText.printWarnings(terminal, result.warnings());
        }
        daemon.awaitApplied("proxy");
        NamedApp.project(api, name).ifPresent(after -> after.links().forEach(terminal.out()::println));
        return CommandLine.ExitCode.OK;
    }
}
