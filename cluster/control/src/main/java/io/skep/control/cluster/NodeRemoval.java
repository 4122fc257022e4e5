package io.skep.control.cluster;

import com.google.protobuf.Timestamp;
import io.skep.control.model.Lookups;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.BlacklistedCertificate;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.Task;
import java.time.Duration;
import java.time.Instant;

/** Removes a node from the swarm: revokes its certificate and orphans its tasks. */
public final class NodeRemoval {
    private static final Duration BLACKLIST_KEPT_AFTER_EXPIRY = Duration.ofDays(7);

    private NodeRemoval() {}

    public static void remove(Transaction transaction, Instant now, Node node) {
        blacklist(transaction, node, now);
        for (Task task : transaction.state().tasksOfNode(node.getId())) {
            if (!TaskStates.isTerminal(task)) {
                transaction.put(
                        Kind.TASK, NodeLiveness.orphaned(task, now, "the task's node was removed from the swarm"));
            }
        }
        transaction.remove(Kind.NODE, node.getId());
    }

    private static void blacklist(Transaction transaction, Node node, Instant now) {
        Cluster cluster = Lookups.requireCluster(transaction.state());
        Cluster.Builder updated = cluster.toBuilder();
        cluster.getBlacklistedCertificatesMap().forEach((id, entry) -> {
            if (now.isAfter(ProtoTimes.instant(entry.getExpiry()).plus(BLACKLIST_KEPT_AFTER_EXPIRY))) {
                updated.removeBlacklistedCertificates(id);
            }
        });
        Timestamp expiry = ProtoTimes.timestamp(NodeCertificateExpiry.of(node, cluster, now));
        updated.putBlacklistedCertificates(
                node.getId(),
                BlacklistedCertificate.newBuilder().setExpiry(expiry).build());
        transaction.put(Kind.CLUSTER, updated.build());
    }
}
