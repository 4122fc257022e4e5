package io.skep.cli.compose;

import io.skep.cli.ps.ListedContainer;
import io.skep.cli.service.ServiceOrder;
import io.skep.cli.service.ServiceTarget;
import io.skep.cli.service.TaskWaitOptions;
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
            description = "Maximum wait; 0 for no limit (default: 600)")
    private int timeoutSeconds = TaskWaitOptions.TIMEOUT_DEFAULT_SECONDS;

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
        List<ListedContainer> containers = services.containers(session);
        List<ListedContainer> earlier = new ArrayList<>();
        ProjectLifecycle lifecycle = new ProjectLifecycle(session, null);
        // The leader holds each task until its dependencies are up.
        for (List<ServiceTarget> stage : ServiceOrder.stages(services.created())) {
            for (ServiceTarget service : stage) {
                if (service.service().flag("Stopped") || ProjectLifecycle.hasExited(service, containers)) {
                    earlier.addAll(ProjectLifecycle.replicas(containers, service.name()));
                    lifecycle.start(service, containers);
                }
            }
        }
        lifecycle.await(
                services.created(), "starting", timeoutSeconds, new ContainerStartProbe(session, earlier, wait));
        return 0;
    }
}
