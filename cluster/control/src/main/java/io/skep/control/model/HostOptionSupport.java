package io.skep.control.model;

import io.skep.store.FeatureLevel;
import io.skep.wire.HostOptions;
import io.skep.wire.Node;
import io.skep.wire.NodeDevices;
import io.skep.wire.TaskSpec;
import java.util.Collections;
import java.util.List;

/** Decides whether a node can provide a task's {@link HostOptions}. For placement, they act like constraints. */
public final class HostOptionSupport {
    private HostOptionSupport() {}

    /** Returns whether the node understands the task's options and has its devices. */
    public static boolean fits(TaskSpec spec, Node node) {
        HostOptions options = spec.getContainer().getHostOptions();
        return !spec.getContainer().hasHostOptions() || (understands(options, node) && hasDevices(options, node));
    }

    /** Docker Engines and older Skep nodes would run the task without the options. */
    public static boolean understands(HostOptions options, Node node) {
        return options.equals(HostOptions.getDefaultInstance())
                || (NodeCapabilities.isSkep(node) && NodeCapabilities.featureLevel(node) >= FeatureLevel.VOLUMES);
    }

    public static boolean hasDevices(HostOptions options, Node node) {
        return hasGpus(options, node)
                && (options.getDevicesCount() == 0
                        || missingDevices(options, node).isEmpty());
    }

    /** GPUs are shared, so the node's other tasks do not count. */
    public static boolean hasGpus(HostOptions options, Node node) {
        return Math.abs(options.getGpus()) <= node.getDescription().getDevices().getGpus();
    }

    public static List<String> missingDevices(HostOptions options, Node node) {
        NodeDevices present = node.getDescription().getDevices();
        return options.getDevicesList().stream()
                .map(HostOptions.Device::getName)
                .filter(name -> Collections.binarySearch(present.getNamesList(), name) < 0
                        && present.getUnlistedList().stream().noneMatch((name + "/")::startsWith))
                .toList();
    }
}
