package io.skep.node;

import io.skep.agent.ca.LiveCredentials;
import io.skep.backup.file.StateBackup;
import io.skep.backup.state.LocalBackups;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.UnlockKey;
import io.skep.common.NodeCondition;
import io.skep.control.model.CommandException;
import io.skep.manager.Manager;
import io.skep.raft.RaftSettings;
import io.skep.store.ClusterState;
import io.skep.store.RaftDirectoryState;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A manager's backups of its cluster state: those that users request, and the rotating local ones. Thread-safe. */
final class ManagerBackups {
    private static final Logger LOG = LoggerFactory.getLogger(ManagerBackups.class);
    private static final Duration CHECK_PERIOD = Duration.ofMinutes(1);

    private final NodeSettings settings;
    private final LiveCredentials credentials;
    private final Path raftDirectory;
    private final LocalBackups local;

    ManagerBackups(NodeSettings settings, LiveCredentials credentials, Path raftDirectory) {
        this.settings = settings;
        this.credentials = credentials;
        this.raftDirectory = raftDirectory;
        this.local = new LocalBackups(
                settings.dataRoot(), credentials.current().identity().clusterId());
    }

    /** Returns the current state or, without a quorum, everything in this manager's log. */
    StateBackup take(Manager manager) throws IOException {
        if (manager.leadership().leaderId() != null) {
            try {
                return StateBackup.of(
                        manager.read(), manager.nodeId(), true, settings.clock().instant());
            } catch (CommandException e) {
                LOG.info("backup: reading this manager's own log: {}", e.text());
            }
        }
        ClusterState state = RaftDirectoryState.replay(
                new RaftSettings(manager.nodeId(), "", raftDirectory, new RaftKeys(credentials)));
        if (state.cluster() == null) {
            throw new IOException("this manager has not received the cluster state yet; use another one");
        }
        return StateBackup.of(state, manager.nodeId(), false, settings.clock().instant());
    }

    List<LocalBackups.Entry> listLocal() throws IOException {
        return local.list();
    }

    /**
     * Starts the thread that writes the local backups, unless they are disabled.
     *
     * @param readyManager returns null while this node has no manager that is part of the cluster
     */
    void schedule(NodeThreads threads, Supplier<@Nullable Manager> readyManager) {
        Duration period =
                settings.backupInterval().compareTo(CHECK_PERIOD) < 0 ? settings.backupInterval() : CHECK_PERIOD;
        if (!period.isPositive()) {
            return;
        }
        threads.start("node-backups", () -> {
            while (!threads.awaitStop(period)) {
                Manager manager = readyManager.get();
                if (manager != null) {
                    writeIfDue(manager);
                }
            }
        });
    }

    /** Writes a local backup if one is due. The manager must have caught up with its log. */
    private synchronized void writeIfDue(Manager manager) {
        ClusterState state = manager.localState();
        Instant now = settings.clock().instant();
        try {
            if (state.cluster() != null
                    && credentials.current().identity().isManager()
                    && local.isDue(state.version(), settings.backupInterval(), now)) {
                local.add(
                        StateBackup.of(
                                state, manager.nodeId(), manager.leadership().leaderId() != null, now),
                        credentials.unlockKey());
            }
            clearCondition();
        } catch (IOException e) {
            Path directory = settings.dataRoot().resolve("backups");
            // The exception names the file, whose name changes with each attempt.
            String cause = String.valueOf(e.getMessage()).replaceAll("\\.?[0-9T]+Z-v[0-9]+\\.age(\\.new)?", "");
            settings.conditions()
                    .raise(new NodeCondition(
                            NodeCondition.Type.LOCAL_BACKUP,
                            "",
                            "failed to write a local backup of the cluster state: " + cause,
                            "make sure that " + directory + " is a writable directory with free space"));
        }
    }

    /** Changes the unlock key of the local backups and of the node's credentials; null disables autolock. */
    synchronized void lockWith(@Nullable UnlockKey key, long version) throws IOException, CredentialException {
        local.changeKey(credentials.unlockKey(), key);
        credentials.lockWith(key, version);
    }

    /** Deletes the local backups of a demoted manager. */
    synchronized void delete() throws IOException {
        local.delete();
        clearCondition();
    }

    void clearCondition() {
        settings.conditions().clear(NodeCondition.Type.LOCAL_BACKUP, "");
    }
}
