package io.skep.apitypes.rotation;

import com.google.protobuf.ByteString;
import io.skep.apitypes.json.OmitEmpty;
import io.skep.common.json.JsonView;
import org.jspecify.annotations.Nullable;

/**
 * New content for a secret or config.
 *
 * @param data the content
 * @param restoreId the ID of an earlier version, whose content and template driver are used in place of {@code Data};
 *     404 if there is none
 * @param fromStack {@code Data} is a stack's file: if that has not changed since it was deployed, a version that was
 *     rotated since stays current
 * @param templating the template driver; if absent, that of the current version; an empty {@code Name} removes it
 * @param updateServices default {@code true}; with {@code false}, the caller puts the returned {@code ID} into service
 *     specs itself
 * @param timeout nanoseconds that a new task may take to start; default 10 minutes
 * @param dryRun changes nothing, and needs the same permissions
 */
public record RotateRequest(
        ByteString data,
        @OmitEmpty String restoreId,
        @OmitEmpty boolean fromStack,
        @Nullable JsonView templating,
        @Nullable Boolean updateServices,
        @Nullable Long timeout,
        boolean dryRun) {
    /** Omits the secrets. */
    @Override
    public String toString() {
        return "RotateRequest";
    }
}
