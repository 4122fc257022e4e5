package io.skep.agent.exec;

import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.agent.transport.KnownManagers;
import io.skep.agent.transport.ManagerTransport;
import io.skep.wire.AttachNetworkRequest;
import io.skep.wire.DetachNetworkRequest;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Peer;
import io.skep.wire.ResourceAllocatorGrpc;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** Requests network attachments over gRPC with the credentials of this node, trying one manager after another. */
public final class GrpcNetworkAttacher implements NetworkAttacher {
    private static final Duration CALL_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration PAUSE = Duration.ofSeconds(1);
    private static final int ATTEMPTS_MAX = 3;

    private final KnownManagers managers;
    private final ManagerTransport transport;

    public GrpcNetworkAttacher(KnownManagers managers, ManagerTransport transport) {
        this.managers = managers;
        this.transport = transport;
    }

    private interface Call<T> {
        T run(ResourceAllocatorGrpc.ResourceAllocatorBlockingStub manager);
    }

    @Override
    public String attach(NetworkAttachmentConfig wanted, String containerId) throws TaskFailure {
        return call(manager -> manager.attachNetwork(AttachNetworkRequest.newBuilder()
                        .setConfig(wanted)
                        .setContainerId(containerId)
                        .build())
                .getAttachmentId());
    }

    @Override
    public void detach(String taskId) throws TaskFailure {
        var _ = call(manager -> {
            try {
                return manager.detachNetwork(DetachNetworkRequest.newBuilder()
                        .setAttachmentId(taskId)
                        .build());
            } catch (StatusRuntimeException e) {
                if (e.getStatus().getCode() == Status.Code.NOT_FOUND) {
                    return taskId;
                }
                throw e;
            }
        });
    }

    private <T> T call(Call<T> call) throws TaskFailure {
        String failure = "no known manager address";
        for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
            Peer manager = managers.pick();
            if (manager == null) {
                break;
            }
            try {
                ManagerTransport.Connection connection = transport.open(manager.getAddr());
                try {
                    Channel channel = connection.channel();
                    return call.run(ResourceAllocatorGrpc.newBlockingStub(channel)
                            .withDeadlineAfter(CALL_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
                } finally {
                    connection.close();
                }
            } catch (StatusRuntimeException e) {
                String said = e.getStatus().getDescription();
                failure = said == null ? e.getStatus().getCode().toString() : said;
                switch (e.getStatus().getCode()) {
                    case UNAVAILABLE, DEADLINE_EXCEEDED, UNKNOWN -> {
                        // Try another manager.
                    }
                    case RESOURCE_EXHAUSTED -> {
                        // A recently removed container may still hold the last free address.
                        try {
                            Thread.sleep(PAUSE);
                        } catch (InterruptedException interruption) {
                            Thread.currentThread().interrupt();
                            throw TaskFailure.temporary(failure);
                        }
                    }
                    default -> throw TaskFailure.fatal(failure);
                }
            } catch (IOException e) {
                failure = String.valueOf(e.getMessage());
            }
        }
        throw TaskFailure.temporary("failed to request a network attachment from a manager: " + failure);
    }
}
