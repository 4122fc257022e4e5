package io.skep.manager;

import io.grpc.BindableService;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.skep.common.NodeCondition;
import io.skep.control.model.CommandException;
import io.skep.manager.ManagerSettings.Start;
import io.skep.manager.ca.NodeCertificateService;
import io.skep.manager.ca.RootCertificateService;
import io.skep.manager.dispatcher.Dispatcher;
import io.skep.manager.dispatcher.DispatcherService;
import io.skep.manager.dispatcher.DuplicateNodeDetector;
import io.skep.manager.dispatcher.ManagerFailureDetector;
import io.skep.manager.dispatcher.ManagerList;
import io.skep.manager.dispatcher.NeededImagesService;
import io.skep.manager.dispatcher.NetworkAttachmentService;
import io.skep.manager.dispatcher.SessionReporter;
import io.skep.manager.dispatcher.StandbyTasksService;
import io.skep.manager.dispatcher.StatusReports;
import io.skep.manager.dispatcher.VolumeLeaseService;
import io.skep.manager.leader.ClusterClock;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.leader.CommittedResult;
import io.skep.manager.leader.LeaderRuntime;
import io.skep.manager.leader.LeaderService;
import io.skep.manager.leader.RemoteState;
import io.skep.manager.logs.ClusterLogReader;
import io.skep.manager.logs.LogBroker;
import io.skep.manager.logs.LogBrokerService;
import io.skep.manager.logs.LogRelayService;
import io.skep.manager.relay.ClusterRegistryService;
import io.skep.manager.relay.NodeCallBroker;
import io.skep.manager.relay.NodeCallRelayService;
import io.skep.manager.relay.NodeCallsService;
import io.skep.manager.relay.PullCoordinator;
import io.skep.manager.relay.VolumeRelay;
import io.skep.manager.relay.VolumeWorkService;
import io.skep.manager.rpc.AuthorizationInterceptor;
import io.skep.manager.rpc.HealthService;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.manager.rpc.NodeWatch;
import io.skep.manager.rpc.VersionWatch;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Consensus.Leadership;
import io.skep.wire.Command;
import io.skep.wire.LogSelector;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.Peer;
import io.skep.wire.ReportSessions;
import io.skep.wire.SubscribeLogsMessage;
import io.skep.wire.SubscriptionMessage;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A manager without sockets, files or keys: its gRPC services, command routing and leader logic.
 *
 * <p>All external dependencies come from {@link ManagerEnvironment}. Nothing here blocks, starts a thread, or uses its
 * own clock or random source: deferred work goes to the executors, and slow operations return futures. The same classes
 * therefore run multi-threaded in a {@link Manager} and single-threaded under virtual time in the simulation.
 *
 * <p>Services identify the caller by the call attribute {@code RpcCaller.ATTRIBUTE}.
 */
public final class ControlPlane implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ControlPlane.class);

    private final ManagerEnvironment ports;
    private final VersionWatch versions;
    private final NodeWatch nodes;
    private final LogBroker logs;
    private final NodeCallBroker calls;
    private final VolumeRelay volumeRelay;
    private final LeaderRuntime runtime;
    private final CommandRouter router;
    private final RemoteState remoteState;
    private final Dispatcher dispatcher;
    private final DuplicateNodeDetector duplicates;
    private final SessionReporter sessionReports;
    private final ManagerFailureDetector managerWatch;
    private final StatusReports statuses;
    private final ManagerList managers;
    private final ClusterJoiner participation;
    private final AuthorizationInterceptor authorization;
    private final List<ServerServiceDefinition> services;

    /**
     * Creates a control plane that is idle until started.
     *
     * @param clusterId the cluster whose certificates it trusts
     * @param address the host:port advertised to nodes and other managers
     */
    public ControlPlane(ManagerEnvironment ports, String clusterId, String address) {
        this.ports = ports;
        this.versions = new VersionWatch(ports.store());
        this.nodes = new NodeWatch(ports.store(), ports.executor());
        this.logs = new LogBroker(ports.store(), ports.executor());
        this.calls = new NodeCallBroker(ports);
        this.runtime = new LeaderRuntime(ports);
        this.router = new CommandRouter(ports, versions, runtime);
        this.remoteState = new RemoteState(ports, router);
        this.volumeRelay = new VolumeRelay(router::read, ports.store()::state, ports.executor());
        this.managers = new ManagerList(ports, address, this::managersChanged);
        this.dispatcher = new Dispatcher(ports, managers::current, this::onNodeLost);
        this.duplicates = new DuplicateNodeDetector(ports, dispatcher, router);
        this.sessionReports = new SessionReporter(
                ports, router, dispatcher::liveNodes, dispatcher::heartbeatPeriod, this::onSessionReportFailed);
        this.managerWatch = new ManagerFailureDetector(ports, router, dispatcher::unreachableTimeout);
        this.statuses = new StatusReports(ports, router, dispatcher::drop);
        this.participation = new ClusterJoiner(ports, router, address);
        this.authorization = new AuthorizationInterceptor(clusterId, ports.store()::state);
        this.services = List.of(
                withAuthorization(new RootCertificateService(ports.store()::state)),
                withAuthorization(new NodeCertificateService(ports.store()::state, router, nodes, ports.ids())),
                withAuthorization(new DispatcherService(ports, dispatcher, duplicates, statuses, router)::definition),
                withAuthorization(duplicates),
                withAuthorization(remoteState),
                withAuthorization(runtime.clock()),
                withAuthorization(new NetworkAttachmentService(ports.store()::state, router, ports.ids())),
                withAuthorization(new VolumeLeaseService(router)),
                withAuthorization(new NeededImagesService(router, ports.store()::state, versions, ports.executor())),
                withAuthorization(new StandbyTasksService(ports.store()::state)),
                withAuthorization(new LogBrokerService(logs)),
                withAuthorization(new LogRelayService(logs)),
                withAuthorization(new NodeCallsService(calls)),
                withAuthorization(new NodeCallRelayService(calls)),
                withAuthorization(
                        new ClusterRegistryService(calls, ports.consensus().selfId())),
                withAuthorization(new PullCoordinator()),
                withAuthorization(new VolumeWorkService(router, ports.ids(), volumeRelay)),
                withAuthorization(
                        new HealthService(() -> ports.consensus().leadership().leaderId() != null)),
                withAuthorization(new LeaderService(runtime, router, ports.executor())::definition));
    }

    private void membersChanged() {
        runtime.clock().refresh();
        managers.refresh();
        managerWatch.check();
    }

    private void managersChanged() {
        dispatcher.managersChanged();
    }

    /**
     * Closes all sessions, because the leader no longer hears of them and their nodes are better served by another
     * manager. Also requests membership again: this manager may have been removed, and even re-added, while it was
     * partitioned, and would not be notified.
     */
    private void onSessionReportFailed() {
        dispatcher.closeAllSessions();
        participation.rejoin();
    }

    /** Passes on the managers that this node's agent knows, through which this manager can rejoin the Raft cluster. */
    public void setReportedManagers(List<Peer> peers) {
        participation.setReportedManagers(peers.stream().map(Peer::getAddr).toList());
    }

    private void onNodeLost(String nodeId, boolean exited) {
        sessionReports.reportLost(nodeId, exited);
    }

    /** Returns the hosts that were recently rejected for duplicating a node's identity. */
    List<NodeCondition> duplicateNodes() {
        return duplicates.conditions();
    }

    public ClusterClock clock() {
        return runtime.clock();
    }

    RemoteState remoteState() {
        return remoteState;
    }

    /** Returns the watch for node changes. */
    NodeWatch nodeWatch() {
        return nodes;
    }

    /** Wraps a service with authorization. */
    ServerServiceDefinition withAuthorization(BindableService service) {
        return ServerInterceptors.intercept(service, authorization);
    }

    /** Returns the gRPC services, each wrapped with authorization. */
    public List<ServerServiceDefinition> services() {
        return services;
    }

    /** Starts participating in the cluster. */
    public void start(Start start) {
        ports.store().watch(this::committed);
        ports.consensus().onLeadership(changed -> leadershipChanged());
        leadershipChanged();
        ports.consensus().onMembers(this::membersChanged);
        sessionReports.start();
        participation.start(start);
    }

    /** Reads the current leadership, because a change notification may race with the initial call. */
    private synchronized void leadershipChanged() {
        Leadership leadership = ports.consensus().leadership();
        LOG.debug("manager: leadership changed: {}", leadership);
        runtime.leadershipChanged(leadership);
        router.leadershipChanged(leadership);
        participation.leadershipChanged(leadership);
        managerWatch.leadershipChanged(leadership);
    }

    private void committed(Commit commit) {
        versions.committed(commit);
        runtime.committed(commit);
        nodes.committed(commit);
        dispatcher.committed(commit);
        logs.committed(commit);
        volumeRelay.committed(commit);
    }

    /** Completes when this manager has joined; fails with {@link CommandException} if the cluster rejects it. */
    public CompletableFuture<Void> ready() {
        return participation.ready();
    }

    /**
     * Returns a state that contains every write acknowledged by any manager before the call. Fails with
     * {@link CommandException} UNAVAILABLE if no quorum responds in time.
     */
    public CompletableFuture<ClusterState> read() {
        return router.read();
    }

    /** Returns the newest state that this manager has. */
    public ClusterState localState() {
        return ports.store().state();
    }

    /**
     * Runs a command on the leader exactly once, even across leader changes.
     *
     * @return completes when {@link #localState()} contains its effect; fails with {@link CommandException} if the
     *     command is rejected, with UNAVAILABLE if no leader responds in time
     */
    public CompletableFuture<CommittedResult> execute(Command command) {
        return router.execute(command);
    }

    /** Reports this manager's own node as down, so that its tasks are rescheduled immediately. */
    CompletableFuture<CommittedResult> reportOwnNodeDown() {
        String self = ports.consensus().selfId();
        dispatcher.closeSessionOf(self);
        return router.execute(Command.newBuilder()
                .setRequestId(ports.ids().nextId())
                .setReportSessions(
                        ReportSessions.newBuilder().setManagerId(self).addLostNodeIds(self))
                .build());
    }

    /** Implements {@link ClusterAccess#subscribeLogs}. */
    CompletableFuture<AutoCloseable> subscribeLogs(
            LogSelector selector,
            LogSubscriptionOptions options,
            Consumer<SubscribeLogsMessage> onMessage,
            Consumer<String> onEnd) {
        if (selector.equals(LogSelector.getDefaultInstance())) {
            return CompletableFuture.failedFuture(new CommandException(
                    CommandException.Code.INVALID_ARGUMENT, "invalid log selector: specify a service, task or node"));
        }
        SubscriptionMessage subscription = SubscriptionMessage.newBuilder()
                .setId(ports.ids().nextId())
                .setSelector(selector)
                .setOptions(options)
                .build();
        return router.read()
                .thenApply(state -> ClusterLogReader.start(subscription, state, logs, ports, onMessage, onEnd));
    }

    /** Closes all sessions and calls. The owner closes the log, the executors and the connections. */
    @Override
    public void close() {
        participation.close();
        sessionReports.close();
        managerWatch.close();
        dispatcher.close();
        router.close();
        runtime.close();
    }
}
