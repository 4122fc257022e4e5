package io.skep.node;

import com.google.common.collect.Comparators;
import io.skep.backup.run.TakeoverFence;
import io.skep.control.project.ProjectClaims;
import io.skep.manager.Manager;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import java.io.IOException;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks the backup repository whether another machine has replaced this manager, and records there that this one has
 * replaced another. It does so once after the node's start, and tries until the repository responds.
 */
final class RepositoryWatch {
    private static final Logger LOG = LoggerFactory.getLogger(RepositoryWatch.class);
    private static final Duration RETRY_MIN = Duration.ofSeconds(15);
    private static final Duration RETRY_MAX = Duration.ofHours(1);
    private static final Duration ELECTION_TIME = Duration.ofSeconds(3);

    private final NodeSettings settings;
    private final RoleReconciler role;
    private final ManagerBackups backups;
    private final NodeThreads threads;
    private final ReplacementAnswer answer;

    RepositoryWatch(
            NodeSettings settings,
            RoleReconciler role,
            ManagerBackups backups,
            NodeThreads threads,
            ReplacementAnswer answer) {
        this.settings = settings;
        this.role = role;
        this.backups = backups;
        this.threads = threads;
        this.answer = answer;
    }

    void run() throws InterruptedException {
        if (role.awaitManager(RunningNode.COMMAND_TIMEOUT.toNanos()) == null) {
            return;
        }
        for (Duration delay = RETRY_MIN; !tryOnce(); delay = Comparators.min(delay.multipliedBy(2), RETRY_MAX)) {
            answer.repositoryAsked();
            if (threads.awaitStop(delay)) {
                return;
            }
        }
        answer.repositoryAsked();
    }

    private boolean tryOnce() throws InterruptedException {
        Manager manager = role.manager();
        if (manager == null) {
            return true;
        }
        try {
            // Without a quorum, the manager's own state is only that of its last snapshot.
            ClusterState state = role.awaitManagerReady(ELECTION_TIME)
                    ? manager.localState()
                    : backups.take(manager).state();
            Cluster cluster = state.cluster();
            if (cluster != null
                    && cluster.getBackups().hasSettings()
                    && ProjectClaims.isReplaceable(state, manager.nodeId())) {
                TakeoverFence.check(state, settings.restic()).ifPresent(answer::replacedInRepository);
            }
            return true;
        } catch (IOException e) {
            LOG.debug("swarm: failed to look for a takeover in the repository: {}", e.getMessage());
            return false;
        }
    }
}
