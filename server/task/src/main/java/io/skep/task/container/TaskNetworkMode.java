package io.skep.task.container;

import io.skep.agent.exec.TaskFailure;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.EndpointSettings;
import io.skep.wire.HostOptions;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Applies a task's network mode and fixed addresses to its container.
 *
 * <p>A companion runs in the network namespace of its provider's container and never gets one of its own. It waits
 * while that container does not run, and ends with it: the namespace of a stopped container has only loopback.
 */
public final class TaskNetworkMode {
    private static final String CONTAINER = "container:";

    private TaskNetworkMode() {}

    private static HostOptions options(Task task) {
        return task.getSpec().getContainer().getHostOptions();
    }

    private static boolean isCompanion(Task task) {
        return !options(task).getNetworkService().isEmpty();
    }

    /** Returns the container of the task that a companion joins, or null. */
    public static @Nullable Container provider(Containers containers, Task task) {
        return task.getNetworkTaskId().isEmpty()
                ? null
                : containers.withLabel(TaskContainer.LABEL_TASK, task.getNetworkTaskId());
    }

    /** Returns a running task container in the network namespace of a container, or null. */
    public static @Nullable Container runningCompanion(Containers containers, Container provider) {
        String mode = CONTAINER + provider.id();
        return containers.find(record -> record.getHostConfig().getNetworkMode().equals(mode)
                && record.getConfig().containsLabels(TaskContainer.LABEL_TASK)
                && hasProcess(record.getState()));
    }

    /** Returns the create request with the network options. A companion waits until its provider has a container. */
    public static CreateContainer apply(CreateContainer create, Task task, @Nullable Container provider)
            throws TaskFailure {
        CreateContainer.Builder applied = create.toBuilder();
        if (isCompanion(task)) {
            if (provider == null) {
                throw waiting(task);
            }
            // The provider may be a companion itself.
            String mode = provider.record().getHostConfig().getNetworkMode();
            applied.getHostConfigBuilder()
                    .setNetworkMode(mode.startsWith(CONTAINER) ? mode : CONTAINER + provider.id());
        } else if (options(task).getNoNetwork()) {
            applied.getHostConfigBuilder().setNetworkMode("none");
        }
        return withFixedAddresses(applied.build(), task);
    }

    /** The managers allocate addresses only in overlay networks. */
    public static CreateContainer withFixedAddresses(CreateContainer create, Task task) {
        CreateContainer.Builder applied = create.toBuilder();
        create.getNetworkingConfig().getEndpointsConfigMap().forEach((network, endpoint) -> {
            if (!endpoint.hasIpamConfig()) {
                applied.getNetworkingConfigBuilder()
                        .putEndpointsConfig(network, withFixedAddresses(endpoint, network, task));
            }
        });
        return applied.build();
    }

    private static EndpointSettings withFixedAddresses(EndpointSettings endpoint, String network, Task task) {
        EndpointSettings.Builder settings = endpoint.toBuilder();
        for (HostOptions.FixedAddress fixed : options(task).getFixedAddressesList()) {
            if (!fixed.getNetwork().equalsIgnoreCase(network)) {
                continue;
            }
            if (fixed.getAddress().contains(":")) {
                settings.getIpamConfigBuilder().setIpv6Address(fixed.getAddress());
            } else {
                settings.getIpamConfigBuilder().setIpv4Address(fixed.getAddress());
            }
        }
        return settings.build();
    }

    /** Makes a companion wait until its provider runs. */
    public static void requireRunning(Task task, @Nullable Container provider) throws TaskFailure {
        if (isCompanion(task) && !hasProcess(provider)) {
            throw waiting(task);
        }
    }

    /** Returns whether the provider of a started companion has stopped. A job that has completed keeps its result. */
    public static boolean isLost(Task task, ContainerState own, @Nullable Container provider) {
        boolean completed = task.getDesiredState() == TaskState.COMPLETE && !hasProcess(own) && own.getExitCode() == 0;
        return isCompanion(task)
                && !completed
                && (provider == null || !hasProcess(provider) || wasRestarted(provider, own));
    }

    /** A restart gives the provider a new namespace, and may be over before anybody has seen it stop. */
    private static boolean wasRestarted(Container provider, ContainerState companion) {
        try {
            return !namespace(provider.record().getState()).equals(namespace(companion));
        } catch (IOException _) {
            // One of them has no process, which its state shows or soon will.
            return false;
        }
    }

    private static Path namespace(ContainerState state) throws IOException {
        return Files.readSymbolicLink(Path.of("/proc/" + state.getPid() + "/ns/net"));
    }

    /** Returns the failure for a companion that {@link #isLost}. It does not count as a restart attempt. */
    public static TaskFailure lost(Task task) {
        return TaskFailure.shutDown(
                "stopped with service " + options(task).getNetworkService() + ", whose network namespace it joined");
    }

    private static TaskFailure waiting(Task task) {
        return TaskFailure.waiting(
                WaitingReason.NETWORK_PROVIDER,
                "waiting for service " + options(task).getNetworkService()
                        + " to start, whose network namespace it joins");
    }

    private static boolean hasProcess(@Nullable Container container) {
        return container != null && hasProcess(container.record().getState());
    }

    /** Unlike {@link ContainerStates#isRunning}, false during a restart, which ends the network namespace. */
    private static boolean hasProcess(ContainerState state) {
        return state.getStatus() == ContainerStatus.RUNNING || state.getStatus() == ContainerStatus.PAUSED;
    }
}
