package io.skep.control.service.orchestrator;

import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** At most one deadline per object ID, in order of time. */
final class Deadlines {
    private record Deadline(Instant time, String id) {}

    private final Map<String, Deadline> byId = new HashMap<>();
    private final TreeSet<Deadline> byTime =
            new TreeSet<>(Comparator.comparing(Deadline::time).thenComparing(Deadline::id));

    void put(String id, Instant time) {
        remove(id);
        Deadline deadline = new Deadline(time, id);
        byId.put(id, deadline);
        byTime.add(deadline);
    }

    void putIfEarlier(String id, Instant time) {
        Deadline known = byId.get(id);
        if (known == null || time.isBefore(known.time())) {
            put(id, time);
        }
    }

    void remove(String id) {
        Deadline deadline = byId.remove(id);
        if (deadline != null) {
            byTime.remove(deadline);
        }
    }

    boolean contains(String id) {
        return byId.containsKey(id);
    }

    @Nullable
    Instant earliest() {
        return byTime.isEmpty() ? null : byTime.first().time();
    }

    /** Removes the deadlines up to a time, and adds their IDs to a collection. */
    void takeDue(Instant now, Collection<String> due) {
        while (!byTime.isEmpty() && !byTime.first().time().isAfter(now)) {
            String id = byTime.removeFirst().id();
            byId.remove(id);
            due.add(id);
        }
    }
}
