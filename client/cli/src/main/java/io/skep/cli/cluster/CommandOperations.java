package io.skep.cli.cluster;

import io.skep.cli.container.PreparedContainer;
import io.skep.cli.service.ServiceLifecycle;
import io.skep.cli.service.ServiceTarget;
import io.skep.cli.service.TaskProgress;
import io.skep.cli.transfer.TransferConnection;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.leave.ServiceOperations;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;

/** Gives a departure the code of {@code skep compose down}, {@code run} and {@code volume export}. */
final class CommandOperations implements ServiceOperations {
    @Override
    public void takeDown(ApiClient manager, List<JsonView> services, Duration timeout)
            throws IOException, InterruptedException {
        List<ServiceTarget> targets = services.stream()
                .map(service -> new ServiceTarget(service, null))
                .toList();
        new ServiceLifecycle(manager, ServiceTarget::id, null, false).takeDown(targets, stage -> {
            for (String name : stage) {
                HostTasks.await(
                        timeout,
                        () -> TaskProgress.ofDown(manager, name).outcome() == TaskProgress.Outcome.DONE
                                ? ""
                                : "service " + name + " has not stopped");
            }
        });
    }

    @Override
    public <T> T withContainer(ApiClient manager, JsonView spec, Consumer<String> notices, ContainerReader<T> reader)
            throws IOException, InterruptedException {
        try (PreparedContainer prepared = new PreparedContainer(manager, spec, notices)) {
            return reader.read(prepared.await());
        }
    }

    @Override
    public List<String> export(ApiClient manager, String request, Consumer<String> progress) throws IOException {
        List<String> warnings = Collections.synchronizedList(new ArrayList<>());
        try (TransferConnection transfer =
                TransferConnection.open(manager::connect, request, progress, warnings::add)) {
            var _ = transfer.awaitEnd();
        }
        return warnings;
    }
}
