package io.skep.task.data.lease;

import io.grpc.StatusRuntimeException;
import io.skep.agent.transport.ManagerConnector;
import io.skep.agent.transport.ManagerTransport;
import io.skep.wire.RenewLeasesRequest;
import io.skep.wire.RenewLeasesResponse;
import io.skep.wire.VolumeLeasesGrpc;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Asks a manager for leases, over a connection that lasts until a request fails. Thread-safe. */
final class LeaseClient {
    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    private volatile @Nullable ManagerConnector managers;
    private ManagerTransport.@Nullable Connection connection;

    void setManagers(ManagerConnector connector) {
        managers = connector;
    }

    boolean knowsManagers() {
        return managers != null;
    }

    synchronized RenewLeasesResponse renew(RenewLeasesRequest request) throws IOException {
        if (connection == null) {
            ManagerConnector connector = managers;
            if (connector == null) {
                throw new IOException("no manager is known");
            }
            connection = connector.openCurrent();
        }
        try {
            return VolumeLeasesGrpc.newBlockingStub(connection.channel())
                    .withDeadlineAfter(TIMEOUT)
                    .renew(request);
        } catch (StatusRuntimeException e) {
            disconnect();
            throw new IOException("no manager with a quorum is reachable", e);
        }
    }

    synchronized void disconnect() {
        if (connection != null) {
            connection.close();
            connection = null;
        }
    }
}
