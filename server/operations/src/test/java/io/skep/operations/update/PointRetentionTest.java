package io.skep.operations.update;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.Times;
import io.skep.wire.ProjectVersions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class PointRetentionTest {
    private static final Instant START = Instant.parse("2027-03-01T00:00:00Z");

    private final ProjectVersions.Builder shop = ProjectVersions.newBuilder();
    private Instant now = START;

    /** Updates the service web, after its last version has run for some time. */
    private void update(Duration ran, String... failing) {
        now = now.plus(ran);
        int number = shop.getUpdatesCount() + 1;
        shop.addUpdatesBuilder()
                .setNumber(number)
                .setAt(Times.of(now))
                .setRanSeconds(ran.toSeconds())
                .addAllFailing(List.of(failing))
                .setPoint(ProjectVersions.Point.getDefaultInstance())
                .addChangesBuilder()
                .setService("web");
    }

    private List<Integer> expired() {
        return PointRetention.expired("shop", shop.build(), now).stream()
                .map(each -> each.update().getNumber())
                .toList();
    }

    @Test
    void rebuildsDoNotDisplaceThePointOfAProvenVersion() {
        update(Duration.ofDays(1));
        update(Duration.ofDays(1));
        for (int rebuild = 0; rebuild < 6; rebuild++) {
            update(Duration.ofMinutes(1));
        }
        assertThat(expired()).containsExactly(1, 3, 4);
        assertThat(PointRetention.toUndo(shop.build()).orElseThrow().getNumber())
                .isEqualTo(8);
    }

    @Test
    void aSecondBadUpdateIsUndoneWithTheFirstWhosePointGoesLast() {
        update(Duration.ofDays(1));
        update(Duration.ofDays(1));
        update(Duration.ofDays(1), "web");
        assertThat(PointRetention.toUndo(shop.build()).orElseThrow().getNumber())
                .isEqualTo(2);
        assertThat(PointRetention.candidates(Map.of("shop", shop.build())))
                .extracting(each -> each.update().getNumber())
                .containsExactly(1, 3, 2);
    }

    @Test
    void aFaultOfAnotherServiceDoesNotExtendARollback() {
        update(Duration.ofDays(1));
        update(Duration.ofDays(1), "cron");
        assertThat(PointRetention.toUndo(shop.build()).orElseThrow().getNumber())
                .isEqualTo(2);
    }

    @Test
    void pointsExpireAfterTwoWeeks() {
        update(Duration.ofDays(1));
        update(Duration.ofDays(14));
        assertThat(expired()).isEmpty();
        now = now.plusSeconds(1);
        assertThat(expired()).containsExactly(1);
    }
}
