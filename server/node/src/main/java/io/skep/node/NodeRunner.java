package io.skep.node;

import io.skep.agent.exec.TaskExecutor;
import io.skep.backup.file.StateBackup;
import io.skep.backup.state.LocalBackups;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeCredentialStore;
import io.skep.certs.swarm.NodeCredentialStore.Stored;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.UnlockKey;
import io.skep.common.NodeConditions;
import io.skep.common.SteadyClock;
import io.skep.common.files.FileTreeSource;
import io.skep.control.access.login.AppLogins;
import io.skep.control.network.certificate.ServedCertificates;
import io.skep.manager.ClusterAccess;
import io.skep.manager.Manager;
import io.skep.node.SwarmException.Kind;
import io.skep.proxy.NodeProxy;
import io.skep.registry.RemoteRegistry;
import io.skep.registry.files.FileTreePeers;
import io.skep.registry.files.FileTreeStore;
import io.skep.registry.files.ManagerFileTrees;
import io.skep.store.Consensus.Member;
import io.skep.wire.Access;
import io.skep.wire.Cluster;
import io.skep.wire.FloatingAddressReport;
import io.skep.wire.StackClaims;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The swarm lifecycle of this node (inactive, joining, locked or active) and the commands that change it.
 *
 * <p>Commands are mutually exclusive. The state is read without a lock, so {@code docker info} responds while a command
 * runs. {@link ClusterFounder} and {@link JoinAttempt} do the work of entering a swarm.
 */
public final class NodeRunner implements SwarmNode, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NodeRunner.class);

    private sealed interface Phase {
        /** Not part of a swarm; the error says why if that is not intended. */
        record Inactive(String error) implements Phase {}

        record Joining(JoinAttempt attempt) implements Phase {}

        record Locked() implements Phase {}

        record Active(RunningNode node) implements Phase {}
    }

    private final NodeSettings settings;
    private final SwarmDirectory directory;
    private final AccessRulesFile rules;
    private final @Nullable DockerRegistryRelay dockerRelay;
    private final ManagerFileTrees fileTrees;
    private final SettingChecks settingChecks = new SettingChecks();
    private final RunningNodeFactory nodes;
    private final ClusterFounder founder;
    private final ManagerHandover handover;
    private final ReentrantLock commands = new ReentrantLock();
    private volatile Phase phase = new Phase.Inactive("");

    public NodeRunner(NodeSettings settings) {
        this.settings = settings;
        this.directory = new SwarmDirectory(settings.dataRoot());
        this.rules = new AccessRulesFile(settings.dataRoot().resolve("access"));
        this.nodes = new RunningNodeFactory(this, settings, directory, rules);
        this.founder = new ClusterFounder(settings, directory, nodes, this::activate, this::deleteState);
        this.handover = new ManagerHandover(settings, directory, nodes, this::activate);
        this.fileTrees = new ManagerFileTrees(
                new FileTreeStore(directory.fileTrees(), new SteadyClock(settings.clock())),
                new FileTreePeers(() -> status().nodeId(), this::cluster));
        this.dockerRelay = settings.dockerDataRoot()
                .map(root -> new DockerRegistryRelay(root, settings))
                .orElse(null);
        settingChecks.add(
                ClusterSetting.ADDRESS,
                wanted ->
                        SettingChecks.Progress.of(floatingAddress().getAddress().equals(wanted.getFloatingAddress())));
        NodeProxy proxy = settings.proxy();
        if (proxy != null) {
            settingChecks.setLoginCheck(
                    digest -> proxy.logins().map(AppLogins::digest).equals(Optional.of(digest)));
            settingChecks.setCertificateCheck(digest ->
                    proxy.certificates().map(ServedCertificates::digest).equals(Optional.of(digest)));
            settingChecks.add(
                    ClusterSetting.PROXY,
                    wanted -> proxy.failureOf(wanted.getProxy())
                            .map(SettingChecks.Progress::finished)
                            .orElse(SettingChecks.Progress.NOT_APPLIED));
        }
    }

    /** Restores the node's stored membership. Returns immediately; failures appear in the status. */
    public void start() {
        commands.lock();
        try {
            switch (directory.credentials().load(null)) {
                case Stored.Absent nothing -> {
                    stopProxy();
                    if (settings.executor() != null) {
                        // The swarm's directory may have been deleted or retired while no daemon ran.
                        settings.executor().setStackClaims(StackClaims.getDefaultInstance());
                    }
                    phase = new Phase.Inactive("");
                }
                case Stored.Locked locked -> {
                    LOG.warn(SwarmErrors.lockedText());
                    if (settings.executor() != null) {
                        // Without its key, it can ask nobody.
                        settings.executor().setReplaced(Optional.empty());
                    }
                    phase = new Phase.Locked();
                }
                case Stored.Ready ready -> resume(ready.credentials(), null);
            }
        } catch (IOException | CredentialException e) {
            LOG.error("swarm: failed to restore membership: {}", e.getMessage());
            phase = new Phase.Inactive(String.valueOf(e.getMessage()));
        } finally {
            commands.unlock();
        }
    }

    private void resume(NodeCredentials credentials, @Nullable UnlockKey unlockKey)
            throws IOException, CredentialException {
        RunningNode node = nodes.resume(credentials, unlockKey);
        activate(node);
        // From here on, API requests wait for a quorum instead of failing because this node is not a manager.
        node.role().resumeManager();
        node.run();
    }

    private void activate(RunningNode node) {
        phase = new Phase.Active(node);
        node.watchForTakeover(successor -> yieldTo(successor, node));
    }

    private void yieldTo(TakeoverWatch.Successor successor, RunningNode node) {
        commands.lock();
        try {
            if (!phase.equals(new Phase.Active(node))) {
                return;
            }
            NodeCredentials worker = handover.becomeWorker(node, successor);
            if (successor.removed()) {
                deleteMembership();
            } else {
                resume(worker, null);
            }
        } catch (IOException | CredentialException e) {
            // Two managers must not both run the apps.
            node.close();
            removeTasks();
            String error = "another node has taken over, and this one failed to rejoin as a worker: " + e.getMessage()
                    + "; fix that, and restart skepd";
            LOG.error("swarm: {}", error);
            phase = new Phase.Inactive(error);
        } finally {
            commands.unlock();
        }
    }

    @Override
    public Survivor survivor() {
        return switch (phase) {
            case Phase.Active(RunningNode node) ->
                new Survivor(settings, node, (state, address) -> takeOver(node, state, address));
            case Phase.Locked _ -> throw SwarmErrors.locked();
            case Phase.Inactive _, Phase.Joining _ -> throw SwarmErrors.notInSwarm();
        };
    }

    /** Returns nothing unless this node is a standby whose only manager does not respond. Does not block. */
    public Optional<Survivor.Silence> managerSilence() {
        return phase instanceof Phase.Active(RunningNode node)
                ? node.sharedState().silence()
                : Optional.empty();
    }

    private void takeOver(RunningNode node, StateBackup state, String advertiseAddress) {
        commands.lock();
        try {
            if (!phase.equals(new Phase.Active(node))) {
                throw new SwarmException(Kind.CONFLICT, "the role of this node has just changed; try again");
            }
            handover.takeOver(node, state, advertiseAddress);
        } finally {
            commands.unlock();
        }
    }

    @Override
    public Status status() {
        return switch (phase) {
            case Phase.Inactive outside ->
                new Status(
                        outside.error().isEmpty() ? LocalState.INACTIVE : LocalState.ERROR,
                        "",
                        "",
                        false,
                        outside.error(),
                        List.of());
            case Phase.Joining joining -> new Status(LocalState.PENDING, "", "", false, "", List.of());
            case Phase.Locked locked ->
                new Status(LocalState.LOCKED, "", "", false, SwarmErrors.lockedText(), List.of());
            case Phase.Active inside -> {
                RunningNode node = inside.node();
                LocalState state = !node.error().isEmpty()
                        ? LocalState.ERROR
                        : node.registered().isDone() || node.role().managerReady()
                                ? LocalState.ACTIVE
                                : LocalState.PENDING;
                yield new Status(
                        state,
                        node.nodeId(),
                        node.advertisedHost(),
                        node.role().managerReady(),
                        node.error(),
                        node.remoteManagers());
            }
        };
    }

    /**
     * Returns the cluster's rules if the manager is ready, and otherwise the rules last received. A manager that has
     * not reached the others yet has the state of its last snapshot, which may be older than those rules.
     */
    @Override
    public Access access() {
        Manager manager =
                phase instanceof Phase.Active inside && inside.node().role().managerReady()
                        ? inside.node().role().manager()
                        : null;
        Cluster cluster = manager == null ? null : manager.localState().cluster();
        if (cluster != null) {
            rules.update(cluster.getAccess());
        }
        return rules.current();
    }

    @Override
    public String clusterId() {
        return phase instanceof Phase.Active inside ? inside.node().clusterId() : "";
    }

    @Override
    public SettingChecks settingChecks() {
        return settingChecks;
    }

    @Override
    public List<NodeConditions.Active> conditions() {
        return settings.conditions().all();
    }

    @Override
    public FloatingAddressReport floatingAddress() {
        return phase instanceof Phase.Active(RunningNode node)
                ? node.floatingAddress().report()
                : FloatingAddressReport.getDefaultInstance();
    }

    @Override
    public void probeFloatingAddress(String address) throws IOException, InterruptedException {
        if (!(phase instanceof Phase.Active(RunningNode node))) {
            throw SwarmErrors.notInSwarm();
        }
        node.floatingAddress().linkFor(address).requireUnused();
    }

    /** Hands over the floating address, because the daemon is about to stop. */
    public void releaseFloatingAddress() {
        if (phase instanceof Phase.Active(RunningNode node)) {
            node.floatingAddress().close();
        }
    }

    @Override
    public ManagerFileTrees fileTrees() {
        return fileTrees;
    }

    /** Returns the file trees of this node's tasks, in whichever cluster it is at the time. */
    public FileTreeSource taskFileTrees() {
        return new TaskFileTrees(() -> phase instanceof Phase.Active inside ? inside.node() : null, fileTrees);
    }

    @Override
    public @Nullable RemoteRegistry remoteRegistry() {
        if (phase instanceof Phase.Active inside) {
            return inside.node().registry();
        }
        return dockerRelay == null ? null : dockerRelay.registry();
    }

    @Override
    public @Nullable ClusterAccess cluster() {
        return phase instanceof Phase.Active inside ? inside.node().role().manager() : null;
    }

    @Override
    public @Nullable ClusterAccess awaitCluster(Duration timeout) throws InterruptedException {
        long end = System.nanoTime() + timeout.toNanos();
        if (phase instanceof Phase.Joining joining) {
            joining.attempt().awaitEnd(end - System.nanoTime());
        }
        return phase instanceof Phase.Active inside ? inside.node().role().awaitManager(end - System.nanoTime()) : null;
    }

    @Override
    public String init(InitRequest request) {
        commands.lock();
        try {
            return switch (phase) {
                case Phase.Inactive outside -> founder.init(request);
                case Phase.Active inside
                when request.forceNewCluster() && inside.node().isManager() ->
                    founder.forceNewCluster(inside.node(), request);
                case Phase.Locked locked when request.forceNewCluster() -> throw SwarmErrors.locked();
                case Phase.Active inside -> throw SwarmErrors.alreadyInSwarm();
                case Phase.Joining joining -> throw SwarmErrors.alreadyInSwarm();
                case Phase.Locked locked -> throw SwarmErrors.alreadyInSwarm();
            };
        } finally {
            commands.unlock();
        }
    }

    @Override
    public String restore(RestoreRequest request) {
        commands.lock();
        try {
            if (!request.dryRun() && !(phase instanceof Phase.Inactive)) {
                throw new SwarmException(
                        SwarmException.Kind.UNAVAILABLE,
                        "this node is already part of a swarm; restore on another host, or first run \"skep swarm"
                                + " leave --force\", which deletes this node's cluster state");
            }
            return founder.restore(request);
        } finally {
            commands.unlock();
        }
    }

    @Override
    public StateBackup backUp() throws IOException {
        if (phase instanceof Phase.Active(RunningNode node)) {
            Manager manager = node.role().manager();
            if (manager != null) {
                return node.backups().take(manager);
            }
        }
        throw new IOException("this node is not a swarm manager");
    }

    @Override
    public List<LocalBackups.Entry> localBackups() throws IOException {
        return phase instanceof Phase.Active(RunningNode node) ? node.backups().listLocal() : List.of();
    }

    @Override
    public void join(JoinRequest request) {
        JoinAttempt attempt;
        commands.lock();
        try {
            if (!(phase instanceof Phase.Inactive)) {
                throw SwarmErrors.alreadyInSwarm();
            }
            attempt = new JoinAttempt(settings, directory, nodes, request, this::activate, this::joinFailed);
            directory.delete();
            settings.clock().reset();
            phase = new Phase.Joining(attempt);
            attempt.start();
        } catch (IOException e) {
            throw new SwarmException(Kind.INTERNAL, "failed to remove the previous swarm state: " + e.getMessage());
        } finally {
            commands.unlock();
        }
        attempt.awaitResult();
    }

    private void joinFailed(JoinAttempt attempt, String error) {
        deleteState();
        if (phase instanceof Phase.Joining joining && joining.attempt() == attempt) {
            phase = new Phase.Inactive(error);
        }
    }

    private void deleteState() {
        stopProxy();
        try {
            directory.delete();
        } catch (IOException e) {
            LOG.warn("swarm: failed to remove the swarm state: {}", e.getMessage());
        }
    }

    @Override
    public void leave(boolean force) {
        commands.lock();
        try {
            switch (phase) {
                case Phase.Inactive outside -> {
                    if (outside.error().isEmpty()) {
                        throw SwarmErrors.notInSwarm();
                    }
                }
                case Phase.Joining joining -> stop(joining.attempt());
                case Phase.Locked locked -> {
                    if (!force) {
                        throw SwarmErrors.leaveLocked();
                    }
                }
                case Phase.Active inside -> {
                    if (inside.node().isManager()) {
                        leaveAsManager(inside.node(), force);
                    }
                    inside.node().close();
                }
            }
            deleteMembership();
        } catch (IOException e) {
            throw new SwarmException(Kind.INTERNAL, "failed to remove the swarm state: " + e.getMessage());
        } finally {
            commands.unlock();
        }
    }

    private void deleteMembership() throws IOException {
        stopProxy();
        removeTasks();
        directory.delete();
        phase = new Phase.Inactive("");
    }

    private void stop(JoinAttempt attempt) {
        attempt.stop();
        if (phase instanceof Phase.Active inside) {
            inside.node().close();
        }
    }

    private void stopProxy() {
        if (settings.proxy() != null) {
            settings.proxy().turnOff();
        }
    }

    /** Removes the task containers when the node leaves its swarm. */
    private void removeTasks() {
        TaskExecutor executor = settings.executor();
        if (executor == null) {
            return;
        }
        try {
            executor.removeAll();
        } catch (IOException | RuntimeException e) {
            LOG.error(
                    "swarm: failed to remove task containers: {}; remove those labelled com.docker.swarm.task",
                    e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static void leaveAsManager(RunningNode node, boolean force) {
        if (!force) {
            Manager manager = node.role().manager();
            if (manager == null || !node.role().managerReady()) {
                throw SwarmErrors.leavingLostManager();
            }
            List<Member> members = manager.members();
            long reachable = members.stream()
                    .filter(member -> member.leader()
                            || member.reachable()
                            || member.nodeId().equals(node.nodeId()))
                    .count();
            throw SwarmErrors.leavingManager(reachable, members.size() - reachable);
        }
        node.floatingAddress().close();
        node.stopAgent();
        node.leaveQuorum();
    }

    @Override
    public void unlock(String key) {
        commands.lock();
        try {
            if (!(phase instanceof Phase.Locked)) {
                throw SwarmErrors.notLocked();
            }
            UnlockKey parsed = UnlockKey.parse(key);
            NodeCredentialStore store = directory.credentials();
            switch (store.load(parsed)) {
                case Stored.Ready ready -> resume(ready.credentials(), parsed);
                case Stored.Locked locked -> throw SwarmErrors.wrongUnlockKey();
                case Stored.Absent nothing ->
                    throw new SwarmException(Kind.INTERNAL, "the node certificate is missing");
            }
            if (phase instanceof Phase.Active inside) {
                inside.node().awaitRegistered();
            }
        } catch (CredentialException e) {
            throw SwarmErrors.wrongUnlockKey();
        } catch (IOException e) {
            throw new SwarmException(Kind.INTERNAL, String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            commands.unlock();
        }
    }

    /** Stops the node gracefully. It keeps its membership for the next start of the daemon. */
    @Override
    public void close() {
        if (dockerRelay != null) {
            dockerRelay.close();
        }
        commands.lock();
        try {
            switch (phase) {
                case Phase.Active inside -> inside.node().close();
                case Phase.Joining joining -> stop(joining.attempt());
                case Phase.Inactive outside -> LOG.debug("swarm: nothing to stop");
                case Phase.Locked locked -> LOG.debug("swarm: nothing to stop");
            }
            phase = new Phase.Inactive("");
        } finally {
            commands.unlock();
        }
    }
}
