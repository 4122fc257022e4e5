package io.skep.provision.recover;

import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.apitypes.backup.StateSharing;
import io.skep.apitypes.backup.SurvivorStatus;
import io.skep.apitypes.backup.TakeoverRoutes;
import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiExchange;
import io.skep.wire.BackupSettings;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The newest cluster state that a node of the cluster can get without a quorum: a manager's own, a worker's copy, or
 * that of a backup.
 *
 * @param repository the one that the user has named, or null
 */
public record SurvivorState(
        String nodeId,
        SurvivorStatus status,
        StateBackup state,
        @Nullable RepositoryAccess repository) {
    /** What only the user can supply. Each is asked for when it is needed. */
    public interface Credentials {
        boolean namesRepository();

        RepositoryAccess repository() throws IOException;

        /** Returns the password of {@code skep app protect}. */
        String sharingPassword() throws IOException;
    }

    /** Makes a node able to read a repository. */
    public interface Installer {
        void install() throws IOException;
    }

    /** Returns null unless the machine is in a cluster. */
    public static @Nullable SurvivorState find(
            ApiClient api, RecoveryConsole console, Credentials credentials, Installer installer) throws IOException {
        JsonView swarm = api.get("/info").at("Swarm");
        if (swarm.text("LocalNodeState").equals("inactive")) {
            return null;
        }
        SurvivorStatus status = api.call(TakeoverRoutes.STATUS.at());
        if (!status.quorum()) {
            requireAlone(status);
        }
        String nodeId = swarm.text("NodeID");
        if (status.manager()) {
            return new SurvivorState(
                    nodeId,
                    status,
                    StateDownload.current(api),
                    credentials.namesRepository() ? credentials.repository() : null);
        }
        StateBackup shared = credentials.namesRepository() ? null : shared(api, credentials);
        if (shared != null) {
            StateBackup newest = orNewerInRepository(api, shared);
            return new SurvivorState(nodeId, status, ArrivedProjects.apply(api, newest, nodeId, status), null);
        } else if (!credentials.namesRepository()) {
            console.say("This worker has no copy of the cluster state, so it needs a backup.");
        }
        RepositoryAccess repository = credentials.repository();
        installer.install();
        StateBackup saved = StateDownload.fromRepository(api, repository, status.clusterId(), null);
        return new SurvivorState(nodeId, status, ArrivedProjects.apply(api, saved, nodeId, status), repository);
    }

    /** A worker that was off or cut off knows nothing of the backups, failovers and revocations of that time. */
    private static StateBackup orNewerInRepository(ApiClient api, StateBackup shared) throws IOException {
        if (!shared.cluster().getBackups().hasSettings()) {
            return shared;
        }
        BackupSettings settings = shared.cluster().getBackups().getSettings();
        // Only the administrator's password decrypts the cluster state.
        RepositoryAccess access = ClusterRestore.access(settings.getRepository().toBuilder()
                .setPassword(settings.getPassword())
                .build());
        try {
            StateBackup saved =
                    StateDownload.fromRepository(api, access, shared.cluster().getId(), null);
            return saved.state().version() > shared.state().version() ? saved : shared;
        } catch (ApiExchange.UnreachableException e) {
            throw e;
        } catch (IOException _) {
            // The takeover says so, and goes on with the copies.
            return shared;
        }
    }

    static void requireAlone(SurvivorStatus status) throws IOException {
        if (!status.otherManager().isEmpty()) {
            throw new IOException("the cluster still runs: a manager responds at " + status.otherManager()
                    + "; use \"skep app failover\" there, or this command if it has no quorum");
        }
    }

    private static @Nullable StateBackup shared(ApiClient api, Credentials credentials) throws IOException {
        StateSharing.Copy copy = api.find(TakeoverRoutes.STATE.at());
        if (copy == null) {
            return null;
        }
        byte[] identity = new AgeFile(copy.lockedIdentity().toByteArray())
                .decrypt(List.of(
                        new AgePassphrase(credentials.sharingPassword().strip(), AgePassphrase.WORK_FACTOR_DEFAULT)));
        if (identity == null) {
            throw new IOException("wrong password; use the one of \"skep app protect\", or take"
                    + " the cluster state from a backup with --repository");
        }
        byte[] content = new AgeFile(copy.content().toByteArray())
                .decrypt(AgePrivateKey.parseFile(new String(identity, StandardCharsets.US_ASCII)));
        if (content == null) {
            throw new IOException("this node's copy of the cluster state has another key; use --repository");
        }
        return StateBackup.decode(new ByteArrayInputStream(content));
    }
}
