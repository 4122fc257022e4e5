package io.skep.api;

import io.grpc.stub.BlockingClientCall;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.Registry;
import java.io.IOException;

/** The port through which a node that keeps no images of the cluster's registry reaches a manager that does. */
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
