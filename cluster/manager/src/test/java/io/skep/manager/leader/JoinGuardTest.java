package io.skep.manager.leader;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class JoinGuardTest {
    private final JoinGuard guard = new JoinGuard();

    @Test
    void demotionWaitsForEveryJoin() {
        assertThat(guard.beginJoin("a", 5)).isTrue();
        assertThat(guard.beginJoin("a", 5)).isTrue();
        guard.endJoin("a");
        assertThat(guard.tryDemote("a", 5, () -> false)).isFalse();
        assertThat(guard.tryDemote("b", 5, () -> false)).isTrue();
        guard.endJoin("a");
        assertThat(guard.tryDemote("a", 5, () -> false)).isTrue();
    }

    @Test
    void memberKeepsItsRoleAndMayJoinAgain() {
        assertThat(guard.tryDemote("a", 5, () -> true)).isFalse();
        assertThat(guard.beginJoin("a", 5)).isTrue();
    }

    @Test
    void joinWaitsUntilTheDemotionIsCommittedOrLost() {
        assertThat(guard.tryDemote("a", 5, () -> false)).isTrue();
        assertThat(guard.beginJoin("a", 5)).isFalse();
        assertThat(guard.beginJoin("a", 6)).isTrue();
        guard.termStarted();
        assertThat(guard.beginJoin("a", 5)).isTrue();
    }
}
