package io.skep.task.image;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.agent.transport.ManagerConnector;
import io.skep.agent.transport.ManagerTransport.Connection;
import io.skep.engine.gc.ServiceImages;
import io.skep.wire.ContainerSpec;
import io.skep.wire.ListNeededImagesRequest;
import io.skep.wire.NeededImagesGrpc;
import io.skep.wire.Task;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Asks a manager which images the swarm's services need. */
public final class ServiceImageQuery {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    private ServiceImageQuery() {}

    /**
     * Sends the query.
     *
     * @param tasks this node's tasks, which supply the registry credentials
     */
    public static ServiceImages run(ManagerConnector managers, List<Task> tasks) throws IOException {
        Map<String, String> registryAuths = new HashMap<>();
        for (Task task : tasks) {
            ContainerSpec spec = task.getSpec().getContainer();
            if (!spec.getPullOptions().getRegistryAuth().isEmpty()) {
                registryAuths.put(spec.getImage(), spec.getPullOptions().getRegistryAuth());
            }
        }
        Connection connection = managers.open();
        try {
            return new ServiceImages(
                    NeededImagesGrpc.newBlockingStub(connection.channel())
                            .withDeadlineAfter(TIMEOUT)
                            .list(ListNeededImagesRequest.getDefaultInstance())
                            .getImagesList(),
                    registryAuths);
        } catch (StatusRuntimeException e) {
            throw e.getStatus().getCode() == Status.Code.UNIMPLEMENTED
                    ? new ServiceImages.UnsupportedQueryException(e)
                    : new IOException("no manager with a quorum is reachable", e);
        } finally {
            connection.close();
        }
    }
}
