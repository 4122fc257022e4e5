package io.skep.apitypes.dashboard;

import io.skep.apitypes.json.JsonName;

/**
 * Where the dashboard is served.
 *
 * @param name its DNS name
 * @param isPublic whether it accepts clients outside the LAN
 * @param publicLogin whether its login page does, which apps with a login need for such clients
 */
public record DashboardSettings(
        String name, @JsonName("Public") boolean isPublic, boolean publicLogin) {}
