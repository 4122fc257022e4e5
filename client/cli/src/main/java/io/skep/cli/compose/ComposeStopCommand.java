package io.skep.cli.compose;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose stop}: stops services. */
@Command(
        name = "stop",
        description = "Stop services, which keep their containers and ports.",
        footer = "skep compose stop web")
final class ComposeStopCommand extends ComposeVerb {
    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> names = new ArrayList<>();

    @Option(
            names = {"-t", "--timeout"},
            paramLabel = "SECONDS",
            description = "Time until a container is killed (default: its stop_grace_period)")
    private @Nullable Integer timeout;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        new ProjectLifecycle(session, timeout)
                .stop(SelectedServices.of(session, names).created());
        return 0;
    }
}
