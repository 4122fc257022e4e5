package io.skep.node;

import com.google.common.net.InetAddresses;
import io.skep.common.Times;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells surviving workers the address of a restored manager, in UDP datagrams to the addresses in the backup.
 *
 * <p>A worker listens only while it has no session. A datagram is just a hint to look at its sender: as with a host
 * name, {@link ManagerFinder} identifies the manager by its certificate. Confined to one thread.
 */
final class RestoreAnnouncements implements AutoCloseable {
    static final int PORT = 2377;

    private static final Logger LOG = LoggerFactory.getLogger(RestoreAnnouncements.class);
    private static final String PREFIX = "skep-manager ";
    private static final Pattern MESSAGE = Pattern.compile(PREFIX + "([0-9A-Za-z]{1,64}) ([1-9][0-9]{0,4})");
    private static final int MESSAGE_BYTES_MAX = 128;
    private static final int DATAGRAMS_MAX = 256;
    private static final int SENDERS_MAX = 4;

    private final String clusterId;
    private @Nullable DatagramSocket listener;

    RestoreAnnouncements(String clusterId) {
        this.clusterId = clusterId;
    }

    /** Sends one datagram to each worker that the restored cluster still waits for. */
    void send(ClusterState state, HostPort manager, Instant now) {
        Cluster cluster = state.cluster();
        if (cluster == null || !now.isBefore(Times.of(cluster.getReconnectUntil()))) {
            return;
        }
        byte[] message = (PREFIX + clusterId + " " + manager.port()).getBytes(StandardCharsets.US_ASCII);
        InetAddress source = SwarmAddresses.isLocal(manager.host()) ? manager.host() : null;
        for (Node node : state.nodes().values()) {
            String address = node.getStatus().getAddr();
            if (node.getStatus().getState() == NodeStatus.State.UNKNOWN && InetAddresses.isInetAddress(address)) {
                try (DatagramSocket socket = new DatagramSocket(0, source)) {
                    socket.send(new DatagramPacket(message, message.length, InetAddresses.forString(address), PORT));
                } catch (IOException e) {
                    LOG.debug("restore: failed to notify {}: {}", address, e.getMessage());
                }
            }
        }
    }

    /** Starts to listen if necessary, and returns host:port of the managers that were announced since the last call. */
    Set<String> receive(InetAddress listenAddress) {
        Set<String> senders = new LinkedHashSet<>();
        try {
            DatagramSocket socket = listener;
            if (socket == null) {
                socket = new DatagramSocket(new InetSocketAddress(listenAddress, PORT));
                listener = socket;
                socket.setSoTimeout(1);
            }
            for (int i = 0; i < DATAGRAMS_MAX; i++) {
                DatagramPacket packet = new DatagramPacket(new byte[MESSAGE_BYTES_MAX], MESSAGE_BYTES_MAX);
                socket.receive(packet);
                Matcher message = MESSAGE.matcher(
                        new String(packet.getData(), 0, packet.getLength(), StandardCharsets.ISO_8859_1));
                if (message.matches() && message.group(1).equals(clusterId) && senders.size() < SENDERS_MAX) {
                    senders.add(new HostPort(packet.getAddress(), Integer.parseInt(message.group(2))).toString());
                }
            }
        } catch (SocketTimeoutException _) {
            // All have been read.
        } catch (IOException e) {
            LOG.debug("restore: failed to listen on UDP port {}: {}", PORT, e.getMessage());
        }
        return senders;
    }

    /** Stops listening, until the next {@link #receive}. */
    @Override
    public void close() {
        if (listener != null) {
            listener.close();
            listener = null;
        }
    }
}
