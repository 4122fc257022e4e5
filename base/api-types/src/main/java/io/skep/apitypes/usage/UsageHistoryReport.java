package io.skep.apitypes.usage;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Resource usage in equal steps of time.
 *
 * @param start the start of the first step
 * @param stepSeconds the length of a step
 * @param series sorted by name
 * @param warnings about missing nodes and series
 */
public record UsageHistoryReport(Instant start, long stepSeconds, List<Series> series, List<String> warnings) {
    /**
     * Selects the series and the steps.
     *
     * @param kind {@code node} (the default), {@code service}, {@code project} or {@code route}
     * @param name selects one series; for a node, also its ID; for a project, {@code NODE/NAME}; for a route, its host
     *     and path
     * @param stack selects the services or routes of one stack
     * @param range {@code 1h} to {@code 30d} (default: {@code 1d}). The step is the shortest of 1, 5, 30 and 120
     *     minutes that divides it into at most 360 parts
     * @param daily one step per day in UTC
     */
    public record Query(String kind, String name, String stack, String range, boolean daily) {}

    /**
     * The usage of one node, service or route.
     *
     * @param name its name
     * @param stack its stack
     * @param metrics {@code CPU} (mean cores), {@code MemoryBytes} and {@code DiskBytes} (peaks); for a route,
     *     {@code Requests}, {@code ClientErrors} and {@code ServerErrors}. A step without a sample is null
     */
    public record Series(String name, @OmitEmpty String stack, Map<String, List<@Nullable Double>> metrics) {}
}
