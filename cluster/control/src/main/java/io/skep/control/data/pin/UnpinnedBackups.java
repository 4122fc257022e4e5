package io.skep.control.data.pin;

import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.List;

/** Remembers the volumes that left the backups when a label unpinned them, so that they can be reported. */
public final class UnpinnedBackups {
    private static final int NAMES_MAX = 100;

    private UnpinnedBackups() {}

    /** Records the name of a volume whose record is being removed. At the limit, the oldest name is dropped. */
    static void add(Transaction transaction, VolumeRecord volume) {
        Cluster cluster = transaction.state().cluster();
        if (cluster == null || !cluster.getBackups().hasSettings() || !volume.hasLastBackup()) {
            return;
        }
        List<String> names = new ArrayList<>(cluster.getBackups().getUnpinnedVolumesList());
        names.remove(volume.getName());
        names.add(volume.getName());
        Cluster.Builder changed = cluster.toBuilder();
        changed.getBackupsBuilder()
                .clearUnpinnedVolumes()
                .addAllUnpinnedVolumes(names.subList(Math.max(0, names.size() - NAMES_MAX), names.size()));
        transaction.put(Kind.CLUSTER, changed.build());
    }

    public static boolean contains(ClusterState state, String name) {
        Cluster cluster = state.cluster();
        return cluster != null && cluster.getBackups().getUnpinnedVolumesList().contains(name);
    }
}
