package io.skep.provision.leave;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

/** The steps of a departure that other commands have too: taking services down, one-off tasks and volume exports. */
public interface ServiceOperations {
    /** Reads from a container that exists only during the call. */
    @FunctionalInterface
    interface ContainerReader<T> {
        T read(String containerId) throws IOException;
    }

    /** Takes services down, each before those that it depends on. The timeout applies to the tasks of each. */
    void takeDown(ApiClient manager, List<JsonView> services, Duration timeout)
            throws IOException, InterruptedException;

    /** Has a node create the container of a service spec, with its image and its files. It never starts. */
    <T> T withContainer(ApiClient manager, JsonView spec, Consumer<String> notices, ContainerReader<T> reader)
            throws IOException, InterruptedException;

    /** Runs the request for a volume's export to a directory of its node, and returns the node's warnings. */
    List<String> export(ApiClient manager, String request, Consumer<String> progress) throws IOException;
}
