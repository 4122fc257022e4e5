package io.skep.api.swarm;

import io.skep.api.http.Router;
import io.skep.apitypes.address.AddressRoutes;
import io.skep.apitypes.address.AddressStatus;
import io.skep.apitypes.finding.Finding;
import io.skep.control.command.FloatingAddressCommands;
import io.skep.control.model.Lookups;
import io.skep.control.status.explain.FloatingAddressStatus;
import io.skep.control.status.explain.QuorumStatus;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.SetFloatingAddress;
import java.io.IOException;
import java.util.Optional;

/** {@code /skep/address}: the floating address. A Skep extension. The status needs no quorum. */
public final class FloatingAddressEndpoints {

    private final ClusterProvider clusterProvider;
    private final SwarmNode node;

    /** Creates the endpoints. {@code clusterProvider} acts as the caller; {@code node} is unfiltered. */
    public FloatingAddressEndpoints(ClusterProvider clusterProvider, SwarmNode node) {
        this.clusterProvider = clusterProvider;
        this.node = node;
    }

    public void addTo(Router router) {
        router.add(AddressRoutes.STATUS, _ -> status());
        router.add(AddressRoutes.SET, call -> set(call.body().address()));
        router.add(AddressRoutes.UNSET, _ -> store(""));
    }

    private AddressStatus set(String address) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        FloatingAddressCommands.validate(state, address);
        if (!address.equals(Lookups.requireCluster(state).getFloatingAddress())) {
            try {
                node.probeFloatingAddress(address);
            } catch (IOException e) {
                throw FloatingAddressCommands.rejection(address, String.valueOf(e.getMessage()));
            }
        }
        return store(address);
    }

    private AddressStatus store(String address) {
        clusterProvider.execute(command ->
                command.setSetFloatingAddress(SetFloatingAddress.newBuilder().setAddress(address)));
        return status();
    }

    private AddressStatus status() {
        ClusterAccess cluster = clusterProvider.cluster();
        // Without a quorum, the state gives only the managers' names.
        ClusterState state =
                QuorumStatus.of(cluster.members()).isAvailable() ? cluster.lastKnownState() : cluster.localState();
        FloatingAddressStatus status =
                FloatingAddressStatus.of(state, cluster.members(), clusterProvider.nodeId(), node.floatingAddress());
        Optional<Finding> problem = status.finding();
        return new AddressStatus(
                status.address(),
                status.holder(),
                problem.map(Finding::message).orElse(""),
                problem.map(Finding::code).orElse(null),
                status.managers().stream()
                        .map(FloatingAddressEndpoints::describe)
                        .toList());
    }

    private static AddressStatus.Manager describe(FloatingAddressStatus.Candidate manager) {
        AddressStatus.State state = switch (manager.state()) {
            case HOLDER -> AddressStatus.State.HOLDER;
            case STANDBY -> AddressStatus.State.STANDBY;
            case UNAVAILABLE -> AddressStatus.State.UNAVAILABLE;
            case UNKNOWN -> AddressStatus.State.UNKNOWN;
        };
        return new AddressStatus.Manager(
                manager.id(),
                manager.name(),
                state,
                manager.report().getInterfaceName(),
                manager.report().getProblem());
    }
}
