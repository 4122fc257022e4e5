package io.skep.apitypes.status;

import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.json.JsonName;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The problems of a host's networking.
 *
 * @param differences where its state differs from the desired state
 * @param paths the blocked paths to other nodes; absent with {@code scope=host}
 */
public record NetworkCheckReport(
        List<Difference> differences, @Nullable List<BlockedPath> paths) {
    /** Returns no paths if none were probed. */
    public List<BlockedPath> blockedPaths() {
        return paths == null ? List.of() : paths;
    }

    /**
     * Selects the checks.
     *
     * @param scope {@code host} (the default) compares, {@code paths} probes, and {@code all} does both
     * @param waitSeconds 0 (the default) to 300: how many seconds to repeat the check until it finds nothing
     */
    public record Query(String scope, @JsonName("wait") String waitSeconds) {}

    /**
     * A difference from the desired state.
     *
     * @param where the object
     * @param what the difference
     * @param fix the fix
     * @param code the kind of difference, for programs
     */
    public record Difference(
            String where, String what, @JsonName("WayOut") String fix, DifferenceCode code) {}

    /** What differs from the desired state. */
    public enum DifferenceCode {
        /** An interface is missing, stale or misconfigured. */
        INTERFACE,
        /** A network namespace is missing or stale. */
        NAMESPACE,
        /** A route or a routing rule is missing or stale. */
        ROUTE,
        /** A neighbor or FDB entry is missing or stale. */
        NEIGHBOR,
        /** The rules of nftables or iptables differ. */
        RULESET,
        /** The host's own firewall blocks the traffic of containers. */
        HOST_FIREWALL,
        /** A sysctl has another value. */
        SYSCTL,
        /** The IPsec states or policies differ. */
        IPSEC,
        /** The embedded DNS server gives no answer, or a wrong one. */
        DNS,
        /** The endpoints that nodes announce differ from those that the managers know. */
        ANNOUNCEMENT,
        /** The node has not received its configuration, or failed to apply it. */
        CONFIGURATION,
        /** A container stopped during the check. */
        INCOMPLETE,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * A blocked path.
     *
     * @param address the other node's address
     * @param message the problem
     * @param fix advice, followed by commands
     * @param code the code of the finding that reports it in the cluster's status
     */
    public record BlockedPath(String address, String message, List<String> fix, FindingCode code) {}
}
