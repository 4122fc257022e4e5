package io.skep.control.service.scheduler;

import io.skep.wire.Task;
import io.skep.wire.Version;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.ObjIntConsumer;

/** Tracks recent task failures, at most {@value #REMEMBERED_MAX} per node and service version. */
final class TaskFailureHistory {
    static final Duration REMEMBERED_FOR = Duration.ofMinutes(5);
    private static final int REMEMBERED_MAX = 100;

    /** A service version. Failures are counted per version and node. */
    private record Revision(String serviceId, Version version) {
        static Revision of(Task task) {
            return new Revision(task.getServiceId(), task.getSpecVersion());
        }
    }

    private static final class NodeFailures {
        final Revision revision;
        final NodeLoad load;
        final Deque<Instant> times = new ArrayDeque<>();

        NodeFailures(Revision revision, NodeLoad load) {
            this.revision = revision;
            this.load = load;
        }
    }

    private final Map<Revision, Map<NodeLoad, NodeFailures>> places = new HashMap<>();
    /** By the time of the last failure. */
    private final Set<NodeFailures> oldestFirst = new LinkedHashSet<>();

    /**
     * Records a task failure.
     *
     * @param at must not be earlier than in the previous call
     */
    void add(Task task, NodeLoad load, Instant at) {
        Revision revision = Revision.of(task);
        NodeFailures place = places.computeIfAbsent(revision, key -> new LinkedHashMap<>())
                .computeIfAbsent(load, key -> new NodeFailures(revision, load));
        place.times.addLast(at);
        if (place.times.size() > REMEMBERED_MAX) {
            place.times.removeFirst();
        }
        oldestFirst.remove(place);
        oldestFirst.add(place);
    }

    /** Returns the number of pairs of node and service version with recorded failures. */
    int size() {
        return oldestFirst.size();
    }

    /** Removes the entries whose last failure is older than {@link #REMEMBERED_FOR}. */
    void expire(Instant now) {
        Instant since = now.minus(REMEMBERED_FOR);
        Iterator<NodeFailures> iterator = oldestFirst.iterator();
        while (iterator.hasNext()) {
            NodeFailures place = iterator.next();
            Instant last = place.times.peekLast();
            if (last != null && !last.isBefore(since)) {
                return;
            }
            iterator.remove();
            Map<NodeLoad, NodeFailures> ofRevision = places.get(place.revision);
            if (ofRevision != null) {
                ofRevision.remove(place.load);
                if (ofRevision.isEmpty()) {
                    places.remove(place.revision);
                }
            }
        }
    }

    /** Visits the nodes on which tasks of the same version of the service failed, with the number of times. */
    void forEach(Task task, Instant now, ObjIntConsumer<NodeLoad> visitor) {
        Map<NodeLoad, NodeFailures> ofRevision = places.isEmpty() ? null : places.get(Revision.of(task));
        if (ofRevision != null) {
            ofRevision.values().forEach(place -> {
                if (!place.load.isRetired()) {
                    visitor.accept(place.load, count(place, now));
                }
            });
        }
    }

    private static int count(NodeFailures place, Instant now) {
        Instant since = now.minus(REMEMBERED_FOR);
        while (!place.times.isEmpty() && place.times.getFirst().isBefore(since)) {
            place.times.removeFirst();
        }
        return place.times.size();
    }
}
