package io.skep.network.kernel;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;

/**
 * The counters of a client's TCP connection to a listening port.
 *
 * @param id the socket's cookie, which is never reused
 * @param accepted whether the application has taken it from the listener's queue
 * @param abandoned whether the client has closed its side
 * @param readBytes the data that the application has read
 * @param unreadBytes the data that waits for the application
 * @param sentSegments the segments with data from the application
 * @param silence the time since the last of them, or since the handshake
 */
public record ServerConnection(
        long id,
        int port,
        boolean accepted,
        boolean abandoned,
        long readBytes,
        int unreadBytes,
        int sentSegments,
        Duration silence) {
    // From net/tcp_states.h, linux/inet_diag.h and linux/tcp.h.
    static final int ESTABLISHED = 1;
    private static final int CLOSE_WAIT = 8;
    static final int STATES = 1 << ESTABLISHED | 1 << CLOSE_WAIT;
    static final int TCP_INFO = 2;
    private static final int COOKIE_OFFSET = 44;
    private static final int INODE_OFFSET = 68;
    private static final int LAST_SENT_OFFSET = 44;
    private static final int RETRANSMISSIONS_OFFSET = 100;
    private static final int RECEIVED_OFFSET = 128;
    private static final int SENT_SEGMENTS_OFFSET = 156;

    /** Parses an inet_diag_msg; empty if it has no tcp_info. */
    static Optional<ServerConnection> parse(ByteBuffer message) {
        int start = message.position();
        int port = NamespaceProbe.localAddress(message).getPort();
        // The kernel counts the client's FIN as a byte.
        int fin = message.get(start + 1) == CLOSE_WAIT ? 1 : 0;
        int unread = Math.max(0, message.getInt(start + NamespaceProbe.WAITING_OFFSET) - fin);
        return tcpInfo(message)
                .map(info -> new ServerConnection(
                        message.getLong(start + COOKIE_OFFSET),
                        port,
                        message.getInt(start + INODE_OFFSET) != 0,
                        fin == 1,
                        info.getLong(info.position() + RECEIVED_OFFSET) - fin - unread,
                        unread,
                        info.getInt(info.position() + SENT_SEGMENTS_OFFSET),
                        Duration.ofMillis(Integer.toUnsignedLong(info.getInt(info.position() + LAST_SENT_OFFSET)))));
    }

    /** Returns whether an inet_diag_msg is of a connection that has had no data, and whose handshake lost a packet. */
    static boolean isSilentAfterLoss(ByteBuffer message) {
        return tcpInfo(message)
                .filter(info -> info.getInt(info.position() + RETRANSMISSIONS_OFFSET) > 0
                        && info.getLong(info.position() + RECEIVED_OFFSET) == 0
                        && info.getInt(info.position() + SENT_SEGMENTS_OFFSET) == 0)
                .isPresent();
    }

    private static Optional<ByteBuffer> tcpInfo(ByteBuffer message) {
        return Netlink.attributes(message.position(message.position() + NamespaceProbe.ATTRIBUTES_OFFSET)).stream()
                .filter(each -> each.type() == TCP_INFO && each.value().remaining() > SENT_SEGMENTS_OFFSET)
                .map(Netlink.Attribute::value)
                .findFirst();
    }
}
