package io.skep.control.status.explain;

import io.skep.apitypes.finding.Hint;
import io.skep.common.container.CdiNames;
import io.skep.common.text.EditDistance;
import io.skep.control.model.HostOptionSupport;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.HostOptions;
import io.skep.wire.Node;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Describes why a node cannot provide a task's {@link HostOptions}, and suggests fixes. */
final class DeviceExplainer {
    private static final int TYPING_ERRORS_MAX = 2;
    private static final int HINTS_MAX = 3;

    /** Limits the time that the search for a similar name takes in a large cluster. */
    private static final int CANDIDATES_MAX = 4096;

    private DeviceExplainer() {}

    static String unsupported() {
        return "a Docker Engine cannot apply the container options in the service's io.skep labels";
    }

    static Hint unsupportedHint() {
        return new Hint("add a node that runs Skep, or remove those labels from the service", "");
    }

    static String missing(HostOptions options, Node node) {
        List<String> reasons = new ArrayList<>();
        HostOptionSupport.missingDevices(options, node).forEach(name -> reasons.add("missing device " + name));
        if (!HostOptionSupport.hasGpus(options, node)) {
            reasons.add(options.getGpus() <= 1 ? "no GPU" : "fewer than " + options.getGpus() + " GPUs");
        }
        return String.join(", ", reasons);
    }

    /**
     * Returns the fixes for nodes that lack devices.
     *
     * @param visible has the nodes whose devices may be named
     */
    static List<Hint> hints(HostOptions options, Collection<Node> rejected, ClusterState visible) {
        List<Hint> hints = new ArrayList<>();
        rejected.stream()
                .flatMap(node -> HostOptionSupport.missingDevices(options, node).stream())
                .distinct()
                .limit(HINTS_MAX)
                .forEach(name -> hints.add(hint(name, visible)));
        if (rejected.stream().anyMatch(node -> !HostOptionSupport.hasGpus(options, node))) {
            hints.add(new Hint(
                    "nodes find their GPUs in CDI specs; on a node with an NVIDIA GPU, generate the spec",
                    "nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml"));
        }
        return hints;
    }

    private static Hint hint(String name, ClusterState visible) {
        String parent = name.substring(0, name.lastIndexOf(CdiNames.isValid(name) ? '=' : '/') + 1);
        Map<String, Node> siblings = new HashMap<>();
        for (Node node : visible.nodes().values()) {
            for (String other : node.getDescription().getDevices().getNamesList()) {
                if (other.equals(name)) {
                    return new Hint(
                            name + " is on " + DisplayFormat.name(node)
                                    + "; one node must have all devices and meet the service's other requirements",
                            "");
                }
                if (other.startsWith(parent) && siblings.size() < CANDIDATES_MAX) {
                    siblings.putIfAbsent(other, node);
                }
            }
        }
        // Anything in a directory such as /dev/serial/by-id is worth naming; in /dev only a near miss is.
        Optional<Map.Entry<String, Node>> nearest = siblings.entrySet().stream()
                .min(Comparator.comparingInt(
                                (Map.Entry<String, Node> each) -> EditDistance.distance(name, each.getKey()))
                        .thenComparing(Map.Entry::getKey))
                .filter(each ->
                        !parent.equals("/dev/") || EditDistance.distance(name, each.getKey()) <= TYPING_ERRORS_MAX);
        String fix = CdiNames.isValid(name)
                ? "put a CDI spec that defines " + name + " into /etc/cdi on a node"
                : "plug " + name + " into a node or load its driver";
        return new Hint(
                fix + ", or correct the label io.skep.devices"
                        + nearest.map(each -> " (closest match: " + each.getKey() + " on "
                                        + DisplayFormat.name(each.getValue()) + ")")
                                .orElse(""),
                "");
    }
}
