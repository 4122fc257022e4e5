package io.skep.apitypes.proxy;

import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.StatusEntry;
import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The proxy's settings, routes and problems.
 *
 * @param enabled whether the proxy is on
 * @param httpPort the port for HTTP
 * @param httpsPort the port for HTTPS
 * @param outsidePort the router's port that leads to the HTTPS port, or 0
 * @param tunnel the tunnel port
 * @param externalRoutes the routes to devices
 * @param lanDomain the domain of the names for LAN clients only
 * @param lanSubnets public subnets whose clients count as LAN clients
 * @param sourceSubnets the subnets from which the proxy connects to tasks
 * @param dashboard the dashboard's name, or empty
 * @param dashboardPublic whether the dashboard accepts all clients
 * @param requestLog whether each request is logged
 * @param nodes the names of the ready nodes that receive the proxy's configuration
 * @param routes the served names and paths
 * @param exposure every way into each service and device, also while the proxy is off
 * @param findings the proxy's problems
 */
public record ProxyDetails(
        boolean enabled,
        @JsonName("HTTPPort") int httpPort,
        @JsonName("HTTPSPort") int httpsPort,
        int outsidePort,
        TunnelSettings tunnel,
        List<DeviceRoute> externalRoutes,
        @JsonName("LANDomain") String lanDomain,
        @JsonName("LANSubnets") List<String> lanSubnets,
        List<String> sourceSubnets,
        String dashboard,
        boolean dashboardPublic,
        @OmitEmpty boolean requestLog,
        List<String> nodes,
        List<Route> routes,
        List<ExposureEntry> exposure,
        List<StatusEntry> findings) {
    public static final ProxyDetails UNCONFIGURED = new ProxyDetails(
            false,
            0,
            0,
            0,
            TunnelSettings.CLOSED,
            List.of(),
            "",
            List.of(),
            List.of(),
            "",
            false,
            false,
            List.of(),
            List.of(),
            List.of(),
            List.of());

    /**
     * A name and path that the proxy serves.
     *
     * @param url its address for clients
     * @param host the DNS name
     * @param path the path prefix, or empty
     * @param access the clients that it accepts
     * @param dashboard whether it leads to the dashboard
     * @param serviceId the ID of its service, or empty
     * @param service the name of its service, or empty
     * @param port the service's port
     * @param target a device's URL, or empty
     * @param redirect the URL or path that it redirects to, or empty
     * @param options any of {@code hsts}, {@code http}, {@code login}, {@code pass-identity}, {@code sticky},
     *     {@code strip-path} and {@code tls}
     * @param runningTasks the number of the service's running tasks
     * @param certificate the certificate's issuer and expiry, or the progress of its order
     * @param certificateProblem why the certificate needs attention, or empty
     * @param certificateProblemCode the same for programs
     * @param certificateRetryable whether a retry would start another order
     */
    public record Route(
            String url,
            String host,
            String path,
            Access access,
            boolean dashboard,
            String serviceId,
            String service,
            int port,
            String target,
            String redirect,
            List<String> options,
            long runningTasks,
            String certificate,
            String certificateProblem,
            @Nullable FindingCode certificateProblemCode,
            boolean certificateRetryable) {}

    /** The clients of a route. */
    public enum Access {
        /** LAN clients only. */
        LAN,
        /** All clients. */
        PUBLIC,
        /** A value of a newer release. */
        UNKNOWN
    }
}
