package io.skep.network.floating;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.network.floating.ElectionMessage.MessageType;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests how the state of their proxies decides between two candidates. The first would win otherwise. */
class ProxyHandoverTest {
    private static final int STEP_MILLIS = 10;

    private final Queue<ElectionMessage> lan = new ArrayDeque<>();
    private final Candidate first = new Candidate("02:00:00:00:00:01");
    private final Candidate second = new Candidate("02:00:00:00:00:02");
    private long nowMillis;
    private long unheldMillis;
    private boolean deviceResponds;

    @Test
    void aCandidateWithAProxyWins() {
        second.hasProxy = true;
        assertThat(holdersAfter(3)).containsExactly(second);
    }

    @Test
    void aHolderWithoutAProxyHandsOverOnlyToOneWithAProxy() {
        assertThat(holdersAfter(3)).containsExactly(first);
        unheldMillis = 0;
        assertThat(holdersAfter(60)).containsExactly(first);
        second.hasProxy = true;
        assertThat(holdersAfter(12)).containsExactly(second);
        first.hasProxy = true;
        assertThat(holdersAfter(60)).containsExactly(second);
        assertThat(unheldMillis).isLessThan(500);
    }

    @Test
    void briefFailuresMoveNothing() {
        second.hasProxy = true;
        for (int i = 0; i < 5; i++) {
            first.hasProxy = true;
            assertThat(holdersAfter(5)).containsExactly(first);
            first.hasProxy = false;
            assertThat(holdersAfter(8)).containsExactly(first);
        }
    }

    @Test
    void aHolderKeepsAnAddressThatNoOtherCouldTake() {
        assertThat(holdersAfter(3)).containsExactly(first);
        deviceResponds = true;
        second.hasProxy = true;
        assertThat(holdersAfter(60)).containsExactly(first);
    }

    private List<Candidate> holdersAfter(int seconds) {
        for (long end = nowMillis + seconds * 1000L; nowMillis < end; nowMillis += STEP_MILLIS) {
            first.election.tick(nowMillis);
            second.election.tick(nowMillis);
            while (!lan.isEmpty()) {
                deliver(lan.remove());
            }
            assertThat(first.assigned && second.assigned).isFalse();
            if (!first.assigned && !second.assigned) {
                unheldMillis += STEP_MILLIS;
            }
        }
        return Stream.of(first, second).filter(each -> each.assigned).toList();
    }

    private void deliver(ElectionMessage message) {
        boolean fromFirst = message.macAddress().equals(first.macAddress);
        Candidate sender = fromFirst ? first : second;
        Candidate receiver = fromFirst ? second : first;
        if (message.type() == MessageType.PROBE && (receiver.assigned || deviceResponds)) {
            String user = deviceResponds ? "02:00:00:00:00:09" : receiver.macAddress;
            sender.election.receive(new ElectionMessage(MessageType.IN_USE, 0, user), nowMillis);
        }
        receiver.election.receive(message, nowMillis);
    }

    private final class Candidate implements AddressElection.Effects {
        private final String macAddress;
        private final AddressElection election;
        private boolean hasProxy;
        private boolean assigned;

        Candidate(String macAddress) {
            this.macAddress = macAddress;
            this.election =
                    new AddressElection(macAddress, () -> hasProxy ? 0 : AddressElection.RANK_WITHOUT_PROXY, this, 0);
        }

        @Override
        public void assign() {
            assigned = true;
        }

        @Override
        public void remove() {
            assigned = false;
        }

        @Override
        public void broadcast(ElectionMessage message) {
            lan.add(message);
        }
    }
}
