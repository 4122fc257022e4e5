package io.skep.follow;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.FollowSettings;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitSource;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PollScheduleTest {
    private final PollSchedule schedule = new PollSchedule();

    @ParameterizedTest
    @CsvSource({"1, 0, 50", "3, 0, 50", "50, 0, 3", "50, 100, 30"})
    void pollsEachStackEquallyOften(int repositories, int intervalSeconds, int expected) {
        List<FollowedStack> stacks = IntStream.range(0, 50)
                .mapToObj(i -> stack("stack" + i, "url" + (i % repositories), intervalSeconds))
                .toList();
        Map<String, Integer> polls = new HashMap<>();
        for (int second = 0; second < 3000; second++) {
            schedule.next(stacks, Duration.ofSeconds(second))
                    .forEach(stack -> polls.merge(stack.getId(), 1, Integer::sum));
        }
        assertThat(polls.values()).hasSize(50).containsOnly(expected);
    }

    @Test
    void requestedPollsComeFirstButAreLimited() {
        FollowedStack waiting = stack("a", "a", 0);
        FollowedStack requested =
                stack("b", "b", 0).toBuilder().setPendingPolls(2).build();
        List<FollowedStack> both = List.of(waiting, requested);
        assertThat(schedule.next(both, Duration.ZERO)).containsExactly(requested);
        assertThat(schedule.next(both, Duration.ZERO)).containsExactly(waiting);
        assertThat(schedule.next(both, Duration.ofMillis(999))).isEmpty();
        assertThat(schedule.next(both, Duration.ofSeconds(1))).containsExactly(requested);
    }

    private static FollowedStack stack(String name, String url, int intervalSeconds) {
        return FollowedStack.newBuilder()
                .setId(name)
                .setSettings(FollowSettings.newBuilder()
                        .setIntervalSeconds(intervalSeconds)
                        .setSource(GitSource.newBuilder().setUrl(url)))
                .build();
    }
}
