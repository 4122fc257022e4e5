package io.skep.task.data.lease;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import io.skep.wire.LeaseDatagram;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The datagrams with which a source that reaches no quorum gets its lease from the standby. */
final class DirectLease {
    private static final int MAC_BYTES = 32;
    private static final int DATAGRAM_BYTES_MAX = 512;
    private static final int TIMEOUT_MILLIS = 1000;

    private DirectLease() {}

    /** Returns whether the standby has promised not to take over for the time of a lease. */
    static boolean request(InetSocketAddress guard, ByteString key, String setId) {
        LeaseDatagram request = LeaseDatagram.newBuilder()
                .setSetId(setId)
                .setNonce(randomBytes())
                .build();
        // Not connected, because a host with several addresses may respond from another one.
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.setSoTimeout(TIMEOUT_MILLIS);
            send(socket, guard, key, request);
            return request.toBuilder().setGranted(true).build().equals(verified(receive(socket), key));
        } catch (IOException _) {
            return false;
        }
    }

    static void send(DatagramSocket socket, SocketAddress to, ByteString key, LeaseDatagram message)
            throws IOException {
        byte[] bytes =
                mac(key, message.toByteString()).concat(message.toByteString()).toByteArray();
        socket.send(new DatagramPacket(bytes, bytes.length, to));
    }

    static DatagramPacket receive(DatagramSocket socket) throws IOException {
        DatagramPacket packet = new DatagramPacket(new byte[DATAGRAM_BYTES_MAX], DATAGRAM_BYTES_MAX);
        socket.receive(packet);
        return packet;
    }

    /** Returns the message of a datagram, or null unless its sender has the key. */
    static @Nullable LeaseDatagram verified(DatagramPacket packet, ByteString key) throws IOException {
        if (packet.getLength() < MAC_BYTES || key.isEmpty()) {
            return null;
        }
        ByteString body = ByteString.copyFrom(packet.getData(), MAC_BYTES, packet.getLength() - MAC_BYTES);
        return MessageDigest.isEqual(mac(key, body).toByteArray(), Arrays.copyOf(packet.getData(), MAC_BYTES))
                ? LeaseDatagram.parseFrom(body)
                : null;
    }

    static ByteString mac(ByteString key, ByteString text) {
        return ByteString.copyFrom(Hashing.hmacSha256(key.toByteArray())
                .hashBytes(text.toByteArray())
                .asBytes());
    }

    static ByteString randomBytes() {
        byte[] bytes = new byte[MAC_BYTES];
        new SecureRandom().nextBytes(bytes);
        return ByteString.copyFrom(bytes);
    }
}
