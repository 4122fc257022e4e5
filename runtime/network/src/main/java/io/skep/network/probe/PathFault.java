package io.skep.network.probe;

import io.skep.common.NodeCondition;
import io.skep.common.network.FirewallAdvice;
import io.skep.common.network.FirewallAdvice.Port;
import io.skep.common.network.Subnet;
import io.skep.gossip.GossipNode;
import io.skep.network.probe.PathProbe.Peer;
import io.skep.network.probe.PathProbe.Replies;
import io.skep.network.probe.PathProbe.Reply;
import io.skep.network.service.KernelServiceNetwork;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A blocked path to another node, as probes show it. A host that is down and a daemon that is stopped or busy are not
 * faults of the path.
 *
 * @param certain false if the replies also fit a node that has just gone down, which gossip will notice soon
 */
record PathFault(NodeCondition condition, boolean certain) {
    private static final int MANAGER_PORT_DEFAULT = 2377;
    private static final Port GOSSIP_TCP = new Port(GossipNode.PORT, "tcp");
    private static final Port GOSSIP_UDP = new Port(GossipNode.PORT, "udp");

    static Optional<PathFault> of(Peer peer, Replies replies, int dataPort) {
        boolean hostIsUp = Stream.of(
                        replies.host(), replies.manager(), replies.gossipTcp(), replies.gossipUdp(), replies.overlay())
                .anyMatch(Reply::provesHostIsUp);
        boolean daemonAnswers = replies.gossipTcp() == Reply.ANSWERED || replies.gossipUdp() == Reply.ANSWERED;
        boolean rejected = replies.gossipTcp() == Reply.REFUSED;
        boolean certain = hostIsUp && (daemonAnswers || !rejected);
        if (!certain && peer.member() == null) {
            return Optional.empty();
        }
        boolean tcpBlocked = rejected || replies.gossipTcp() == Reply.NONE;
        Port manager = new Port(peer.managerPort() == 0 ? MANAGER_PORT_DEFAULT : peer.managerPort(), "tcp");
        Port vxlan = new Port(dataPort, "udp");
        List<String> blocked = new ArrayList<>();
        if (replies.manager() == Reply.NONE) {
            blocked.add(manager + " (cluster management)");
        }
        if (tcpBlocked) {
            blocked.add(GOSSIP_TCP + " (gossip)");
        }
        if (replies.gossipUdp() == Reply.NONE && (tcpBlocked || daemonAnswers)) {
            blocked.add(GOSSIP_UDP + " (gossip)");
        }
        if (replies.overlay() == Reply.NONE && replies.mesh() != Reply.ANSWERED) {
            blocked.add(vxlan + " (VXLAN: overlay networks and the routing mesh)");
        }
        String node = Subnet.text(peer.address());
        if (!blocked.isEmpty()) {
            // List all ports: this node's own firewall may block more than its outbound probes can show.
            List<Port> ports = List.of(manager, GOSSIP_TCP, GOSSIP_UDP, vxlan);
            return fault(
                    node,
                    "traffic between this node and " + node + " is blocked on " + String.join(", ", blocked),
                    "allow these ports on both nodes, and in any firewall between them; with ufw, firewalld or"
                            + " nftables:",
                    FirewallAdvice.allowPorts(ports),
                    certain);
        }
        if (replies.overlay() == Reply.NONE) {
            return fault(
                    node,
                    "the ingress overlay network carries no traffic between this node and " + node + ", although "
                            + vxlan + " is open",
                    "if the network is encrypted, allow IP protocol 50 (ESP) on both nodes; otherwise run on both:",
                    List.of("skep net check"),
                    certain);
        }
        if (replies.mesh() == Reply.NONE) {
            return fault(
                    node,
                    "the routing mesh forwards no traffic from this node to " + node,
                    "unless a node reports a routing rule or route as the cause, run skep net check on " + node
                            + ", and allow forwarding there; with ufw, firewalld or nftables:",
                    FirewallAdvice.allowForwarding(KernelServiceNetwork.LINKS),
                    certain);
        }
        if (replies.droppedBytes() > 0) {
            return fault(
                    node,
                    "the path between this node and " + node + " drops large packets: small ones pass, but overlay"
                            + " packets of " + replies.droppedBytes() + " bytes do not, so large transfers hang",
                    "raise the MTU of the switch or tunnel between them; or set the MTU of the path on the"
                            + " interfaces of all nodes, and reboot them. To test an MTU of 1500:",
                    List.of("ping -c 3 -M do -s " + (peer.address().getAddress().length == 4 ? 1472 : 1452) + " "
                            + node),
                    certain);
        }
        InetAddress vtep = peer.member() == null ? null : peer.member().windowsVtep();
        if (vtep != null && !vtep.equals(peer.address())) {
            return fault(
                    node,
                    "the Windows node " + node + " uses its address " + Subnet.text(vtep)
                            + " for overlay networks, because Windows ignores the advertised address for VXLAN",
                    "advertise " + Subnet.text(vtep) + " or disable that adapter, and join the node again",
                    List.of(),
                    certain);
        }
        return Optional.empty();
    }

    private static Optional<PathFault> fault(
            String node, String message, String advice, List<String> commands, boolean certain) {
        String fix = commands.isEmpty() ? advice : advice + "\n" + String.join("\n", commands);
        return Optional.of(new PathFault(new NodeCondition(NodeCondition.Type.DATA_PATH, node, message, fix), certain));
    }
}
