package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.FloatingAddressReport;
import io.skep.wire.Node;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The floating address and each manager's part in its election, as one manager knows them.
 *
 * @param address empty if none is set
 */
public record FloatingAddressStatus(String address, List<Candidate> managers) {
    public enum State {
        HOLDER,
        STANDBY,
        UNAVAILABLE,
        UNKNOWN
    }

    /** A manager. The report's problem is the reason for the states {@code UNAVAILABLE} and {@code UNKNOWN}. */
    public record Candidate(String id, String name, State state, FloatingAddressReport report) {}

    /**
     * Reads the status. {@code own} is this manager's current report, which does not reach the state without a quorum.
     */
    public static FloatingAddressStatus of(
            ClusterState state, List<Member> members, String selfId, FloatingAddressReport own) {
        Cluster cluster = state.cluster();
        boolean quorum = QuorumStatus.of(members).isAvailable();
        // After a restart without a quorum, the state may be older than the setting.
        String address = quorum && cluster != null ? cluster.getFloatingAddress() : own.getAddress();
        if (address.isEmpty()) {
            return new FloatingAddressStatus("", List.of());
        }
        List<Candidate> managers = new ArrayList<>();
        for (Member member : members) {
            Node node = Objects.requireNonNullElse(
                    state.nodes().get(member.nodeId()),
                    Node.newBuilder().setId(member.nodeId()).build());
            if (member.nodeId().equals(selfId)) {
                managers.add(reported(node, address, own));
            } else if (!quorum) {
                managers.add(unreported(node, State.UNKNOWN, "reports need a quorum"));
            } else if (!member.reachable() || Nodes.isDown(node)) {
                managers.add(unreported(node, State.UNAVAILABLE, "the node is unreachable"));
            } else {
                managers.add(reported(node, address, node.getDescription().getFloatingAddress()));
            }
        }
        managers.sort(Comparator.comparing(Candidate::name));
        return new FloatingAddressStatus(address, List.copyOf(managers));
    }

    private static Candidate reported(Node node, String address, FloatingAddressReport report) {
        if (!report.getAddress().equals(address)) {
            return unreported(node, State.UNKNOWN, "the node has not reported yet");
        }
        State waiting = report.getProblem().isEmpty() ? State.STANDBY : State.UNAVAILABLE;
        return new Candidate(
                node.getId(), DisplayFormat.name(node), report.getHolding() ? State.HOLDER : waiting, report);
    }

    private static Candidate unreported(Node node, State state, String reason) {
        return new Candidate(
                node.getId(),
                DisplayFormat.name(node),
                state,
                FloatingAddressReport.newBuilder().setProblem(reason).build());
    }

    /** Returns the name of the holder; empty if none is known. */
    public String holder() {
        return managers.stream()
                .filter(manager -> manager.state() == State.HOLDER)
                .map(Candidate::name)
                .findFirst()
                .orElse("");
    }

    /** Returns why clients cannot rely on the address. */
    public Optional<Finding> finding() {
        for (Candidate manager : managers) {
            if (!manager.report().getConflict().isEmpty()) {
                return critical(
                        FindingCode.FLOATING_ADDRESS_CONFLICT,
                        "floating address " + address + " is in use by the device with MAC address "
                                + manager.report().getConflict(),
                        List.of(),
                        new Hint("give that device another address, and exclude this one from the DHCP range", ""));
            }
        }
        if (managers.isEmpty() || managers.stream().anyMatch(manager -> manager.state() != State.UNAVAILABLE)) {
            return Optional.empty();
        }
        return critical(
                FindingCode.FLOATING_ADDRESS_UNAVAILABLE,
                "no manager can hold floating address " + address,
                managers.stream()
                        .map(manager -> manager.name() + ": " + manager.report().getProblem())
                        .toList(),
                new Hint(
                        "remove the cause on one manager, or set another address; then check it",
                        "skep address status"));
    }

    private static Optional<Finding> critical(FindingCode code, String message, List<String> details, Hint hint) {
        return Optional.of(new Finding(code, Severity.CRITICAL, Subject.CLUSTER, message, details, List.of(hint)));
    }
}
