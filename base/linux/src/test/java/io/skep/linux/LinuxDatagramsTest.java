package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.linux.LinuxDatagrams.Datagram;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(30)
class LinuxDatagramsTest {
    private static final int BYTES_MAX = 65_535;

    @ParameterizedTest
    @CsvSource({"0.0.0.0, 127.0.0.1", "0.0.0.0, 127.7.7.7", "::, ::1"})
    void repliesFromDestinationAddressOfRequest(String bound, String asked) throws IOException {
        int port = freePort();
        InetSocketAddress any = new InetSocketAddress(InetAddress.ofLiteral(bound), port);
        int descriptor = LinuxSockets.boundSocket(any, LinuxSockets.SOCK_DGRAM, 0);
        try (DatagramSocket client = new DatagramSocket()) {
            LinuxDatagrams.enablePacketInfo(descriptor);
            // A connected socket accepts replies only from this address.
            client.connect(InetAddress.ofLiteral(asked), port);
            for (int length : new int[] {1, 60_000}) {
                client.send(new DatagramPacket(new byte[length], length));
                Datagram question = await(descriptor);
                assertThat(question.content().remaining()).isEqualTo(length);
                LinuxDatagrams.reply(descriptor, question.addresses(), new byte[length + 1]);
                DatagramPacket answer = new DatagramPacket(new byte[BYTES_MAX], BYTES_MAX);
                client.receive(answer);
                assertThat(answer.getLength()).isEqualTo(length + 1);
            }
            assertThat(LinuxDatagrams.receiveNow(descriptor, BYTES_MAX)).isEmpty();
        } finally {
            LinuxFiles.close(descriptor);
        }
    }

    private static int freePort() throws IOException {
        try (DatagramSocket socket = new DatagramSocket()) {
            return socket.getLocalPort();
        }
    }

    private static Datagram await(int descriptor) throws IOException {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(10);
        while (true) {
            Optional<Datagram> received = LinuxDatagrams.receiveNow(descriptor, BYTES_MAX);
            if (received.isPresent()) {
                return received.get();
            }
            assertThat(System.nanoTime()).as("nothing is received").isLessThan(end);
            LockSupport.parkNanos(100_000);
        }
    }
}
