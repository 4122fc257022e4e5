package io.skep.apitypes.rotation;

import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;

/**
 * The rollout of a version to its services.
 *
 * @param version the version's number
 * @param state its progress or result
 * @param startedAt when it started
 * @param error why it was rolled back
 * @param services the services that it updates
 */
public record RotationStatus(
        long version,
        State state,
        Instant startedAt,
        @OmitEmpty String error,
        List<VersionUser> services) {
    public enum State {
        ROLLING,
        COMPLETED,
        @JsonName("rolled-back")
        ROLLED_BACK,
        UNKNOWN
    }
}
