package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;

/**
 * What is deleted with an app, or would be.
 *
 * @param app its name
 * @param stack whether it is a stack, whose services and volumes the client removes
 * @param deleted its containers, volumes, old data, restore points and backups
 * @param kept what stays, each with the reason
 */
public record ForgottenApp(String app, boolean stack, List<String> deleted, List<String> kept) {
    /**
     * Which app to forget.
     *
     * @param app a project, {@code NODE/PROJECT}, or a stack that has been removed
     * @param stack whether it is a stack that has just been removed, and may have left nothing by which to tell
     * @param dryRun whether to return only the plan
     */
    public record Request(
            String app, @OmitEmpty boolean stack, @OmitEmpty boolean dryRun) {}
}
