package io.skep.store;

import io.skep.raft.RaftLogReplay;
import io.skep.raft.RaftSeed;
import io.skep.raft.RaftSettings;
import java.io.IOException;

/** Writes and reads the cluster state in a Raft directory, without starting Raft. */
public final class RaftDirectoryState {
    private RaftDirectoryState() {}

    /** Creates the Raft directory of a single-manager cluster that starts from this state. */
    public static void seed(RaftSettings settings, ClusterState state) throws IOException {
        RaftSeed.write(settings, out -> SnapshotCodec.write(state, out));
    }

    /** Returns the state at the end of a running manager's log, whether or not that is committed. */
    public static ClusterState replay(RaftSettings settings) throws IOException {
        Store store = new Store();
        RaftLogReplay.replay(settings, new RaftConsensus.Adapter(store));
        return store.state();
    }
}
