package io.skep.manager.leader;

import io.skep.common.SupportedReleases;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.OlderNodes;
import io.skep.manager.rpc.Causes;
import io.skep.store.ClusterState;
import io.skep.store.Consensus;
import io.skep.store.Consensus.Member;
import io.skep.store.Consensus.RejectedException;
import io.skep.store.Kind;
import io.skep.store.Store;
import io.skep.store.Transaction;
import io.skep.wire.ChangeManager;
import io.skep.wire.CommandResult;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the members of Raft and the roles of nodes consistent on the leader: admits and removes managers, and moves
 * each node to its desired role. Thread-safe.
 */
final class ManagerMembership {
    private static final Logger LOG = LoggerFactory.getLogger(ManagerMembership.class);

    private final Consensus consensus;
    private final Store store;
    private final Consumer<String> checkRole;
    private final Runnable checkRolesLater;
    private final JoinGuard joins = new JoinGuard();

    /** The demoted managers whose removal from Raft is in progress. */
    private final Set<String> removals = new HashSet<>();

    /**
     * @param checkRole schedules {@link #changeRole} for a node
     * @param checkRolesLater schedules it for all nodes, after a delay
     */
    ManagerMembership(Consensus consensus, Store store, Consumer<String> checkRole, Runnable checkRolesLater) {
        this.consensus = consensus;
        this.store = store;
        this.checkRole = checkRole;
        this.checkRolesLater = checkRolesLater;
    }

    void termStarted() {
        joins.termStarted();
    }

    /** Runs a manager's request to join or leave Raft. */
    CompletableFuture<CommittedResult> changeManager(ChangeManager change) {
        String nodeId = change.getNodeId();
        CompletableFuture<Void> changed;
        if (change.getLeave()) {
            changed = consensus.removeMember(nodeId);
        } else {
            if (change.getAddress().isEmpty()) {
                return CompletableFuture.failedFuture(new CommandException(
                        Code.INVALID_ARGUMENT, "manager " + nodeId + " did not provide an advertise address"));
            }
            if (change.getFeatureLevel() < SupportedReleases.OLDEST_LEVEL) {
                return CompletableFuture.failedFuture(OlderNodes.refusal(nodeId));
            }
            changed = join(nodeId, change.getAddress());
        }
        return changed.handle((done, failure) -> {
            Throwable cause = failure == null ? null : Causes.unwrap(failure);
            if (cause instanceof RejectedException refused) {
                throw new CommandException(Code.FAILED_PRECONDITION, String.valueOf(refused.getMessage()));
            }
            if (cause instanceof CommandException refusal) {
                throw refusal;
            }
            if (failure != null) {
                throw new CompletionException(failure);
            }
            return new CommittedResult(
                    CommandResult.newBuilder().setId(nodeId).build(),
                    store.state().version());
        });
    }

    /** Adds a manager to Raft. It may be demoted meanwhile. */
    private CompletableFuture<Void> join(String nodeId, String address) {
        ClusterState state = store.state();
        if (!hasDesiredManagerRole(state, nodeId)) {
            return removeAndReject(nodeId);
        }
        if (!joins.beginJoin(nodeId, state.version())) {
            return CompletableFuture.failedFuture(
                    new CommandException(Code.UNAVAILABLE, "the role of node " + nodeId + " is changing; try again"));
        }
        return consensus
                .putMember(nodeId, address)
                .whenComplete((done, failure) -> joins.endJoin(nodeId))
                .thenCompose(done -> hasDesiredManagerRole(store.state(), nodeId)
                        ? CompletableFuture.completedFuture(null)
                        : removeAndReject(nodeId));
    }

    private static boolean hasDesiredManagerRole(ClusterState state, String nodeId) {
        Node node = state.nodes().get(nodeId);
        return node != null && node.getSpec().getDesiredRole() == NodeRole.MANAGER;
    }

    /**
     * Removes a demoted manager from Raft, and only then rejects its request: it deletes its log on rejection, and the
     * others may need its vote until the removal is committed.
     */
    private CompletableFuture<Void> removeAndReject(String nodeId) {
        return consensus.removeMember(nodeId).handle((done, failure) -> {
            Throwable cause = failure == null ? null : Causes.unwrap(failure);
            if (cause instanceof RejectedException) {
                throw new CommandException(
                        Code.UNAVAILABLE,
                        "manager " + nodeId + " is demoted but cannot be removed from the Raft cluster yet: "
                                + cause.getMessage());
            }
            if (cause != null) {
                throw new CompletionException(cause);
            }
            checkRole.accept(nodeId);
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "node " + nodeId
                            + " does not have the manager role: promote it, or join it with the manager token");
        });
    }

    static boolean roleDiffers(Node node) {
        return node.getRole() != node.getSpec().getDesiredRole();
    }

    /** Finds the nodes whose role differs from their desired role, and demoted Raft members. */
    void findRoleChanges(ClusterState state, Set<String> into) {
        for (Node node : state.nodes().values()) {
            if (roleDiffers(node)) {
                into.add(node.getId());
            }
        }
        for (Member member : consensus.members()) {
            Node node = state.nodes().get(member.nodeId());
            if (node != null && node.getSpec().getDesiredRole() == NodeRole.WORKER) {
                into.add(node.getId());
            }
        }
    }

    /**
     * Moves a node to its desired role. A promoted node gets the role immediately, renews its certificate and then
     * requests Raft membership. A demoted node keeps the role until it has left Raft, so that a worker certificate can
     * never vote.
     *
     * @return false if the caller must try again later
     */
    boolean changeRole(Transaction transaction, long headVersion, String nodeId) {
        Node node = transaction.state().nodes().get(nodeId);
        if (node == null) {
            return true;
        }
        NodeRole desired = node.getSpec().getDesiredRole();
        if (desired == NodeRole.WORKER && isMember(nodeId)) {
            removeDemoted(nodeId);
            return true;
        }
        if (!roleDiffers(node)) {
            return true;
        }
        if (desired != NodeRole.MANAGER && !joins.tryDemote(nodeId, headVersion, () -> isMember(nodeId))) {
            // Its join is still queued, and can only be undone once it is a member.
            return false;
        }
        transaction.put(Kind.NODE, node.toBuilder().setRole(desired).build());
        return true;
    }

    private boolean isMember(String nodeId) {
        return consensus.members().stream().anyMatch(each -> each.nodeId().equals(nodeId));
    }

    private void removeDemoted(String nodeId) {
        synchronized (removals) {
            if (!removals.add(nodeId)) {
                return;
            }
        }
        // A demoted leader transfers leadership, and the next leader removes it.
        var _ = consensus.removeMember(nodeId).whenComplete((done, failure) -> {
            synchronized (removals) {
                removals.remove(nodeId);
            }
            if (failure == null) {
                checkRole.accept(nodeId);
            } else {
                LOG.warn(
                        "leader: failed to remove demoted manager from the Raft cluster, retrying node.id={}: {}",
                        nodeId,
                        Causes.message(failure));
                checkRolesLater.run();
            }
        });
    }
}
