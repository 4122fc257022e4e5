package io.skep.node;

import io.skep.common.network.Subnet;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.List;
import java.util.regex.Pattern;

/** Reads this host's addresses, so that managers can report a port that is bound to an address which no node has. */
final class HostAddresses {
    private static final int ADDRESSES_MAX = 128;

    /**
     * Container interfaces are skipped: they change with networks, and each change of the description is a Raft write.
     */
    private static final Pattern CONTAINER_LINK = Pattern.compile("skep-.*|docker_gwbridge|br-[0-9a-f]{12}|veth.*");

    private HostAddresses() {}

    static List<String> read() {
        try {
            return NetworkInterface.networkInterfaces()
                    .filter(link -> !CONTAINER_LINK.matcher(link.getName()).matches())
                    .flatMap(NetworkInterface::inetAddresses)
                    .filter(address -> !address.isLoopbackAddress() && !address.isLinkLocalAddress())
                    .map(Subnet::text)
                    .distinct()
                    .sorted()
                    .limit(ADDRESSES_MAX)
                    .toList();
        } catch (SocketException _) {
            return List.of();
        }
    }
}
