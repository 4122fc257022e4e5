package io.skep.cli.app;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.apitypes.proxy.NamePreview;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.WideningOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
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

/** {@code skep app name}. */
@Command(
        name = "name",
        description = {
            "Add, change or remove an HTTPS name of an app's service.",
            "A project keeps its containers, and the stored names replace the service's proxy labels from then on."
                    + " For a stack, this changes those labels.",
            DaemonClient.AWAITS_NODES
        },
        footer = {"skep app name photos web photos.home --port 2283 --login all", "skep app name photos web --reset"},
        mixinStandardHelpOptions = true)
final class AppNameCommand implements Callable<Integer> {
    private final CommandContext terminal;
    private final ToIntFunction<List<String>> skep;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private WideningOption widening = new WideningOption();

    @Parameters(index = "0", paramLabel = "APP", description = NamedApp.HELP)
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

    @Option(names = "--reset", description = "Forget a project's stored names, and use the labels again")
    private boolean reset;

    AppNameCommand(CommandContext terminal, ToIntFunction<List<String>> skep) {
        this.skep = skep;
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        if (reset != address.isEmpty()) {
            throw new ParameterException(spec.commandLine(), "expected either a NAME or --reset");
        }
        ApiClient api = daemon.api();
        Optional<AppSummary> stack = NamedApp.stack(api, name);
        if (stack.isPresent()) {
            return changeLabels(new NamedApp.OfServices(stack.get()));
        }
        Optional<ProjectSummary> found = NamedApp.project(api, name);
        int slash = name.lastIndexOf('/');
        if (found.isEmpty() && !(reset && slash > 0)) {
            throw new IOException("no such app: " + name + "; see: skep app ls");
        }
        String node = found.map(ProjectSummary::nodeId).orElseGet(() -> name.substring(0, slash));
        String project = name.substring(slash + 1);
        if (reset) {
            api.call(AppRoutes.RESET_NAMES.at(node, project, service));
        } else {
            NamePreview result =
                    api.call(AppRoutes.CHANGE_NAME.at(node, project, service).withQuery(query()));
            ResponseText.printWarnings(terminal, result.warnings());
        }
        daemon.awaitApplied("proxy");
        NamedApp.project(api, name).ifPresent(after -> after.links().forEach(terminal.out()::println));
        return CommandLine.ExitCode.OK;
    }

    private NamePreview.Query query() {
        String host = address.split("/", 2)[0];
        return new NamePreview.Query(host, address.substring(host.length()), remove, port, access, login, exempt);
    }

    private int changeLabels(NamedApp.OfServices app) throws IOException {
        if (reset) {
            throw new IOException("a stack has no stored names apart from its labels; remove a name with --remove");
        }
        NamePreview change = daemon.api()
                .call(HttpsProxyRoutes.PREVIEW_NAME.at(app.service(service)).withQuery(query()));
        ResponseText.printWarnings(terminal, change.warnings());
        List<String> options = new ArrayList<>(List.of("--deploy"));
        change.setLabels().forEach((key, value) -> options.add("--label-add=" + key + "=" + value));
        change.removeLabels().forEach(key -> options.add("--label-rm=" + key));
        change.closePorts().forEach(number -> options.add("--publish-rm=" + number));
        if (widening.isConfirmed()) {
            options.add("--yes");
        }
        int code = app.update(service, options, daemon, skep);
        if (code == CommandLine.ExitCode.OK) {
            daemon.awaitApplied("proxy");
            NamedApp.stack(daemon.api(), name).ifPresent(after -> after.links().forEach(terminal.out()::println));
        }
        return code;
    }
}
