package io.skep.engine.log;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class SyslogForwarderTest {
    @TempDir
    Path folder;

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

    /** More than is kept is sent to a syslog that is not there: a sender that waits would wait for good. */
    @Test
    @Timeout(30)
    void neverBlocksWhenSyslogIsDown() throws Exception {
        try (SyslogForwarder forwarder =
                new SyslogForwarder("unixgram://" + folder.resolve("gone"), "oak", "skep-audit")) {
            String line = "x".repeat(1000);
            for (int i = 0; i < 3000; i++) {
                forwarder.send(Instant.now(), line);
            }
        }
    }
}
