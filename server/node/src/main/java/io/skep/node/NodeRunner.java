package io.skep.node;

import io.skep.agent.ca.Enrolment;
import io.skep.agent.ca.Enrolment.Result;
import io.skep.agent.ca.EnrolmentException;
import io.skep.agent.ca.LiveCredentials;
import io.skep.agent.exec.TaskExecutor;
import io.skep.agent.transport.KnownManagers;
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
import io.skep.control.certificate.ServedCertificates;
import io.skep.control.login.AppLogins;
import io.skep.control.model.CommandException;
import io.skep.manager.ClusterAccess;
import io.skep.manager.Manager;
import io.skep.manager.ManagerSettings.Start;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.node.SwarmDirectory.Setup;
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
import io.skep.wire.Peer;
import io.skep.wire.StackClaims;
import java.io.IOException;
import java.net.InetAddress;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The swarm lifecycle of this node (inactive, joining, locked or active) and the commands that change it.
 *
 * <p>Commands are mutually exclusive. The state is read without a lock, so {@code docker info} responds while a command
 * runs. A join attempt has its own thread, because it continues after its caller stops waiting.
 */
public final class NodeRunner implements SwarmNode, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NodeRunner.class);
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(20);
    private static final int DATA_PATH_PORT_DEFAULT = 4789;
    private static final int DATA_PATH_PORT_MIN = 1024;
    private static final int DATA_PATH_PORT_MAX = 49_151;

    private sealed interface Phase {
        /** Not part of a swarm; the error says why if that is not intended. */
        record Inactive(String error) implements Phase {}

        record Joining(JoinAttempt attempt) implements Phase {}

        record Locked() implements Phase {}

        record Active(RunningNode node) implements Phase {}
    }

    /** The keys of a cluster's first manager, and how it gets its state. */
    private record FirstManager(
            NodeCredentials credentials, @Nullable UnlockKey unlockKey, Starter starter) {
        interface Factory {
            FirstManager create() throws CredentialException;
        }

        interface Starter {
            void start(RunningNode node) throws IOException, CredentialException;
        }
    }

    /** A join attempt, which runs until it completes or the node is told to leave. */
    private static final class JoinAttempt {
        private final CompletableFuture<Void> done = new CompletableFuture<>();
        private volatile @Nullable Thread thread;

        /** Whether the caller has stopped waiting, so that a failure must be reported in the node's status. */
        private volatile boolean abandoned;

        void awaitEnd(long nanos) throws InterruptedException {
            try {
                done.get(nanos, TimeUnit.NANOSECONDS);
            } catch (TimeoutException | ExecutionException e) {
                LOG.trace("swarm: join has not completed", e);
            }
        }
    }

    private final NodeSettings settings;
    private final SwarmDirectory directory;
    private final AccessRulesFile rules;
    private final @Nullable DockerRegistryRelay dockerRelay;
    private final ManagerFileTrees fileTrees;
    private final SettingChecks settingChecks = new SettingChecks();
    private final SecureRandom random = new SecureRandom();
    private final ReentrantLock commands = new ReentrantLock();
    private volatile Phase phase = new Phase.Inactive("");

    public NodeRunner(NodeSettings settings) {
        this.settings = settings;
        this.directory = new SwarmDirectory(settings.dataRoot());
        this.rules = new AccessRulesFile(settings.dataRoot().resolve("access"));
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
        Setup setup = directory
                .setup()
                .orElseThrow(() -> new IOException("skep-state.json is missing from the swarm directory; restore it,"
                        + " or leave the swarm with --force and join again"));
        KnownManagers known = new KnownManagers(random);
        for (Peer peer : storedManagers()) {
            known.observe(peer, KnownManagers.WEIGHT_GOOD);
        }
        for (String hint : settings.managerHints()) {
            known.observe(Peer.newBuilder().setAddr(hint).build(), KnownManagers.WEIGHT_GOOD);
        }
        RunningNode node =
                new RunningNode(this, settings, directory, rules, live(credentials, unlockKey), known, setup, true);
        phase = new Phase.Active(node);
        // From here on, API requests wait for a quorum instead of failing because this node is not a manager.
        node.role().resumeManager();
        node.run();
    }

    /** The list is only a cache: a manager has the others in its log, and a worker searches for them by name. */
    private List<Peer> storedManagers() {
        try {
            return directory.managers();
        } catch (IOException e) {
            LOG.warn("swarm: ignoring the stored manager addresses: {}", e.getMessage());
            return List.of();
        }
    }

    private LiveCredentials live(NodeCredentials credentials, @Nullable UnlockKey unlockKey) {
        credentials.root().certificates().stream()
                .map(root -> root.getNotBefore().toInstant())
                .min(Comparator.naturalOrder())
                .ifPresent(settings.clock()::notBefore);
        return new LiveCredentials(directory.credentials(), credentials, unlockKey, settings.clock());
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
                case Phase.Inactive outside -> initCluster(request);
                case Phase.Active inside
                when request.forceNewCluster() && inside.node().isManager() -> forceNewCluster(inside.node(), request);
                case Phase.Locked locked when request.forceNewCluster() -> throw SwarmErrors.locked();
                case Phase.Active inside -> throw SwarmErrors.alreadyInSwarm();
                case Phase.Joining joining -> throw SwarmErrors.alreadyInSwarm();
                case Phase.Locked locked -> throw SwarmErrors.alreadyInSwarm();
            };
        } finally {
            commands.unlock();
        }
    }

    private String initCluster(InitRequest request) {
        InitRequest complete = withDataPathPort(request);
        Setup setup = firstSetup(request.listenAddress(), request.advertiseAddress(), request.dataPathAddress());
        return startFirstManager(setup, () -> {
            ClusterBootstrap first =
                    ClusterBootstrap.create(complete, settings.clock().instant(), random);
            return new FirstManager(
                    first.credentials(),
                    first.unlockKey(),
                    node -> node.role().startManager(new Start.Bootstrap(first.cluster())));
        });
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
            Setup setup = firstSetup(request.listenAddress(), request.advertiseAddress(), request.dataPathAddress());
            if (request.dryRun()) {
                return "";
            }
            return startFirstManager(setup, () -> {
                settings.clock().notBefore(request.notBefore());
                Instant now = settings.clock().instant();
                ClusterTakeover first = ClusterTakeover.create(request.state().apply(now), now, random);
                return new FirstManager(
                        first.credentials(),
                        first.unlockKey(),
                        node -> node.role().startManagerWith(first.state()));
            });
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

    private Setup firstSetup(String listenAddress, String advertiseAddress, String dataPathAddress) {
        SwarmAddresses addresses = SwarmAddresses.ofHost();
        HostPort listen = addresses.listen(listenAddress);
        HostPort advertise = addresses.advertise(advertiseAddress, settings.defaultAdvertiseAddress(), listen);
        String dataPath = addresses
                .dataPath(dataPathAddress)
                .map(InetAddress::getHostAddress)
                .orElse("");
        return new Setup(
                listen.toString(), advertise.toString(), SwarmAddresses.isLocal(advertise.host()), dataPath, false);
    }

    /** Starts the first manager of a new or restored cluster. If that fails, the node is in no swarm. */
    private String startFirstManager(Setup setup, FirstManager.Factory factory) {
        RunningNode node = null;
        boolean done = false;
        try {
            directory.delete();
            settings.clock().reset();
            FirstManager first = factory.create();
            directory.credentials().save(first.credentials(), first.unlockKey());
            directory.saveSetup(setup);
            KnownManagers known = new KnownManagers(random);
            known.observe(
                    Peer.newBuilder()
                            .setNodeId(first.credentials().identity().nodeId())
                            .setAddr(setup.advertiseAddress())
                            .build(),
                    KnownManagers.WEIGHT_GOOD);
            node = new RunningNode(
                    this,
                    settings,
                    directory,
                    rules,
                    live(first.credentials(), first.unlockKey()),
                    known,
                    setup,
                    false);
            first.starter().start(node);
            if (!node.role().awaitManagerReady(COMMAND_TIMEOUT)) {
                throw new SwarmException(
                        Kind.INTERNAL, "the first manager did not become ready within 20 s; see the daemon log");
            }
            node.run();
            phase = new Phase.Active(node);
            done = true;
            awaitRegistered(node);
            return node.nodeId();
        } catch (CommandException e) {
            throw SwarmErrors.of(e);
        } catch (CredentialException e) {
            throw new SwarmException(Kind.INVALID, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw managerFailed(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SwarmException(Kind.INTERNAL, "the daemon is shutting down");
        } finally {
            if (!done) {
                if (node != null) {
                    node.close();
                }
                deleteState();
            }
        }
    }

    private static SwarmException managerFailed(IOException e) {
        return new SwarmException(Kind.INTERNAL, "manager stopped: " + e.getMessage());
    }

    private static InitRequest withDataPathPort(InitRequest request) {
        int port = request.dataPathPort() == 0 ? DATA_PATH_PORT_DEFAULT : request.dataPathPort();
        if (port < DATA_PATH_PORT_MIN || port > DATA_PATH_PORT_MAX) {
            throw new SwarmException(Kind.INVALID, "Datapath port number is not in valid range (1024-49151) : " + port);
        }
        return new InitRequest(
                request.listenAddress(),
                request.advertiseAddress(),
                request.dataPathAddress(),
                port,
                request.forceNewCluster(),
                request.spec(),
                request.autoLockManagers(),
                request.availability(),
                request.defaultAddressPools(),
                request.subnetSize());
    }

    /** Makes this manager the only one of its cluster, with all the state that it has. */
    private String forceNewCluster(RunningNode before, InitRequest request) {
        try {
            Setup setup = directory.setup().orElseThrow(() -> new IOException("skep-state.json is missing"));
            SwarmAddresses addresses = SwarmAddresses.ofHost();
            HostPort listen = addresses.listen(
                    request.listenAddress().isEmpty() ? setup.listenAddress() : request.listenAddress());
            HostPort advertise = addresses.advertise(
                    request.advertiseAddress().isEmpty() ? setup.advertiseAddress() : request.advertiseAddress(),
                    "",
                    listen);
            UnlockKey unlockKey = before.unlockKey();
            before.close();
            NodeCredentials credentials = switch (directory.credentials().load(unlockKey)) {
                case Stored.Ready ready -> ready.credentials();
                case Stored.Absent nothing -> throw new IOException("the node certificate is missing");
                case Stored.Locked locked -> throw new IOException("the node key is locked");
            };
            Setup next = new Setup(
                    listen.toString(),
                    advertise.toString(),
                    SwarmAddresses.isLocal(advertise.host()),
                    setup.dataPathAddress(),
                    true);
            directory.saveSetup(next);
            KnownManagers known = new KnownManagers(random);
            known.observe(
                    Peer.newBuilder()
                            .setNodeId(credentials.identity().nodeId())
                            .setAddr(advertise.toString())
                            .build(),
                    KnownManagers.WEIGHT_GOOD);
            RunningNode node =
                    new RunningNode(this, settings, directory, rules, live(credentials, unlockKey), known, next, false);
            phase = new Phase.Active(node);
            try {
                node.role().startManager(new Start.ForceNewCluster());
                if (!node.role().awaitManagerReady(COMMAND_TIMEOUT)) {
                    throw new SwarmException(
                            Kind.INTERNAL, "the manager did not become ready within 20 s; see the daemon log");
                }
            } finally {
                node.run();
            }
            awaitRegistered(node);
            return node.nodeId();
        } catch (CommandException e) {
            throw SwarmErrors.of(e);
        } catch (CredentialException e) {
            throw new SwarmException(Kind.INTERNAL, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw managerFailed(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SwarmException(Kind.INTERNAL, "the daemon is shutting down");
        }
    }

    private static boolean awaitRegistered(RunningNode node) throws InterruptedException {
        try {
            node.registered().get(COMMAND_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            return true;
        } catch (TimeoutException | ExecutionException e) {
            LOG.warn("swarm: not registered with a manager after 20 s; still trying node.id={}", node.nodeId());
            return false;
        }
    }

    @Override
    public void join(JoinRequest request) {
        JoinAttempt attempt = new JoinAttempt();
        commands.lock();
        try {
            if (!(phase instanceof Phase.Inactive)) {
                throw SwarmErrors.alreadyInSwarm();
            }
            if (request.remoteAddresses().isEmpty()) {
                throw new SwarmException(Kind.INVALID, "at least 1 RemoteAddr is required to join");
            }
            SwarmAddresses addresses = SwarmAddresses.ofHost();
            HostPort listen = addresses.listen(request.listenAddress().isEmpty() ? "0.0.0.0" : request.listenAddress());
            // With no advertise address and a wildcard listener, use the source address towards the manager.
            Optional<HostPort> advertise = request.advertiseAddress().isEmpty()
                            && settings.defaultAdvertiseAddress().isEmpty()
                            && listen.host().isAnyLocalAddress()
                    ? Optional.empty()
                    : Optional.of(addresses.advertise(
                            request.advertiseAddress(), settings.defaultAdvertiseAddress(), listen));
            String dataPath = addresses
                    .dataPath(request.dataPathAddress())
                    .map(InetAddress::getHostAddress)
                    .orElse("");
            directory.delete();
            settings.clock().reset();
            phase = new Phase.Joining(attempt);
            attempt.thread = Thread.ofVirtual()
                    .name("node-join")
                    .start(() -> run(attempt, request, listen, advertise, dataPath));
        } catch (IOException e) {
            throw new SwarmException(Kind.INTERNAL, "failed to remove the previous swarm state: " + e.getMessage());
        } finally {
            commands.unlock();
        }
        try {
            attempt.done.get(COMMAND_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            attempt.abandoned = true;
            throw SwarmErrors.joinTimeout();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof SwarmException refusal) {
                throw refusal;
            }
            throw new IllegalStateException("a join attempt failed unexpectedly", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SwarmException(Kind.INTERNAL, "the daemon is shutting down");
        }
    }

    private void run(
            JoinAttempt attempt, JoinRequest request, HostPort listen, Optional<HostPort> advertise, String dataPath) {
        RunningNode node = null;
        try {
            String remote = request.remoteAddresses().getFirst();
            Enrolment enrolment = new Enrolment(settings.version(), settings.clock(), random);
            Result enrolled = enrolment.enrol(remote, request.joinToken(), request.availability());
            HostPort advertised = advertise.orElseGet(
                    () -> new HostPort(SwarmAddresses.sourceAddressFor(Enrolment.parseAddress(remote)), listen.port()));
            node = completeJoin(enrolment, enrolled, remote, listen, advertised, dataPath);
            phase = new Phase.Active(node);
            awaitRegistered(node);
            attempt.done.complete(null);
        } catch (EnrolmentException e) {
            fail(attempt, node, SwarmErrors.of(e));
        } catch (CommandException e) {
            fail(attempt, node, SwarmErrors.of(e));
        } catch (SwarmException e) {
            fail(attempt, node, e);
        } catch (CredentialException | IOException e) {
            fail(attempt, node, new SwarmException(Kind.INTERNAL, String.valueOf(e.getMessage())));
        } catch (InterruptedException e) {
            fail(
                    attempt,
                    node,
                    new SwarmException(Kind.UNAVAILABLE, "the join was cancelled by a request to leave the swarm"));
        }
    }

    private RunningNode completeJoin(
            Enrolment enrolment, Result enrolled, String remote, HostPort listen, HostPort advertise, String dataPath)
            throws IOException, CredentialException, InterruptedException {
        NodeCredentials credentials = enrolled.credentials().withKeyEncryptionVersion(enrolled.unlockKeyVersion());
        if (credentials.identity().isManager() && !enrolment.acceptsManagers(remote, credentials)) {
            throw new SwarmException(
                    Kind.INVALID,
                    SwarmErrors.managedByDocker(credentials.identity().nodeId()));
        }
        directory.credentials().save(credentials, enrolled.unlockKey());
        Setup setup = new Setup(
                listen.toString(), advertise.toString(), SwarmAddresses.isLocal(advertise.host()), dataPath, false);
        directory.saveSetup(setup);
        KnownManagers known = new KnownManagers(random);
        known.observe(Peer.newBuilder().setAddr(SwarmAddresses.withPort(remote)).build(), KnownManagers.WEIGHT_GOOD);
        directory.saveManagers(known.all());
        RunningNode node = new RunningNode(
                this, settings, directory, rules, live(credentials, enrolled.unlockKey()), known, setup, false);
        if (!node.isManager()) {
            node.run();
            return node;
        }
        boolean done = false;
        try {
            node.role().startManager(new Start.Join(List.of(SwarmAddresses.withPort(remote))));
            while (!node.role().awaitManagerReady(COMMAND_TIMEOUT)) {
                LOG.info("swarm: still waiting to join the Raft cluster node.id={}", node.nodeId());
            }
            node.run();
            done = true;
            return node;
        } finally {
            if (!done) {
                node.close();
            }
        }
    }

    private void fail(JoinAttempt attempt, @Nullable RunningNode node, SwarmException refusal) {
        LOG.warn("swarm: failed to join: {}", refusal.getMessage());
        if (node != null) {
            node.close();
        }
        deleteState();
        if (phase instanceof Phase.Joining joining && joining.attempt() == attempt) {
            phase = new Phase.Inactive(attempt.abandoned ? String.valueOf(refusal.getMessage()) : "");
        }
        attempt.done.completeExceptionally(refusal);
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
            stopProxy();
            removeTasks();
            directory.delete();
            phase = new Phase.Inactive("");
        } catch (IOException e) {
            throw new SwarmException(Kind.INTERNAL, "failed to remove the swarm state: " + e.getMessage());
        } finally {
            commands.unlock();
        }
    }

    private void stop(JoinAttempt attempt) {
        Thread thread = attempt.thread;
        if (thread == null) {
            return;
        }
        thread.interrupt();
        try {
            thread.join(COMMAND_TIMEOUT);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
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
                awaitRegistered(inside.node());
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
