package io.skep.node;

import io.grpc.StatusRuntimeException;
import io.skep.apitypes.backup.SurvivorStatus;
import io.skep.backup.file.StateBackup;
import io.skep.backup.run.TakeoverFence;
import io.skep.manager.Manager;
import io.skep.node.SwarmException.Kind;
import io.skep.wire.SharedState;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** A node as the one that may have to take over: what it has for that, and whether it may. Methods block. */
public final class Survivor {
    private final NodeSettings settings;
    private final RunningNode node;
    private final BiConsumer<StateBackup, String> takeover;

    Survivor(NodeSettings settings, RunningNode node, BiConsumer<StateBackup, String> takeover) {
        this.settings = settings;
        this.node = node;
        this.takeover = takeover;
    }

    /** The time for which the only manager has not responded to this standby. */
    public record Silence(SharedState.Alarm alarm, Duration length) {}

    public SurvivorStatus status() throws IOException, InterruptedException {
        Manager manager = node.role().manager();
        boolean quorum = manager != null
                && manager.leadership().leaderId() != null
                && node.replacement().isEmpty();
        return new SurvivorStatus(
                node.clusterId(),
                manager != null,
                quorum,
                otherManager(manager),
                settings.executor() == null ? List.of() : settings.executor().keptCopies(),
                node.replacement().map(TakeoverFence.Replacement::text).orElse(""));
    }

    /** A worker leaves the takeover to any manager, whose state is newer than its own. */
    private String otherManager(@Nullable Manager own) throws InterruptedException {
        Set<String> addresses = node.survey().knownAddresses();
        node.remoteManagers().forEach(peer -> addresses.add(peer.getAddr()));
        return node.survey().ask(addresses).stream()
                .filter(answer -> own == null || answer.response().getHasLeader())
                .map(answer -> answer.manager().getAddr())
                .findFirst()
                .orElse("");
    }

    public @Nullable SharedState sharedState() throws IOException {
        return node.sharedState().read();
    }

    public void refreshSharedState() throws IOException {
        try {
            node.sharedState().refresh();
        } catch (StatusRuntimeException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Makes this node the only manager. An empty address keeps the present one. */
    public void takeOver(StateBackup state, String advertiseAddress) throws IOException, InterruptedException {
        if (!state.cluster().getId().equals(node.clusterId())) {
            throw new SwarmException(
                    Kind.INVALID,
                    "the state is of cluster " + state.cluster().getId() + ", and this node is in cluster "
                            + node.clusterId());
        } else if (state.cluster().containsBlacklistedCertificates(node.nodeId())) {
            throw new SwarmException(
                    Kind.CONFLICT,
                    "this node was removed from its cluster; run \"skep swarm leave --force\", and recover from a backup");
        }
        SurvivorStatus status = status();
        if (status.quorum() || !status.otherManager().isEmpty()) {
            throw new SwarmException(
                    Kind.CONFLICT,
                    "the cluster still runs: "
                            + (status.quorum()
                                    ? "this manager has a quorum"
                                    : "a manager responds at " + status.otherManager())
                            + "; use \"skep app failover\" there");
        }
        takeover.accept(state, advertiseAddress);
    }
}
