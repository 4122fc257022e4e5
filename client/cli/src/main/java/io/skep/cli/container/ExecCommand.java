package io.skep.cli.container;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.LocalTerminal;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.service.ProjectOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep exec}: runs a command in a running task. */
@Command(
        name = "exec",
        description = {
            "Run a command, or a shell, in a running container of a service.",
            "It takes the replica with the lowest number, and exits with the command's exit code."
        },
        footer = {"skep exec web", "skep exec -T db pg_dump -U postgres"},
        mixinStandardHelpOptions = true)
public final class ExecCommand implements Callable<Integer> {
    private static final List<String> SHELL = List.of("sh", "-c", "command -v bash >/dev/null && exec bash; exec sh");

    private final CommandContext context;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private ProjectOptions project = new ProjectOptions();

    @Mixin
    private ReplicaOption replica = new ReplicaOption();

    @Mixin
    private ProcessOptions process = new ProcessOptions();

    @Option(
            names = {"-d", "--detach"},
            description = "Leave the command running in the background")
    private boolean detach;

    @Option(names = "--privileged", description = "Give the command all capabilities")
    private boolean privileged;

    @Parameters(index = "0", paramLabel = "SERVICE", description = "Service, task or container name")
    private String name = "";

    @Parameters(index = "1..*", paramLabel = "COMMAND", description = "Command and arguments (default: bash, or sh)")
    private List<String> command = new ArrayList<>();

    private ExecCommand(CommandContext context) {
        this.context = context;
    }

    public static CommandLine commandLine(CommandContext context) {
        return new CommandLine(new ExecCommand(context)).setStopAtPositional(true);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        daemon.surviveInterrupts();
        try (ApiClient api = daemon.reusingApi()) {
            ServiceResolver resolver = project.resolver(context, api);
            String container =
                    replica.firstRunning(api, resolver, resolver.resolve(name)).path();
            LocalTerminal terminal = detach ? null : process.terminal();
            String path = "/exec/" + create(api, container, terminal != null).text("Id");
            ApiRequest start = ApiRequest.post(path + "/start", Map.of("Detach", detach, "Tty", terminal != null));
            if (detach) {
                var _ = api.download(start);
                return 0;
            }
            try (ProcessSession session =
                    new ProcessSession(api, path, UpgradedConnection.open(api, start), terminal)) {
                OptionalInt abandoned = ProcessSession.await(session.start(process.passesInput()));
                return abandoned.isPresent() ? abandoned.getAsInt() : exitCode(api, path);
            }
        }
    }

    private JsonView create(ApiClient api, String container, boolean withTerminal) throws IOException {
        Map<String, Object> request =
                process.request(command.isEmpty() ? SHELL : command, withTerminal, context.environment());
        request.put("AttachStdin", process.passesInput() && !detach);
        request.put("Privileged", privileged);
        // Otherwise the node would hold back Ctrl-P.
        request.put("DetachKeys", "none");
        try {
            return api.post(container + "/exec", request);
        } catch (ApiStatusException e) {
            if (!String.valueOf(e.getMessage()).contains("detach keys")) {
                throw e;
            }
            // An older node.
            request.remove("DetachKeys");
            return api.post(container + "/exec", request);
        }
    }

    private static int exitCode(ApiClient api, String path) throws IOException {
        JsonView exec = api.find(path + "/json");
        if (!exec.has("ExitCode")) {
            throw new IOException("lost the connection to the command, which may still run; its output is incomplete");
        }
        return (int) exec.number("ExitCode");
    }
}
