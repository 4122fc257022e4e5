package io.skep.network.dns;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.NetworkNamespace;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/**
 * Queries a container's embedded DNS server from inside its network namespace.
 *
 * <p>Not thread-safe.
 */
public final class DnsClient implements AutoCloseable {
    private static final InetSocketAddress SERVER = new InetSocketAddress(Subnet.address("127.0.0.11"), 53);
    private static final int TRIES = 2;
    private static final int TIMEOUT_MILLIS = 500;
    private static final int HEADER_BYTES = 12;
    private static final int RECORD_BYTES = 12;
    private static final int TRUNCATED = 2;

    private final DatagramSocket socket;
    private int number;

    public DnsClient(NetworkNamespace container) throws IOException {
        socket = container.run(DatagramSocket::new);
        socket.setSoTimeout(TIMEOUT_MILLIS);
    }

    /**
     * Returns the IPv4 addresses of a name.
     *
     * @return empty if the response is truncated
     * @throws SocketTimeoutException if the server does not respond
     */
    public Optional<Set<InetAddress>> addresses(String name) throws IOException {
        for (int tried = 1; ; tried++) {
            byte[] question = question(name, ++number);
            socket.send(new DatagramPacket(question, question.length, SERVER));
            try {
                while (true) {
                    DatagramPacket packet = new DatagramPacket(new byte[4096], 4096);
                    socket.receive(packet);
                    byte[] answer = Arrays.copyOf(packet.getData(), packet.getLength());
                    if (answer.length >= question.length && DnsQuestion.unsignedShort(answer, 0) == (number & 0xffff)) {
                        return (answer[2] & TRUNCATED) != 0
                                ? Optional.empty()
                                : Optional.of(read(answer, question.length));
                    }
                }
            } catch (SocketTimeoutException e) {
                if (tried == TRIES) {
                    throw e;
                }
            }
        }
    }

    private static byte[] question(String name, int number) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.writeBytes(new byte[] {(byte) (number >> 8), (byte) number, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0});
        for (String label : name.split("\\.", -1)) {
            byte[] bytes = label.getBytes(StandardCharsets.ISO_8859_1);
            out.write(bytes.length);
            out.writeBytes(bytes);
        }
        out.writeBytes(new byte[] {0, 0, DnsQuestion.TYPE_A, 0, 1});
        return out.toByteArray();
    }

    /** Parses the records after the question section. Each record's name must be a two-byte compression pointer. */
    private static Set<InetAddress> read(byte[] answer, int from) throws IOException {
        Set<InetAddress> addresses = new HashSet<>();
        int at = from;
        for (int i = 0;
                i < DnsQuestion.unsignedShort(answer, HEADER_BYTES - 6) && at + RECORD_BYTES <= answer.length;
                i++) {
            int length = DnsQuestion.unsignedShort(answer, at + RECORD_BYTES - 2);
            at += RECORD_BYTES;
            if (length == 4 && at + length <= answer.length) {
                addresses.add(InetAddress.getByAddress(Arrays.copyOfRange(answer, at, at + length)));
            }
            at += length;
        }
        return addresses;
    }

    @Override
    public void close() {
        socket.close();
    }
}
