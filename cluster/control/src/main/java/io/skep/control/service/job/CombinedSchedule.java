package io.skep.control.service.job;

import java.time.Instant;
import java.util.Comparator;
import java.util.List;

/** The instants of several schedules. */
record CombinedSchedule(List<Timetable> parts) implements Timetable {
    @Override
    public Instant next(Instant after) {
        return parts.stream()
                .map(part -> part.next(after))
                .min(Comparator.naturalOrder())
                .orElseThrow();
    }

    @Override
    public Instant latest(Instant time) {
        return parts.stream()
                .map(part -> part.latest(time))
                .max(Comparator.naturalOrder())
                .orElseThrow();
    }
}
