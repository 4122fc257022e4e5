package io.skep.operations.usage;

import com.google.protobuf.ByteString;
import io.skep.apitypes.usage.UsageCalls;
import io.skep.common.LeaderJob;
import io.skep.common.LeaderRunner;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.network.proxy.RouteTable;
import io.skep.control.project.Project;
import io.skep.control.status.explain.ObservedApp;
import io.skep.control.status.explain.QuorumStatus;
import io.skep.control.status.state.AppStateMachine;
import io.skep.control.status.state.AppStates;
import io.skep.manager.ClusterAccess;
import io.skep.operations.NodeRequests;
import io.skep.operations.ParallelCalls;
import io.skep.store.ClusterState;
import io.skep.wire.AvailabilityLog;
import io.skep.wire.AvailabilitySubject;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Advances the apps' states and records them on every manager, while it has a quorum. After a gap, a manager copies
 * what the others have observed, so the history outlives any one of them without a write to Raft.
 */
public final class AvailabilityRunner implements LeaderRunner<ClusterAccess> {
    private static final Duration PERIOD = Duration.ofSeconds(10);
    private static final Duration CALL_TIMEOUT = Duration.ofSeconds(3);
    private static final int COPY_RETRY_SECONDS = 30;

    /**
     * The pause after an observation is this many times its duration, which limits the CPU share in a large cluster.
     */
    private static final int PAUSE_FACTOR = 200;

    private final AvailabilityHistory history;
    private final AppStates states;
    private final Supplier<String> nodeId;

    public AvailabilityRunner(UsageHistory usage, AppStates states, Supplier<String> nodeId) {
        this.states = states;
        this.history = usage.availability();
        this.nodeId = nodeId;
    }

    @Override
    public String purpose() {
        return "record the availability of apps";
    }

    @Override
    public boolean runsOnFollowers() {
        return true;
    }

    /** The job outlasts the last app, to record its removal. */
    @Override
    public List<LeaderJob> jobs(ClusterAccess cluster) {
        ClusterState state = cluster.localState();
        return state.services().size() == 0
                        && Project.all(state).isEmpty()
                        && RouteTable.settings(state).getExternalRoutesCount() == 0
                ? List.of()
                : List.of(LeaderJob.once("availability", PERIOD, _ -> run(cluster)));
    }

    /** Returns whether a manager's state is current. Without a quorum, no failure would reach it. */
    public static boolean observes(ClusterAccess cluster) {
        return !cluster.isCatchingUp() && QuorumStatus.of(cluster.members()).isAvailable();
    }

    private void run(ClusterAccess cluster) throws InterruptedException {
        Set<String> copied = new HashSet<>();
        long nextCopy = 0;
        while (!Thread.interrupted()) {
            boolean observes = observes(cluster);
            ClusterState state = cluster.localState();
            Cluster record = state.cluster();
            if (!observes || record == null) {
                // Nodes register again when the quorum returns, which changes the state.
                var _ = cluster.awaitLocalState(next -> next != state, PERIOD);
                continue;
            }
            Instant now = cluster.now();
            long startNanos = System.nanoTime();
            Map<AvailabilitySubject, AppStateMachine> machines =
                    states.advance(ObservedApp.all(state, now).values(), now);
            long pauseMillis = Duration.ofNanos(System.nanoTime() - startNanos)
                    .multipliedBy(PAUSE_FACTOR)
                    .toMillis();
            if (!history.add(record.getId(), now.getEpochSecond(), machines)) {
                // The others may not have recorded the gap's last seconds yet, so they are asked again.
                var _ = copy(cluster, Set.of());
                copied.clear();
                nextCopy = now.plus(PERIOD).getEpochSecond() + 1;
            } else if (now.getEpochSecond() >= nextCopy) {
                copied.addAll(copy(cluster, copied));
                nextCopy = now.getEpochSecond() + COPY_RETRY_SECONDS;
            }
            Duration pause = Duration.ofMillis(Math.clamp(pauseMillis, 1000, PERIOD.toMillis() / 2));
            Thread.sleep(pause);
            var _ = cluster.awaitLocalState(next -> next != state, PERIOD.minus(pause));
        }
    }

    /** Returns the IDs of the managers that have responded. */
    private Set<String> copy(ClusterAccess cluster, Set<String> skipped) throws InterruptedException {
        ClusterState state = cluster.localState();
        List<Node> peers = cluster.members().stream()
                .filter(member -> member.reachable()
                        && !member.nodeId().equals(nodeId.get())
                        && !skipped.contains(member.nodeId()))
                .flatMap(member -> Stream.ofNullable(state.nodes().get(member.nodeId())))
                .filter(NodeCapabilities::isSkep)
                .toList();
        List<Optional<AvailabilityLog>> logs = ask(cluster, peers);
        Set<String> responded = new HashSet<>();
        for (int i = 0; i < peers.size(); i++) {
            Optional<AvailabilityLog> log = logs.get(i);
            if (log.isPresent()) {
                history.merge(log.get());
                responded.add(peers.get(i).getId());
            }
        }
        return responded;
    }

    public static List<Optional<AvailabilityLog>> ask(ClusterAccess cluster, List<Node> managers)
            throws InterruptedException {
        return ParallelCalls.each(
                        managers,
                        node -> AvailabilityLog.parseFrom(
                                NodeRequests.send(cluster, node, UsageCalls.AVAILABILITY.at(), ByteString.EMPTY)),
                        CALL_TIMEOUT)
                .stream()
                .map(ParallelCalls.Outcome::value)
                .toList();
    }
}
