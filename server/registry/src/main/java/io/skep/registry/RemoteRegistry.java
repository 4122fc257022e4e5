package io.skep.registry;

import io.grpc.stub.BlockingClientCall;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.Registry;
import java.io.IOException;

/** The interface through which a node without registry storage reaches a manager that has it. */
public interface RemoteRegistry {
    /** Where such a manager says how the registry is set up; others refuse. */
    String SETTINGS = "/settings";

    /** Returns how the registry is set up, as last heard; does not wait. */
    Registry settings();

    /**
     * Begins a request.
     *
     * @throws IOException when no manager takes it
     */
    BlockingClientCall<NodeRequest, NodeAnswer> call(NodeRequest head) throws IOException, InterruptedException;
}
