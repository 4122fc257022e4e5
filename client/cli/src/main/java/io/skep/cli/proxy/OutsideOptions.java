package io.skep.cli.proxy;

import io.skep.apitypes.proxy.TunnelSettings;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code skep proxy up} for what stands between the internet and the proxy: a router or a tunnel. */
final class OutsideOptions {
    @Option(
            names = "--outside-port",
            paramLabel = "PORT",
            description = "Port that the router forwards to the HTTPS port, for URLs and redirects; 0 if the same")
    private @Nullable Integer outsidePort;

    @Option(
            names = "--tunnel-port",
            paramLabel = "PORT",
            description = "Port for a tunnel or another proxy, whose clients are never LAN clients; 0 for none")
    private @Nullable Integer tunnelPort;

    @Option(
            names = "--tunnel-source",
            paramLabel = "CIDR",
            split = ",",
            description = "Address or subnet that may connect to the tunnel port; repeatable")
    private List<String> tunnelSources = new ArrayList<>();

    @Option(
            names = "--tunnel-client-address",
            paramLabel = "HEADER",
            description = "Header in which the tunnel sends the client's address, or proxy-protocol")
    private String clientAddress = "";

    @Nullable
    Integer outsidePort() {
        return outsidePort;
    }

    /** Returns null if no option changes the tunnel. */
    @Nullable
    TunnelSettings tunnel() {
        if (tunnelPort != null && tunnelPort == 0) {
            return TunnelSettings.CLOSED;
        }
        return tunnelPort == null && tunnelSources.isEmpty() && clientAddress.isEmpty()
                ? null
                : new TunnelSettings(Objects.requireNonNullElse(tunnelPort, 0), tunnelSources, clientAddress);
    }
}
