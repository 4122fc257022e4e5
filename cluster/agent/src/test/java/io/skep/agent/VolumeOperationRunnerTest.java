package io.skep.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.skep.agent.exec.VolumeOperator;
import io.skep.agent.volume.VolumeOperationRunner;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import io.skep.wire.VolumeReport.State;
import io.skep.wire.VolumeReportResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class VolumeOperationRunnerTest {
    private static final VolumeOperation DELETE = VolumeOperation.newBuilder()
            .setId("one")
            .addVolumes(VolumeClaim.newBuilder().setName("data"))
            .setDeleteCopy(true)
            .build();

    private final VirtualTime time = new VirtualTime();
    private final ScriptedManager manager = new ScriptedManager(time);
    private final List<VolumeOperator.Context> started = new ArrayList<>();
    private final List<String> cancelled = new ArrayList<>();
    private final VolumeOperationRunner runner = new VolumeOperationRunner(
            (operation, context) -> {
                started.add(context);
                return () -> cancelled.add(operation.getId());
            },
            manager::open,
            time.newExecutor(),
            time.ticker());

    @Test
    void doesNotStartAnOperationThatTheLeaderNoLongerHas() throws IOException {
        assign(DELETE);
        assertThat(started).isEmpty();
        respond(false);
        time.advance(Duration.ofMinutes(1));
        assertThat(started).isEmpty();
    }

    @Test
    void deliversTheLatestReportAcrossSessionsWithoutStartingAgain() throws IOException {
        assign(DELETE);
        respond(true);
        var _ = report(State.READY);
        CompletableFuture<Boolean> committed = report(State.SUCCEEDED);
        runner.disconnect();
        manager.last("Report").end(Status.UNAVAILABLE);
        time.advance(Duration.ofMinutes(1));
        assertThat(manager.all("Report")).hasSize(2);

        assign(DELETE);
        assertThat(manager.last("Report").request(VolumeReport.class))
                .isEqualTo(VolumeReport.newBuilder()
                        .setOperationId("one")
                        .setVolume("data")
                        .setState(State.SUCCEEDED)
                        .build());
        assertThat(committed).isNotDone();
        respond(true);
        assertThat(committed).isCompletedWithValue(true);
        assertThat(started).hasSize(1);
        assertThat(cancelled).isEmpty();
    }

    @Test
    void cancelsAnOperationThatIsNoLongerListed() throws IOException {
        assign(DELETE);
        respond(true);
        CompletableFuture<Boolean> committed = report(State.FAILED);
        assign();
        assertThat(cancelled).containsExactly("one");
        assertThat(committed).isCompletedWithValue(false);
    }

    @Test
    void tellsAnOperationThatTheLeaderHasGivenUpOnIt() throws IOException {
        assign(DELETE);
        respond(true);
        CompletableFuture<Boolean> committed = report(State.READY);
        respond(false);
        assertThat(committed).isCompletedWithValue(false);
    }

    private void assign(VolumeOperation... operations) throws IOException {
        runner.assign(List.of(operations), manager.open("10.0.0.1:2377").channel());
        time.settle();
    }

    private CompletableFuture<Boolean> report(State state) {
        CompletableFuture<Boolean> committed = started.getFirst()
                .report(VolumeReport.newBuilder().setState(state).build());
        time.settle();
        return committed;
    }

    private void respond(boolean current) {
        manager.last("Report")
                .answer(VolumeReportResponse.newBuilder().setCurrent(current).build());
        time.settle();
    }
}
