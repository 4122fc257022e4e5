package io.skep.cli.service;

import io.skep.apitypes.service.ServiceRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Starts the stopped services that a service depends on, without that service itself. */
public final class StoppedDependencies {
    private StoppedDependencies() {}

    /** Returns when they run. */
    public static void start(CommandContext terminal, ApiClient api, ServiceResolver resolver, ServiceTarget dependent)
            throws IOException, InterruptedException {
        ServiceTarget service = new ServiceTarget(dependent.service(), null);
        List<String> names =
                ServiceOrder.stages(ServiceOrder.withStoppedDependencies(List.of(service), resolver.services()))
                        .stream()
                        .flatMap(List::stream)
                        .map(ServiceTarget::name)
                        .filter(name -> !name.equals(service.name()))
                        .toList();
        if (names.isEmpty()) {
            return;
        }
        Set<String> earlier = new HashSet<>();
        for (String name : names) {
            earlier.addAll(TaskProgress.taskIds(api, name));
            api.call(ServiceRoutes.START.at(name));
        }
        new TaskWaitOptions()
                .await(terminal, names, "starting", name -> TaskProgress.ofStart(api, name, earlier, true));
    }
}
