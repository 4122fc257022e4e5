package io.skep.control.data.activity;

import io.skep.control.model.StackUpdates;
import java.util.List;

/**
 * One operation on data, or the request for one.
 *
 * @param id that of its record or lease; empty for a request that has neither
 * @param data volume names, and host paths, which start with a slash
 * @param stack as in {@link StackUpdates}; may be empty for an operation on a volume
 * @param automatic whether a schedule, a commit or a new image has started it, rather than the owner
 * @param waiting whether it has yet to begin, and so locks nothing
 * @param stopsTasks whether it stops the tasks of its data at some point
 */
public record Activity(
        ActivityKind kind,
        String id,
        List<String> data,
        String stack,
        boolean automatic,
        boolean waiting,
        boolean stopsTasks) {
    static final String REPAIR_PREFIX = "repair/";

    public Activity {
        data = List.copyOf(data);
    }

    public static Activity of(ActivityKind kind, String volumeOrPath) {
        return ofStack(kind, "", List.of(volumeOrPath));
    }

    public static Activity ofStack(ActivityKind kind, String stack, List<String> data) {
        return new Activity(kind, "", data, stack, false, false, kind.alwaysStopsTasks());
    }

    public Activity withId(String newId) {
        return new Activity(kind, newId, data, stack, automatic, waiting, stopsTasks);
    }

    public Activity asAutomatic(boolean value) {
        return new Activity(kind, id, data, stack, value, waiting, stopsTasks);
    }

    public Activity stoppingTasks(boolean value) {
        return new Activity(kind, id, data, stack, automatic, waiting, value);
    }

    Activity asWaiting(boolean value) {
        return new Activity(kind, id, data, stack, automatic, value, stopsTasks);
    }

    /** Completes "waiting for", as in "the backup of volume db". */
    public String title() {
        if (kind == ActivityKind.RUN) {
            return "a \"skep run\" command of " + StackUpdates.title(stack);
        } else if (id.startsWith(REPAIR_PREFIX)) {
            return "the repair of volume " + id.substring(REPAIR_PREFIX.length());
        } else if (kind.deploys() || data.isEmpty()) {
            return "the " + kind.noun() + " of " + StackUpdates.title(stack);
        }
        return "the " + kind.noun() + " of " + (isPath(data.getFirst()) ? "host path " : "volume ") + data.getFirst();
    }

    static boolean isPath(String volumeOrPath) {
        return volumeOrPath.startsWith("/");
    }
}
