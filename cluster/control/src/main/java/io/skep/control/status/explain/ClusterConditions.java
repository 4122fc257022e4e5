package io.skep.control.status.explain;

import io.skep.common.NodeCondition;
import io.skep.common.network.Subnet;
import io.skep.common.text.ShellWords;
import io.skep.control.command.NetworkCommands;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.EngineVersion;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.WindowsLimit;
import io.skep.control.network.allocator.HostSubnets;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.HostOptions.BoundPort;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Collects node conditions on a manager: those that Skep nodes report, and those derived from the cluster state for
 * Docker Engines, which report none.
 */
public final class ClusterConditions {
    /** Conditions that break the routing mesh on a node, whether or not it runs a task of the service. */
    private static final Set<String> ROUTING_MESH_CONDITIONS = Set.of(
            NodeCondition.Type.ADDRESS.id(),
            NodeCondition.Type.DATA_PATH.id(),
            NodeCondition.Type.GOSSIP.id(),
            NodeCondition.Type.REPAIR_FAILED.id(),
            NodeCondition.Type.ROUTING.id(),
            NodeCondition.Type.SUBNET_COLLISION.id());

    /** The Docker Engine releases that derive IPsec SPIs differently from all others. */
    private static final Pattern INCOMPATIBLE_IPSEC =
            Pattern.compile("25\\.0\\.1[34]|28\\.2\\.2|29\\.[01]\\.[0-9]+|29\\.2\\.0");

    /** Precedes the name in the subject of a volume's backup condition. */
    private static final String VOLUME_SUBJECT = "volume ";

    private static final int WINDOWS_VXLAN_PORT = 4789;

    private ClusterConditions() {}

    /**
     * Returns the conditions of a node, without those about networks that the caller may not see.
     *
     * @param visible the state as the caller may see it
     */
    public static List<NodeConditionReport> of(ClusterState visible, Node node) {
        List<NodeConditionReport> conditions =
                new ArrayList<>(node.getDescription().getConditionsList());
        boolean reports = NodeCapabilities.isSkep(node);
        for (NetworkAttachment attachment : reports ? List.<NetworkAttachment>of() : node.getAttachmentsList()) {
            Network network = attachment.getNetwork();
            conditions.addAll(collisions(network, HostSubnets.of(node)));
            if (network.getSpec().getDriverConfig().containsOptions("encrypted") && hasOtherIpsec(node)) {
                conditions.add(report(
                        NodeCondition.Type.DATA_PATH,
                        nameOf(network),
                        "Docker Engine " + EngineVersion.of(node) + " cannot exchange traffic with other versions on"
                                + " encrypted network " + nameOf(network)
                                + ", because it derives IPsec SPIs differently",
                        "upgrade Docker Engine on this node to 29.2.1 or newer"));
            }
        }
        if (NodeCapabilities.isWindows(node)) {
            conditions.addAll(ofWindows(visible, node));
        }
        if (node.getStatus().getMissingFromGossip()) {
            conditions.add(report(
                    NodeCondition.Type.GOSSIP,
                    "",
                    "the node is missing from gossip, so its tasks cannot be reached from other nodes over overlay"
                            + " networks or published ports; new tasks prefer other nodes",
                    "let the nodes reach each other's advertised addresses on 7946/tcp, 7946/udp and the data path"
                            + " port; behind NAT, use a VPN, or keep only tasks there that need no overlay network"));
        }
        conditions.addAll(UnservedPorts.conditions(visible, node));
        conditions.removeIf(condition -> condition.getType().equals(NodeCondition.Type.SUBNET_COLLISION.id())
                && visible.networks().byName(condition.getSubject()) == null);
        conditions.removeIf(condition -> isBackup(condition) && !seesBackup(visible, condition));
        return conditions;
    }

    private static List<NodeConditionReport> ofWindows(ClusterState visible, Node node) {
        List<NodeConditionReport> conditions = new ArrayList<>();
        int port = node.getVXLANUDPPort();
        if (port != 0 && port != WINDOWS_VXLAN_PORT) {
            conditions.add(report(
                    NodeCondition.Type.DATA_PATH,
                    port + "/udp",
                    "Windows ignores the data path port " + port + " and uses " + WINDOWS_VXLAN_PORT
                            + ", so overlay networks and the routing mesh do not connect it to Linux nodes",
                    "publish its tasks' ports with mode=host, or create the cluster without --data-path-port"));
        }
        for (NetworkAttachment attachment : node.getAttachmentsList()) {
            Network network = visible.networks().get(attachment.getNetwork().getId());
            if (network != null && WindowsLimit.isEncrypted(network.getSpec())) {
                conditions.add(report(
                        NodeCondition.Type.DATA_PATH,
                        nameOf(network),
                        "Windows cannot encrypt network " + nameOf(network)
                                + ", so it reaches no Linux node there, and other Windows nodes in cleartext",
                        WindowsLimit.ENCRYPTION.fix()));
            }
        }
        return conditions;
    }

    private static boolean isBackup(NodeConditionReport condition) {
        return condition.getType().equals(NodeCondition.Type.BACKUP.id());
    }

    /** Only administrators see the backup settings. Others learn about the backups of the volumes that they see. */
    private static boolean seesBackup(ClusterState visible, NodeConditionReport condition) {
        Cluster cluster = visible.cluster();
        return (cluster != null && cluster.hasBackups())
                || (condition.getSubject().startsWith(VOLUME_SUBJECT)
                        && visible.volumes().get(condition.getSubject().substring(VOLUME_SUBJECT.length())) != null);
    }

    /** Returns the subnet collisions between the overlay networks that a node is attached to and its own routes. */
    public static List<NodeConditionReport> collisions(Node node) {
        List<Subnet> routes = HostSubnets.of(node);
        return node.getAttachmentsList().stream()
                .flatMap(attachment -> collisions(attachment.getNetwork(), routes).stream())
                .toList();
    }

    private static List<NodeConditionReport> collisions(Network network, List<Subnet> routes) {
        for (var config : network.getIpam().getConfigsList()) {
            Subnet subnet = Subnet.parseNetwork(config.getSubnet());
            for (Subnet route : routes) {
                if (route.overlaps(subnet)) {
                    return List.of(collision(network, subnet, route));
                }
            }
        }
        return List.of();
    }

    private static NodeConditionReport collision(Network network, Subnet subnet, Subnet route) {
        String name = ShellWords.quote(nameOf(network));
        boolean ingress = network.getSpec().getIngress();
        return report(
                NodeCondition.Type.SUBNET_COLLISION,
                nameOf(network),
                "subnet " + subnet + " of network " + nameOf(network) + " overlaps the host's network " + route
                        + ", so "
                        + (ingress
                                ? "clients there get no response from published ports"
                                : "its containers cannot reach hosts there"),
                "remove the services that " + (ingress ? "publish ports" : "use the network")
                        + ", create the network again with a free subnet, and deploy them again\ndocker network rm "
                        + name + "\ndocker network create --driver overlay " + (ingress ? "--ingress " : "") + name);
    }

    private static boolean hasOtherIpsec(Node node) {
        EngineVersion version = EngineVersion.of(node);
        return version != null && INCOMPATIBLE_IPSEC.matcher(version.toString()).matches();
    }

    /** Returns the conditions of a node that may keep a service from working. */
    static List<NodeConditionReport> affecting(ClusterState visible, Node node, Service service, boolean hasTask) {
        List<PortConfig> ports = service.getEndpoint().getPortsList();
        List<BoundPort> bound = BoundPorts.of(service.getSpec().getTask());
        boolean usesMesh = Lookups.hasUnlistedPorts(service.getSpec().getTask())
                || ports.stream().anyMatch(port -> port.getPublishMode() == PortConfig.PublishMode.INGRESS);
        return of(visible, node).stream()
                .filter(condition -> {
                    if (isBackup(condition)) {
                        return NamedMount.ofAllSlots(visible, service).stream()
                                .anyMatch(mount -> condition.getSubject().equals(VOLUME_SUBJECT + mount.name()));
                    }
                    if (condition.getType().equals(NodeCondition.Type.PROXY.id())) {
                        return service.getSpec().hasProxy();
                    }
                    if (condition.getType().equals(NodeCondition.Type.LOCAL_BACKUP.id())
                            || condition.getType().equals(NodeCondition.Type.SHARED_STATE.id())
                            || condition.getType().equals(NodeCondition.Type.BACKGROUND_WORK.id())
                            || condition.getType().equals(NodeCondition.Type.LAN_DNS.id())
                            || condition.getType().equals(NodeCondition.Type.DEVICE_ROUTE.id())
                            || condition.getType().equals(NodeCondition.Type.DASHBOARD.id())
                            || condition.getType().equals(NodeCondition.Type.CERTIFICATE.id())) {
                        return false;
                    }
                    if (condition.getType().equals(NodeCondition.Type.PORT_CONFLICT.id())) {
                        return ports.stream().anyMatch(port -> subject(port).equals(condition.getSubject()))
                                || bound.stream()
                                        .anyMatch(port ->
                                                BoundPorts.hostSide(port).equals(condition.getSubject()));
                    }
                    if (condition.getType().equals(NodeCondition.Type.SUBNET_COLLISION.id())) {
                        Network network = visible.networks().byName(condition.getSubject());
                        return network != null && NetworkCommands.uses(service, network, visible);
                    }
                    return hasTask || (usesMesh && ROUTING_MESH_CONDITIONS.contains(condition.getType()));
                })
                .toList();
    }

    static String subject(PortConfig port) {
        return port.getPublishedPort() + "/" + port.getProtocol().name().toLowerCase(Locale.ROOT);
    }

    private static String nameOf(Network network) {
        return network.getSpec().getAnnotations().getName();
    }

    private static NodeConditionReport report(NodeCondition.Type type, String subject, String message, String fix) {
        return NodeConditionReport.newBuilder()
                .setType(type.id())
                .setSubject(subject)
                .setMessage(message)
                .setFix(fix)
                .build();
    }
}
