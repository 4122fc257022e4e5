package io.skep.provision.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class RollingRebootTest {
    private static final Set<String> ALL = Set.of("oak", "elm", "ash");

    @ParameterizedTest
    @CsvSource({
        "in-sync, oak, false",
        "off, oak, false",
        "syncing, oak, true",
        "syncing, elm, true",
        "syncing, ash, false",
        "alone, oak, true",
        "promoting, elm, true"
    })
    void bothNodesOfAVolumeWaitUntilItIsInSync(String state, String node, boolean waits) throws IOException {
        JsonView volume = new JsonView(
                Map.of("Name", "db", "NodeID", "oak", "Replication", Map.of("State", state, "StandbyID", "elm")));

        assertThat(RebootImpact.volumeObstacle(List.of(JsonDecoder.read(VolumeDetails.class, volume)), node)
                        .contains("db is not in sync"))
                .isEqualTo(waits);
    }

    @Test
    void onlyTheSameRequestContinuesARun() {
        RebootJournal run = new RebootJournal(Set.of("oak", "elm"), Set.of("elm"), false, null);

        assertThat(run.forCommand(Set.of(), ALL, false)).isEqualTo(run);
        assertThat(run.forCommand(run.hosts(), ALL, false)).isEqualTo(run);
        assertThat(run.forCommand(Set.of("oak"), ALL, false).pending()).containsExactly("oak");
        assertThat(run.forCommand(Set.of(), ALL, true).pending()).isEqualTo(ALL);
        assertThat(RebootJournal.NONE.forCommand(Set.of(), ALL, false).pending())
                .isEqualTo(ALL);
    }

    @ParameterizedTest
    @CsvSource({"ready, true", "running, true", "remove, false"})
    void waitsForOneOffTasksOnAnyNode(String desiredState, boolean waits) throws IOException {
        ApiClient api =
                new ApiClient(
                        () -> {
                            throw new IOException("unexpected request");
                        },
                        new ApiClient.Limits(0, null, Duration.ZERO),
                        (_, status, _) -> new ApiStatusException(status, "")) {
                    @Override
                    public JsonView send(ApiRequest request) {
                        return request.path().contains("one-off")
                                ? new JsonView(List.of(
                                        Map.of("Name", "db.run.1", "NodeID", "elm", "DesiredState", desiredState)))
                                : JsonView.EMPTY;
                    }
                };

        assertThat(new RebootImpact(api).obstacle("oak"))
                .isEqualTo(waits ? "a command of skep run is running as task db.run.1" : "");
    }
}
