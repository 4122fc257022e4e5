package io.skep.network.floating;

import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Nftables;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;

/**
 * Drops new TCP connections to the floating address while its holder finishes the open ones, which a handover would
 * reset. The clients retransmit their SYN, and then reach the next holder.
 */
public final class ConnectionHold implements Closeable {
    private static final String TABLE = "ip skep_handover";

    private ConnectionHold() {}

    public static ConnectionHold start(InetAddress address) throws IOException {
        // The element expires, in case the daemon is killed before it deletes the table.
        Nftables.run(
                NetworkNamespace.ofProcess(),
                Nftables.deletion(TABLE) + """
                table %s {
                  set held { type ipv4_addr; flags timeout; elements = { %s timeout 15s }; }
                  chain hold {
                    type filter hook prerouting priority -300;
                    ip daddr @held tcp flags & (syn | ack) == syn drop
                  }
                }
                """.formatted(TABLE, address.getHostAddress()));
        return new ConnectionHold();
    }

    @Override
    public void close() throws IOException {
        Nftables.run(NetworkNamespace.ofProcess(), Nftables.deletion(TABLE));
    }
}
