package io.skep.task.data.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.BackupGroup;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
final class BackupTurnsTest {
    private static final BackupGroup PAIR =
            BackupGroup.newBuilder().setId("g").setSize(2).build();
    private static final Duration LONG = Duration.ofHours(1);

    private final BackupTurns turns = new BackupTurns(LONG);
    private final List<String> events = new CopyOnWriteArrayList<>();

    private static <T> Future<T> start(Callable<T> work) {
        FutureTask<T> task = new FutureTask<>(work);
        Thread.ofVirtual().start(task);
        return task;
    }

    private String backUp(boolean pauses) throws InterruptedException {
        try (BackupTurns.Turn turn = turns.take(PAIR)) {
            events.add("first pass");
            turn.meet(BackupTurns.Stage.UPLOADED, false);
            events.add("pause");
            turn.meet(BackupTurns.Stage.PAUSED, pauses);
            assertThat(turn.resumeWithin(LONG)).isTrue();
            events.add(pauses ? "final pass" : "large pass");
            return turn.moment();
        }
    }

    @RepeatedTest(20)
    void allPauseBeforeAnyFinishesAndThePausedFinishFirst() throws Exception {
        Future<String> large = start(() -> backUp(false));
        assertThat(backUp(true)).isEqualTo("g").isEqualTo(large.get());
        assertThat(events).containsExactly("first pass", "first pass", "pause", "pause", "final pass", "large pass");
    }

    @Test
    void aMemberThatFailsHoldsNobodyUp() throws Exception {
        Future<String> other = start(() -> backUp(true));
        turns.take(PAIR).close();
        assertThat(other.get()).isEqualTo("g");
    }

    @Test
    void membersThatMissEachOtherClaimNoCommonMoment() throws Exception {
        BackupTurns impatient = new BackupTurns(Duration.ZERO);
        for (int member = 0; member < 2; member++) {
            try (BackupTurns.Turn turn = impatient.take(PAIR)) {
                assertThat(turn.moment()).isEmpty();
            }
        }
    }

    @Test
    void aPausedMemberCanGiveUpWhileAnotherRuns() throws Exception {
        Callable<BackupTurns.Turn> pause = () -> {
            BackupTurns.Turn turn = turns.take(PAIR);
            turn.meet(BackupTurns.Stage.UPLOADED, false);
            turn.meet(BackupTurns.Stage.PAUSED, true);
            return turn;
        };
        Future<BackupTurns.Turn> other = start(pause);
        try (BackupTurns.Turn waiting = pause.call()) {
            try (BackupTurns.Turn slow = other.get()) {
                assertThat(slow.resumeWithin(Duration.ZERO)).isTrue();
                assertThat(waiting.resumeWithin(Duration.ZERO)).isFalse();
            }
            assertThat(waiting.resumeWithin(Duration.ZERO)).isTrue();
        }
    }
}
