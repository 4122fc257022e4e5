package io.skep.apitypes.update;

import io.skep.apitypes.json.JsonName;
import org.jspecify.annotations.Nullable;

/**
 * The cluster's defaults for the labels {@code io.skep.update.*}.
 *
 * @param interval the time between checks
 * @param minAge how long a new image must have been known
 * @param timeout how long a new image may take to come up
 * @param timezone the time zone of the window
 * @param window when an update may start
 */
public record ImageUpdateDefaults(
        @JsonName("interval") @Nullable String interval,
        @JsonName("min-age") @Nullable String minAge,
        @JsonName("timeout") @Nullable String timeout,
        @JsonName("timezone") @Nullable String timezone,
        @JsonName("window") @Nullable String window) {}
