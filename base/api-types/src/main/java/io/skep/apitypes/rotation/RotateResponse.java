package io.skep.apitypes.rotation;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The version that a rotation makes current.
 *
 * @param id empty if a dry run would create it
 * @param name the name of the secret or config
 * @param version its number
 * @param changed whether it differs from the version that was current
 * @param rotated whether its content is from a rotation, and not the one that was created or last deployed
 * @param kept in a dry run with {@code FromStack}: the current version stays, although it differs from {@code Data}
 * @param services those that used another version
 * @param rotation the current or last rotation; absent in a dry run
 */
public record RotateResponse(
        String id,
        String name,
        long version,
        boolean changed,
        boolean rotated,
        boolean kept,
        List<VersionUser> services,
        @Nullable RotationStatus rotation) {}
