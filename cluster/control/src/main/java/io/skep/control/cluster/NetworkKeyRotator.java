package io.skep.control.cluster;

import io.skep.common.label.SkepLabel;
import io.skep.control.model.IdSource;
import io.skep.control.model.Loop;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;

/** Rotates the gossip and IPsec encryption keys periodically. The timer restarts with each new leader. */
public final class NetworkKeyRotator implements Loop {
    public static final Duration PERIOD = Duration.ofHours(12);

    private final IdSource ids;
    private Instant next;

    public NetworkKeyRotator(Instant now, IdSource ids) {
        this.ids = ids;
        this.next = now.plus(PERIOD);
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {}

    @Override
    public void act(Transaction transaction, Instant now) {
        if (now.isBefore(next)) {
            return;
        }
        next = now.plus(PERIOD);
        Cluster cluster = transaction.state().cluster();
        if (cluster != null && !isKept(cluster, now)) {
            transaction.put(Kind.CLUSTER, NetworkKeys.rotated(cluster, ids));
        }
    }

    private static boolean isKept(Cluster cluster, Instant now) {
        String until = cluster.getSpec().getAnnotations().getLabelsMap().get(SkepLabel.KEEP_NETWORK_KEYS_UNTIL.key());
        try {
            return until != null && now.isBefore(Instant.parse(until));
        } catch (DateTimeParseException _) {
            return false;
        }
    }

    @Override
    public Instant nextWake() {
        return next;
    }
}
