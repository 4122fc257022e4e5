package io.skep.api;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A real image registry on loopback, without TLS or authentication. It is listening when the constructor returns. */
public final class PlainRegistry implements AutoCloseable {
    private static final Pattern LISTENING = Pattern.compile("listening on 127\\.0\\.0\\.1:([0-9]+)");

    private final Process process;
    private final int port;

    /** Keeps its configuration and its data in that directory. */
    public PlainRegistry(Path directory) throws IOException {
        Path config =
                Files.writeString(directory.resolve("registry.yml"), """
                version: 0.1
                storage: {filesystem: {rootdirectory: %s}}
                http: {addr: "127.0.0.1:0"}
                """.formatted(directory.resolve("registry")));
        process = new ProcessBuilder("docker-registry", "serve", config.toString())
                .redirectErrorStream(true)
                .start();
        BufferedReader log = process.inputReader();
        port = awaitPort(log);
        Thread.ofPlatform().daemon().start(() -> log.lines().forEach(_ -> {}));
    }

    private static int awaitPort(BufferedReader log) throws IOException {
        StringBuilder seen = new StringBuilder();
        for (String line = log.readLine(); line != null; line = log.readLine()) {
            Matcher listening = LISTENING.matcher(line);
            if (listening.find()) {
                return Integer.parseInt(listening.group(1));
            }
            seen.append(line).append('\n');
        }
        throw new IOException("the registry exited: " + seen);
    }

    public int port() {
        return port;
    }

    /** Returns localhost:port. */
    public String address() {
        return "localhost:" + port;
    }

    /** Kills it through its handle, which leaves the log's stream open until its reader has seen the end. */
    @Override
    public void close() {
        process.toHandle().destroyForcibly();
        process.onExit().join();
    }
}
