package io.skep.apitypes.usage;

import io.skep.apitypes.json.OmitEmpty;
import io.skep.apitypes.json.Unsigned;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Current resource usage. CPU is in cores, averaged since the node's previous sample, or over 0.25 s if that is older
 * than 20 s. A task's memory is its working set.
 *
 * @param nodes sorted by name
 * @param services sorted by name
 * @param tasks only if requested
 * @param projects those that have a running container, by node and name
 */
public record UsageReport(
        List<Node> nodes,
        List<Service> services,
        @Nullable List<Task> tasks,
        @OmitEmpty List<ProjectUsage> projects) {
    /**
     * Selects the detail.
     *
     * @param tasks also lists each task
     */
    public record Query(boolean tasks) {}

    /**
     * A node's usage, or why it is unknown.
     *
     * @param id its ID
     * @param name its name
     * @param error such as {@code is down}
     * @param host absent if there is an error
     */
    public record Node(
            String id,
            String name,
            @OmitEmpty String error,
            @Nullable Host host) {}

    /**
     * The usage of a whole host.
     *
     * @param cpus its number of cores
     * @param cpu the cores in use
     * @param memoryBytes its memory
     * @param memoryUsedBytes the memory that is not available
     * @param diskBytes the size of the file system of {@code data-root}
     * @param diskUsedBytes the used part of it
     * @param temperature in °C, if there is a sensor
     */
    public record Host(
            long cpus,
            double cpu,
            @Unsigned long memoryBytes,
            @Unsigned long memoryUsedBytes,
            @Unsigned long diskBytes,
            @Unsigned long diskUsedBytes,
            @Nullable Double temperature) {}

    /**
     * The sum of a service's tasks.
     *
     * @param id its ID
     * @param name its name
     * @param tasks the number of measured tasks
     * @param running the number of running tasks
     * @param cpu the cores in use
     * @param memoryBytes the memory in use
     */
    public record Service(
            String id,
            String name,
            long tasks,
            long running,
            double cpu,
            @Unsigned long memoryBytes) {}

    /**
     * A task's usage.
     *
     * @param id its ID
     * @param serviceId its service
     * @param nodeId its node
     * @param cpu the cores in use
     * @param memoryBytes the memory in use
     */
    public record Task(
            String id,
            String serviceId,
            String nodeId,
            double cpu,
            @Unsigned long memoryBytes) {}

    /**
     * The sum of a project's containers.
     *
     * @param name {@code NODE/NAME}
     * @param containers the number of measured containers
     * @param cpu the cores in use
     * @param memoryBytes the memory in use
     */
    public record ProjectUsage(
            String name,
            long containers,
            double cpu,
            @Unsigned long memoryBytes) {}
}
