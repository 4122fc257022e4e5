package io.skep.apitypes.rotation;

import org.jspecify.annotations.Nullable;

/**
 * A service that uses a secret or config.
 *
 * @param id the service's ID
 * @param name the service's name
 * @param state only in a rotation that is rolling
 */
public record VersionUser(String id, String name, @Nullable State state) {
    public enum State {
        UPDATING,
        UPDATED,
        FAILED,
        UNKNOWN
    }
}
