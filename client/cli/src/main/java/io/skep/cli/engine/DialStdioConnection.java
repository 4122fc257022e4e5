package io.skep.cli.engine;

import io.skep.http.EngineConnection;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;

/** An API connection over the standard input and output of {@code docker system dial-stdio}. */
final class DialStdioConnection implements EngineConnection {
    private static final String DIAL_FAILURE = "failed to open the raw stream connection: ";

    private final Process docker;

    DialStdioConnection(Process docker) {
        this.docker = docker;
    }

    @Override
    public InputStream input() {
        return docker.getInputStream();
    }

    @Override
    public OutputStream output() {
        return docker.getOutputStream();
    }

    @Override
    public boolean isOpen() {
        return docker.isAlive();
    }

    @Override
    public String errorOutput() {
        try {
            String output = new String(docker.getErrorStream().readAllBytes(), StandardCharsets.UTF_8).strip();
            return output.startsWith(DIAL_FAILURE)
                    ? "failed to connect to the daemon: " + output.substring(DIAL_FAILURE.length())
                            + "; on its host, run \"systemctl status skepd\" and \"skep doctor\", or name another"
                            + " manager with --context or --host"
                    : output;
        } catch (IOException e) {
            return "";
        }
    }

    @Override
    public void close() {
        docker.destroy();
    }
}
