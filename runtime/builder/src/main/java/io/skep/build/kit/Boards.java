package io.skep.build.kit;

import io.skep.image.oci.Platform;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/** The other boards of a cluster, which build for the platforms that this one has not. */
public interface Boards {
    /** Returns the platforms whose programs any of them runs. */
    List<Platform> platforms();

    /** Returns those that run programs of all these platforms, the best first. */
    List<Board> having(Collection<Platform> platforms);

    /** A board whose builder can be called as a client would. */
    interface Board {
        /** Returns what users call it. */
        String name();

        /**
         * Opens one of its doors for clients.
         *
         * @param path /grpc or /session
         * @throws IOException when the board cannot be reached, or has no such door
         */
        Connection open(String path, Map<String, String> headers) throws IOException, InterruptedException;
    }

    /** A connection to a board. */
    interface Connection extends ByteStream, AutoCloseable {
        @Override
        void close();
    }
}
