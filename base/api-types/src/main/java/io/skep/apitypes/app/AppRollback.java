package io.skep.apitypes.app;

import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The return of a project to a restore point, or its plan.
 *
 * @param app its name
 * @param number that of the restore point; 0 if images were allowed instead
 * @param time when the point was taken. Later writes are set aside
 * @param changes the changes of images that it undoes, or those that are allowed again
 * @param data the volumes and host paths that return to the point
 * @param left the data that stays as it is, each with the reason
 * @param remarks what to know about that point
 * @param outcome what was found and done
 */
public record AppRollback(
        String app,
        long number,
        @Nullable Instant time,
        List<Change> changes,
        List<String> data,
        List<String> left,
        List<String> remarks,
        AppRestoreReport.Outcome outcome) {
    public static AppRollback allowed(String app, List<Change> changes) {
        return new AppRollback(
                app,
                0,
                null,
                changes,
                List.of(),
                List.of(),
                List.of(),
                new AppRestoreReport.Outcome(List.of(), List.of(), false, List.of(), List.of(), List.of()));
    }

    /**
     * The update of one service's image.
     *
     * @param service its name
     * @param from the earlier image, with its version and ID
     * @param to the later one
     */
    public record Change(String service, String from, String to) {}

    /**
     * What to undo.
     *
     * @param app a project, or {@code NODE/PROJECT}; with {@code Allow}, also a stack
     * @param to the number of a restore point; absent for the one before the last update
     * @param path restores only this file or directory, and no image
     * @param allow instead of a rollback, allows the images that were rolled back
     * @param dryRun whether to return only the plan
     */
    public record Request(
            String app,
            @Nullable Long to,
            @OmitEmpty String path,
            @OmitEmpty boolean allow,
            @OmitEmpty boolean dryRun) {}
}
