package io.skep.control.service.job;

import io.skep.common.label.SkepLabel;
import io.skep.common.text.DurationText;
import io.skep.common.text.EditDistance;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.InvalidLabel;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.time.Duration;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The schedule of a job and its settings, as given by the service's labels.
 *
 * @param cron null for a job that runs only on request
 * @param skipsMissed whether a time that has passed unnoticed starts no run
 * @param timeout zero for none
 * @param history the number of runs that are kept
 */
public record JobSchedule(
        String expression,
        String timeZone,
        @Nullable Timetable cron,
        Overlap overlap,
        boolean skipsMissed,
        Duration timeout,
        int history) {

    private static final List<String> LABELS = SkepLabel.serviceKeys(SkepLabel.SCHEDULE.key());
    private static final String MANUAL = "@manual";
    private static final int HISTORY_MAX = 100;
    private static final int ZONE_LENGTH_MAX = 64;

    /** The action for a scheduled time that arrives while a run is in progress. */
    public enum Overlap {
        SKIP,
        QUEUE,
        REPLACE;

        public String id() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /**
     * Reads the labels of a spec; returns null if it has no schedule.
     *
     * @throws CommandException if a label is invalid
     */
    public static @Nullable JobSchedule parse(ServiceSpec spec) {
        Map<String, String> labels = spec.getAnnotations().getLabelsMap();
        String expression = labels.get(SkepLabel.SCHEDULE.key());
        if (expression == null) {
            for (String label : LABELS) {
                if (labels.containsKey(label)) {
                    throw new CommandException(
                            Code.INVALID_ARGUMENT,
                            "label " + label + " has no effect without " + SkepLabel.SCHEDULE.key()
                                    + "; add a schedule, or remove it");
                }
            }
            return null;
        }
        if (!spec.hasReplicatedJob() && !spec.hasGlobalJob()) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "label " + SkepLabel.SCHEDULE.key()
                            + " needs a job; create the service with mode replicated-job or global-job");
        }
        if (expression.contains("TZ=")) {
            throw InvalidLabel.of(
                    SkepLabel.SCHEDULE.key(),
                    expression,
                    "set the time zone with the label " + SkepLabel.SCHEDULE_TIME_ZONE.key());
        }
        String timeZone = read(labels, SkepLabel.SCHEDULE_TIME_ZONE.key(), "UTC", JobSchedule::timeZone);
        ZoneId zone = timeZone.equals("UTC") ? ZoneOffset.UTC : ZoneId.of(timeZone);
        return new JobSchedule(
                String.join(" ", expression.strip().split("\\s+", -1)),
                timeZone,
                isManual(expression)
                        ? null
                        : read(labels, SkepLabel.SCHEDULE.key(), "", text -> Timetable.parse(text, zone)),
                read(labels, SkepLabel.SCHEDULE_OVERLAP.key(), "skip", JobSchedule::overlap),
                read(labels, SkepLabel.SCHEDULE_MISSED.key(), "run", JobSchedule::skipsMissed),
                read(labels, SkepLabel.SCHEDULE_TIMEOUT.key(), "0", DurationText::parse),
                read(labels, SkepLabel.SCHEDULE_HISTORY.key(), "10", JobSchedule::history));
    }

    /**
     * Returns the schedule in effect, or null. Labels that an earlier release stored are not in effect, and neither is
     * a time zone that only another manager's Java knows.
     */
    public static @Nullable JobSchedule of(Service service) {
        try {
            return service.hasSchedule() ? parse(service.getSpec()) : null;
        } catch (CommandException e) {
            return null;
        }
    }

    private static boolean isManual(String expression) {
        return expression.strip().equalsIgnoreCase(MANUAL);
    }

    /** Returns whether a scheduled job starts no runs, because it is stopped or scaled to 0. */
    public static boolean isSuspended(Service job) {
        return job.hasSchedule()
                && (job.getStopped()
                        || (job.getSpec().hasReplicatedJob()
                                && job.getSpec().getReplicatedJob().getTotalCompletions() == 0));
    }

    /** Returns whether two specs have the same schedule labels. */
    static boolean sameLabels(ServiceSpec one, ServiceSpec other) {
        return LABELS.stream()
                .allMatch(label -> one.getAnnotations().containsLabels(label)
                                == other.getAnnotations().containsLabels(label)
                        && one.getAnnotations()
                                .getLabelsOrDefault(label, "")
                                .equals(other.getAnnotations().getLabelsOrDefault(label, "")));
    }

    private static <T> T read(Map<String, String> labels, String label, String fallback, Function<String, T> parser) {
        String value = labels.getOrDefault(label, fallback);
        try {
            return parser.apply(value.strip());
        } catch (IllegalArgumentException e) {
            throw InvalidLabel.of(label, value, String.valueOf(e.getMessage()));
        }
    }

    /** Returns the canonical spelling of a time zone, or throws {@link IllegalArgumentException}. */
    public static String timeZone(String name) {
        // Avoids loading the time zone database for most schedules.
        if (name.equalsIgnoreCase("UTC")) {
            return "UTC";
        }
        List<String> known = ZoneId.getAvailableZoneIds().stream().sorted().toList();
        return known.stream()
                .filter(name::equalsIgnoreCase)
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("expected an IANA time zone, such as "
                        + (name.contains("/") && name.length() <= ZONE_LENGTH_MAX
                                ? EditDistance.closest(name, known.stream())
                                : "Europe/Berlin")));
    }

    private static Overlap overlap(String text) {
        for (Overlap overlap : Overlap.values()) {
            if (overlap.id().equalsIgnoreCase(text)) {
                return overlap;
            }
        }
        throw new IllegalArgumentException("expected skip, queue or replace; a job has one run at a time");
    }

    private static boolean skipsMissed(String text) {
        if (!text.matches("(?i)run|skip")) {
            throw new IllegalArgumentException("expected run or skip");
        }
        return text.equalsIgnoreCase("skip");
    }

    private static int history(String text) {
        int runs = text.matches("[0-9]{1,3}") ? Integer.parseInt(text) : 0;
        if (runs < 1 || runs > HISTORY_MAX) {
            throw new IllegalArgumentException("expected a number of runs from 1 to " + HISTORY_MAX);
        }
        return runs;
    }
}
