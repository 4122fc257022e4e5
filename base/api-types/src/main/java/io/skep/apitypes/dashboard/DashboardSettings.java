package io.skep.apitypes.dashboard;

import io.skep.apitypes.json.JsonName;

/**
 * Where the dashboard is served.
 *
 * @param name its DNS name
 * @param isPublic whether it accepts clients outside the LAN
 */
public record DashboardSettings(
        String name, @JsonName("Public") boolean isPublic) {}
