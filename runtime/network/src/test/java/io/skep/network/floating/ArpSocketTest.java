package io.skep.network.floating;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import io.skep.network.floating.ElectionMessage.MessageType;
import io.skep.network.kernel.NamespaceCommands;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("privileged")
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class ArpSocketTest {
    private static final String SWITCH_MAC = "02:00:00:00:00:99";

    private final Path lanFile;
    private final Path hostFile;
    private final NetworkNamespace lan;
    private final NetworkNamespace host;

    ArpSocketTest(@TempDir Path directory) throws IOException {
        lanFile = directory.resolve("lan");
        hostFile = directory.resolve("host");
        lan = NetworkNamespace.create(lanFile);
        host = NetworkNamespace.create(hostFile);
    }

    @AfterEach
    void delete() throws IOException {
        NetworkNamespace.delete(hostFile);
        NetworkNamespace.delete(lanFile);
    }

    private static void ip(NetworkNamespace where, String commands) throws IOException {
        var _ = NamespaceCommands.run(where, commands + "\n", "ip", "-batch", "-");
    }

    private void plug(String link, String address) throws IOException {
        ip(lan, "link add port-" + link + " master switch up type veth peer name " + link + " netns " + hostFile);
        ip(host, "link set " + link + " up\naddress add " + address + "/24 dev " + link);
    }

    private static FloatingLink link(NetworkNamespace where, String name) throws IOException {
        return where.run(() -> {
            try (Netlink netlink = Netlink.open()) {
                Netlink.Link link = netlink.require(name);
                return new FloatingLink(Subnet.address("192.0.2.250"), link.index(), name, link.macAddress(), false);
            }
        });
    }

    /** Probes until a device has responded, and returns the senders of all responses. */
    private static List<String> responders(ArpSocket socket, FloatingLink link, String awaited) throws IOException {
        List<String> senders = new ArrayList<>();
        while (!senders.contains(awaited)) {
            socket.send(new ElectionMessage(MessageType.PROBE, 0, link.macAddress()));
            socket.await(100);
            socket.receive().forEach(message -> senders.add(message.macAddress()));
        }
        return senders;
    }

    @Test
    void anInterfaceThatTheHostGainsIsNotAnotherDevice() throws IOException {
        ip(lan, "link add switch address " + SWITCH_MAC + " up type bridge");
        ip(lan, "address add 192.0.2.250/24 dev switch");
        plug("eth0", "192.0.2.1");
        ip(host, "address add 192.0.2.250/32 dev eth0");
        FloatingLink first = link(host, "eth0");
        FloatingLink outside = link(lan, "switch");
        try (ArpSocket socket = host.run(() -> new ArpSocket(first));
                ArpSocket observer = lan.run(() -> new ArpSocket(outside))) {
            assertThat(host.run(() -> responders(socket, first, SWITCH_MAC))).containsOnly(SWITCH_MAC);

            plug("eth1", "192.0.2.2");
            String second = link(host, "eth1").macAddress();
            var _ = lan.run(() -> responders(observer, outside, second));
            var _ = host.run(socket::receive);

            assertThat(host.run(() -> responders(socket, first, SWITCH_MAC))).containsOnly(SWITCH_MAC);
        }
    }
}
