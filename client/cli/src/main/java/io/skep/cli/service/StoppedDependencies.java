package io.skep.cli.service;

import io.skep.cli.command.CommandContext;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.List;
import java.util.Set;

/** Starts the stopped services that a service depends on, without that service itself. */
public final class StoppedDependencies {
    private StoppedDependencies() {}

    /** Returns when they run. */
    public static void start(CommandContext terminal, ApiClient api, ServiceResolver resolver, ServiceTarget dependent)
            throws IOException, InterruptedException {
        List<ServiceTarget> stopped = ServiceOrder.withStoppedDependencies(
                        List.of(new ServiceTarget(dependent.service(), null)), resolver.services())
                .stream()
                .filter(service -> !service.name().equals(dependent.name()))
                .toList();
        if (!stopped.isEmpty()) {
            Set<String> earlier = TaskProgress.taskIds(api, stopped);
            List<String> names = new ServiceLifecycle(api, ServiceTarget::name, null, false).start(stopped, stopped);
            new TaskWaitOptions()
                    .await(terminal, names, "starting", name -> TaskProgress.ofStart(api, name, earlier, true));
        }
    }
}
