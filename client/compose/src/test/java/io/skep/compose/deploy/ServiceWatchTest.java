package io.skep.compose.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.JsonView;
import io.skep.compose.deploy.ServiceWatch.Phase;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ServiceWatchTest {
    private final ServiceWatch watch = new ServiceWatch(true, Set.of("old"));

    @Test
    void aNewTaskHasToKeepRunning() {
        assertThat(observe(0, "", task("a", "running", ""))).isEqualTo(Phase.STARTING);
        assertThat(observe(4, "", task("a", "failed", "exit"), task("b", "running", "")))
                .isEqualTo(Phase.STARTING);
        assertThat(observe(8, "", task("b", "running", ""))).isEqualTo(Phase.STARTING);
        assertThat(observe(10, "updating", task("b", "running", ""))).isEqualTo(Phase.STARTING);
        assertThat(observe(10, "completed", task("b", "running", ""))).isEqualTo(Phase.READY);
    }

    @Test
    void threeNewFailuresEndTheWaitUnlessAnotherServiceCameUp() {
        assertThat(observe(0, "", task("old", "failed", ""), task("a", "failed", ""), task("b", "failed", "")))
                .isEqualTo(Phase.STARTING);
        assertThat(observe(1, "", task("c", "rejected", "no such image"))).isEqualTo(Phase.FAILED);
        assertThat(watch.status()).endsWith("no such image");
        watch.forgiveFailures();
        assertThat(observe(2, "", task("c", "rejected", ""), task("d", "starting", "")))
                .isEqualTo(Phase.STARTING);
    }

    @Test
    void aRollbackIsAFailureThoughTheOldTaskRuns() {
        assertThat(observe(0, "rollback_completed", task("old", "running", ""))).isEqualTo(Phase.FAILED);
    }

    @Test
    void aPendingTaskIsNotBlockedWhileItsPredecessorStops() {
        JsonView pending = task("a", "pending", "no suitable node");
        JsonView stopping =
                new JsonView(SpecEdits.with(task("old", "running", "").fields(), "shutdown", "DesiredState"));
        assertThat(observe(0, "updating", stopping, pending)).isEqualTo(Phase.STARTING);
        assertThat(observe(1, "updating", task("old", "shutdown", ""), pending)).isEqualTo(Phase.BLOCKED);
    }

    @Test
    void aGlobalServiceIsNotReadyDuringARestartDelay() {
        JsonView service = new JsonView(Map.of("Spec", Map.of("Mode", Map.of("Global", Map.of()))));
        JsonView delayed = new JsonView(SpecEdits.with(task("b", "ready", "").fields(), "ready", "DesiredState"));
        watch.observe(
                new DeployedService(service, List.of(task("a", "failed", "exit"), delayed), Set.of("a", "b")),
                Instant.EPOCH);

        assertThat(watch.status()).isEqualTo("0/1 running; last error: exit");
    }

    private Phase observe(int second, String update, JsonView... tasks) {
        JsonView service = new JsonView(Map.of(
                "Spec", Map.of("Mode", Map.of("Replicated", Map.of("Replicas", BigDecimal.ONE))),
                "UpdateStatus", Map.of("State", update)));
        Set<String> ids = Stream.of(tasks).map(task -> task.text("ID")).collect(Collectors.toSet());
        watch.observe(new DeployedService(service, List.of(tasks), ids), Instant.EPOCH.plusSeconds(second));
        return watch.phase();
    }

    private static JsonView task(String id, String state, String error) {
        return new JsonView(
                Map.of("ID", id, "DesiredState", "running", "Status", Map.of("State", state, "Err", error)));
    }
}
