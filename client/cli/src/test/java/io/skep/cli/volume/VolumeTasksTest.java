package io.skep.cli.volume;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class VolumeTasksTest {
    /** The status of the only task at each poll, as "STATE:ERROR". */
    private final Deque<String> statuses = new ArrayDeque<>();

    private Instant now = Instant.EPOCH;

    private List<String> await(int secondsPerPoll, String... polls) throws IOException, InterruptedException {
        statuses.addAll(List.of(polls));
        ApiClient api =
                new ApiClient(
                        () -> {
                            throw new IOException("unexpected request");
                        },
                        new ApiClient.Limits(0, null, Duration.ZERO),
                        (_, status, _) -> new ApiStatusException(status, "")) {
                    @Override
                    public JsonView send(ApiRequest request) throws IOException {
                        if (request.path().equals("/skep/volumes/data")) {
                            return new JsonView(Map.of("Services", List.of("db")));
                        }
                        if (request.path().startsWith("/services/")) {
                            // A job gets no verdict, which the end-to-end tests cover.
                            return new JsonView(Map.of("JobStatus", Map.of()));
                        }
                        if (statuses.isEmpty()) {
                            throw new IOException("no leader");
                        }
                        now = now.plusSeconds(secondsPerPoll);
                        String[] status = statuses.remove().split(":", -1);
                        return new JsonView(List.of(Map.of("Status", Map.of("State", status[0], "Err", status[1]))));
                    }
                };
        return VolumeTasks.await(api, () -> now, List.of("data"), List.of());
    }

    @Test
    void waitsUntilTheTaskRuns() throws IOException, InterruptedException {
        assertThat(await(4, "pending:volume data is held", "preparing:", "running:"))
                .isEmpty();
        assertThat(statuses).isEmpty();
    }

    @Test
    void givesUpEarlyOnATaskThatNoNodeCanRun() throws IOException, InterruptedException {
        assertThat(await(4, "pending:no suitable node", "pending:no suitable node"))
                .containsExactly(
                        "a task of service db is not running yet, but pending (no suitable node); see: skep why db");
    }

    @Test
    void givesUpOnASlowStartAfterAMinute() throws IOException, InterruptedException {
        assertThat(await(40, "starting:", "starting:"))
                .containsExactly("a task of service db is not running yet, but starting; see: skep why db");
    }

    @Test
    void aFailedRequestIsOnlyAWarning() throws IOException, InterruptedException {
        assertThat(await(1)).containsExactly("the data is in place, but waiting for its tasks failed: no leader");
    }
}
