package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;

/**
 * The restore of a whole app, or its plan.
 *
 * @param app its name
 * @param node the node of a project; empty for a stack
 * @param snapshot the short ID of the snapshot with its settings
 * @param time when that was made
 * @param images the images that it runs afterwards
 * @param data the volumes and host paths that the backup has
 * @param outcome what was found and done
 */
public record AppRestoreReport(
        String app,
        @OmitEmpty String node,
        String snapshot,
        Instant time,
        List<String> images,
        List<String> data,
        Outcome outcome) {
    /** The status with which a node says that the repository has lost a part of a backup. */
    public static final int DAMAGED = 424;

    /**
     * What to restore.
     *
     * @param app a stack, a project, or {@code NODE/PROJECT}
     * @param at the latest time of the backup, in RFC 3339; empty for the newest
     * @param node for a project whose node is lost, the node that gets it
     * @param path restores only this file or directory: a host path, a path in a container, or {@code VOLUME/PATH}
     * @param keepExisting for a project, whether to leave the data and files that the node has
     * @param unlessExisting whether to change nothing if a project's node has some of its data already
     * @param dryRun whether to return only the plan
     */
    public record Request(
            String app,
            @OmitEmpty String at,
            @OmitEmpty String node,
            @OmitEmpty String path,
            @OmitEmpty boolean keepExisting,
            @OmitEmpty boolean unlessExisting,
            @OmitEmpty boolean dryRun) {}

    /**
     * What a restore has found and done.
     *
     * @param existing the present data, files and containers that it replaces; the first two are kept as old data
     * @param missing what the node lacks, each with its fix; a restore is refused until this is empty
     * @param alreadyRestored whether the project on that node has come from a restore of the same backup
     * @param silent why a project's containers do not answer after the restore; empty if they do
     * @param warnings what the owner should know
     * @param notes what it leaves alone, and the other apps that it touches
     */
    public record Outcome(
            List<String> existing,
            List<String> missing,
            boolean alreadyRestored,
            List<String> silent,
            List<String> warnings,
            @OmitEmpty List<String> notes) {}
}
