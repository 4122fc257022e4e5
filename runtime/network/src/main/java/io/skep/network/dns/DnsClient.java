package io.skep.network.dns;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.TextParseException;
import org.xbill.DNS.Type;

/**
 * Queries a container's embedded DNS server from inside its network namespace.
 *
 * <p>Not thread-safe.
 */
public final class DnsClient implements AutoCloseable {
    private static final InetSocketAddress SERVER = new InetSocketAddress(Subnet.address("127.0.0.11"), 53);
    private static final int TRIES = 2;
    private static final int TIMEOUT_MILLIS = 500;

    private final DatagramSocket socket;

    public DnsClient(NetworkNamespace container) throws IOException {
        socket = container.run(DatagramSocket::new);
        socket.setSoTimeout(TIMEOUT_MILLIS);
    }

    /**
     * Returns the IPv4 addresses of a name.
     *
     * @return empty if the response is truncated, or DNS cannot express the name
     * @throws SocketTimeoutException if the server does not respond
     */
    public Optional<Set<InetAddress>> addresses(String name) throws IOException {
        Record asked;
        try {
            asked = Record.newRecord(Name.fromString(name, Name.root), Type.A, DClass.IN);
        } catch (TextParseException _) {
            return Optional.empty();
        }
        for (int tried = 1; ; tried++) {
            Message query = Message.newQuery(asked);
            byte[] question = query.toWire();
            socket.send(new DatagramPacket(question, question.length, SERVER));
            try {
                while (true) {
                    DatagramPacket packet = new DatagramPacket(new byte[4096], 4096);
                    socket.receive(packet);
                    Message response = new Message(Arrays.copyOf(packet.getData(), packet.getLength()));
                    if (response.getHeader().getID() == query.getHeader().getID()) {
                        return response.getHeader().getFlag(Flags.TC)
                                ? Optional.empty()
                                : Optional.of(addresses(response));
                    }
                }
            } catch (SocketTimeoutException e) {
                if (tried == TRIES) {
                    throw e;
                }
            }
        }
    }

    private static Set<InetAddress> addresses(Message response) {
        Set<InetAddress> addresses = new HashSet<>();
        for (Record each : response.getSection(Section.ANSWER)) {
            if (each instanceof ARecord address) {
                addresses.add(address.getAddress());
            }
        }
        return addresses;
    }

    @Override
    public void close() {
        socket.close();
    }
}
