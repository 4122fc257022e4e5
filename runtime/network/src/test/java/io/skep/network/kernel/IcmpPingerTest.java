package io.skep.network.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(20)
@Tag("privileged")
final class IcmpPingerTest {
    @TempDir
    private Path directory;

    @Test
    void pingsOverIpv4AndIpv6() throws IOException {
        Path file = directory.resolve("host");
        NetworkNamespace host = NetworkNamespace.create(file);
        InetAddress four = Subnet.address("127.0.0.7");
        InetAddress six = Subnet.address("::1");
        InetAddress nobody = Subnet.address("192.0.2.1");
        try (IcmpPinger pinger = new IcmpPinger(host)) {
            var _ = NamespaceCommands.run(host, "", "ip", "link", "set", "lo", "up");
            assertThat(pinger.replies()).isEmpty();
            for (InetAddress each : List.of(nobody, four, six)) {
                pinger.ping(each);
            }
            Set<InetAddress> replied = new HashSet<>();
            while (replied.size() < 2) {
                replied.addAll(pinger.awaitReplies(15_000));
            }
            assertThat(replied).containsExactlyInAnyOrder(four, six);
            assertThat(pinger.awaitReplies(50)).isEmpty();
        } finally {
            NetworkNamespace.delete(file);
        }
    }
}
