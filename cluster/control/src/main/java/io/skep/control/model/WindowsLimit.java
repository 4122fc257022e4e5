package io.skep.control.model;

import io.skep.wire.ContainerSpec;
import io.skep.wire.Mount;
import io.skep.wire.NetworkSpec;
import io.skep.wire.TaskSpec;
import java.util.List;

/** A part of a task that Docker Engine on Windows rejects or ignores. Such a task is not placed on a Windows node. */
public enum WindowsLimit {
    ENCRYPTION("cannot encrypt overlay networks", "use a network without the option encrypted"),
    SWAP("has no swap limits", "remove memswap_limit and mem_swappiness"),
    PIDS("has no limit on processes", "remove pids_limit"),
    ULIMITS("has no ulimits", "remove ulimits"),
    TMPFS("has no tmpfs", "use a volume"),
    SHIPPED_FILES(
            "cannot receive files from the project directory",
            "put the files into configs or the image, and data into a named volume"),
    BOUND_PORTS("cannot bind a published port to an address", "publish the port without an address"),
    HOST_OPTIONS(
            "cannot apply the container options of io.skep labels",
            "remove options such as devices, privileged and shm_size"),
    PROXY_TO_INTERNAL(
            "cannot keep a service with a proxy route on internal networks", "add a network that is not internal");

    private static final List<WindowsLimit> ALL = List.of(values());

    private final String reason;
    private final String fix;

    WindowsLimit(String reason, String fix) {
        this.reason = reason;
        this.fix = fix;
    }

    /** Returns the limits that apply to a task on these networks. */
    public static List<WindowsLimit> of(TaskSpec spec, List<NetworkSpec> networks) {
        return ALL.stream().filter(limit -> limit.appliesTo(spec, networks)).toList();
    }

    private boolean appliesTo(TaskSpec spec, List<NetworkSpec> networks) {
        ContainerSpec container = spec.getContainer();
        return switch (this) {
            case ENCRYPTION -> networks.stream().anyMatch(WindowsLimit::isEncrypted);
            case SWAP ->
                spec.getResources().hasSwapBytes() || spec.getResources().hasMemorySwappiness();
            case PIDS -> container.getPidsLimit() > 0;
            case ULIMITS -> container.getUlimitsCount() > 0;
            case TMPFS -> container.getMountsList().stream().anyMatch(mount -> mount.getType() == Mount.Type.TMPFS);
            case SHIPPED_FILES -> HostOptionSupport.shipsFiles(spec);
            case BOUND_PORTS -> container.getHostOptions().getBoundPortsCount() > 0;
            case HOST_OPTIONS ->
                container.hasHostOptions()
                        && HostOptionSupport.needsSkep(container.getHostOptions().toBuilder()
                                .clearBoundPorts()
                                .build());
            case PROXY_TO_INTERNAL ->
                spec.getProxyPort() != 0
                        && networks.stream().anyMatch(NetworkSpec::getInternal)
                        && networks.stream().allMatch(network -> network.getInternal() || network.getIngress());
        };
    }

    public static boolean isEncrypted(NetworkSpec network) {
        return network.getDriverConfig().containsOptions("encrypted");
    }

    public String reason() {
        return "Windows " + reason;
    }

    public String fix() {
        return fix;
    }
}
