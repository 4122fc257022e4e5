package io.skep.network.service;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Counts the packets that miss DNAT while its rules change. That can happen for only about a microsecond in each
 * transaction, so it sends without a pause. The packets are dropped after NAT, which makes each the first of its flow.
 */
final class NatProbe implements AutoCloseable {
    private static final Pattern PACKETS = Pattern.compile("counter packets (\\d+)");

    private final TestNamespaces machines;
    private final String translator;
    private final DatagramSocket socket;
    private final Thread sender;

    /**
     * @param translator the namespace that has the NAT rules
     * @param address the destination before NAT
     */
    NatProbe(TestNamespaces machines, String from, String translator, String address, int port) throws IOException {
        this.machines = machines;
        this.translator = translator;
        socket = machines.datagrams(from);
        machines.nft(translator, """
                table ip probe {
                 chain count {
                  type filter hook %s priority filter;
                  udp sport != %d accept
                  ip daddr %s counter drop
                  counter drop
                 }
                }
                """.formatted(
                        from.equals(translator) ? "output" : "prerouting", socket.getLocalPort(), address));
        DatagramPacket packet = new DatagramPacket(new byte[1], 1, InetAddress.ofLiteral(address), port);
        sender = Thread.ofPlatform().daemon().start(() -> send(packet));
    }

    private void send(DatagramPacket packet) {
        while (!socket.isClosed()) {
            try {
                socket.send(packet);
            } catch (IOException _) {
                // A drop in the sender's own namespace is reported as EPERM.
            }
        }
    }

    void assertAllTranslated() throws IOException {
        List<Long> counters = PACKETS.matcher(machines.run(translator, "nft list table ip probe"))
                .results()
                .map(each -> Long.parseLong(each.group(1)))
                .toList();
        assertThat(counters.getFirst()).as("packets without NAT").isZero();
        assertThat(counters.getLast()).as("packets with NAT").isPositive();
    }

    @Override
    public void close() throws InterruptedException {
        socket.close();
        sender.join();
    }
}
