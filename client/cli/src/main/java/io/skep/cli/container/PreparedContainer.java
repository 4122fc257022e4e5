package io.skep.cli.container;

import io.skep.apitypes.service.OneOffRequest;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** The container of a one-off task that never starts. Until it is closed, its node has its image and its files. */
public final class PreparedContainer implements AutoCloseable {
    private final OneOffConnection task;

    /** Creates the task with another spec than its service's. */
    public PreparedContainer(ApiClient api, JsonView spec, Consumer<String> notices) throws IOException {
        OneOffRequest request = new OneOffRequest(
                List.of(),
                List.of(),
                "",
                "",
                false,
                false,
                List.of(),
                false,
                List.of(),
                "",
                new OneOffRequest.Variant(spec, "", "", false, false, false, List.of()));
        task = new OneOffConnection(
                UpgradedConnection.open(
                        api,
                        ApiRequest.of(ServiceRoutes.RUN.at(spec.text("Name")).withBody(request))),
                notices);
    }

    /** Waits until the container exists, and returns its ID. */
    public String await() throws IOException, InterruptedException {
        ProcessSession.await(CompletableFuture.anyOf(task.prepared, task.ended));
        if (task.ended.isDone()) {
            throw new IOException(ProcessSession.await(task.ended).error());
        }
        return task.prepared.join();
    }

    @Override
    public void close() throws InterruptedException {
        task.close();
    }
}
