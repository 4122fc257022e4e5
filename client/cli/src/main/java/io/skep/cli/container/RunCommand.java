package io.skep.cli.container;

import io.skep.apitypes.service.OneOffReport;
import io.skep.apitypes.service.OneOffRequest;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.LocalTerminal;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.service.ProjectOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import io.skep.cli.service.StoppedDependencies;
import io.skep.common.JsonView;
import io.skep.compose.file.CommandWords;
import io.skep.dashboard.UserErrorText;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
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
    private static final long LAST_OUTPUT_SECONDS = 1;

    private final CommandContext context;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private ProjectOptions project = new ProjectOptions();

    @Mixin
    private ProcessOptions process = new ProcessOptions();

    @Option(names = "--entrypoint", paramLabel = "COMMAND", description = "Entrypoint to use instead of the service's")
    private @Nullable String entrypoint;

    @Option(names = "--no-deps", description = "Do not start the stopped services that it depends on")
    private boolean noDependencies;

    @Option(
            names = {"--rm", "--quiet-pull"},
            description = "Accepted as in Compose; both always apply")
    boolean[] implied = {};

    @Option(
            names = {"-v", "--volume"},
            hidden = true)
    private List<String> volumes = new ArrayList<>();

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

    @Parameters(index = "0", paramLabel = "SERVICE", description = "Service, or the task whose volumes to use")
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
        LocalTerminal terminal = process.terminal();
        List<String> entrypointWords = entrypointWords();
        daemon.surviveInterrupts();
        try (ApiClient api = daemon.reusingApi()) {
            ServiceResolver resolver = project.resolver(context, api);
            ServiceTarget target = resolver.resolve(name);
            OneOffRequest request = process.oneOffRequest(
                    entrypointWords,
                    command,
                    Objects.requireNonNullElse(target.task(), JsonView.EMPTY).text("ID"),
                    terminal != null,
                    context.environment());
            if (!noDependencies) {
                StoppedDependencies.start(context.withOutputOnError(), api, resolver, target);
            }
            try (OneOffConnection task = new OneOffConnection(
                    UpgradedConnection.open(
                            api,
                            ApiRequest.of(ServiceRoutes.RUN.at(target.name()).withBody(request))),
                    this::print)) {
                ProcessSession.await(CompletableFuture.anyOf(task.prepared, task.ended));
                OptionalInt abandoned = task.ended.isDone() ? OptionalInt.empty() : attach(api, task, terminal);
                return abandoned.isPresent() ? abandoned.getAsInt() : exitCode(ProcessSession.await(task.ended));
            }
        }
    }

    private OptionalInt attach(ApiClient api, OneOffConnection task, @Nullable LocalTerminal terminal)
            throws IOException, InterruptedException {
        String path = "/containers/" + task.prepared.join();
        ApiRequest attach = ApiRequest.of("POST", path + "/attach?stream=1&stdin=1&stdout=1&stderr=1&detachKeys=none");
        try (ProcessSession session = new ProcessSession(api, path, UpgradedConnection.open(api, attach), terminal)) {
            CompletableFuture<OptionalInt> output = session.start(process.passesInput());
            var _ = task.running.thenRun(session::resize);
            task.start();
            ProcessSession.await(CompletableFuture.anyOf(output, task.ended));
            if (task.ended.isDone() && !ProcessSession.await(task.ended).error().isEmpty()) {
                // The output of a container that has not started, or whose node is lost, has no end.
                output = output.completeOnTimeout(OptionalInt.empty(), LAST_OUTPUT_SECONDS, TimeUnit.SECONDS);
            }
            return ProcessSession.await(output);
        }
    }

    private int exitCode(OneOffReport report) {
        int code = Objects.requireNonNullElse(report.exitCode(), 0);
        if (report.error().isEmpty()) {
            return code;
        }
        print(JsonFields.printable(UserErrorText.clean(report.error())));
        return Math.max(code, 1);
    }

    private void print(String message) {
        context.err().println("skep: " + message);
    }

    private List<String> entrypointWords() {
        try {
            // One empty word removes the image's entrypoint.
            return entrypoint == null ? List.of() : entrypoint.isBlank() ? List.of("") : CommandWords.split(entrypoint);
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), "invalid --entrypoint: " + e.getMessage(), e);
        }
    }

    private void rejectUnsupported() throws IOException {
        reject(
                !volumes.isEmpty(),
                "--volume is not supported, because the container may run on another computer;"
                        + " pass the data through standard input or output, or add the mount to the service");
        // In Compose's run, -p publishes a port.
        reject(
                serves
                        || !ports.isEmpty()
                        || String.valueOf(project.stack(context)).contains(":"),
                "a temporary container gets no ports or names; to reach a port of the service, use skep forward");
        reject(
                detach,
                "--detach is not supported, because the container ends with its client; use skep exec -d, or a job");
    }

    private void reject(boolean given, String message) {
        if (given) {
            throw new ParameterException(spec.commandLine(), message);
        }
    }
}
