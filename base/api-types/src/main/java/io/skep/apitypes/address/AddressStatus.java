package io.skep.apitypes.address;

import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.json.JsonName;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The floating address, and each manager's part in its election.
 *
 * @param address empty if none is set
 * @param holder the name of the manager that holds it; empty if none is known
 * @param problem empty, unless no manager can hold it or another device uses it
 * @param problemCode the same for programs
 * @param managers sorted by name; empty if no address is set
 */
public record AddressStatus(
        String address,
        String holder,
        String problem,
        @Nullable FindingCode problemCode,
        List<Manager> managers) {
    /**
     * A candidate for the address.
     *
     * @param id the node's ID
     * @param name the node's name
     * @param state its part in the election
     * @param interfaceName its network interface in the address's subnet
     * @param reason the cause of the states {@code unavailable} and {@code unknown}
     */
    public record Manager(
            String id,
            String name,
            State state,
            @JsonName("Interface") String interfaceName,
            String reason) {}

    /** A manager's part in the election. */
    public enum State {
        /** It holds the address. */
        HOLDER,
        /** It can take over. */
        STANDBY,
        /** It is unreachable, or cannot hold the address. */
        UNAVAILABLE,
        /** It has not reported yet, or the cluster has no quorum. */
        UNKNOWN
    }
}
