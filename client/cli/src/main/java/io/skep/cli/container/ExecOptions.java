package io.skep.cli.container;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.LocalTerminal;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of {@code skep exec} and {@code skep compose exec}, and the process that they describe. */
public final class ExecOptions {
    private static final List<String> SHELL = List.of("sh", "-c", "command -v bash >/dev/null && exec bash; exec sh");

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

    /** Returns the number of the replica that the user has chosen. */
    public OptionalInt index() {
        return replica.index();
    }

    /** Runs a command in a replica, and returns its exit code. */
    public int run(
            CommandContext context, ApiClient api, ServiceResolver resolver, ServiceTarget target, List<String> command)
            throws IOException, InterruptedException {
        return runIn(context, api, replica.firstRunning(api, resolver, target).path(), command);
    }

    public int runIn(CommandContext context, ApiClient api, String container, List<String> command)
            throws IOException, InterruptedException {
        LocalTerminal terminal = detach ? null : process.terminal();
        String path = "/exec/"
                + create(context, api, container, command, terminal != null).text("Id");
        ApiRequest start = ApiRequest.post(path + "/start", Map.of("Detach", detach, "Tty", terminal != null));
        if (detach) {
            var _ = api.download(start);
            return 0;
        }
        try (ProcessSession session = new ProcessSession(api, path, UpgradedConnection.open(api, start), terminal)) {
            OptionalInt abandoned = ProcessSession.await(session.start(process.passesInput()));
            return abandoned.isPresent() ? abandoned.getAsInt() : exitCode(api, path);
        }
    }

    private JsonView create(
            CommandContext context, ApiClient api, String container, List<String> command, boolean withTerminal)
            throws IOException {
        Map<String, Object> request =
                process.request(command.isEmpty() ? SHELL : command, withTerminal, context.environment());
        request.put("AttachStdin", process.passesInput() && !detach);
        request.put("Privileged", privileged);
        // Otherwise the node would hold back Ctrl-P.
        request.put("DetachKeys", "none");
        return api.post(container + "/exec", request);
    }

    private static int exitCode(ApiClient api, String path) throws IOException {
        JsonView exec = api.find(path + "/json");
        if (!exec.has("ExitCode")) {
            throw new IOException("lost the connection to the command, which may still run; its output is incomplete");
        }
        return (int) exec.number("ExitCode");
    }
}
