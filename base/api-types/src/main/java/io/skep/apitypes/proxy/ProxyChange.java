package io.skep.apitypes.proxy;

import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * New settings of the proxy. Absent fields keep their values.
 *
 * @param httpPort the port for HTTP; initially 80
 * @param httpsPort the port for HTTPS; initially 443
 * @param lanDomain the domain of the names for LAN clients only
 * @param lanSubnets public subnets whose clients count as LAN clients
 * @param accept services whose names to accept, which they requested while the proxy was off
 * @param outsidePort the router's port that leads to the HTTPS port, or 0
 * @param tunnel its absent fields keep their values too, but an empty object closes the port
 * @param requestLog whether to log each request
 * @param externalRoutes replaces all external routes
 */
public record ProxyChange(
        @JsonName("HTTPPort") @Nullable Integer httpPort,
        @JsonName("HTTPSPort") @Nullable Integer httpsPort,
        @JsonName("LANDomain") @Nullable String lanDomain,
        @JsonName("LANSubnets") @Nullable List<String> lanSubnets,
        @OmitEmpty List<String> accept,
        @Nullable Integer outsidePort,
        @Nullable TunnelSettings tunnel,
        @Nullable Boolean requestLog,
        @Nullable List<DeviceRoute> externalRoutes) {}
