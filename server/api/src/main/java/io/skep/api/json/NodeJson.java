package io.skep.api.json;

import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.store.Consensus.Member;
import io.skep.wire.EngineDescription;
import io.skep.wire.Node;
import io.skep.wire.NodeCSIInfo;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeDevices;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import org.jspecify.annotations.Nullable;

/** Writes nodes as JSON and parses node specs. */
public final class NodeJson {
    private NodeJson() {}

    /**
     * Writes a node.
     *
     * @param member its Raft membership, or null if it is not a member
     */
    public static void write(JsonOut out, Node node, @Nullable Member member) {
        out.text("ID", node.getId());
        CommonJson.meta(out, node.getMeta());
        out.object("Spec", spec -> spec(spec, node.getSpec()));
        out.object("Description", description -> description(description, node.getDescription()));
        out.object("Status", status -> {
            status.text("State", EnumNames.lower(node.getStatus().getState()));
            status.textOrOmit("Message", node.getStatus().getMessage());
            status.textOrOmit("Addr", node.getStatus().getAddr());
        });
        if (member != null) {
            out.object("ManagerStatus", status -> {
                status.flagOrOmit("Leader", member.leader());
                status.text("Reachability", member.reachable() ? "reachable" : "unreachable");
                status.textOrOmit("Addr", member.address());
            });
        }
    }

    /** Writes the devices of a Skep node. Lists of nodes leave them out, as they would multiply the size. */
    public static void writeDevices(JsonOut out, Node node) {
        NodeDevices devices = node.getDescription().getDevices();
        if (!devices.equals(NodeDevices.getDefaultInstance())) {
            out.object("Devices", fields -> {
                fields.texts("Names", devices.getNamesList());
                fields.texts("Unlisted", devices.getUnlistedList());
                fields.numberOrOmit("GPUs", devices.getGpus());
            });
        }
    }

    private static void spec(JsonOut out, NodeSpec spec) {
        CommonJson.annotations(out, spec.getAnnotations());
        out.text("Role", EnumNames.lower(spec.getDesiredRole()));
        out.text("Availability", EnumNames.lower(spec.getAvailability()));
    }

    /**
     * Parses a node spec.
     *
     * @throws ApiException 400 when role or availability is unknown
     */
    public static NodeSpec readSpec(JsonIn in) {
        return NodeSpec.newBuilder()
                .setAnnotations(CommonJson.annotations(in))
                .setDesiredRole(EnumNames.parse(in.text("Role"), NodeRole.WORKER, "invalid Role: \"%s\""))
                .setMembership(NodeSpec.Membership.ACCEPTED)
                .setAvailability(availability(in))
                .build();
    }

    public static NodeSpec.Availability availability(JsonIn in) {
        return EnumNames.parse(in.text("Availability"), NodeSpec.Availability.ACTIVE, "invalid Availability: \"%s\"");
    }

    private static void description(JsonOut out, NodeDescription description) {
        out.textOrOmit("Hostname", description.getHostname());
        out.object("Platform", platform -> CommonJson.platform(platform, description.getPlatform()));
        out.object("Resources", resources -> CommonJson.resources(resources, description.getResources()));
        out.object("Engine", engine -> engine(engine, description.getEngine()));
        out.object("TLSInfo", info -> CommonJson.tlsInfo(info, description.getTlsInfo()));
        out.arrayOrOmit("CSIInfo", description.getCsiInfoList(), NodeJson::csi);
    }

    private static void engine(JsonOut out, EngineDescription engine) {
        out.textOrOmit("EngineVersion", engine.getEngineVersion());
        out.mapOrOmit("Labels", engine.getLabelsMap());
        out.arrayOrOmit("Plugins", engine.getPluginsList(), (item, plugin) -> {
            item.textOrOmit("Type", plugin.getType());
            item.textOrOmit("Name", plugin.getName());
        });
    }

    private static void csi(JsonOut out, NodeCSIInfo info) {
        out.textOrOmit("PluginName", info.getPluginName());
        out.textOrOmit("NodeID", info.getNodeId());
        out.numberOrOmit("MaxVolumesPerNode", info.getMaxVolumesPerNode());
        if (info.hasAccessibleTopology()) {
            out.object(
                    "AccessibleTopology",
                    topology -> topology.mapOrOmit(
                            "Segments", info.getAccessibleTopology().getSegmentsMap()));
        }
    }
}
