package io.skep.apitypes.proxy;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;

/**
 * The port for a tunnel or another proxy. An empty object stands for a closed port.
 *
 * @param port the port's number
 * @param sources the addresses and subnets that may connect
 * @param clientAddress the header with the client's address, or {@code proxy-protocol}
 */
public record TunnelSettings(
        @OmitEmpty int port,
        @OmitEmpty List<String> sources,
        @OmitEmpty String clientAddress) {
    public static final TunnelSettings CLOSED = new TunnelSettings(0, List.of(), "");
}
