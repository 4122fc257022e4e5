package io.skep.network.dns;

import java.net.InetAddress;
import java.util.List;

/** Where the LAN DNS server learns of upstream servers. A source that cannot be read has none. */
public interface UpstreamSources {
    /** Returns the servers of the setting {@code dns}, then those of the host. Called for each forwarded query. */
    List<InetAddress> configured();

    /** Returns the gateways of the host's default routes. */
    List<InetAddress> gateways();

    /** Returns what {@link #storeLastUsable} was last given, also by an earlier daemon. */
    List<InetAddress> lastUsable();

    void storeLastUsable(List<InetAddress> servers);
}
