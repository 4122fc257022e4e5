package io.skep.backup.run;

import com.google.protobuf.Timestamp;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.control.data.verdict.StandbyRepository;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.wire.BackupOutcome;
import io.skep.wire.BackupRepository;
import io.skep.wire.ClusterBackups;
import io.skep.wire.Node;
import io.skep.wire.UpdateBackups;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Has each standby open the repository: once, and again after each backup, when a NAS is awake anyway. Thread-safe. */
final class StandbyTrials {
    /** What a trial has been made for. */
    private record Occasion(BackupRepository repository, Timestamp lastBackup) {}

    private final Map<String, Occasion> tried = new ConcurrentHashMap<>();

    private static Occasion occasion(ClusterState state) {
        ClusterBackups backups = Lookups.requireCluster(state).getBackups();
        return new Occasion(
                backups.getSettings().getRepository(),
                backups.getStepsOrDefault(ResticSnapshot.STATE, BackupOutcome.getDefaultInstance())
                        .getSucceededAt());
    }

    List<Node> due(ClusterState state) {
        return StandbyRepository.standbys(state).stream()
                .filter(node -> !occasion(state).equals(tried.get(node.getId())))
                .toList();
    }

    void run(BackupCluster cluster) throws InterruptedException {
        ClusterState state = cluster.read();
        for (Node node : due(state)) {
            String error = "";
            try {
                cluster.nodes().openRepository(node, occasion(state).repository());
            } catch (IOException e) {
                error = ProjectRunner.bounded(String.valueOf(e.getMessage()));
            }
            if (!error.equals(StandbyRepository.error(state, node))) {
                var _ = cluster.execute(UpdateBackups.newBuilder()
                        .setStepResult(UpdateBackups.StepResult.newBuilder()
                                .setStep(StandbyRepository.step(node))
                                .setError(error)));
            }
            tried.put(node.getId(), occasion(state));
        }
    }
}
