package io.skep.node;

import io.grpc.Status;
import io.skep.agent.ca.EnrolmentException;
import io.skep.apitypes.ErrorCode;
import io.skep.common.RpcErrors;
import io.skep.control.model.CommandException;
import io.skep.node.SwarmException.Kind;

/** The errors of swarm commands, with Docker's exact messages, which users and scripts rely on. */
final class SwarmErrors {
    private static final String LEAVING_MANAGER =
            "You are attempting to leave the swarm on a node that is participating as a manager. ";
    private static final String RESTORE_HINT =
            "The only way to restore a swarm that has lost consensus is to reinitialize it with `--force-new-cluster`."
                    + " Use `--force` to suppress this message.";

    private SwarmErrors() {}

    static SwarmException alreadyInSwarm() {
        return new SwarmException(
                Kind.UNAVAILABLE,
                "This node is already part of a swarm. Use \"docker swarm leave\" to leave this swarm and join another"
                        + " one.");
    }

    static SwarmException notInSwarm() {
        return new SwarmException(Kind.UNAVAILABLE, "This node is not part of a swarm");
    }

    static SwarmException locked() {
        return new SwarmException(Kind.UNAVAILABLE, lockedText());
    }

    static String lockedText() {
        return "Swarm is encrypted and needs to be unlocked before it can be used. Please use \"docker swarm unlock\" to"
                + " unlock it.";
    }

    /** Returns whether a manager rejected a node because it was removed from the swarm. */
    static boolean isNodeRemoved(Status status, String nodeId) {
        return status.getCode() == Status.Code.PERMISSION_DENIED
                && String.valueOf(status.getDescription()).contains("node " + nodeId + " was removed from swarm");
    }

    static String removedText() {
        return "this node was removed from the swarm. Use \"skep swarm leave --force\" to clear its state,"
                + " and \"skep swarm join\" to join again";
    }

    static SwarmException leaveLocked() {
        return new SwarmException(
                Kind.UNAVAILABLE,
                "Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.");
    }

    static SwarmException wrongUnlockKey() {
        return new SwarmException(Kind.UNAUTHORIZED, "swarm could not be unlocked: invalid key provided");
    }

    static SwarmException notLocked() {
        return new SwarmException(Kind.CONFLICT, "swarm is not locked");
    }

    static SwarmException joinTimeout() {
        return new SwarmException(
                Kind.UNAVAILABLE,
                ErrorCode.JOIN_PENDING,
                "Timeout was reached before node joined. The attempt to join the swarm will continue in the background."
                        + " Use the \"docker info\" command to see the current swarm status of your node.");
    }

    static String managedByDocker(String nodeId) {
        return "the managers of this swarm run Docker Engine, so Skep can join only as a worker; run"
                + " `skep node rm --force " + nodeId + "` on a manager, and join with the worker token";
    }

    /**
     * Returns the error for a manager that tries to leave without {@code --force}.
     *
     * @param reachable the number of reachable managers, including this one
     * @param unreachable the number of unreachable managers
     */
    static SwarmException leavingManager(long reachable, long unreachable) {
        if (reachable + unreachable == 1) {
            return new SwarmException(
                    Kind.UNAVAILABLE,
                    LEAVING_MANAGER
                            + "Removing the last manager erases all current state of the swarm. Use `--force` to ignore"
                            + " this message. ");
        }
        String loss = reachable - 2 <= unreachable
                ? "Removing this node leaves " + (reachable - 1) + " managers out of " + (reachable + unreachable)
                        + ". Without a Raft quorum your swarm will be inaccessible. "
                : "";
        return new SwarmException(Kind.UNAVAILABLE, LEAVING_MANAGER + loss + RESTORE_HINT);
    }

    /**
     * Returns the error for a manager that has lost contact with its cluster and tries to leave without
     * {@code --force}.
     */
    static SwarmException leavingLostManager() {
        return new SwarmException(
                Kind.UNAVAILABLE, LEAVING_MANAGER + "Doing so may lose the consensus of your cluster. " + RESTORE_HINT);
    }

    static SwarmException of(EnrolmentException e) {
        return e.code()
                .map(code -> new SwarmException(
                        kind(code.name()), RpcErrors.format(code.name(), String.valueOf(e.getMessage()))))
                .orElseGet(() -> new SwarmException(Kind.INTERNAL, String.valueOf(e.getMessage())));
    }

    static SwarmException of(CommandException e) {
        return new SwarmException(
                kind(e.code().name()), RpcErrors.format(e.code().name(), e.text()));
    }

    private static Kind kind(String code) {
        return switch (code) {
            case "INVALID_ARGUMENT", "FAILED_PRECONDITION", "OUT_OF_RANGE" -> Kind.INVALID;
            case "UNAUTHENTICATED" -> Kind.UNAUTHORIZED;
            case "PERMISSION_DENIED" -> Kind.FORBIDDEN;
            case "NOT_FOUND" -> Kind.NOT_FOUND;
            case "ALREADY_EXISTS" -> Kind.CONFLICT;
            case "UNIMPLEMENTED" -> Kind.NOT_IMPLEMENTED;
            case "UNAVAILABLE" -> Kind.UNAVAILABLE;
            default -> Kind.INTERNAL;
        };
    }
}
