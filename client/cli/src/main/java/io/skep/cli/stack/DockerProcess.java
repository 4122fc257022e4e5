package io.skep.cli.stack;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.cli.engine.ClientPrograms;
import io.skep.cli.engine.DaemonClient;
import io.skep.compose.deploy.StackBuilds;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Runs the docker CLI against a command's daemon, and passes on each line of its output. */
public record DockerProcess(DaemonClient daemon, Map<String, String> environment, Consumer<String> output)
        implements StackBuilds.DockerRunner {
    @Override
    public int run(List<String> arguments, Map<String, String> variables, String input)
            throws IOException, InterruptedException {
        ProcessBuilder command = new ClientPrograms(environment)
                .process(daemon.docker(arguments))
                .redirectErrorStream(true);
        command.environment().putAll(variables);
        Process process = command.start();
        try {
            Thread copier = Thread.ofVirtual()
                    .start(() -> process.inputReader(UTF_8).lines().forEach(output));
            try (OutputStream in = process.getOutputStream()) {
                in.write(input.getBytes(UTF_8));
            } catch (IOException e) {
                // It exited early; its output and exit code say why.
            }
            copier.join();
            return process.waitFor();
        } finally {
            process.destroy();
        }
    }
}
