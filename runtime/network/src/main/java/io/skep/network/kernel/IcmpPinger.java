package io.skep.network.kernel;

import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pings hosts with ICMP echo. The kernel replies regardless of the host's load and the state of its daemons.
 *
 * <p>Not thread-safe.
 */
public final class IcmpPinger implements Pinger {
    private static final Logger LOG = LoggerFactory.getLogger(IcmpPinger.class);
    private static final int REQUEST = 8;
    private static final int REPLY = 0;
    private static final int REQUEST_IPV6 = 128;
    private static final int REPLY_IPV6 = (byte) 129;
    private static final int HEADER_BYTES = 8;
    private static final int IPV4_HEADER_BYTES = 20;
    private static final int IPV6_HEADER_BYTES = 40;
    private static final int RECEIVE_BYTES = 128;
    private static final int NONE = -1;

    private final NetworkNamespace host;

    /** A random payload that each reply must echo, so that replies to other programs do not count. */
    private final byte[] token = new byte[8];

    private int four = NONE;
    private int six = NONE;

    public IcmpPinger(NetworkNamespace host) {
        this.host = host;
        new SecureRandom().nextBytes(token);
    }

    @Override
    public void ping(InetAddress other) throws IOException {
        ping(other, 0);
    }

    /** Sends a request that is padded to an IP packet of this size. Its reply is as large. */
    public void ping(InetAddress other, int packetBytes) throws IOException {
        byte[] address = other.getAddress();
        boolean isSix = address.length == 16;
        int padded = packetBytes - (isSix ? IPV6_HEADER_BYTES : IPV4_HEADER_BYTES);
        ByteBuffer message = ByteBuffer.allocate(Math.max(padded, HEADER_BYTES + token.length + address.length))
                .put((byte) (isSix ? REQUEST_IPV6 : REQUEST))
                .position(HEADER_BYTES)
                .put(token)
                .put(address);
        if (!isSix) {
            message.putShort(2, checksum(message.rewind()));
        }
        try {
            LinuxSockets.sendTo(socket(isSix), other, message.array());
        } catch (LinuxException e) {
            // There may be no route at the moment.
            LOG.debug("ping: failed to send to {}: {}", other, e.getMessage());
        }
    }

    private int socket(boolean isSix) throws IOException {
        if (isSix && six == NONE) {
            six = host.run(() ->
                    LinuxSockets.socket(LinuxSockets.AF_INET6, LinuxSockets.SOCK_RAW, LinuxSockets.IPPROTO_ICMPV6));
        } else if (!isSix && four == NONE) {
            four = host.run(() -> {
                int socket =
                        LinuxSockets.socket(LinuxSockets.AF_INET, LinuxSockets.SOCK_RAW, LinuxSockets.IPPROTO_ICMP);
                LinuxSockets.setIcmpFilter(socket, REPLY);
                return socket;
            });
        }
        return isSix ? six : four;
    }

    /** Returns the Internet checksum of the remaining bytes. If their number is odd, the last must be zero. */
    static short checksum(ByteBuffer message) {
        int sum = 0;
        while (message.remaining() > 1) {
            sum += message.getShort() & 0xffff;
        }
        sum = (sum & 0xffff) + (sum >>> 16);
        return (short) ~(sum + (sum >>> 16));
    }

    @Override
    public List<InetAddress> replies() throws IOException {
        List<InetAddress> replied = new ArrayList<>();
        for (int socket : new int[] {four, six}) {
            if (socket != NONE) {
                for (var next = LinuxSockets.receiveNow(socket, RECEIVE_BYTES);
                        next.isPresent();
                        next = LinuxSockets.receiveNow(socket, RECEIVE_BYTES)) {
                    byte[] packet = next.get();
                    // An IPv4 packet comes with its header.
                    int start = socket == four ? (packet[0] & 0xf) * 4 : 0;
                    int data = start + HEADER_BYTES + token.length;
                    int end = data + (socket == four ? 4 : 16);
                    if (packet.length >= end
                            && packet[start] == (socket == four ? REPLY : REPLY_IPV6)
                            && Arrays.equals(packet, start + HEADER_BYTES, data, token, 0, token.length)) {
                        replied.add(InetAddress.getByAddress(Arrays.copyOfRange(packet, data, end)));
                    }
                }
            }
        }
        return replied;
    }

    /** Waits for replies; empty if none arrives in time. Call it on a platform thread, because it blocks in poll(2). */
    public List<InetAddress> awaitReplies(int timeoutMillis) throws IOException {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
        while (true) {
            List<InetAddress> replies = replies();
            long remainingMillis = TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime());
            if (!replies.isEmpty() || remainingMillis <= 0) {
                return replies;
            }
            // poll(2) ignores the negative descriptor of an unused family.
            LinuxSockets.awaitReadable(new int[] {four, six}, (int) remainingMillis);
        }
    }

    @Override
    public void close() throws IOException {
        for (int socket : new int[] {four, six}) {
            if (socket != NONE) {
                LinuxFiles.close(socket);
            }
        }
        four = NONE;
        six = NONE;
    }
}
