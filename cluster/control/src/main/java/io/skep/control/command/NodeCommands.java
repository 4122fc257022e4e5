package io.skep.control.command;

import io.skep.common.label.SkepLabel;
import io.skep.control.access.login.LoginUses;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.cluster.NodeRemoval;
import io.skep.control.data.node.NewerCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.NodeVersions;
import io.skep.control.model.Nodes;
import io.skep.control.model.OlderNodes;
import io.skep.control.network.proxy.ProjectResolver;
import io.skep.control.network.proxy.ProxyCommands;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectPolicy;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.CommandResult;
import io.skep.wire.Node;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.RegisterNode;
import io.skep.wire.RemoveNodeRequest;
import io.skep.wire.ReportedProjects;
import io.skep.wire.UpdateNodeRequest;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/** Handles the commands that register, update, promote, demote and remove nodes. */
final class NodeCommands {
    private final NodeLiveness liveness;
    private final Supplier<List<Member>> members;
    private final NodeVersions versions;

    NodeCommands(NodeLiveness liveness, NodeVersions versions, Supplier<List<Member>> members) {
        this.versions = versions;
        this.liveness = liveness;
        this.members = members;
    }

    CommandResult register(Transaction transaction, Instant now, RegisterNode command) {
        Node node = transaction.state().nodes().get(command.getNodeId());
        if (node == null) {
            throw new CommandException(Code.UNKNOWN, "node " + command.getNodeId() + " not found");
        }
        Node.Builder registered = node.toBuilder()
                .clearVolumesUnreported()
                .setStatus(NodeStatus.newBuilder()
                        .setState(NodeStatus.State.READY)
                        .setAddr(command.getAddress())
                        .setMissingFromGossip(node.getStatus().getMissingFromGossip())
                        .setMessage(command.getWithoutExecutor()));
        NodeDescription.Builder description = command.getDescription().toBuilder();
        if (!command.getWithoutExecutor().isEmpty()) {
            description.getEngineBuilder().putLabels(SkepLabel.WITHOUT_EXECUTOR.key(), command.getWithoutExecutor());
            registered.getSpecBuilder().setAvailability(NodeSpec.Availability.DRAIN);
        } else if (!Nodes.withoutExecutor(node).isEmpty()) {
            // The node was drained because it could not run containers, and now it can.
            registered.getSpecBuilder().setAvailability(NodeSpec.Availability.ACTIVE);
        }
        registered.setDescription(description);
        OlderNodes.requireSupported(registered.build());
        Optional<ReportedProjects> projects = Project.accepted(node, registered.build());
        projects.ifPresent(registered.getDescriptionBuilder()::setProjects);
        Node after = ProjectResolver.resolved(transaction, registered.build());
        liveness.registered(after, command.getManagerId(), now);
        NewerCopies.report(transaction, now, after, command.getVolumeMarksList());
        ProxyCommands.followLanDomain(transaction, after);
        LoginUses.record(transaction, now, after.getDescription().getLoginUsesList());
        return CommandResults.of(versions.put(transaction, node, after));
    }

    CommandResult update(Transaction transaction, UpdateNodeRequest request) {
        if (!request.hasSpec() || !request.hasNodeVersion()) {
            throw Lookups.invalidArgument();
        }
        ClusterState state = transaction.state();
        Node node = Lookups.require(state, Kind.NODE, request.getNodeId());
        NodeSpec wanted = request.getSpec();
        if (wanted.getAvailability() == NodeSpec.Availability.UNRECOGNIZED
                || wanted.getDesiredRole() == NodeRole.UNRECOGNIZED) {
            throw Lookups.invalidArgument();
        }
        ProjectPolicy.check(node.getSpec(), wanted);
        String withoutExecutor = Nodes.withoutExecutor(node);
        if (wanted.getAvailability() == NodeSpec.Availability.ACTIVE && !withoutExecutor.isEmpty()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "node " + node.getId() + " cannot be set to active: " + withoutExecutor);
        }
        boolean wasManager = node.getSpec().getDesiredRole() == NodeRole.MANAGER;
        boolean promoted = !wasManager && wanted.getDesiredRole() == NodeRole.MANAGER;
        boolean demoted = wasManager && wanted.getDesiredRole() == NodeRole.WORKER;
        if (promoted && !NodeCapabilities.isSkep(node)) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "node " + node.getId() + " cannot be promoted: it runs " + engineName(node)
                            + ", and only Skep nodes can be managers of this swarm");
        }
        if (promoted) {
            OlderNodes.requireSupported(node);
        }
        if (demoted) {
            requireQuorumWithout(state, node);
        }
        if (!versions.isEquivalent(node, request.getNodeVersion().getIndex())) {
            Lookups.requireVersion(Kind.NODE, node, true, request.getNodeVersion());
        }
        versions.forget(node.getId());
        Node.Builder updated = node.toBuilder()
                .setSpec(wanted.toBuilder().setMembership(node.getSpec().getMembership()));
        if (!ProjectPolicy.labelOf(wanted).equals(ProjectPolicy.labelOf(node.getSpec())) && node.hasProjectNames()) {
            // The node's new policy applies to the projects that have come to it too.
            updated.getProjectNamesBuilder().clearApproved();
        }
        // A demoted manager stays one until it has left the quorum.
        if (wanted.getDesiredRole() == NodeRole.MANAGER) {
            updated.setRole(NodeRole.MANAGER);
        }
        return CommandResults.of(transaction.put(Kind.NODE, ProjectResolver.resolved(transaction, updated.build())));
    }

    private static String engineName(Node node) {
        String version = node.getDescription().getEngine().getEngineVersion();
        return version.isEmpty() ? "an engine that has not registered yet" : "Docker Engine " + version;
    }

    /**
     * Rejects a demotion after which the reachable managers would have no quorum. Managers that are being demoted do
     * not count, nor do promoted nodes that are not voters yet, as they may never become voters.
     */
    private void requireQuorumWithout(ClusterState state, Node node) {
        if (managers(state) == 1) {
            throw new CommandException(Code.FAILED_PRECONDITION, "attempting to demote the last manager of the swarm");
        }
        List<Member> voters = members.get().stream().filter(Member::voter).toList();
        if (voters.stream().noneMatch(each -> each.nodeId().equals(node.getId()))) {
            return;
        }
        List<Member> rest = voters.stream()
                .filter(each -> !each.nodeId().equals(node.getId()) && remainsManager(state, each))
                .toList();
        long there =
                rest.stream().filter(each -> each.reachable() || each.leader()).count();
        if (there <= rest.size() / 2) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "can't remove member from the raft: this would result in a loss of quorum");
        }
    }

    private static boolean remainsManager(ClusterState state, Member member) {
        Node node = state.nodes().get(member.nodeId());
        return node == null || node.getSpec().getDesiredRole() == NodeRole.MANAGER;
    }

    private static long managers(ClusterState state) {
        return state.nodes().values().stream()
                .filter(node -> node.getSpec().getDesiredRole() == NodeRole.MANAGER)
                .count();
    }

    CommandResult remove(Transaction transaction, Instant now, RemoveNodeRequest request) {
        ClusterState state = transaction.state();
        Node node = Lookups.require(state, Kind.NODE, request.getNodeId());
        String id = node.getId();
        if (members.get().stream().anyMatch(member -> member.nodeId().equals(id))) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "node " + id + " is a cluster manager and is a member of the raft cluster."
                            + " It must be demoted to worker before removal");
        }
        if (!request.getForce() && Nodes.isReady(node)) {
            throw new CommandException(Code.FAILED_PRECONDITION, "node " + id + " is not down and can't be removed");
        }
        List<String> owned = request.getForce() ? List.of() : VolumeRecords.pinnedTo(state, id);
        if (!owned.isEmpty()) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "node " + id + " has the data of " + owned.size() + " pinned volume(s), such as " + owned.getFirst()
                            + "; move, restore or release them first (see \"skep volume ls\"), or use --force");
        }
        NodeRemoval.remove(transaction, now, node);
        versions.forget(id);
        return CommandResults.ofId(id);
    }
}
