package io.skep.network.dns;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

final class LanDnsZoneTest {
    private static final LanDnsZone.Node ANT = node("ant", true, "192.168.1.11", "fd00::11");
    private static final LanDnsZone.Node BEE = node("Bee", true, "192.168.1.12");
    private static final LanDnsZone.Node OUT = node("out", false, "192.168.1.13");

    private static LanDnsZone.Node node(String name, boolean ready, String... addresses) {
        return new LanDnsZone.Node(
                name, List.of(addresses).stream().map(Subnet::address).toList(), ready, true, false);
    }

    private static LanDnsZone.Service service(String name, String stack, String... ownNames) {
        return new LanDnsZone.Service(name, stack, List.of(ownNames), Optional.empty());
    }

    private static LanDnsZone directory(LanDnsZone.Service... services) {
        return new LanDnsZone(List.of(ANT, BEE, OUT), List.of(services), List.of(Subnet.address("192.168.1.12")));
    }

    private static List<String> four(LanDnsZone directory, String name) {
        return directory.addresses(name, true, 4).orElse(List.of(InetAddress.getLoopbackAddress())).stream()
                .map(Subnet::text)
                .toList();
    }

    @Test
    void resolvesNodeEvenWhenDown() {
        assertThat(four(directory(), "bee")).containsExactly("192.168.1.12");
        assertThat(four(directory(), "out")).containsExactly("192.168.1.13");
        assertThat(directory().addresses("bee", true, 16)).contains(List.of());
        assertThat(directory().name(Subnet.address("fd00::11"))).contains("ant");
    }

    @Test
    void resolvesServiceToReadyNodesLocalFirst() {
        LanDnsZone directory = directory(service("blog_web", "blog", "wiki"));
        for (String name : List.of("blog_web", "blog-web", "web.blog", "web", "wiki", "WIKI")) {
            assertThat(four(directory, name)).as(name).containsExactly("192.168.1.12", "192.168.1.11");
        }
        assertThat(directory.addresses("wiki", true, 16)).contains(List.of(Subnet.address("fd00::11")));
    }

    @Test
    void resolvesShortNameOnlyIfUnique() {
        LanDnsZone directory = directory(service("blog_web", "blog"), service("shop_web", "shop"));
        assertThat(directory.addresses("web", true, 4)).isEmpty();
        assertThat(directory.addresses("shop_web", true, 4)).isPresent();
    }

    @Test
    void nodeNameWinsOverServiceName() {
        assertThat(four(directory(service("ant", "", "bee")), "ant")).containsExactly("192.168.1.11");
        assertThat(four(directory(service("ant", "", "bee")), "bee")).containsExactly("192.168.1.12");
    }

    @Test
    void resolvesServiceToItsOwnNodes() {
        LanDnsZone.Service one = new LanDnsZone.Service("dns", "", List.of(), Optional.of(List.of(ANT)));
        assertThat(four(directory(one), "dns")).containsExactly("192.168.1.11");
    }

    @Test
    void wildcardMatchesUnknownNames() {
        LanDnsZone directory = directory(service("proxy", "", "*.apps"), service("wiki", "", "wiki.apps"));
        assertThat(directory.addresses("git.apps", true, 4)).isPresent();
        assertThat(directory.addresses("a.git.apps", true, 4)).isPresent();
        assertThat(directory.addresses("git.apps", false, 4)).isEmpty();
        assertThat(directory.addresses("git", true, 4)).isEmpty();
        assertThat(directory(service("proxy", "", "*")).addresses("git", true, 4))
                .isPresent();
    }
}
