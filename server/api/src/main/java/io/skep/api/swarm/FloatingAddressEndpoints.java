package io.skep.api.swarm;

import static io.skep.api.swarm.RotationEndpoints.word;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.finding.Finding;
import io.skep.control.command.FloatingAddressCommands;
import io.skep.control.explain.FloatingAddressStatus;
import io.skep.control.explain.QuorumStatus;
import io.skep.control.model.Lookups;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.store.ClusterState;
import io.skep.wire.SetFloatingAddress;
import java.io.IOException;

/** {@code /skep/address}: the floating address. A Skep extension. The status needs no quorum. */
public final class FloatingAddressEndpoints {
    private static final String PATH = "/skep/address";

    private final ClusterProvider clusterProvider;
    private final SwarmNode node;

    /** Creates the endpoints. {@code clusterProvider} acts as the caller; {@code node} is unfiltered. */
    public FloatingAddressEndpoints(ClusterProvider clusterProvider, SwarmNode node) {
        this.clusterProvider = clusterProvider;
        this.node = node;
    }

    public void addTo(Router router) {
        router.add("GET", PATH, _ -> status());
        router.add("POST", PATH, call -> set(call.json().text("Address")));
        router.add("DELETE", PATH, _ -> store(""));
    }

    private Reply set(String address) throws InterruptedException {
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

    private Reply store(String address) {
        clusterProvider.execute(command ->
                command.setSetFloatingAddress(SetFloatingAddress.newBuilder().setAddress(address)));
        return status();
    }

    private Reply status() {
        ClusterAccess cluster = clusterProvider.cluster();
        // Without a quorum, the state gives only the managers' names.
        ClusterState state =
                QuorumStatus.of(cluster.members()).isAvailable() ? cluster.lastKnownState() : cluster.localState();
        FloatingAddressStatus status =
                FloatingAddressStatus.of(state, cluster.members(), clusterProvider.nodeId(), node.floatingAddress());
        return Reply.json(JsonOut.object(out -> {
            out.text("Address", status.address());
            out.text("Holder", status.holder());
            out.text("Problem", status.finding().map(Finding::message).orElse(""));
            out.array("Managers", status.managers(), (item, manager) -> {
                item.text("ID", manager.id());
                item.text("Name", manager.name());
                item.text("State", word(manager.state()));
                item.text("Interface", manager.report().getInterfaceName());
                item.text("Reason", manager.report().getProblem());
            });
        }));
    }
}
