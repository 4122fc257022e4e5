package io.skep.cli.compose;

import io.skep.cli.service.ServiceOrder;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose start}: starts services that have containers. */
@Command(
        name = "start",
        description = "Start stopped services, and those that they depend on.",
        footer = "skep compose start web")
final class ComposeStartCommand extends ComposeVerb {
    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> names = new ArrayList<>();

    @Option(names = "--wait", description = "Exit once the services are healthy")
    private boolean wait;

    @Option(
            names = "--wait-timeout",
            paramLabel = "SECONDS",
            description = "Maximum wait (default: until a health check has used up its retries)")
    private int timeoutSeconds;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        SelectedServices services = SelectedServices.of(session, names);

        if (services.with(services.all()).created().isEmpty()) {
            throw new IOException("project " + session.name() + " has no container to start; run: skep compose up -d");
        }
        if (services.created().size() < Set.copyOf(names).size()) {
            session.progress("WARNING: a service without a container is not started; run: skep compose up -d "
                    + String.join(" ", names));
        }
        services = services.with(ServiceOrder.withDependencies(services.selected(), services.all()));
        new ProjectStart(session, names, services, null, timeoutSeconds).start(wait);
        return 0;
    }
}
