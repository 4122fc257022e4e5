package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;

/**
 * The result of a backup run.
 *
 * @param steps the steps that ran
 * @param warnings about the content of the backups and, after a complete run, about unprotected mounts
 */
public record BackupRunReport(List<Step> steps, List<String> warnings) {
    /**
     * The scope of a run.
     *
     * @param volumes the volumes to back up; empty for a complete run
     */
    public record Request(List<String> volumes) {}

    /**
     * The result of one step.
     *
     * @param name such as {@code volume NAME} or {@code state}
     * @param snapshot the ID of the snapshot that it has created
     * @param error why it failed
     */
    public record Step(
            String name,
            @OmitEmpty String snapshot,
            @OmitEmpty String error) {}
}
