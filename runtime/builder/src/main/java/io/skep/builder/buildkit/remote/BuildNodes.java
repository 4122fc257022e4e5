package io.skep.builder.buildkit.remote;

import io.skep.builder.buildkit.session.ByteStream;
import io.skep.image.oci.OciPlatform;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/** The other cluster nodes, which build for the platforms that this node cannot run natively. */
public interface BuildNodes {
    /** Returns the platforms that at least one of the nodes can run. */
    List<OciPlatform> platforms();

    /** Returns the nodes that can run all these platforms, best first. */
    List<BuildNode> supporting(Collection<OciPlatform> platforms);

    /** A node whose builder is reachable over the BuildKit protocol. */
    interface BuildNode {
        /** Returns the node's display name. */
        String name();

        /**
         * Connects to one of the node's BuildKit endpoints.
         *
         * @param path /grpc or /session
         * @throws IOException if the node is unreachable or does not serve the endpoint
         */
        Connection open(String path, Map<String, String> headers) throws IOException, InterruptedException;
    }

    /** A connection to a build node. */
    interface Connection extends ByteStream, AutoCloseable {
        @Override
        void close();
    }
}
