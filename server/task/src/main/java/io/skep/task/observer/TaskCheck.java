package io.skep.task.observer;

import io.skep.common.EngineException;
import io.skep.common.container.Capabilities;
import io.skep.common.network.Subnet;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.TaskPorts;
import io.skep.engine.container.Container;
import io.skep.engine.container.ContainerUsage;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.network.SandboxObservation;
import io.skep.network.kernel.NamespaceProbe.BoundSocket;
import io.skep.task.container.TaskContainer;
import io.skep.task.container.TaskNetworkMode;
import io.skep.task.container.TaskTemplates;
import io.skep.task.network.TaskNetworks;
import io.skep.wire.BrokenStep;
import io.skep.wire.BrokenStep.Step;
import io.skep.wire.ListeningSocket;
import io.skep.wire.PortConfig;
import io.skep.wire.Task;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares each step from a client to a running task with the task's spec, and repairs what Skep owns. It reads the
 * kernel's state and Skep's own; it never connects to the task, and never stops or unpauses it.
 */
public final class TaskCheck {
    private static final Logger LOG = LoggerFactory.getLogger(TaskCheck.class);

    private static final Duration QUIET_PAUSE = Duration.ofSeconds(20);
    private static final String CONTAINER_MODE = "container:";
    private static final String NET_CHECK = "to list all differences, run on its node:\nskep net check";

    /**
     * What one check has found.
     *
     * @param sockets null if they are unknown
     */
    public record Result(@Nullable Set<ListeningSocket> sockets, List<BrokenStep> broken) {}

    private final ObserverContext context;
    private final Container container;
    private final Set<Integer> udpPorts;
    private final QueueWatch queues;

    /** @param udpPorts the only UDP sockets that are reported, because those of clients look the same */
    public TaskCheck(ObserverContext context, Container container, Set<Integer> udpPorts, QueueWatch queues) {
        this.queues = queues;
        this.context = context;
        this.container = container;
        this.udpPorts = udpPorts;
    }

    /**
     * Returns null while Skep itself interrupts the task: briefly for a backup, for a restart or the host's shutdown.
     */
    @Nullable
    public Result run(Task task, Duration age) throws IOException, InterruptedException {
        ContainerRecord record = container.record();
        ContainerUsage usage = container.usage();
        Duration pause = context.pauses().heldFor(container);
        if (usage == null
                || container.isCleaningUp()
                || context.containers().isShuttingDown()
                || (pause != null && pause.compareTo(QUIET_PAUSE) < 0)) {
            return null;
        }
        if (pause != null) {
            queues.reset();
            return new Result(
                    null,
                    List.of(step(
                            Step.PROCESS,
                            "is paused for a backup whose final pass is slow",
                            "wait, or end the backup; a dump command avoids the pause\nskep backup cancel")));
        }
        List<BrokenStep> broken = new ArrayList<>();
        reconcileEndpoints(task, broken);
        SandboxObservation network = observeNetwork(task);
        network.problems()
                .forEach(each -> broken.add(step(Step.INTERFACE, "has a damaged network: " + each, NET_CHECK)));
        reconcileNames(task, broken);

        List<BoundSocket> sockets = network.sockets();
        List<BoundSocket> reachable = sockets == null
                ? List.of()
                : sockets.stream()
                        .filter(each -> !each.udp()
                                && (each.address() == null || !each.address().isLoopbackAddress()))
                        .toList();
        checkProcess(record, usage, reachable, broken);
        if (broken.isEmpty()) {
            queues.sample(reachable, network.connections(), usage::inboundConnections, age);
            queues.stalled(task.getId(), age).ifPresent(broken::add);
        } else {
            queues.reset();
        }
        if (task.getNetworkTaskId().isEmpty()) {
            checkPorts(task, network, reachable, broken);
        }
        return new Result(sockets == null ? null : listening(sockets), broken);
    }

    private static BrokenStep step(Step step, String message, String fix) {
        return BrokenStep.newBuilder()
                .setStep(step)
                .setMessage(message)
                .setFix(fix)
                .build();
    }

    private SandboxObservation observeNetwork(Task task) {
        try {
            return container.connections().observe(!udpPorts.isEmpty(), this::hasOwnSetup);
        } catch (IOException e) {
            LOG.debug("failed to observe the network of task: task.id={}: {}", task.getId(), e.getMessage());
            return SandboxObservation.UNKNOWN;
        }
    }

    /** VPN clients and virtual machines change their interfaces on purpose, also from another container. */
    private boolean hasOwnSetup() {
        ContainerRecord own = container.record();
        return configuresNetwork(own.getHostConfig())
                || context.containers()
                                .find(other -> other.getState().getPid() != 0
                                        && joins(other.getHostConfig().getNetworkMode(), own)
                                        && configuresNetwork(other.getHostConfig()))
                        != null;
    }

    private static boolean joins(String mode, ContainerRecord owner) {
        String reference = mode.startsWith(CONTAINER_MODE) ? mode.substring(CONTAINER_MODE.length()) : "";
        return !reference.isEmpty() && (owner.getId().startsWith(reference) || reference.equals(owner.getName()));
    }

    private static boolean configuresNetwork(HostConfig host) {
        return host.getPrivileged()
                || host.getCapAddList().stream()
                        .map(Capabilities::canonical)
                        .anyMatch(each -> each.equals("CAP_NET_ADMIN") || each.equals(Capabilities.ALL))
                || host.getSysctlsMap().entrySet().stream()
                        .anyMatch(each -> each.getKey().endsWith(".disable_ipv6")
                                && !each.getValue().equals("0"));
    }

    /** Connects the container to those of the task's networks that it has left, or has joined at another address. */
    private void reconcileEndpoints(Task task, List<BrokenStep> broken) {
        for (String network : TaskNetworks.misconnected(task, container.record())) {
            try {
                context.networks().reconnect(task, container, network, wantedEndpoint(task, network));
                LOG.warn("task network: repaired: connected task {} to network {}", TaskTemplates.name(task), network);
            } catch (EngineException e) {
                LOG.debug("failed to connect task to network {}: task.id={}: {}", network, task.getId(), e.text());
                broken.add(step(Step.INTERFACE, "cannot be connected to its network " + network, NET_CHECK));
            }
        }
    }

    private EndpointSettings wantedEndpoint(Task task, String network) {
        Map<String, EndpointSettings> endpoints = TaskNetworkMode.withFixedAddresses(
                        TaskContainer.of(task, context.node().get()).create(), task)
                .getNetworkingConfig()
                .getEndpointsConfigMap();
        return endpoints.getOrDefault(network, EndpointSettings.getDefaultInstance());
    }

    private void reconcileNames(Task task, List<BrokenStep> broken) throws IOException, InterruptedException {
        ContainerRecord record = container.record();
        if (record.getState().getPid() == 0
                || context.networks().unannounced(task, record).isEmpty()) {
            return;
        }
        if (record.getState().hasHealth()
                && !record.getState().getHealth().getStatus().equals("healthy")) {
            broken.add(step(
                    Step.NAME,
                    "gets no clients, because its health check has not passed since its container was restarted",
                    "check its logs\ndocker service logs " + task.getId()));
            return;
        }
        context.networks().announce(task, container);
        LOG.info("announced task again: task.id={} service.id={}", task.getId(), task.getServiceId());
        context.networks()
                .unannounced(task, container.record())
                .forEach(network -> broken.add(
                        step(Step.NAME, "is missing from DNS and load balancing in network " + network, NET_CHECK)));
    }

    private static void checkProcess(
            ContainerRecord record, ContainerUsage usage, List<BoundSocket> sockets, List<BrokenStep> broken) {
        String id = record.getId().substring(0, 12);
        if (record.getState().getStatus() == ContainerStatus.PAUSED) {
            broken.add(step(Step.PROCESS, "is paused", "on its node, unpause it\ndocker unpause " + id));
        } else if (usage.isFrozen()) {
            broken.add(step(Step.PROCESS, "has its cgroup frozen by another program", ""));
        } else if (usage.isMainProcessStopped()) {
            broken.add(step(
                    Step.PROCESS,
                    "has its main process stopped by a signal",
                    "continue it\ndocker kill --signal CONT " + id));
        } else if (sockets.stream().anyMatch(each -> each.waiting() > 0)
                && usage.processStates().contains("T")) {
            broken.add(step(
                    Step.PROCESS,
                    "has a process stopped by a signal, while clients wait",
                    "find the process in state T, and send it SIGCONT\ndocker top " + id + " -o pid,stat,args"));
        }
    }

    /** Checks that each published port with a listener leads to it. The host's reconciler keeps their rules. */
    private void checkPorts(Task task, SandboxObservation network, List<BoundSocket> sockets, List<BrokenStep> broken) {
        String target = network.publishedAddress();
        if (sockets.isEmpty()) {
            return;
        }
        for (int port : TaskPorts.published(task, PortConfig.Protocol.TCP)) {
            List<BoundSocket> listeners =
                    sockets.stream().filter(each -> each.port() == port).toList();
            if (listeners.isEmpty()) {
                continue;
            }
            if (target.isEmpty() || (usesMesh(task, port) && !context.networks().hasGatewayBridge(container))) {
                broken.add(step(
                        Step.PORT,
                        "has no interface that its published port " + port + "/tcp can lead to",
                        "attach the service only to overlay networks, of which one is not internal"));
            } else if (!network.forwardedPorts().contains(port)
                    && listeners.stream().noneMatch(each -> accepts(each.address(), target))) {
                broken.add(step(
                        Step.PORT,
                        "has its published port " + port + "/tcp lead to " + target + ", where it does not listen",
                        "configure the application to listen on 0.0.0.0:" + port));
            }
        }
    }

    private static boolean accepts(@Nullable InetAddress bound, String target) {
        return bound == null || Subnet.text(bound).equals(target);
    }

    private static boolean usesMesh(Task task, int port) {
        return BoundPorts.of(task.getSpec()).stream().anyMatch(each -> each.getTargetPort() == port)
                || task.getEndpoint().getPortsList().stream()
                        .anyMatch(each -> each.getTargetPort() == port
                                && each.getPublishMode() == PortConfig.PublishMode.INGRESS);
    }

    private Set<ListeningSocket> listening(List<BoundSocket> sockets) {
        Set<ListeningSocket> listening = new HashSet<>();
        for (BoundSocket socket : sockets) {
            if (!socket.udp() || udpPorts.contains(socket.port())) {
                InetAddress address = socket.address();
                listening.add(ListeningSocket.newBuilder()
                        .setUdp(socket.udp())
                        .setPort(socket.port())
                        .setAddress(address == null ? "" : Subnet.text(address))
                        .build());
            }
        }
        // Many servers open one socket for each address family.
        Set<ListeningSocket> all = Set.copyOf(listening);
        listening.removeIf(socket -> !socket.getAddress().isEmpty()
                && all.contains(socket.toBuilder().clearAddress().build()));
        return listening;
    }
}
