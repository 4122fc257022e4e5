package io.skep.provision.recover;

import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.apitypes.backup.StateBackupRequest;
import io.skep.apitypes.backup.StateBackupRoutes;
import io.skep.apitypes.backup.StateFetchRequest;
import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Fetches a cluster's state, with its secrets, from a manager or through any node from a repository. */
public final class StateDownload {
    private StateDownload() {}

    public static byte[] currentBytes(ApiClient manager) throws IOException {
        AgePrivateKey transportKey = AgePrivateKey.generate();
        StateBackupRequest request =
                new StateBackupRequest(List.of(transportKey.publicKey().text()));
        byte[] encrypted =
                manager.download(ApiRequest.of(StateBackupRoutes.CREATE.at().withBody(request)));
        byte[] content = new AgeFile(encrypted).decrypt(List.of(transportKey));
        if (content == null) {
            throw new IOException("the daemon encrypted the backup to another key");
        }
        return content;
    }

    public static StateBackup current(ApiClient manager) throws IOException {
        return StateBackup.decode(new ByteArrayInputStream(currentBytes(manager)));
    }

    /** Reads the last state up to a time. The cluster's ID may be empty if the repository has only one cluster. */
    public static StateBackup fromRepository(
            ApiClient node, RepositoryAccess repository, String clusterId, @Nullable Instant at) throws IOException {
        StateFetchRequest request = new StateFetchRequest(repository, clusterId, at == null ? "" : at.toString());
        byte[] encrypted =
                node.download(ApiRequest.of(BackupRoutes.FETCH_STATE.at().withBody(request)));
        byte[] content = new AgeFile(encrypted)
                .decrypt(List.of(new AgePassphrase(repository.password(), AgePassphrase.WORK_FACTOR_DEFAULT)));
        if (content == null) {
            throw new IOException(
                    "this password opens the repository, but not the cluster state in it; use the one that"
                            + " \"skep backup configure\" had at the time of the backup");
        }
        return StateBackup.decode(new ByteArrayInputStream(content));
    }
}
