package io.skep.apitypes.stack;

import io.skep.apitypes.json.OmitEmpty;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The target of a rollback.
 *
 * @param to the number of the deployment to return to; if omitted, the last one is undone
 * @param data whether to restore the copy of the data too
 * @param registryAuths credentials as in {@code X-Registry-Auth}, by repository
 * @param timeoutSeconds the time for the services to become healthy; 300 if omitted, and at most 24 hours
 * @param rejectImages whether later deployments keep the former images in place of those that it undoes
 */
public record StackRollbackRequest(
        @Nullable Long to,
        boolean data,
        Map<String, String> registryAuths,
        long timeoutSeconds,
        @OmitEmpty boolean rejectImages) {
    /**
     * The rollback to preview.
     *
     * @param to the number of the deployment to return to; if omitted, the last one is undone
     * @param data whether to restore the copy of the data too
     */
    public record Query(String to, boolean data) {}

    /** Omits the secrets. */
    @Override
    public String toString() {
        return "StackRollbackRequest";
    }
}
