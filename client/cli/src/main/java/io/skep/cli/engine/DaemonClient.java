package io.skep.cli.engine;

import io.skep.http.ApiClient;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * The options {@code --host} and {@code --context}, and the API client for the daemon that they select.
 *
 * <p>The connection is made by {@code docker system dial-stdio}, so contexts, {@code DOCKER_HOST}, TLS and ssh work as
 * they do for docker and need no extra setup.
 */
public final class DaemonClient {

    private static final int RESPONSE_BYTES_MAX = 64 << 20;

    @Option(
            names = {"-H", "--host"},
            paramLabel = "HOST",
            description = "Daemon socket to connect to (default: the one that docker uses)")
    private @Nullable String host;

    @Option(
            names = {"-c", "--context"},
            paramLabel = "CONTEXT",
            description = "Docker context to use")
    private @Nullable String context;

    /** Creates a mixin whose options picocli sets. */
    public DaemonClient() {}

    public DaemonClient(String host) {
        this.host = host;
    }

    public DaemonClient(@Nullable String host, @Nullable String context) {
        this.host = host;
        this.context = context;
    }

    /** Returns a client that opens a connection for each request, and therefore needs no closing. */
    public ApiClient api() {
        return new ApiClient(
                this::connect, new ApiClient.Limits(RESPONSE_BYTES_MAX, null, Duration.ZERO), new DaemonResponses());
    }

    /** Opens a raw connection to the API. */
    public EngineConnection connect() throws IOException {
        return new DialStdioConnection(dial());
    }

    /** Returns the command line that runs the docker CLI against the same daemon. */
    public List<String> docker(List<String> arguments) {
        List<String> command = new ArrayList<>(List.of("docker"));
        if (host != null) {
            command.addAll(List.of("--host", host));
        }
        if (context != null) {
            command.addAll(List.of("--context", context));
        }
        command.addAll(arguments);
        return command;
    }

    private Process dial() throws IOException {
        try {
            return new ProcessBuilder(docker(List.of("system", "dial-stdio"))).start();
        } catch (IOException e) {
            throw new IOException("failed to run the docker CLI, which is required to connect to the daemon;"
                    + " install it, or link Skep's packaging/docker to /usr/bin/docker");
        }
    }
}
