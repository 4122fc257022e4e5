package io.skep.store;

import java.util.List;

/**
 * A change of the committed state.
 *
 * @param before the previous state
 * @param after the new state
 * @param events the changes, in order; empty when {@code reset}
 * @param reset whether a snapshot from the leader replaced the whole state
 */
public record Commit(ClusterState before, ClusterState after, List<Event<?>> events, boolean reset) {
    public Commit {
        events = List.copyOf(events);
    }
}
