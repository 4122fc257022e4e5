package io.skep.provision.recover;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the user asks of the restore of a cluster.
 *
 * @param apps the names of the apps to restore; empty for all
 * @param at selects the last backups up to this time; null for the latest
 */
public record RecoveryRequest(
        List<String> apps,
        List<Replacement> replacements,
        @Nullable Instant at,
        boolean rehearsal,
        Addresses addresses,
        Timeouts timeouts) {
    /**
     * Which node gets the apps of a lost one. Both are named by host name or ID.
     *
     * @param successor null for this machine
     */
    public record Replacement(String lost, @Nullable String successor) {}

    /** As for {@code skep swarm init}; each is empty for its default. */
    public record Addresses(String advertise, String listen, String dataPath) {}

    /**
     * How long the others have.
     *
     * @param workers for surviving workers to reconnect, before their tasks are rescheduled
     * @param nodes for new nodes to join
     * @param apps for the apps to answer
     */
    public record Timeouts(Duration workers, Duration nodes, Duration apps) {}
}
