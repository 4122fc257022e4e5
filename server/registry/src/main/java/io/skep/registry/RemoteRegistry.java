package io.skep.registry;

import io.grpc.stub.BlockingClientCall;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.Registry;
import java.io.IOException;

/** The interface through which a node without registry storage reaches a manager that has it. */
public interface RemoteRegistry {
    /** The path of the registry settings. A manager without registry storage rejects the request. */
    String SETTINGS = "/settings";

    /** Returns the registry settings last received. Does not block. */
    Registry settings();

    /**
     * Starts a request.
     *
     * @throws IOException if no manager accepts it
     */
    BlockingClientCall<NodeRequest, NodeAnswer> call(NodeRequest head) throws IOException, InterruptedException;
}
