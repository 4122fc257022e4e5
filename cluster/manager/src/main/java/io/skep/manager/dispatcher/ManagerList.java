package io.skep.manager.dispatcher;

import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.wire.Node;
import io.skep.wire.Peer;
import io.skep.wire.WeightedPeer;
import java.util.ArrayList;
import java.util.List;

/**
 * The list of managers sent to nodes. Changes are sent immediately, because a node that loses its session can only fail
 * over to a manager that it already knows.
 */
public final class ManagerList {
    private static final int WEIGHT = 10;

    private final ManagerEnvironment ports;
    private final String address;
    private final Runnable onChange;
    private List<WeightedPeer> told = List.of();

    /**
     * Creates the list.
     *
     * @param address host:port of this manager
     * @param onChange called when the list has changed
     */
    public ManagerList(ManagerEnvironment ports, String address, Runnable onChange) {
        this.ports = ports;
        this.address = address;
        this.onChange = onChange;
    }

    /** Returns the current list, which is never empty. */
    public List<WeightedPeer> current() {
        List<WeightedPeer> now = new ArrayList<>();
        for (Member member : ports.consensus().members()) {
            if (!member.address().isEmpty()) {
                now.add(weighted(member.nodeId(), member.address()));
            }
        }
        if (now.isEmpty()) {
            // An empty list would leave nodes permanently without a manager.
            now.add(weighted(ports.consensus().selfId(), address));
        }
        synchronized (this) {
            // Return the same instance, because every session retains the list that it sent last.
            return now.equals(told) ? told : now;
        }
    }

    /** Called when the Raft membership may have changed. */
    public void refresh() {
        List<WeightedPeer> now = current();
        synchronized (this) {
            if (now.equals(told)) {
                return;
            }
            told = now;
        }
        onChange.run();
    }

    /** Returns HOSTNAME:PORT of each manager, except those on a loopback address, which cannot change. */
    static List<String> hostNames(List<WeightedPeer> managers, ClusterState state) {
        List<String> names = new ArrayList<>();
        for (WeightedPeer manager : managers) {
            Node node = state.nodes().get(manager.getPeer().getNodeId());
            String address = manager.getPeer().getAddr();
            int port = address.lastIndexOf(':');
            if (node != null
                    && !node.getDescription().getHostname().isEmpty()
                    && port >= 0
                    && !address.startsWith("127.")) {
                names.add(node.getDescription().getHostname() + address.substring(port));
            }
        }
        return names;
    }

    private static WeightedPeer weighted(String nodeId, String address) {
        return WeightedPeer.newBuilder()
                .setPeer(Peer.newBuilder().setNodeId(nodeId).setAddr(address))
                .setWeight(WEIGHT)
                .build();
    }
}
