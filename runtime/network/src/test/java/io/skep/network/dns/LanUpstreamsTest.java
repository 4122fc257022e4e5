package io.skep.network.dns;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.NodeCondition;
import io.skep.common.network.Subnet;
import io.skep.network.dns.UpstreamProbe.Result;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class LanUpstreamsTest {
    private static final InetAddress GATEWAY = Subnet.address("192.0.2.1");
    private static final InetAddress RESOLVER = Subnet.address("192.0.2.53");
    private static final InetAddress FLOATING = Subnet.address("192.0.2.250");
    private static final int CHECKS_IN_40_SECONDS = 8;

    private final FakeUpstreamSources sources = new FakeUpstreamSources();
    private final Set<InetAddress> own = new HashSet<>();
    private final Map<InetAddress, Result> results =
            new HashMap<>(Map.of(GATEWAY, Result.ANSWERED, RESOLVER, Result.ANSWERED, FLOATING, Result.LOOP));
    private LanUpstreams upstreams = start();

    private LanUpstreams start() {
        return new LanUpstreams(
                sources, own::contains, server -> results.getOrDefault(server, Result.NO_RESPONSE), Runnable::run);
    }

    private void lease(InetAddress... servers) {
        sources.configured = List.of(servers);
    }

    /** Returns the condition's message after some time, or an empty string. */
    private String problem() {
        for (int i = 1; i < CHECKS_IN_40_SECONDS; i++) {
            var _ = upstreams.check();
        }
        return upstreams.check().map(NodeCondition::message).orElse("");
    }

    @Test
    void theLastUsableServerReplacesTheClusterAlsoAfterARestart() {
        lease(RESOLVER);
        assertThat(upstreams.servers()).containsExactly(RESOLVER);

        lease(FLOATING);
        assertThat(problem()).isEmpty();
        assertThat(upstreams.servers()).containsExactly(RESOLVER);

        upstreams = start();
        assertThat(problem()).isEmpty();
        assertThat(upstreams.servers()).containsExactly(RESOLVER);
    }

    @Test
    void theGatewayServesANodeWhoseLastServerIsUnknownOrDown() {
        sources.gateways = List.of(GATEWAY);
        lease(FLOATING);
        assertThat(problem()).isEmpty();
        assertThat(upstreams.servers()).containsExactly(GATEWAY);

        lease(RESOLVER);
        assertThat(upstreams.servers()).containsExactly(RESOLVER);
        lease(FLOATING);
        results.remove(RESOLVER);
        assertThat(problem()).isEmpty();
        assertThat(upstreams.servers()).containsExactly(GATEWAY, RESOLVER);
    }

    @Test
    void aReleasedFloatingAddressIsNotAskedWhileNobodyHoldsIt() {
        sources.gateways = List.of(GATEWAY);
        lease(FLOATING);
        own.add(FLOATING);
        assertThat(problem()).isEmpty();

        own.clear();
        results.remove(FLOATING);

        assertThat(problem()).isEmpty();
        assertThat(upstreams.servers()).containsExactly(GATEWAY);
    }

    @Test
    void aServerThatIsDownIsReportedAndNotReplaced() {
        sources.gateways = List.of(GATEWAY);
        lease(FLOATING, RESOLVER);
        assertThat(problem()).isEmpty();

        results.remove(RESOLVER);
        assertThat(problem())
                .isEqualTo("the LAN DNS cannot resolve outside names: 192.0.2.250 leads back to this cluster,"
                        + " 192.0.2.53 does not answer");
        assertThat(upstreams.servers()).containsExactly(RESOLVER);

        results.put(RESOLVER, Result.ANSWERED);
        assertThat(upstreams.check()).isEmpty();
    }

    @Test
    void oneLostProbeIsNoProblem() {
        lease(RESOLVER);
        results.remove(RESOLVER);

        assertThat(upstreams.check()).isEmpty();
    }

    @Test
    void aServerThatRefusesTheProbeCountsAsDownOnceClientsFailToo() {
        lease(RESOLVER);
        results.put(RESOLVER, Result.ERROR);
        assertThat(problem()).isEmpty();

        upstreams.recordQuery(RESOLVER, false);
        assertThat(problem()).endsWith("192.0.2.53 does not answer");

        upstreams.recordQuery(RESOLVER, true);
        assertThat(upstreams.check()).isEmpty();
    }

    @Test
    void onlyAHostThatNeverHadAServerNeedsNone() {
        assertThat(problem()).isEmpty();

        lease(FLOATING);
        assertThat(problem()).endsWith(": 192.0.2.250 leads back to this cluster");
    }
}
