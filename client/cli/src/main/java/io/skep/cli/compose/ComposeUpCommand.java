package io.skep.cli.compose;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose up}: deploys and starts the project's services. */
@Command(name = "up", description = "Create, update and start services.", footer = "skep compose up -d")
final class ComposeUpCommand extends ComposeVerb {
    @Parameters(paramLabel = "SERVICE", description = "Service, with its dependencies (default: all)")
    private List<String> services = new ArrayList<>();

    @Option(
            names = {"-d", "--detach"},
            description = "Exit once the containers have started")
    private boolean detach;

    @Option(names = "--wait", description = "Exit once the services are healthy")
    private boolean wait;

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        ProjectDeployment deployment = session.deployment(services);
        deployment.up(deployment.plan(), wait || !detach);
        return 0;
    }
}
