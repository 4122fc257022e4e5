package io.skep.cli.stack;

import io.skep.cli.command.DurationConverter;
import io.skep.compose.deploy.StackDeployer;
import java.time.Duration;
import java.util.function.Consumer;
import picocli.CommandLine.Option;

/** The options that say how a command waits for a stack's tasks. */
final class StackWaitOptions {
    @Option(
            names = {"-q", "--quiet"},
            description = "Print no progress while waiting")
    private boolean quiet;

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Longest time to wait for the tasks (default: 15m)")
    private Duration timeout = StackDeployer.TIMEOUT_DEFAULT;

    Duration timeout() {
        return timeout;
    }

    Consumer<String> progress(StackOutput output) {
        return quiet ? _ -> {} : output::print;
    }
}
