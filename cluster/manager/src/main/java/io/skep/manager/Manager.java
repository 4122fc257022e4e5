package io.skep.manager;

import com.google.common.net.HostAndPort;
import com.google.protobuf.ByteString;
import io.grpc.BindableService;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.BlockingClientCall;
import io.netty.util.NetUtil;
import io.skep.apitypes.ErrorCode;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.PeerClock;
import io.skep.common.NodeCondition;
import io.skep.common.Timings;
import io.skep.common.Timings.Operation;
import io.skep.control.command.NotificationCommands;
import io.skep.control.model.CommandException;
import io.skep.control.model.IdSource;
import io.skep.control.model.Shutdowns;
import io.skep.manager.ManagerSettings.Start;
import io.skep.manager.ca.CertificateSigner;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.leader.CommittedResult;
import io.skep.manager.relay.BlobRelay;
import io.skep.manager.relay.NodeCaller;
import io.skep.manager.rpc.CallerIdentityFilter;
import io.skep.manager.rpc.Causes;
import io.skep.manager.rpc.ConnectionLiveness;
import io.skep.manager.rpc.GrpcRaftTransport;
import io.skep.manager.rpc.InProcessChannel;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.manager.rpc.ManagerEventLoops;
import io.skep.manager.rpc.ManagerTls;
import io.skep.manager.rpc.NettyPeerChannels;
import io.skep.manager.rpc.NetworkTransport;
import io.skep.manager.rpc.RpcCaller;
import io.skep.manager.rpc.TcpLivenessMonitor;
import io.skep.manager.rpc.VirtualThreadScheduler;
import io.skep.raft.RaftLimits;
import io.skep.raft.RaftSettings;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Consensus.Leadership;
import io.skep.store.Consensus.Member;
import io.skep.store.RaftConsensus;
import io.skep.store.StateMachine;
import io.skep.store.Store;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.LogSelector;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import io.skep.wire.Peer;
import io.skep.wire.SubscribeLogsMessage;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * A swarm manager: serves nodes and other managers on one port, replicates the cluster state, and runs the control loop
 * while it is the leader.
 *
 * <p>Any manager serves certificate, session and status RPCs from its own replica, and forwards state changes to the
 * leader as commands. A leader change therefore affects a node only if the old leader held its session.
 */
public final class Manager implements ClusterAccess, AutoCloseable {
    /** The fix for {@link #isolationAfterAddressChange}. */
    public static final String ADDRESS_CHANGE_FIX =
            "make the managers' host names resolve, or list their new addresses under"
                    + " \"swarm-managers\" in daemon.json and restart skepd";

    private static final Logger LOG = LoggerFactory.getLogger(Manager.class);

    /** Fits the API's largest request, which a manager forwards to the leader. */
    private static final int INBOUND_BYTES_MAX = 9 << 20;

    /** A fixed window, because an adaptive one sends a ping with every call to measure the round trip. */
    private static final int WINDOW_BYTES = 1 << 20;

    private static final NetworkTransport NETWORK = NetworkTransport.best();
    private static final Duration TRANSFER_TIMEOUT = Duration.ofSeconds(3);
    private static final Duration DISK_FAILURE_TIMEOUT = Duration.ofSeconds(4);
    private static final Duration DISK_RECHECK = Duration.ofSeconds(1);

    private final ManagerSettings settings;
    private final NodeIdentity self;
    private final Store store = new Store();
    private final Timings timings = new Timings();
    private final ManagerEventLoops eventLoops;
    private final VirtualThreadScheduler executor = new VirtualThreadScheduler("skep-timer");
    private final ScheduledThreadPoolExecutor control = new ScheduledThreadPoolExecutor(
            1, Thread.ofPlatform().name("skep-control").daemon().factory());
    private final NettyPeerChannels peers;
    private final GrpcRaftTransport transport;
    private final RaftConsensus consensus;
    private final ControlPlane plane;
    private final CertificateSigner signer;
    private final Server server;
    private volatile boolean caughtUp;

    private Manager(ManagerSettings settings, NodeIdentity self, Function<Manager, List<BindableService>> extensions)
            throws IOException {
        this.settings = settings;
        this.self = self;
        this.eventLoops = new ManagerEventLoops(this::mayBePeer);
        this.peers =
                new NettyPeerChannels(settings.identity(), eventLoops.forPeers(), executor, Deadline.getSystemTicker());
        this.transport = new GrpcRaftTransport(peers);
        this.consensus = openLog();
        consensus.onCommit(startNanos -> timings.finished(Operation.RAFT_COMMIT, "", startNanos));
        IdSource ids = new RandomIds();
        control.setRemoveOnCancelPolicy(true);
        this.plane = new ControlPlane(
                new ManagerEnvironment(
                        consensus,
                        store,
                        ids,
                        settings.identity().clock(),
                        Deadline.getSystemTicker(),
                        executor,
                        control,
                        peers,
                        peers::probe),
                self.clusterId(),
                settings.advertiseAddress());
        InstantSource clock = plane.clock()::median;
        this.signer = new CertificateSigner(consensus, store, plane::execute, ids, clock);
        NettyServerBuilder listener = NettyServerBuilder.forAddress(settings.listenAddress());
        this.server = listener.addTransportFilter(new CallerIdentityFilter(monitorConnections(listener), clock))
                .bossEventLoopGroup(eventLoops)
                .workerEventLoopGroup(eventLoops)
                .sslContext(ManagerTls.server(settings.identity()))
                .maxInboundMessageSize(INBOUND_BYTES_MAX)
                .flowControlWindow(WINDOW_BYTES)
                .permitKeepAliveTime(1, TimeUnit.SECONDS)
                .permitKeepAliveWithoutCalls(true)
                .directExecutor()
                .intercept(PeerClock.serverInterceptor(clock))
                .addServices(plane.services())
                .addService(plane.withAuthorization(transport))
                .addService(plane.withAuthorization(new BlobRelay(store::state, consensus, this::nodeCaller, executor)))
                .addServices(extensions.apply(this).stream()
                        .map(plane::withAuthorization)
                        .toList())
                .build();
    }

    /** A joining manager knows no members yet when the leader connects. */
    private boolean mayBePeer(InetAddress remote) {
        var members = consensus.members();
        return members.isEmpty()
                || members.stream()
                        .filter(member -> !member.nodeId().equals(self.nodeId()))
                        .map(member -> member.address().replaceFirst(":[0-9]+$", ""))
                        .anyMatch(host -> remote.equals(NetUtil.createInetAddressFromIpAddressString(host)));
    }

    private record TimedStateMachine(Store store, Timings timings) implements StateMachine {
        @Override
        public void apply(long index, ByteString entry) {
            store.apply(index, entry);
        }

        @Override
        public Snapshot snapshot() {
            Snapshot snapshot = store.snapshot();
            return out -> {
                long startNanos = System.nanoTime();
                snapshot.writeTo(out);
                timings.finished(Operation.RAFT_SNAPSHOT, "", startNanos);
            };
        }

        @Override
        public void restore(InputStream in) throws IOException {
            store.restore(in);
        }
    }

    /** Detects dead connections through TCP keepalive or, without epoll, through gRPC pings, which cost more. */
    private static Function<InetSocketAddress, @Nullable ConnectionLiveness> monitorConnections(
            NettyServerBuilder listener) {
        if (NETWORK == NetworkTransport.EPOLL) {
            TcpLivenessMonitor links = new TcpLivenessMonitor(Deadline.getSystemTicker());
            links.watch(listener);
            return links::from;
        }
        listener.channelType(NETWORK.serverChannel())
                .keepAliveTime(10, TimeUnit.SECONDS)
                .keepAliveTimeout(5, TimeUnit.SECONDS);
        return remote -> null;
    }

    /**
     * Starts a manager, which is serving on return. {@link #awaitReady} waits for a leader and the cluster state.
     *
     * @throws io.skep.raft.RaftStorageException if the log is unusable
     * @throws IOException if the port is in use or the log cannot be read
     */
    public static Manager start(ManagerSettings settings) throws IOException {
        return start(settings, _ -> List.of());
    }

    /** Also serves further gRPC services, which must not use the manager before their first call. */
    public static Manager start(ManagerSettings settings, Function<Manager, List<BindableService>> extensions)
            throws IOException {
        NodeIdentity self;
        try {
            List<X509Certificate> chain = settings.identity().current().chain();
            if (chain.isEmpty()) {
                throw new IllegalArgumentException("a manager requires a certificate");
            }
            self = NodeIdentity.of(chain.getFirst());
        } catch (CredentialException e) {
            throw new IllegalArgumentException("a manager requires a node certificate", e);
        }
        Manager manager = new Manager(settings, self, extensions);
        try {
            manager.begin();
            return manager;
        } catch (IOException | RuntimeException e) {
            manager.abort();
            throw e;
        }
    }

    private RaftConsensus openLog() throws IOException {
        RaftSettings raft = new RaftSettings(
                self.nodeId(),
                settings.advertiseAddress(),
                settings.raftDirectory(),
                settings.raftKeys(),
                settings.raftTiming(),
                RaftLimits.DEFAULT);
        StateMachine machine = new TimedStateMachine(store, timings);
        try {
            return switch (settings.start()) {
                case Start.Bootstrap bootstrap -> RaftConsensus.bootstrap(raft, transport, machine);
                case Start.Join join -> RaftConsensus.join(raft, transport, machine);
                case Start.Restart restart -> RaftConsensus.open(raft, transport, machine);
                case Start.ForceNewCluster force -> RaftConsensus.forceNewCluster(raft, transport, machine);
            };
        } catch (IOException | RuntimeException e) {
            var _ = eventLoops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
            executor.shutdownNow();
            throw e;
        }
    }

    private void begin() throws IOException {
        server.start();
        logClusterEvents();
        store.watch(signer::committed);
        store.watch(this::snapshotForQuorumAlarm);
        consensus.onLeadership(changed -> signer.leadershipChanged());
        signer.leadershipChanged();
        var _ = plane.ready().whenComplete((ready, failure) -> peers.disconnect(NodeIdentity.MANAGER_NAME));
        plane.start(settings.start());
        long period = WitnessRole.CHECK_PERIOD.toMillis();
        var _ = control.scheduleWithFixedDelay(
                new WitnessRole(consensus, store::state)::yieldLeadership, period, period, TimeUnit.MILLISECONDS);
    }

    /**
     * A manager that restarts without a quorum knows only its last snapshot, and needs the channels to report that,
     * except after a shutdown.
     */
    private void snapshotForQuorumAlarm(Commit commit) {
        if (NotificationCommands.changesSettings(commit) || Shutdowns.beginsOrEnds(commit)) {
            var _ = consensus.rewriteWithCurrentKey();
        }
    }

    private void logClusterEvents() {
        ClusterEventLog events = new ClusterEventLog(self.nodeId(), (level, line) -> {
            if (level == Level.WARN) {
                LOG.warn("{}", line);
            } else {
                LOG.info("{}", line);
            }
        });
        // Reads the current values under a lock, because a notification may race with the initial call.
        Runnable refresh = () -> {
            synchronized (events) {
                events.leadershipChanged(consensus.leadership());
                events.membersChanged(consensus.members());
            }
        };
        consensus.onLeadership(changed -> refresh.run());
        consensus.onMembers(refresh);
        refresh.run();
        store.watch(events::committed);
    }

    /** Passes on the managers that this node's agent knows, through which this manager can rejoin the Raft cluster. */
    public void setReportedManagers(List<Peer> reported) {
        plane.setReportedManagers(reported);
    }

    /** Returns the node id of this manager. */
    public String nodeId() {
        return self.nodeId();
    }

    public Timings timings() {
        return timings;
    }

    /** Returns the listening port. */
    public int port() {
        return server.getPort();
    }

    /** Returns the current leader, as far as this manager knows. */
    public Leadership leadership() {
        return consensus.leadership();
    }

    /** Returns how far this manager's clock is ahead of the managers' agreed time; zero if it does not know. */
    public Duration clockSkew() {
        return plane.clock().skew();
    }

    @Override
    public Instant now() {
        return plane.clock().instant();
    }

    /** Returns the fatal error that stopped Raft on this manager, if there was one. Only a restart recovers from it. */
    public Optional<String> failure() {
        CompletableFuture<Void> stopped = consensus.stopped();
        return stopped.isCompletedExceptionally()
                ? Optional.of(Objects.requireNonNullElse(stopped.exceptionNow().getMessage(), "see the daemon's log"))
                : Optional.empty();
    }

    /** Returns the hosts that this manager recently rejected for duplicating a node's identity. */
    public List<NodeCondition> duplicateNodes() {
        return plane.duplicateNodes();
    }

    /** Adds a hint about another manager's address. */
    public void learnAddress(String nodeId, String address) {
        consensus.learnAddress(nodeId, address);
    }

    /** Re-encrypts the log with the current key. Completes when no file uses another key. */
    public CompletableFuture<Void> rewriteLogWithCurrentKey() {
        return consensus.rewriteWithCurrentKey();
    }

    /**
     * Waits until this manager has joined the cluster.
     *
     * @return false on timeout; the manager keeps trying
     * @throws CommandException if the cluster rejects it
     */
    public boolean awaitReady(Duration timeout) throws InterruptedException {
        try {
            plane.ready().get(timeout.toNanos(), TimeUnit.NANOSECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        } catch (ExecutionException e) {
            if (e.getCause() instanceof CommandException refusal) {
                throw refusal;
            }
            throw new IllegalStateException(e);
        }
    }

    @Override
    public ClusterState read() {
        long startNanos = System.nanoTime();
        ClusterState state =
                leadsAlone() ? store.state() : awaitLeader(orRemotely(plane.read(), plane.remoteState()::read));
        caughtUp = true;
        timings.finished(Operation.STORE_READ, "", startNanos);
        return state;
    }

    /**
     * The only member has applied every write that anyone has seen, so its reads need not queue behind the entries that
     * are being applied.
     */
    private boolean leadsAlone() {
        return consensus.leadership().ready()
                && consensus.members().size() == 1
                && !consensus.stopped().isDone();
    }

    @Override
    public ClusterState localState() {
        return plane.remoteState().newest();
    }

    @Override
    public boolean isCatchingUp() {
        return !caughtUp
                && plane.ready().state() != Future.State.SUCCESS
                && !plane.remoteState().hasFetched();
    }

    @Override
    public CommandResult execute(Command command) {
        long startNanos = System.nanoTime();
        CompletableFuture<CommittedResult> answer = plane.execute(command);
        if (consensus.members().size() == 1) {
            failFastOnDiskFailure(answer);
        }
        CommandResult result = awaitLeader(
                        orRemotely(answer, () -> plane.remoteState().execute(command)))
                .result();
        caughtUp = true;
        timings.finished(Operation.STORE_WRITE, "", startNanos);
        return result;
    }

    /** Waits for the local request, and falls back to the remote one as soon as the local Raft log is unwritable. */
    private <T> CompletableFuture<T> orRemotely(CompletableFuture<T> local, Supplier<CompletableFuture<T>> remote) {
        try {
            while (!local.isDone()) {
                if (cannotFollowLeader()) {
                    try {
                        return CompletableFuture.completedFuture(remote.get().get());
                    } catch (ExecutionException e) {
                        if (e.getCause() instanceof CommandException refusal) {
                            throw refusal;
                        }
                        LOG.debug("manager: failed to serve a request from the leader's state: {}", e.getMessage());
                    }
                }
                try {
                    local.get(DISK_RECHECK.toNanos(), TimeUnit.NANOSECONDS);
                } catch (TimeoutException | ExecutionException _) {
                    // The caller gets a failure from the future.
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        return local;
    }

    private boolean cannotFollowLeader() {
        String leaderId = consensus.leadership().leaderId();
        return consensus.diskFailure().isPresent() && leaderId != null && !leaderId.equals(nodeId());
    }

    /**
     * Returns the error if the Raft log is unwritable. Must be called every few seconds, to keep {@link #localState} up
     * to date during such a failure.
     */
    public Optional<String> checkLog() {
        if (cannotFollowLeader()) {
            plane.remoteState().refresh();
        }
        return consensus.diskFailure();
    }

    /** A single manager has no other leader to wait for, so it waits only for a few disk retries. */
    private void failFastOnDiskFailure(CompletableFuture<CommittedResult> answer) {
        try {
            answer.get(DISK_FAILURE_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            if (consensus.diskFailure().isPresent()) {
                answer.completeExceptionally(noLeader());
            }
        } catch (ExecutionException e) {
            LOG.trace("manager: command failed, returning the error to the caller", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private <T> T awaitLeader(CompletableFuture<T> answer) {
        try {
            return await(answer);
        } catch (CommandException e) {
            throw e.text().equals(CommandRouter.noLeader().text()) ? noLeader() : e;
        }
    }

    /** Returns the "no leader" error, with a more likely cause than offline managers if one is known. */
    private CommandException noLeader() {
        return consensus
                .diskFailure()
                .map(reason -> "failed to write the Raft log in " + settings.raftDirectory() + ": " + reason
                        + "; free space on that disk or repair it, and this manager resumes automatically")
                .map(text -> new CommandException(CommandException.Code.UNAVAILABLE, text))
                .or(() -> isolationAfterAddressChange()
                        .map(cause -> new CommandException(
                                CommandException.Code.UNAVAILABLE,
                                ErrorCode.NO_LEADER,
                                "The swarm does not have a leader. This manager's " + cause + "; "
                                        + ADDRESS_CHANGE_FIX)))
                .orElseGet(CommandRouter::noLeader);
    }

    /** Describes the situation if this manager has a new address and no leader, as when all managers have moved. */
    public Optional<String> isolationAfterAddressChange() {
        List<Member> members = consensus.members();
        List<String> unreachable = members.stream()
                .filter(member -> !member.nodeId().equals(nodeId()) && !member.reachable())
                .map(Member::address)
                .sorted()
                .toList();
        if (consensus.leadership().leaderId() != null || unreachable.isEmpty()) {
            return Optional.empty();
        }
        return members.stream()
                .filter(member ->
                        member.nodeId().equals(nodeId()) && !member.address().equals(settings.advertiseAddress()))
                .findFirst()
                .map(own -> "address changed from " + own.address() + " to " + settings.advertiseAddress()
                        + ", and no manager is reachable at " + String.join(", ", unreachable)
                        + ", so their addresses may have changed too");
    }

    private static <T> T await(CompletableFuture<T> answer) {
        try {
            return answer.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof CommandException refusal) {
                throw refusal;
            }
            throw new IllegalStateException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw CommandRouter.stopping();
        }
    }

    @Override
    public List<Member> members() {
        return consensus.members();
    }

    @Override
    public AutoCloseable watch(Consumer<Commit> watcher) {
        return store.watch(watcher);
    }

    @Override
    public ClusterState awaitLocalState(Predicate<ClusterState> condition, Duration timeout)
            throws InterruptedException {
        long deadline = System.nanoTime() + timeout.toNanos();
        Semaphore commits = new Semaphore(0);
        AutoCloseable watch = watch(_ -> commits.release());
        try {
            ClusterState state = localState();
            while (!condition.test(state) && deadline - System.nanoTime() > 0) {
                var _ = commits.tryAcquire(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
                commits.drainPermits();
                state = localState();
            }
            return state;
        } finally {
            end(watch);
        }
    }

    private static void end(AutoCloseable watch) {
        try {
            watch.close();
        } catch (Exception e) {
            throw new IllegalStateException("failed to end a watch", e);
        }
    }

    @Override
    public AutoCloseable subscribeLogs(
            LogSelector selector,
            LogSubscriptionOptions options,
            Consumer<SubscribeLogsMessage> onMessage,
            Consumer<String> onEnd) {
        return await(plane.subscribeLogs(selector, options, onMessage, onEnd));
    }

    @Override
    public BlockingClientCall<NodeRequest, NodeAnswer> callNode(NodeRequest first) throws InterruptedException {
        return nodeCaller().call(first, consensus.members());
    }

    /** Opens a channel for this node's own agent that bypasses the network. The caller shuts it down. */
    public ManagedChannel openInProcess() {
        return new InProcessChannel(
                plane.services(),
                new RpcCaller(self, InetAddress.getLoopbackAddress().getHostAddress(), null, false));
    }

    private NodeCaller nodeCaller() {
        InetSocketAddress listening = settings.listenAddress();
        InetAddress own =
                listening.getAddress().isAnyLocalAddress() ? InetAddress.getLoopbackAddress() : listening.getAddress();
        String address = HostAndPort.fromParts(own.getHostAddress(), port()).toString();
        return new NodeCaller(peers, plane.nodeWatch(), self.nodeId(), address);
    }

    /**
     * Reports to the leader that this node's agent has stopped, so that its tasks are rescheduled immediately.
     *
     * @throws CommandException if no leader accepts the report in time
     */
    public void reportOwnNodeDown() {
        await(plane.reportOwnNodeDown());
    }

    /** Stops gracefully, after transferring leadership if another manager can take it. */
    @Override
    public void close() {
        if (consensus.leadership().ready() && consensus.members().size() > 1) {
            try {
                consensus.transferLeadership().get(TRANSFER_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
            } catch (ExecutionException | TimeoutException e) {
                LOG.warn("raft: failed to transfer leadership: {}", Causes.message(e));
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        abort();
    }

    /** Stops at once, as a crash would: for a manager that cannot reach another one to transfer leadership to. */
    public void abort() {
        plane.close();
        server.shutdownNow();
        signer.close();
        control.shutdownNow();
        consensus.close();
        peers.close();
        executor.shutdownNow();
        eventLoops.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly(5, TimeUnit.SECONDS);
    }
}
