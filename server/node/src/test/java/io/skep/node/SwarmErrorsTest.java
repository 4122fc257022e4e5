package io.skep.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.model.CommandException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SwarmErrorsTest {
    /** Seen on dockerd 20.10 with one, two and three managers. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "1 | 0 | Removing the last manager erases all current state of the swarm.",
                "2 | 0 | Removing this node leaves 1 managers out of 2. Without a Raft quorum",
                "2 | 1 | Removing this node leaves 1 managers out of 3. Without a Raft quorum",
                "3 | 0 | participating as a manager. The only way to restore a swarm"
            })
    void warnsAboutConsequencesOfLeaving(long reachable, long unreachable, String text) {
        assertThat(SwarmErrors.leavingManager(reachable, unreachable)).hasMessageContaining(text);
    }

    @ParameterizedTest
    @CsvSource({
        "INVALID_ARGUMENT, INVALID, rpc error: code = InvalidArgument desc = no",
        "UNAVAILABLE, UNAVAILABLE, rpc error: code = Unavailable desc = no",
        "UNKNOWN, INTERNAL, rpc error: code = Unknown desc = no"
    })
    void forwardsManagerError(CommandException.Code code, SwarmException.Kind kind, String text) {
        assertThat(SwarmErrors.of(new CommandException(code, "no"))).satisfies(refusal -> {
            assertThat(refusal.kind()).isEqualTo(kind);
            assertThat(refusal).hasMessage(text);
        });
    }
}
