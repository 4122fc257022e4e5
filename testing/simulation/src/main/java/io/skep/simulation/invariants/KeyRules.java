package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.wire.Cluster;
import io.skep.wire.EncryptionKey;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;

/**
 * Checks the gossip and IPsec keys: each subsystem has three, a leader rotates them every 12 hours, and a rotation
 * replaces only the oldest, so that nodes that have not received it yet can still communicate.
 */
public final class KeyRules {
    public static final Duration ROTATION_PERIOD = Duration.ofHours(12);

    private static final String RULE = "network keys";
    private static final List<String> SUBSYSTEMS = List.of("networking:gossip", "networking:ipsec");
    private static final int KEYS_PER_SUBSYSTEM = 3;

    private final ViolationRecorder verdict;
    private long term = -1;
    private Instant due = Instant.MAX;
    private boolean overdue;

    KeyRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    void check(CommittedChange change) {
        Cluster before = change.before().cluster();
        Cluster after = change.after().cluster();
        if (after == null) {
            return;
        }
        boolean changed =
                before == null || !before.getNetworkBootstrapKeysList().equals(after.getNetworkBootstrapKeysList());
        if (changed) {
            for (String subsystem : SUBSYSTEMS) {
                List<EncryptionKey> keys = keys(after, subsystem);
                require(
                        keys.size() == KEYS_PER_SUBSYSTEM
                                && keys.stream()
                                                .map(EncryptionKey::getLamportTime)
                                                .distinct()
                                                .count()
                                        == KEYS_PER_SUBSYSTEM,
                        subsystem + " does not have three keys with distinct Lamport times");
                require(
                        before == null
                                || keys(before, subsystem)
                                        .subList(1, KEYS_PER_SUBSYSTEM)
                                        .equals(keys.subList(0, KEYS_PER_SUBSYSTEM - 1)),
                        "the rotation of " + subsystem + " did not replace exactly the oldest key");
            }
        }
        if (changed || change.term() != term) {
            term = change.term();
            due = change.at().plus(ROTATION_PERIOD);
            overdue = false;
        } else if (change.at().isAfter(due)) {
            // A full transaction may postpone the rotation by one entry.
            require(!overdue, "the keys were not rotated after " + ROTATION_PERIOD.toHours() + " h");
            overdue = true;
        }
    }

    private static List<EncryptionKey> keys(Cluster cluster, String subsystem) {
        return cluster.getNetworkBootstrapKeysList().stream()
                .filter(key -> key.getSubsystem().equals(subsystem))
                .sorted(Comparator.comparingLong(EncryptionKey::getLamportTime))
                .toList();
    }

    private void require(boolean condition, String message) {
        if (!condition) {
            throw verdict.violation(RULE, message);
        }
    }
}
