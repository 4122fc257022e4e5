package io.skep.api.backup;

import com.google.protobuf.UnsafeByteOperations;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.RestoredState;
import io.skep.apitypes.backup.StateBackupFiles;
import io.skep.apitypes.backup.StateBackupRoutes;
import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePublicKey;
import io.skep.backup.state.RehearsalState;
import io.skep.backup.state.RestorePlan;
import io.skep.backup.state.RestoredCluster;
import io.skep.backup.state.ResumedWork;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import java.io.IOException;
import java.io.InputStream;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Backs up the cluster state and restores a cluster from it. A Skep extension, for administrators. */
public final class StateBackupEndpoints {
    private static final int RECIPIENTS_MAX = 100;
    private static final Duration WORKER_TIMEOUT_DEFAULT = Duration.ofMinutes(10);
    private static final Duration WORKER_TIMEOUT_MAX = Duration.ofDays(7);

    private final SwarmNode node;
    private final ClusterProvider clusterProvider;

    public StateBackupEndpoints(SwarmNode node) {
        this.node = node;
        this.clusterProvider = new ClusterProvider(node);
    }

    public void addTo(Router router) {
        router.add(
                StateBackupRoutes.CREATE,
                Router.InputMode.WHOLE,
                call -> create(call.body().recipients()));
        router.add(StateBackupRoutes.FILES, _ -> listFiles());
        router.add(
                StateBackupRoutes.RESTORE,
                Router.InputMode.STREAMED,
                call -> call.reply(restore(call.strictQuery(), call.raw().input())));
    }

    private Reply create(List<String> keys) {
        if (keys.isEmpty() || keys.size() > RECIPIENTS_MAX) {
            throw new ApiException(400, "Recipients must list 1 to " + RECIPIENTS_MAX + " age public keys");
        }
        List<AgePublicKey> recipients = new ArrayList<>();
        try {
            for (String key : keys) {
                recipients.add(AgePublicKey.parse(key));
            }
        } catch (IOException e) {
            throw new ApiException(400, String.valueOf(e.getMessage()));
        }
        // Fails with the reason if this node is not a manager.
        var _ = clusterProvider.cluster();
        try {
            byte[] file = AgeFile.encrypt(node.backUp().encode(), recipients);
            return new Reply.Buffered(200, "application/octet-stream", UnsafeByteOperations.unsafeWrap(file), Map.of());
        } catch (IOException e) {
            throw new ApiException(500, "failed to back up the cluster state: " + e.getMessage());
        }
    }

    private StateBackupFiles listFiles() throws IOException {
        var _ = clusterProvider.cluster();
        return new StateBackupFiles(node.localBackups().stream()
                .map(file -> new StateBackupFiles.File(file.file().toString(), file.time()))
                .toList());
    }

    private RestoredState restore(RestoredState.Query query, InputStream body) {
        boolean dryRun = query.dryRun();
        boolean pause = query.pauseDeployments();
        StateBackup backup = decode(body);
        boolean rehearsal = query.rehearsal() || backup.cluster().getRehearsal();
        Duration workerTimeout = rehearsal ? Duration.ZERO : workerTimeout(query.waitSeconds());
        ClusterAccess cluster = node.cluster();
        List<String> changes = new ArrayList<>(RestorePlan.describe(
                backup, cluster == null ? ClusterState.empty() : cluster.localState(), workerTimeout));
        changes.addAll(
                rehearsal ? RehearsalState.describe(backup.state()) : ResumedWork.describe(backup.state(), pause));
        List<String> warnings = new ArrayList<>();
        if (dryRun && !node.status().nodeId().isEmpty()) {
            warnings.add("this node is part of a swarm; restore on another host, or leave the swarm first");
        }
        if (backup.cluster().getUnlockKeysCount() > 0) {
            warnings.add(
                    "the cluster is autolocked with the key from the time of the backup; after the restore, save the"
                            + " key that \"skep swarm unlock-key\" prints");
        }
        String nodeId = node.restore(new SwarmNode.RestoreRequest(
                query.listenAddr().isEmpty() ? "0.0.0.0" : query.listenAddr(),
                query.advertiseAddr(),
                query.dataPathAddr(),
                backup.createdAt(),
                now -> {
                    ClusterState restored = RestoredCluster.prepare(backup, workerTimeout, now);
                    if (rehearsal) {
                        return RehearsalState.isolate(restored, now, new SecureRandom());
                    }
                    ClusterState replacing = RestoredCluster.asReplacement(restored, now);
                    return pause ? ResumedWork.pauseDeployments(replacing, now) : replacing;
                },
                dryRun));
        return new RestoredState(nodeId, rehearsal, pause, changes, warnings);
    }

    static StateBackup decode(InputStream body) {
        try {
            return StateBackup.decode(body);
        } catch (IOException e) {
            throw new ApiException(400, String.valueOf(e.getMessage()));
        }
    }

    private static Duration workerTimeout(String seconds) {
        if (seconds.isEmpty()) {
            return WORKER_TIMEOUT_DEFAULT;
        }
        if (!seconds.matches("[0-9]{1,9}") || Long.parseLong(seconds) > WORKER_TIMEOUT_MAX.toSeconds()) {
            throw new ApiException(400, "invalid time to wait for workers: expected 0 seconds to 7 days");
        }
        return Duration.ofSeconds(Long.parseLong(seconds));
    }
}
