package io.skep.network.dns;

import io.skep.network.kernel.NetworkNamespace;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SocketChannel;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.xbill.DNS.Rcode;

/** Forwards a query to upstream DNS servers in order, until one responds. Thread-safe; each call blocks. */
final class DnsForwarder {
    private static final Logger LOG = LoggerFactory.getLogger(DnsForwarder.class);
    private static final int PORT = 53;
    private static final int TIMEOUT_MILLIS = 4_000;
    private static final int DATAGRAM_BYTES_MAX = 4096;

    private final SecureRandom random = new SecureRandom();

    /**
     * An upstream DNS server.
     *
     * @param namespace the namespace that queries are sent from
     */
    record Server(InetSocketAddress address, NetworkNamespace namespace) {
        static Server of(InetAddress address, NetworkNamespace namespace) {
            return new Server(new InetSocketAddress(address, PORT), namespace);
        }
    }

    /** Returns the first response that is neither SERVFAIL nor REFUSED, or else SERVFAIL. */
    byte[] forward(List<Server> servers, DnsQuestion question, boolean datagram) {
        return forward(servers, question, datagram, (_, _) -> {});
    }

    /** Also tells {@code outcomes} of each server that was asked, and whether it answered. */
    byte[] forward(List<Server> servers, DnsQuestion question, boolean datagram, BiConsumer<Server, Boolean> outcomes) {
        for (Server server : servers) {
            try {
                byte[] answer = datagram ? queryUdp(server, question) : queryTcp(server, question);
                if (!isError(answer)) {
                    outcomes.accept(server, true);
                    return answer;
                }
            } catch (IOException e) {
                LOG.debug("dns: failed to query upstream server {}: {}", server.address(), e.getMessage());
            }
            outcomes.accept(server, false);
        }
        return question.emptyResponse(Rcode.SERVFAIL);
    }

    static boolean isError(byte[] answer) {
        int code = answer[3] & 0xf;
        return code == Rcode.SERVFAIL || code == Rcode.REFUSED;
    }

    /** Uses a random source port and query id. */
    byte[] queryUdp(Server server, DnsQuestion question) throws IOException {
        byte[] message = withRandomId(question);
        DatagramChannel opened = server.namespace().run(() -> DatagramChannel.open(family(server)));
        try (DatagramChannel channel = opened) {
            channel.connect(server.address());
            channel.socket().setSoTimeout(TIMEOUT_MILLIS);
            channel.write(ByteBuffer.wrap(message));
            DatagramPacket packet = new DatagramPacket(new byte[DATAGRAM_BYTES_MAX], DATAGRAM_BYTES_MAX);
            long until = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MILLIS);
            while (System.nanoTime() < until) {
                channel.socket().receive(packet);
                byte[] answer = Arrays.copyOf(packet.getData(), packet.getLength());
                if (isResponseTo(answer, message)) {
                    return question.withOriginalId(answer);
                }
            }
            throw new IOException("query timed out");
        }
    }

    private byte[] queryTcp(Server server, DnsQuestion question) throws IOException {
        byte[] message = withRandomId(question);
        SocketChannel opened = server.namespace().run(() -> SocketChannel.open(family(server)));
        try (SocketChannel channel = opened) {
            channel.socket().connect(server.address(), TIMEOUT_MILLIS);
            channel.socket().setSoTimeout(TIMEOUT_MILLIS);
            ByteBuffer framed = ByteBuffer.allocate(message.length + 2).putShort((short) message.length);
            channel.socket().getOutputStream().write(framed.put(message).array());
            var in = new DataInputStream(channel.socket().getInputStream());
            byte[] answer = new byte[in.readUnsignedShort()];
            in.readFully(answer);
            if (!isResponseTo(answer, message)) {
                throw new IOException("response does not match the query");
            }
            return question.withOriginalId(answer);
        }
    }

    private static StandardProtocolFamily family(Server server) {
        return server.address().getAddress().getAddress().length == 4
                ? StandardProtocolFamily.INET
                : StandardProtocolFamily.INET6;
    }

    private byte[] withRandomId(DnsQuestion question) {
        byte[] message = question.message();
        int number = random.nextInt(1 << 16);
        message[0] = (byte) (number >> 8);
        message[1] = (byte) number;
        return message;
    }

    private static boolean isResponseTo(byte[] answer, byte[] question) {
        return answer.length >= 12 && answer[0] == question[0] && answer[1] == question[1] && (answer[2] & 0x80) != 0;
    }
}
