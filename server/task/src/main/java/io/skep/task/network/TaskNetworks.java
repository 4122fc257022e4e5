package io.skep.task.network;

import io.skep.common.EngineException;
import io.skep.common.label.SkepLabel;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.NetworkRecord;
import io.skep.engine.record.NetworkReference;
import io.skep.network.LocalNetwork;
import io.skep.network.Networks;
import io.skep.task.container.NetworkKinds;
import io.skep.task.container.OverlayRecords;
import io.skep.task.container.TaskContainer;
import io.skep.task.container.TaskTemplates;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.NetworkSpec;
import io.skep.wire.PortConfig;
import io.skep.wire.Task;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates, announces and removes the swarm networks of tasks on this node. Node-local networks usually take their
 * settings from a config-only network with the same name on each node ({@code docker network create --config-only}). A
 * network exists while a task's container uses it or is about to.
 */
public final class TaskNetworks {
    private static final Logger LOG = LoggerFactory.getLogger(TaskNetworks.class);

    /** Time for nodes to acknowledge an endpoint change; a busy node may take seconds. */
    private static final int ACKNOWLEDGE_TIMEOUT_MILLIS = 10_000;

    /** Time for a withdrawn task to finish its open connections; some never close. */
    private static final int DRAIN_TIMEOUT_MILLIS = 2000;

    /** The same if packet loss has delayed a request. */
    private static final int DELAYED_DRAIN_TIMEOUT_MILLIS = 10_000;

    private static final int POLL_MILLIS = 50;

    private final Supplier<Networks> networks;
    private final Supplier<Containers> containers;

    /** Held while a container is created, so that the removal of another task cannot remove its network. */
    private final ReentrantLock lock = new ReentrantLock();

    /** The latest version of each task, by id. An operation that is under way may have an older one. */
    private final Map<String, Task> latest = new ConcurrentHashMap<>();

    /** Held while a task's names are applied, so that an older version never overwrites a newer one. */
    private final Object namesLock = new Object();

    public TaskNetworks(Supplier<Networks> networks, Supplier<Containers> containers) {
        this.networks = networks;
        this.containers = containers;
    }

    public TaskIsolator isolator(Task task) {
        return new TaskIsolator(networks, task);
    }

    /** Whether container names in this network resolve across nodes. */
    private static boolean hasServiceDiscovery(Network network) {
        return NetworkKinds.isOverlay(network)
                || (NetworkKinds.isNodeLocal(network)
                        && LocalNetwork.usesSubInterfaces(
                                network.getSpec().getDriverConfig().getName()));
    }

    private static List<Network> swarmNetworks(Task task) {
        return task.getNetworksList().stream()
                .map(NetworkAttachment::getNetwork)
                .filter(each -> NetworkKinds.isNodeLocal(each) || NetworkKinds.isOverlay(each))
                .toList();
    }

    /** Fails if this node lacks a network from which one of a task's networks takes its configuration. */
    public void requireConfigurations(Task task) {
        for (Network network : swarmNetworks(task)) {
            if (!network.getSpec().getNetwork().isEmpty()) {
                var _ = networks.get().inspect(network.getSpec().getNetwork());
            }
        }
    }

    /** Creates a task's missing networks; one may just have been removed with its last container. */
    public void ensure(Task task) {
        swarmNetworks(task).forEach(this::ensure);
    }

    private void ensure(Network network) {
        if (NetworkKinds.isOverlay(network)) {
            networks.get().ensure(OverlayRecords.of(network));
        } else {
            networks.get().ensure(network.getId(), createRequest(network.getSpec()));
        }
    }

    /** Creates a task's networks, and then its container. */
    public Container create(Task task, Supplier<Container> create) {
        for (PortConfig port : task.getEndpoint().getPortsList()) {
            Networks.requireProtocol(port.getProtocol().name().toLowerCase(Locale.ROOT), port.getTargetPort());
        }
        List<Network> needed = swarmNetworks(task);
        if (needed.isEmpty()) {
            return create.get();
        }
        lock.lock();
        try {
            needed.forEach(this::ensure);
            return create.get();
        } finally {
            lock.unlock();
        }
    }

    static CreateNetwork createRequest(NetworkSpec spec) {
        CreateNetwork.Builder asked = CreateNetwork.newBuilder()
                .setName(spec.getAnnotations().getName())
                .setDriver(spec.getDriverConfig().getName())
                .setEnableIpv6(spec.getIpv6Enabled())
                .setInternal(spec.getInternal())
                .setAttachable(spec.getAttachable())
                .putAllOptions(spec.getDriverConfig().getOptionsMap())
                .putAllLabels(spec.getAnnotations().getLabelsMap());
        if (!spec.getNetwork().isEmpty()) {
            asked.setConfigFrom(NetworkReference.newBuilder().setNetwork(spec.getNetwork()));
        }
        // On several nodes, each would allocate the same addresses.
        if (spec.getAnnotations().containsLabels(SkepLabel.NETWORK_NODE.key())) {
            for (var pool : spec.getIpam().getConfigsList()) {
                asked.getIpamBuilder()
                        .addConfigBuilder()
                        .setSubnet(pool.getSubnet())
                        .setIpRange(pool.getRange())
                        .setGateway(pool.getGateway())
                        .putAllAuxiliaryAddresses(pool.getReservedMap());
            }
        }
        return asked.build();
    }

    /** Lets a task resolve its service's names to itself; called before its container starts. */
    public void register(Task task) {
        latest.putIfAbsent(task.getId(), task);
        applyNames(task.getId(), null);
    }

    /** Applies changed aliases to a task in the background. */
    public void update(Task task) {
        Task before = latest.put(task.getId(), task);
        if (before != null && !before.getNetworksList().equals(task.getNetworksList())) {
            Thread.ofVirtual().name("task-aliases-" + task.getId()).start(() -> {
                try {
                    applyNames(task.getId(), containers.get().find(each -> isContainerOf(each, task)));
                } catch (EngineException e) {
                    LOG.warn("failed to apply changed aliases: task.id={}: {}", task.getId(), e.text());
                }
            });
        }
    }

    private static boolean isContainerOf(ContainerRecord container, Task task) {
        return task.getId().equals(container.getConfig().getLabelsMap().get(TaskContainer.LABEL_TASK));
    }

    private void applyNames(String taskId, @Nullable Container container) {
        Networks local = networks.get();
        synchronized (namesLock) {
            Task task = latest.get(taskId);
            if (task == null) {
                return;
            }
            local.setTaskNames(TaskTemplates.name(task), TaskAnnouncement.dnsNames(task));
            for (NetworkAttachment attachment : task.getNetworksList()) {
                EndpointSettings endpoint = container == null ? null : discoverable(attachment, container);
                if (endpoint != null) {
                    local.cluster()
                            .setAliases(
                                    attachment.getNetwork().getId(),
                                    endpoint.getEndpointId(),
                                    TaskAnnouncement.changeableAliases(task, attachment));
                }
            }
        }
    }

    /** Returns a container's endpoint on a network with service discovery, or null. */
    private static @Nullable EndpointSettings discoverable(NetworkAttachment attachment, Container container) {
        Network network = attachment.getNetwork();
        return hasServiceDiscovery(network)
                ? container
                        .record()
                        .getEndpointsMap()
                        .get(network.getSpec().getAnnotations().getName())
                : null;
    }

    /**
     * Announces a task's names and service in each of its networks, and waits until the other nodes know them. Once the
     * task is reported as running, an update withdraws the next one, which must not leave a node without a backend.
     */
    public void announce(Task task, Container container) throws IOException, InterruptedException {
        latest.putIfAbsent(task.getId(), task);
        applyNames(task.getId(), container);
        List<CompletableFuture<Void>> acknowledgements = new ArrayList<>();
        for (NetworkAttachment attachment : task.getNetworksList()) {
            Network network = attachment.getNetwork();
            EndpointSettings endpoint = discoverable(attachment, container);
            if (endpoint != null && !endpoint.getEndpointId().isEmpty()) {
                Set<String> names = new LinkedHashSet<>(endpoint.getDnsNamesList());
                names.remove(TaskTemplates.name(task));
                names.removeAll(endpoint.getAliasesList());
                CompletionStage<Void> announced = networks.get()
                        .cluster()
                        .announce(
                                network.getId(),
                                endpoint.getEndpointId(),
                                TaskAnnouncement.of(
                                        task,
                                        attachment,
                                        names,
                                        networks.get().location(container.id()).orElse(null)));
                acknowledgements.add(announced.toCompletableFuture());
            }
        }
        try {
            await(acknowledgements);
        } catch (ExecutionException | TimeoutException e) {
            LOG.debug("reporting task as running before its endpoints were announced: task.id={}", task.getId(), e);
        }
    }

    /** Lets other containers reach a task that is not healthy yet, as long as its service has no healthy one. */
    public void announceStarting(Task task, Container container) {
        for (NetworkAttachment attachment : task.getNetworksList()) {
            EndpointSettings endpoint = discoverable(attachment, container);
            if (endpoint != null && !attachment.getNetwork().getSpec().getIngress()) {
                networks.get()
                        .cluster()
                        .announceStarting(
                                attachment.getNetwork().getId(),
                                endpoint.getEndpointId(),
                                TaskAnnouncement.starting(task, attachment));
            }
        }
    }

    /** Returns the names of the networks in which a running task is missing from DNS and load balancing. */
    public List<String> unannounced(Task task, ContainerRecord container) {
        List<String> names = new ArrayList<>();
        for (NetworkAttachment attachment : task.getNetworksList()) {
            Network network = attachment.getNetwork();
            EndpointSettings endpoint = container.getEndpointsMap().get(name(network));
            if (endpoint != null
                    && hasServiceDiscovery(network)
                    && !networks.get().cluster().isServing(network.getId(), endpoint.getEndpointId())) {
                names.add(name(network));
            }
        }
        return names;
    }

    /** Returns the names of a running task's networks that its container has left, or joined at another address. */
    public static List<String> misconnected(Task task, ContainerRecord container) {
        String mode = container.getHostConfig().getNetworkMode();
        if (!task.getNetworkTaskId().isEmpty() || mode.equals("none")) {
            return List.of();
        }
        List<String> names = new ArrayList<>();
        if (mode.equals(LocalNetwork.BRIDGE)
                && container.getEndpointsCount() == 0
                && container.getHostConfig().getPortBindingsCount() > 0) {
            names.add(LocalNetwork.BRIDGE);
        }
        for (NetworkAttachment attachment : task.getNetworksList()) {
            Network network = attachment.getNetwork();
            EndpointSettings endpoint = container.getEndpointsMap().get(name(network));
            if (endpoint == null
                    ? NetworkKinds.isOverlay(network) || NetworkKinds.isNodeLocal(network)
                    : NetworkKinds.isOverlay(network) && hasOtherAddress(endpoint, attachment)) {
                names.add(name(network));
            }
        }
        return names;
    }

    private static boolean hasOtherAddress(EndpointSettings endpoint, NetworkAttachment attachment) {
        String prefix = endpoint.getIpAddress() + "/";
        return !endpoint.getIpAddress().isEmpty()
                && attachment.getAddressesList().stream().noneMatch(each -> (each + "/").startsWith(prefix));
    }

    /** Connects a running task's container to one of its networks, in place of the endpoint that it may have there. */
    public void reconnect(Task task, Container container, String network, EndpointSettings settings) {
        lock.lock();
        try {
            if (container.record().containsEndpoints(network)) {
                container.connections().disconnect(network);
            }
            ensure(task);
            container.connections().connect(network, settings);
        } finally {
            lock.unlock();
        }
    }

    /** Whether a container has the interface that the routing mesh leads to. */
    public boolean hasGatewayBridge(Container container) {
        return networks.get().gatewayBridgeAddress(container.id()).isPresent();
    }

    private static String name(Network network) {
        return network.getSpec().getAnnotations().getName();
    }

    private static void await(List<CompletableFuture<Void>> acknowledgements)
            throws InterruptedException, ExecutionException, TimeoutException {
        CompletableFuture.allOf(acknowledgements.toArray(CompletableFuture[]::new))
                .get(ACKNOWLEDGE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    }

    /**
     * Removes a stopping task from DNS and load balancing, and waits for the other nodes to acknowledge that and for
     * its connections to drain.
     */
    public void withdraw(Task task, Container container) throws InterruptedException {
        List<CompletableFuture<Void>> acknowledgements = new ArrayList<>();
        for (NetworkAttachment attachment : task.getNetworksList()) {
            Network network = attachment.getNetwork();
            EndpointSettings endpoint = discoverable(attachment, container);
            if (endpoint != null) {
                networks.get()
                        .cluster()
                        .withdraw(network.getId(), endpoint.getEndpointId())
                        .ifPresent(acknowledgements::add);
            }
        }
        if (acknowledgements.isEmpty()) {
            return;
        }
        try {
            await(acknowledgements);
            drain(container.id());
        } catch (TimeoutException e) {
            LOG.debug("not all nodes acknowledged the endpoint withdrawal: task.id={}", task.getId());
        } catch (ExecutionException | IOException e) {
            LOG.debug("failed to wait for connections to drain: task.id={}", task.getId(), e);
        }
    }

    private void drain(String containerId) throws IOException, InterruptedException {
        long start = System.nanoTime();
        long endMillis = DRAIN_TIMEOUT_MILLIS;
        while (networks.get().cluster().hasInboundConnections(containerId)) {
            long elapsedMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start);
            if (networks.get().cluster().expectsDelayedRequest(containerId)) {
                endMillis = Math.min(elapsedMillis + DRAIN_TIMEOUT_MILLIS, DELAYED_DRAIN_TIMEOUT_MILLIS);
            }
            if (elapsedMillis >= endMillis) {
                return;
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    /**
     * Removes the unused networks of a task whose container was removed, including earlier networks of the same names.
     */
    public void release(Task task) {
        Networks local = networks.get();
        synchronized (namesLock) {
            latest.remove(task.getId());
            local.setTaskNames(TaskTemplates.name(task), null);
        }
        Set<String> names = swarmNetworks(task).stream()
                .map(each -> each.getSpec().getAnnotations().getName())
                .collect(Collectors.toSet());
        lock.lock();
        try {
            for (NetworkRecord network : local.named(names)) {
                if (network.getScope().equals(Networks.SCOPE_SWARM)
                        && !network.getIngress()
                        && containers.get().find(each -> needs(each, network)) == null) {
                    remove(network);
                }
            }
        } finally {
            lock.unlock();
        }
    }

    private void remove(NetworkRecord network) {
        try {
            networks.get().remove(network.getId());
        } catch (EngineException e) {
            LOG.debug("failed to remove network {}: {}", network.getName(), e.text());
        }
    }

    /**
     * Compares IDs, because a network may have been recreated under the same name while containers still used the old
     * one.
     */
    private static boolean needs(ContainerRecord container, NetworkRecord network) {
        EndpointSettings endpoint = container.getEndpointsMap().get(network.getName());
        return endpoint != null
                && (endpoint.getNetworkId().isEmpty() || endpoint.getNetworkId().equals(network.getId()))
                // Standalone containers attach to an overlay network, and recreate it, each time they start.
                && (!network.getDriver().equals(NetworkKinds.OVERLAY)
                        || container.getConfig().containsLabels(TaskContainer.LABEL_TASK));
    }

    /** Removes all swarm networks. Call it after the last task container has been removed. */
    public void removeAll() throws IOException {
        networks.get().cluster().leaveCluster();
        for (NetworkRecord network : networks.get().all()) {
            if (network.getScope().equals(Networks.SCOPE_SWARM)) {
                networks.get().remove(network.getId());
            }
        }
    }
}
