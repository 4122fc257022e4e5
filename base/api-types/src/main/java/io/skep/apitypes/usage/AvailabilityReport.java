package io.skep.apitypes.usage;

import java.time.Instant;
import java.util.List;

/**
 * The apps' availability in the last 30 days.
 *
 * @param start 30 days before the end
 * @param end the present time
 * @param apps sorted by name, including removed ones
 * @param warnings about missing parts
 */
public record AvailabilityReport(Instant start, Instant end, List<AppAvailability> apps, List<String> warnings) {
    /**
     * Selects the apps.
     *
     * @param name an app, or a service of it; the response then has its periods. The status is 404 if there is none
     */
    public record Query(String name) {}
}
