package io.skep.operations.usage;

import io.skep.control.status.explain.AppSubjects;
import io.skep.wire.AvailabilityLog;
import io.skep.wire.AvailabilitySpan;
import io.skep.wire.AvailabilitySubject;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A project's history is recorded under the name of its node. This lets it follow the project to another one. */
public final class MovedProjects {
    private MovedProjects() {}

    /** Adds the history of each project that no longer exists to the only existing project of its name. */
    public static Map<AvailabilitySubject, AvailabilityLog.App> follow(
            Map<AvailabilitySubject, AvailabilityLog.App> recorded, Set<AvailabilitySubject> existing) {
        Map<AvailabilitySubject, AvailabilityLog.App> joined = new HashMap<>(recorded);
        Map<String, List<AvailabilitySubject>> present = byName(existing);
        byName(recorded.keySet()).forEach((name, places) -> {
            List<AvailabilitySubject> now = present.getOrDefault(name, List.of());
            if (now.size() == 1 && !places.equals(now)) {
                AppTimeline timeline = new AppTimeline();
                places.stream()
                        .flatMap(place -> Stream.ofNullable(joined.remove(place)))
                        .flatMap(app -> StateSpans.read(app).stream())
                        // While it ran on one node, the others have recorded it as removed.
                        .sorted(Comparator.comparing(span -> span.getState() == AvailabilitySpan.State.REMOVED))
                        .forEach(timeline::fill);
                joined.put(
                        now.getFirst(),
                        AvailabilityLog.App.newBuilder()
                                .setSubject(now.getFirst())
                                .addAllStates(timeline.spans())
                                .build());
            }
        });
        return joined;
    }

    private static Map<String, List<AvailabilitySubject>> byName(Set<AvailabilitySubject> apps) {
        return apps.stream()
                .filter(app -> app.getKind().equals(AppSubjects.PROJECT))
                .collect(Collectors.groupingBy(
                        app -> app.getName().substring(app.getName().lastIndexOf('/') + 1)));
    }
}
