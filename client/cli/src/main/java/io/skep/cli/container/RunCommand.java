package io.skep.cli.container;

import io.skep.apitypes.service.OneOffRequest;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.service.ProjectOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import io.skep.cli.service.StoppedDependencies;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.DockerLogins;
import io.skep.compose.deploy.RunSpec;
import io.skep.compose.deploy.StackApi;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.UnaryOperator;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep run}: runs a command in a one-off task of a service. */
@Command(
        name = "run",
        description = {
            "Run a command in a new, temporary container of a service.",
            "It gets the deployed service's image, environment, volumes, secrets and networks, but no ports, names or"
                    + " routes. The service may be stopped. The container is removed when the command or this client ends."
        },
        footer = {"skep run --rm web ./manage.py migrate", "skep run --entrypoint sh db"},
        mixinStandardHelpOptions = true)
public final class RunCommand implements Callable<Integer> {
    private final CommandContext context;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private ProjectOptions project = new ProjectOptions();

    @Mixin
    private RunOptions options = new RunOptions();

    @Option(names = "--no-deps", description = "Do not start the stopped services that it depends on")
    private boolean noDependencies;

    @Option(
            names = {"--rm", "--quiet-pull"},
            description = "Accepted as in Compose; both always apply")
    boolean[] implied = {};

    @Option(names = "--publish", hidden = true)
    private List<String> ports = new ArrayList<>();

    @Option(
            names = {"-P", "--service-ports", "--use-aliases"},
            hidden = true)
    private boolean serves;

    @Option(
            names = {"-d", "--detach"},
            hidden = true)
    private boolean detach;

    @Parameters(
            index = "0",
            paramLabel = "SERVICE",
            description = "Service, or the task whose volumes to use; with --volume, also an image")
    private String name = "";

    @Parameters(index = "1..*", paramLabel = "COMMAND", description = "Command and arguments (default: the service's)")
    private List<String> command = new ArrayList<>();

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private RunCommand(CommandContext context) {
        this.context = context;
    }

    public static CommandLine commandLine(CommandContext context) {
        return new CommandLine(new RunCommand(context)).setStopAtPositional(true);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        rejectUnsupported();
        daemon.surviveInterrupts();
        try (StackApi api = new StackApi(daemon::connect)) {
            AddedMounts mounts = options.prepare(context, api);
            ServiceResolver resolver = project.resolver(context, api);
            if (options.hasMounts() && resolver.find(name) == null) {
                return runImage(api, resolver, mounts);
            }
            ServiceTarget target = resolver.resolve(name);
            project.noteDifferences(context, api, List.of(target), "skep compose run uses the files");
            if (!noDependencies) {
                StoppedDependencies.start(context.withOutputOnError(), api, resolver, target);
            }
            return options.run(
                    context,
                    api,
                    target,
                    options.hasMounts() ? variant(resolver, spec(target), mounts, "") : null,
                    command);
        }
    }

    /** Runs an image on a service's volumes, as backup instructions do with the docker CLI. */
    private int runImage(StackApi api, ServiceResolver resolver, AddedMounts mounts)
            throws IOException, InterruptedException {
        ServiceTarget owner = resolver.services().stream()
                .filter(each -> !Collections.disjoint(spec(each).sources("volume"), mounts.volumes()))
                .findFirst()
                .orElseThrow(() -> new IOException("no such service: " + name
                        + ". To run an image, --volume must name a volume of a service, as skep volume ls shows it;"
                        + " for other volumes, use skep volume export or skep volume import"));
        String login = new DockerLogins(context.environment()).headerFor(name);
        return options.run(
                context, api, owner, variant(resolver, spec(owner).withOnlyImage(name), mounts, login), command);
    }

    private static OneOffRequest.Variant variant(
            ServiceResolver resolver, RunSpec base, AddedMounts mounts, String login) {
        RunSpec mounted = mounts.addTo(
                base.withPortsOf(new RunSpec(JsonView.EMPTY)),
                UnaryOperator.identity(),
                resolver.services().stream().map(RunCommand::spec).toList());
        return new OneOffRequest.Variant(mounted.json(), login, "", false, false, false, List.of());
    }

    private static RunSpec spec(ServiceTarget target) {
        return new RunSpec(target.service().at("Spec"));
    }

    private void rejectUnsupported() throws IOException {
        // In Compose's run, -p publishes a port.
        reject(
                serves
                        || !ports.isEmpty()
                        || String.valueOf(project.stack(context, daemon::connect))
                                .contains(":"),
                "a temporary container gets no ports or names; use skep compose run, or reach a port of the service with skep forward");
        reject(
                detach,
                "--detach is not supported, because the container ends with its client; use skep compose run -d");
    }

    private void reject(boolean given, String message) {
        if (given) {
            throw new ParameterException(spec.commandLine(), message);
        }
    }
}
