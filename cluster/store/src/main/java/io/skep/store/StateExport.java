package io.skep.store;

import com.google.protobuf.Message;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import org.jspecify.annotations.Nullable;

/** Moves a whole cluster state out of one Raft cluster and into another, in the snapshot format. */
public final class StateExport {
    private StateExport() {}

    public static void write(ClusterState state, OutputStream out) throws IOException {
        SnapshotCodec.write(state, out);
    }

    public static ClusterState read(InputStream in) throws IOException {
        return SnapshotCodec.read(in);
    }

    /** Returns the state with an object of another store, which keeps its version and times; null removes it. */
    public static <T extends Message> ClusterState withObject(
            ClusterState state, Kind<T> kind, String id, @Nullable T object) {
        return state.with(kind, id, object);
    }

    /** Returns the same objects in a state whose version is higher by the given number of transactions. */
    public static ClusterState skipVersions(ClusterState state, long count) {
        return state.withVersion(state.version() + count);
    }
}
