package io.skep.network.floating;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.network.floating.ElectionMessage.MessageType;
import org.junit.jupiter.api.Test;

/** Tests one candidate beside a foreign device. The simulation tests the election among several candidates. */
class AddressElectionTest implements AddressElection.Effects {
    private static final String DEVICE = "02:00:00:00:00:09";

    private final AddressElection election = new AddressElection("02:00:00:00:00:01", () -> 0, this, 0);
    private long nowMillis;
    private boolean assigned;
    private boolean probed;

    @Test
    void aCandidateWaitsForADeviceToGiveUpTheAddress() {
        run(8, true);
        assertThat(election.conflict()).as("it may be a frozen holder").isEmpty();
        run(8, true);
        assertThat(election.conflict()).isEqualTo(DEVICE);
        assertThat(assigned).isFalse();

        run(15, false);
        assertThat(election.conflict()).isEmpty();
        assertThat(assigned).isTrue();
    }

    @Test
    void aHolderKeepsTheAddressAndReportsTheDevice() {
        run(2, false);
        run(25, true);

        assertThat(election.conflict()).isEqualTo(DEVICE);
        assertThat(assigned).isTrue();
    }

    private void run(int seconds, boolean deviceResponds) {
        for (long end = nowMillis + seconds * 1000L; nowMillis < end; nowMillis = election.deadlineMillis()) {
            probed = false;
            election.tick(nowMillis);
            if (probed && deviceResponds) {
                election.receive(new ElectionMessage(MessageType.IN_USE, 0, DEVICE), nowMillis);
            }
        }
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
        probed |= message.type() == MessageType.PROBE;
    }
}
