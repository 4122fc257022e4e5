package io.skep.engine.log;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class SyslogForwarderTest {
    @TempDir
    Path directory;

    @Test
    void sendsRfc5424Message() throws Exception {
        try (DatagramSocket server = new DatagramSocket(0, InetAddress.getLoopbackAddress());
                SyslogForwarder forwarder =
                        new SyslogForwarder("udp://127.0.0.1:" + server.getLocalPort(), "oak", "skep-audit")) {
            server.setSoTimeout(20_000);
            forwarder.send(Instant.parse("2026-05-04T10:11:12.345Z"), "{\"user\":\"anna\"}");

            DatagramPacket packet = new DatagramPacket(new byte[2000], 2000);
            server.receive(packet);
            // Facility authpriv, severity informational.
            assertThat(new String(packet.getData(), 0, packet.getLength(), StandardCharsets.UTF_8))
                    .matches(
                            "<86>1 2026-05-04T\\S+\\.345000\\S+ oak skep-audit \\d+ skep-audit - \\{\"user\":\"anna\"}\n");
        }
    }

    /** Overflows the buffer while syslog is down; a blocking sender would hang forever. */
    @Test
    @Timeout(30)
    void neverBlocksWhenSyslogIsDown() throws Exception {
        Path socket = directory.resolve("syslog");
        try (SyslogForwarder forwarder = new SyslogForwarder("unix://" + socket, "oak", "skep-audit");
                ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            String padding = "x".repeat(1000);
            for (int i = 0; i < 3000; i++) {
                forwarder.send(Instant.now(), padding + " " + i);
            }

            // The oldest lines were buffered and arrive once the server is up.
            server.bind(UnixDomainSocketAddress.of(socket));
            try (BufferedReader lines =
                    new BufferedReader(Channels.newReader(server.accept(), StandardCharsets.UTF_8))) {
                for (int i = 0; i < 900; i++) {
                    assertThat(lines.readLine()).endsWith(padding + " " + i);
                }
            }
        }
    }
}
