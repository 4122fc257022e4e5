package io.skep.network.dns;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.NetworkNamespace;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.xbill.DNS.Rcode;

/** Forwarding over TCP, which clients use after a truncated response. */
@Timeout(60)
final class DnsForwarderTest {
    /** Id 0x1234: the A records of "web". */
    private static final DnsQuestion QUERY = DnsQuestion.parse(
                    HexFormat.of().parseHex("1234010000010000000000000377656200" + "00010001"))
            .orElseThrow();

    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

    @AfterEach
    void stop() {
        threads.shutdownNow();
    }

    /** Starts a server on loopback that responds to one query. */
    private DnsForwarder.Server server(Function<DnsQuestion, byte[]> respond) throws IOException {
        ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        var _ = threads.submit(() -> {
            try (listener;
                    Socket client = listener.accept()) {
                DataInputStream in = new DataInputStream(client.getInputStream());
                byte[] response = respond.apply(
                        DnsQuestion.parse(in.readNBytes(in.readUnsignedShort())).orElseThrow());
                DataOutputStream out = new DataOutputStream(client.getOutputStream());
                out.writeShort(response.length);
                out.write(response);
            }
            return true;
        });
        return new DnsForwarder.Server(
                (InetSocketAddress) listener.getLocalSocketAddress(), NetworkNamespace.ofProcess());
    }

    private static byte[] address(DnsQuestion query, String address) {
        return query.addressResponse(List.of(Subnet.address(address)), 60, false);
    }

    @Test
    void skipsServersThatRefuseOrRespondWithAnotherId() throws IOException {
        List<DnsForwarder.Server> servers = List.of(
                server(query -> query.emptyResponse(Rcode.REFUSED)),
                server(query -> {
                    byte[] response = address(query, "192.0.2.1");
                    response[0] ^= 1;
                    return response;
                }),
                server(query -> address(query, "192.0.2.2")));
        assertThat(new DnsForwarder().forward(servers, QUERY, false)).isEqualTo(address(QUERY, "192.0.2.2"));
    }

    @Test
    void unknownNameIsAFinalAnswer() throws IOException {
        List<DnsForwarder.Server> servers = List.of(
                server(query -> query.emptyResponse(Rcode.NXDOMAIN)), server(query -> address(query, "192.0.2.2")));
        assertThat(new DnsForwarder().forward(servers, QUERY, false)).isEqualTo(QUERY.emptyResponse(Rcode.NXDOMAIN));
    }

    @Test
    void respondsWithServerFailureIfNoServerDoes() throws IOException {
        assertThat(new DnsForwarder().forward(List.of(server(_ -> new byte[3])), QUERY, false))
                .isEqualTo(QUERY.emptyResponse(Rcode.SERVFAIL));
    }
}
