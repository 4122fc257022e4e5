package io.skep.apitypes.rotation;

import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The versions of a secret or config.
 *
 * @param name its name
 * @param versions the versions that still exist
 * @param rotation the current or last rotation, if there is one
 */
public record VersionList(
        String name, List<Version> versions, @Nullable RotationStatus rotation) {
    /**
     * One version.
     *
     * @param id its ID
     * @param version its number
     * @param current whether the name refers to it
     * @param rotated whether its content is from a rotation
     * @param createdAt when it was created
     * @param services those that use it
     */
    public record Version(
            String id, long version, boolean current, boolean rotated, Instant createdAt, List<VersionUser> services) {}
}
