package io.skep.network.overlay;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.Pinger;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class ReachabilityMonitorTest {
    private static final InetAddress HOST = Subnet.address("192.0.2.2");
    private static final InetAddress MUTE = Subnet.address("192.0.2.3");

    private final List<InetAddress> answers = new ArrayList<>();
    private final ReachabilityMonitor hosts = new ReachabilityMonitor(
            new Pinger() {
                @Override
                public void ping(InetAddress host) {
                    // The test supplies the replies.
                }

                @Override
                public List<InetAddress> replies() {
                    List<InetAddress> now = List.copyOf(answers);
                    answers.clear();
                    return now;
                }

                @Override
                public void close() {
                    answers.clear();
                }
            },
            () -> {});

    @Test
    void hostIsUnreachableAfterThreeMissedPingsUntilNextReply() throws IOException {
        hosts.setTargets(Set.of(HOST, MUTE));
        assertThat(hosts.round()).isFalse();
        answers.add(HOST);
        for (int i = 0; i < ReachabilityMonitor.MISSED_MAX; i++) {
            assertThat(hosts.round()).as("round %d", i).isFalse();
        }
        assertThat(hosts.round()).isTrue();
        assertThat(hosts.unreachable()).containsExactly(HOST);
        assertThat(hosts.round()).isFalse();
        answers.add(HOST);
        assertThat(hosts.round()).isTrue();
        assertThat(hosts.unreachable()).isEmpty();
    }

    /** Replies are read late when this node itself has stalled, for example. */
    @Test
    void acceptsLateReply() throws IOException {
        hosts.setTargets(Set.of(HOST));
        assertThat(hosts.round()).isFalse();
        for (int i = 0; i < 3 * ReachabilityMonitor.MISSED_MAX; i++) {
            if (i % ReachabilityMonitor.MISSED_MAX == 0) {
                answers.add(HOST);
            }
            assertThat(hosts.round()).isFalse();
        }
    }
}
