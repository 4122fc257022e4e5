package io.skep.control.service.scheduler;

/** The scheduler's filters, in evaluation order. Each is a reason why a node cannot run a task. */
public enum NodeFilter {
    READY("not available for new tasks"),
    RESOURCES("insufficient resources on"),
    PLUGIN("missing plugin on"),
    CONSTRAINT("scheduling constraints not satisfied on"),
    PLATFORM("unsupported platform on"),
    WINDOWS("options not supported by Windows on"),
    FEATURE("engine version too old on"),
    HOST_OPTIONS("container options not supported on"),
    DEVICE("missing device on"),
    HOST_PORT("host-mode port already in use on"),
    MAX_REPLICAS("max replicas per node limit exceed"),
    VOLUMES("cannot fulfill requested CSI volume mounts on");

    private final String text;

    NodeFilter(String text) {
        this.text = text;
    }

    /** Returns the Docker-style message for {@code count} nodes that this filter rejected. */
    String explain(int count) {
        String nodes = count == 1 ? "1 node" : count + " nodes";
        return switch (this) {
            case READY -> nodes + " " + text;
            case MAX_REPLICAS -> text;
            default -> text + " " + nodes;
        };
    }
}
