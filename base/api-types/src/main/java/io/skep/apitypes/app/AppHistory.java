package io.skep.apitypes.app;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;

/**
 * The timeline of an app.
 *
 * @param app its name in commands
 * @param entries newest first
 * @param warnings what could not be asked
 */
public record AppHistory(String app, List<Entry> entries, List<String> warnings) {
    /**
     * A point of a timeline.
     *
     * @param time when it was, or began
     * @param kind what it is
     * @param text what happened, with the versions of the images
     * @param notes what to know before returning to it
     * @param command the command that returns to it, or to just before an update; empty if there is none
     */
    public record Entry(
            Instant time,
            Kind kind,
            String text,
            @OmitEmpty List<String> notes,
            @OmitEmpty String command) {}

    /** The kinds of entry. */
    public enum Kind {
        /** A new image, or a deployment. */
        UPDATE,
        /** The return to an earlier version. */
        ROLLBACK,
        /** A backup in a repository. */
        BACKUP,
        /** The newest copy on the standby. */
        COPY,
        /** A time in which it was failing. */
        INCIDENT,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * Which app.
     *
     * @param app a stack, a project, or {@code NODE/PROJECT}
     */
    public record Query(String app) {}
}
