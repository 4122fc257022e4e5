package io.skep.manager;

import io.grpc.BindableService;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.skep.common.NodeCondition;
import io.skep.control.CommandException;
import io.skep.manager.ManagerSettings.Start;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Consensus.Leadership;
import io.skep.wire.Command;
import io.skep.wire.LogSelector;
import io.skep.wire.LogSubscriptionOptions;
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
 * <p>All external dependencies come from {@link ManagerPorts}. Nothing here blocks, starts a thread, or uses its own
 * clock or random source: deferred work goes to the executors, and slow operations return futures. The same classes
 * therefore run multi-threaded in a {@link Manager} and single-threaded under virtual time in the simulation.
 *
 * <p>Services identify the caller by the call attribute {@link Caller#ATTRIBUTE}.
 */
public final class ControlPlane implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ControlPlane.class);

    private final ManagerPorts ports;
    private final VersionWatch versions;
    private final NodeWatch nodes;
    private final LogBroker logs;
    private final NodeCalls calls;
    private final LeaderRuntime runtime;
    private final CommandRouter router;
    private final Dispatcher dispatcher;
    private final DuplicateNodes duplicates;
    private final SessionReports sessionReports;
    private final ManagerWatch managerWatch;
    private final StatusReports statuses;
    private final ManagerList managers;
    private final Participation participation;
    private final Authorization authorization;
    private final List<ServerServiceDefinition> services;

    /**
     * Creates a control plane that is idle until started.
     *
     * @param clusterId the cluster whose certificates it trusts
     * @param address the host:port advertised to nodes and other managers
     */
    public ControlPlane(ManagerPorts ports, String clusterId, String address) {
        this.ports = ports;
        this.versions = new VersionWatch(ports.store());
        this.nodes = new NodeWatch(ports.store(), ports.executor());
        this.logs = new LogBroker(ports.store(), ports.executor());
        this.calls = new NodeCalls(ports);
        this.runtime = new LeaderRuntime(ports);
        this.router = new CommandRouter(ports, versions, runtime);
        this.managers = new ManagerList(ports, address, this::managersChanged);
        this.dispatcher = new Dispatcher(ports, managers::current, this::lost);
        this.duplicates = new DuplicateNodes(ports, dispatcher, router);
        this.sessionReports =
                new SessionReports(ports, router, dispatcher::liveNodes, dispatcher::heartbeatPeriod, this::unheard);
        this.managerWatch = new ManagerWatch(ports, router, dispatcher::silenceMax);
        this.statuses = new StatusReports(ports, router, dispatcher::drop);
        this.participation = new Participation(ports, router, address);
        this.authorization = new Authorization(clusterId, ports.store()::state);
        this.services = List.of(
                guarded(new RootCertificateService(ports.store()::state)),
                guarded(new NodeCertificateService(ports.store()::state, router, nodes, ports.ids())),
                guarded(new DispatcherService(ports, dispatcher, duplicates, statuses, router)::definition),
                guarded(duplicates),
                guarded(new NetworkAttachmentService(ports.store()::state, router, ports.ids())),
                guarded(new LogBrokerService(logs)),
                guarded(new LogRelayService(logs)),
                guarded(new NodeCallsService(calls)),
                guarded(new NodeCallRelayService(calls)),
                guarded(new ClusterRegistryService(calls, ports.consensus().selfId())),
                guarded(new ImageTurns()),
                guarded(new HealthService(() -> ports.consensus().leadership().leaderId() != null)),
                guarded(new LeaderService(runtime, router, ports.executor())::definition));
    }

    private void membersChanged() {
        managers.check();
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
    private void unheard() {
        dispatcher.endSessions();
        participation.askAgain();
    }

    private void lost(String nodeId) {
        sessionReports.lost(nodeId);
    }

    /** Returns the hosts that were rejected lately as copies of a node. */
    List<NodeCondition> duplicateNodes() {
        return duplicates.conditions();
    }

    /** Returns the watch for node changes. */
    NodeWatch nodes() {
        return nodes;
    }

    /** Wraps a service with authorization. */
    ServerServiceDefinition guarded(BindableService service) {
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
    }

    /** Completes when this manager has joined; fails with {@link CommandException} if the cluster rejects it. */
    public CompletableFuture<Void> ready() {
        return participation.ready();
    }

    /**
     * Returns a state that holds every write acknowledged, by any manager, before the call. Fails with
     * {@link CommandException} UNAVAILABLE when no majority answers in time.
     */
    public CompletableFuture<ClusterState> read() {
        return router.read();
    }

    /** Returns the newest state that this manager has. */
    public ClusterState local() {
        return ports.store().state();
    }

    /**
     * Runs a command on the leader, once, across leader changes.
     *
     * @return completed when {@link #local()} holds the effect; fails with {@link CommandException}: why it was
     *     refused, or UNAVAILABLE when there was no leader in time
     */
    public CompletableFuture<Executed> execute(Command command) {
        return router.execute(command);
    }

    /** Tells the leader that the node of this manager is gone, so that its tasks run elsewhere at once. */
    CompletableFuture<Executed> leave() {
        String self = ports.consensus().selfId();
        dispatcher.forget(self);
        return router.execute(Command.newBuilder()
                .setRequestId(ports.ids().nextId())
                .setReportSessions(
                        ReportSessions.newBuilder().setManagerId(self).addLostNodeIds(self))
                .build());
    }

    /** Returns the ids of the nodes that hold a session here. */
    public List<String> liveNodes() {
        return dispatcher.liveNodes();
    }

    /** Streams log lines as {@link ClusterAccess#subscribeLogs} says. */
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
        return router.read().thenApply(state -> LogReader.start(subscription, state, logs, ports, onMessage, onEnd));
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
