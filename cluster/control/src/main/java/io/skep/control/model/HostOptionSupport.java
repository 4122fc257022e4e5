package io.skep.control.model;

import io.skep.common.label.SkepLabel;
import io.skep.wire.HostOptions;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeDevices;
import io.skep.wire.TaskSpec;
import java.util.Collections;
import java.util.List;

/** Decides whether a node can provide a task's {@link HostOptions}. For placement, they act like constraints. */
public final class HostOptionSupport {
    private HostOptionSupport() {}

    /** Returns whether the node understands the task's options and shipped files, and has its devices. */
    public static boolean fits(TaskSpec spec, Node node) {
        HostOptions options = spec.getContainer().getHostOptions();
        return (!spec.getContainer().hasHostOptions() || (understands(options, node) && hasDevices(options, node)))
                && (NodeCapabilities.isSkep(node) || !shipsFiles(spec));
    }

    /**
     * Returns whether the node {@link #fits} and has the image's operating system. Only for slots without a task: an
     * update to another system's image must stall at its first batch, not stop all tasks.
     */
    public static boolean fitsFirstTask(TaskSpec spec, Node node) {
        String os = node.getDescription().getPlatform().getOs();
        return fits(spec, node)
                && (os.isEmpty() || PlatformMatcher.allowsOs(spec.getPlacement().getPlatformsList(), os));
    }

    /** A Docker Engine would run the task without the options. */
    public static boolean understands(HostOptions options, Node node) {
        return NodeCapabilities.isSkep(node) || !needsSkep(options);
    }

    /** Returns whether a Docker Engine cannot run a task with the options. */
    public static boolean needsSkep(HostOptions options) {
        for (HostOptionLabel option : HostOptionLabel.values()) {
            // The leader allocates fixed addresses like any other.
            if (option != HostOptionLabel.ADDRESSES && option.isSetIn(options)) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether a mount of the task names a tree of shipped files. */
    public static boolean shipsFiles(TaskSpec spec) {
        for (Mount mount : spec.getContainer().getMountsList()) {
            if (mount.getVolumeOptions().containsLabels(SkepLabel.FILES.key())) {
                return true;
            }
        }
        return false;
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
