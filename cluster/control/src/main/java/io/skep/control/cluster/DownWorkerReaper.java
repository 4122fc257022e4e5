package io.skep.control.cluster;

import io.skep.common.text.HumanDuration;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Loop;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes workers that have been down for longer than the node policy allows. A node that has a copy of a pinned volume
 * stays, because its record is the only trace of that data.
 *
 * <p>A node has been down at least since its last change. That alone would count the time in which the whole cluster
 * was off, or a jump of the clock. So the leader must also have watched without a gap for the policy's time, or for
 * {@link #WATCH_MAX} if that is shorter.
 */
public final class DownWorkerReaper implements Loop {
    static final Duration WATCH_MAX = Duration.ofHours(1);

    private static final Duration CHECK_PERIOD = Duration.ofSeconds(10);
    private static final Duration GAP_MAX = CHECK_PERIOD.multipliedBy(3);
    private static final Logger LOG = LoggerFactory.getLogger(DownWorkerReaper.class);

    private final Set<String> down = new TreeSet<>();
    /** Null while there is nothing to watch. */
    private @Nullable Instant nextCheck;

    private Instant watchingSince = Instant.MAX;

    public DownWorkerReaper(ClusterState state) {
        state.nodes().values().stream().filter(DownWorkerReaper::isDownWorker).forEach(node -> down.add(node.getId()));
    }

    private static boolean isDownWorker(@Nullable Node node) {
        return node != null
                && Nodes.isDown(node)
                && node.getRole() == NodeRole.WORKER
                && node.getSpec().getDesiredRole() == NodeRole.WORKER;
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Node> node = event.as(Kind.NODE);
        if (node != null && isDownWorker(node.after())) {
            down.add(node.id());
        } else if (node != null) {
            down.remove(node.id());
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        ClusterState state = transaction.state();
        Cluster cluster = down.isEmpty() ? null : state.cluster();
        if (cluster == null || !cluster.getNodePolicy().hasRemoveDownAfter()) {
            nextCheck = null;
            return;
        }
        if (nextCheck == null || now.isAfter(nextCheck.plus(GAP_MAX))) {
            watchingSince = now;
        } else if (now.isBefore(nextCheck)) {
            return;
        }
        nextCheck = now.plus(CHECK_PERIOD);
        Duration allowed = ProtoTimes.duration(cluster.getNodePolicy().getRemoveDownAfter());
        if (now.isBefore(watchingSince.plus(allowed.compareTo(WATCH_MAX) < 0 ? allowed : WATCH_MAX))) {
            return;
        }
        Set<String> withData = nodesWithData(state);
        for (String id : down) {
            Node node = state.nodes().get(id);
            if (node != null
                    && !transaction.isFull()
                    && !withData.contains(id)
                    && !now.isBefore(
                            ProtoTimes.instant(node.getMeta().getUpdatedAt()).plus(allowed))) {
                LOG.info(
                        "control: removing worker {}, which has been down for {}: node.id={}",
                        DisplayFormat.name(node),
                        HumanDuration.format(allowed),
                        id);
                NodeRemoval.remove(transaction, now, node);
            }
        }
    }

    /** Returns the names of the down workers that are not removed, because they have a copy of a pinned volume. */
    public static List<String> kept(ClusterState state) {
        Set<String> withData = nodesWithData(state);
        return state.nodes().values().stream()
                .filter(node -> isDownWorker(node) && withData.contains(node.getId()))
                .map(DisplayFormat::name)
                .sorted()
                .toList();
    }

    private static Set<String> nodesWithData(ClusterState state) {
        Set<String> ids = new HashSet<>();
        for (VolumeRecord volume : state.volumes().values()) {
            if (volume.getKind() == VolumeRecord.Kind.PINNED) {
                ids.add(volume.getNodeId());
            }
            volume.getStaleCopiesList().stream()
                    .filter(copy -> !copy.getDeleting())
                    .forEach(copy -> ids.add(copy.getNodeId()));
            // If the owner's disk has failed, one of these is the last copy.
            ids.add(Replicas.pair(volume).getStandbyId());
            Replicas.kept(volume).forEach(replica -> ids.add(replica.getNodeId()));
            PeriodicCopies.locations(volume).forEach(location -> ids.add(location.getNodeId()));
        }
        return ids;
    }

    @Override
    public @Nullable Instant nextWake() {
        return nextCheck;
    }
}
