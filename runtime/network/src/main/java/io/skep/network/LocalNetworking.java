package io.skep.network;

import io.skep.common.EngineException;
import io.skep.common.NodeCondition;
import io.skep.common.container.OciMount;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.PortBindings;
import io.skep.engine.record.Sandbox;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.linux.LinuxException;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.SubInterfaces;
import io.skep.network.overlay.AllocatedAddress;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the network sandboxes of running containers: the network namespace, veth pairs, addresses, published ports
 * and, on user-defined networks, the embedded DNS server.
 *
 * <p>Each sandbox is saved after it is created, in a file that does not survive a reboot. On startup the engine
 * restores the sandboxes of containers that should be running and removes everything else that carries its mark. A
 * killed engine therefore leaks nothing, and a running container never loses its networking.
 *
 * <p>Thread-safe. The container's lock serializes the calls for one container; calls for different containers run
 * concurrently.
 */
public final class LocalNetworking implements Networking, AutoCloseable {
    private static final int CHECK_ATTEMPTS_MAX = 3;
    private static final Logger LOG = LoggerFactory.getLogger(LocalNetworking.class);
    private static final String HOST_NAMESPACE = "/proc/1/ns/net";

    private final Networks networks;
    private final NetworkStore store;
    private final NetworkFiles files;
    private final SandboxStore sandboxes;
    private final EndpointValidator validator;
    private final SandboxEndpoints endpoints;
    private final PortPublisher ports;
    private final LegacyLinks links;
    private final SandboxDns dns;
    private final ResolverWatch resolverWatch;
    private volatile @Nullable HostReconciler reconciler;

    /**
     * @param directory runtime directory for namespaces, cleared at reboot
     * @param executor virtual threads
     */
    public LocalNetworking(Networks networks, Path directory, NetworkFiles files, ExecutorService executor)
            throws IOException {
        this.networks = networks;
        this.files = files;
        store = networks.store();
        sandboxes = new SandboxStore(directory);
        validator = new EndpointValidator(networks, networks.settings().bridge().isEnabled());
        endpoints = new SandboxEndpoints(networks, validator, files);
        ports = new PortPublisher(
                networks.host(),
                store,
                networks.hostNetwork(),
                networks.settings().ipv6Relay());
        links = new LegacyLinks(sandboxes, files);
        resolverWatch = new ResolverWatch(networks, files, sandboxes);
        dns = new SandboxDns(
                networks.host(), files, live -> new ContainerResolver(live, sandboxes, networks), executor);
    }

    @Override
    public void validate(ContainerRecord container) {
        validator.validate(container);
    }

    @Override
    public Map<String, EndpointSettings> plannedEndpoints(ContainerRecord container) {
        return validator.plannedEndpoints(container);
    }

    @Override
    public AttachResult attach(ContainerRecord container) {
        try {
            if (sandboxes.get(container.getId()) != null) {
                detach(container);
            }
            networks.provisionAddressedBridge();
            String mode = validator.mode(container);
            if (mode.startsWith(EndpointValidator.CONTAINER_MODE)) {
                return shareNamespace(container, mode.substring(EndpointValidator.CONTAINER_MODE.length()));
            }
            Map<String, EndpointSettings> planned = plannedEndpoints(container);
            Sandbox sandbox = Sandbox.newBuilder()
                    .setContainerId(container.getId())
                    .setContainerName(container.getName())
                    .setMode(mode)
                    .addAllLinks(
                            mode.equals(LocalNetwork.BRIDGE)
                                    ? container.getHostConfig().getLinksList()
                                    : List.of())
                    .build();
            if (planned.containsKey(LocalNetwork.HOST)) {
                networks.isolation().checkHostNetwork(container.getName());
                return attachToHost(container, sandbox);
            }
            Path namespace = sandboxes.namespacePath(container.getId());
            LiveSandbox live = new LiveSandbox(sandbox, NetworkNamespace.create(namespace));
            sandboxes.add(live);
            for (Map.Entry<String, EndpointSettings> each : planned.entrySet()) {
                endpoints.join(live, container, each.getKey(), each.getValue());
            }
            networks.isolation().attach(live);
            syncRoutesAndPorts(live, container);
            dns.configure(live, container);
            List<LegacyLink> linked = links.requireAll(live);
            List<OciMount> mounts = writeFiles(live, container, linked);
            sandboxes.save(live);
            for (LiveSandbox each : links.linkingTo(container.getName())) {
                writeHostsFile(each, files.record(each.containerId()));
            }
            return new AttachResult(
                    namespace.toString(),
                    settingsByNetwork(live),
                    PortPublisher.bindings(live.sandbox()),
                    mounts,
                    linked.stream().flatMap(each -> each.environment().stream()).toList());
        } catch (IOException e) {
            throw EngineException.internal("failed to set up container networking: " + e.getMessage(), e);
        }
    }

    private AttachResult attachToHost(ContainerRecord container, Sandbox sandbox) throws IOException {
        LiveSandbox live = endpoints.joinHost(sandbox);
        sandboxes.add(live);
        List<OciMount> mounts = files.write(container, List.of(), false, false, "127.0.0.1", List.of());
        sandboxes.save(live);
        return new AttachResult("", settingsByNetwork(live), mounts);
    }

    /** Shares the network namespace of another container, which must be running. */
    private AttachResult shareNamespace(ContainerRecord container, String reference) {
        LiveSandbox owner = sandboxes
                .find(reference)
                .orElseThrow(
                        () -> EngineException.conflict("cannot join network of a non running container: " + reference));
        return new AttachResult(
                owner.namespace() == null
                        ? HOST_NAMESPACE
                        : sandboxes.namespacePath(owner.containerId()).toString(),
                Map.of(),
                files.mounts(owner.containerId(), container.getHostConfig().getReadonlyRootfs()));
    }

    private static Map<String, EndpointSettings> settingsByNetwork(LiveSandbox live) {
        Map<String, EndpointSettings> settings = new HashMap<>();
        live.userEndpoints().forEach(each -> settings.put(each.getNetworkName(), each.getSettings()));
        return settings;
    }

    /** Updates routes and published ports for the container's current networks. */
    private void syncRoutesAndPorts(LiveSandbox live, ContainerRecord container) throws IOException {
        endpoints.syncGatewayBridge(live, container);
        new IngressAccess(store).sync(live);
        live.setDefaultRoutes();
        ports.sync(live, container);
    }

    private List<OciMount> writeFiles(LiveSandbox live, ContainerRecord container, List<LegacyLink> linked)
            throws IOException {
        return files.write(
                container, inHostsFile(live), hasUserNetwork(live), live.hasDnsServer(), live.hostGateway(), linked);
    }

    private void writeHostsFile(LiveSandbox live, ContainerRecord container) throws IOException {
        files.writeHosts(container, inHostsFile(live), hasUserNetwork(live), live.hostGateway(), links.active(live));
    }

    private boolean hasUserNetwork(LiveSandbox live) {
        return live.userEndpoints().stream()
                .anyMatch(each ->
                        !each.getNetworkName().equals(LocalNetwork.BRIDGE) && !store.isIngress(each.getNetworkId()));
    }

    /** Returns the endpoints that a container's host name resolves to. Others cannot use its ingress address. */
    private List<SandboxEndpoint> inHostsFile(LiveSandbox live) {
        List<SandboxEndpoint> usable = live.userEndpoints().stream()
                .filter(each -> !store.isIngress(each.getNetworkId()))
                .toList();
        return usable.isEmpty() ? live.userEndpoints() : usable;
    }

    @Override
    public void detach(ContainerRecord container) {
        LiveSandbox live = sandboxes.get(container.getId());
        if (live != null) {
            try {
                release(live);
            } catch (IOException e) {
                throw EngineException.internal(
                        "failed to release the networks of container " + container.getName() + ": " + e.getMessage(),
                        e);
            }
        }
    }

    /** Can be retried after a failure. Nothing is released twice, because it may have been reallocated. */
    private void release(LiveSandbox live) throws IOException {
        live.markReleased();
        networks.isolation().detach(live);
        live.closeSockets();
        ports.release(live.containerId());
        for (SandboxEndpoint endpoint : live.endpoints()) {
            endpoints.remove(live, endpoint);
        }
        sandboxes.delete(live);
    }

    @Override
    public void unlinked(ContainerRecord container) {
        LiveSandbox live = sandboxes.get(container.getId());
        if (live == null) {
            return;
        }
        live.update(live.sandbox().toBuilder()
                .clearLinks()
                .addAllLinks(container.getHostConfig().getLinksList())
                .build());
        try {
            writeHostsFile(live, container);
            sandboxes.save(live);
        } catch (IOException e) {
            throw EngineException.internal(
                    "failed to remove the link from container " + container.getName() + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void renamed(ContainerRecord container) {
        LiveSandbox live = sandboxes.get(container.getId());
        if (live == null) {
            return;
        }
        try {
            endpoints.rename(live, container);
            sandboxes.save(live);
        } catch (IOException e) {
            LOG.warn("network: failed to apply the new name of container {}: {}", container.getName(), e.getMessage());
        }
    }

    @Override
    public EndpointSettings requestedSettings(EndpointSettings endpoint) {
        return SandboxEndpoints.requestedSettings(endpoint);
    }

    @Override
    public Map<String, PortBindings> ports(String containerId) {
        LiveSandbox live = sandboxes.get(containerId);
        return live == null ? Map.of() : PortPublisher.bindings(live.sandbox());
    }

    @Override
    public Map.Entry<String, EndpointSettings> connect(
            ContainerRecord container, String reference, EndpointSettings requested) {
        Optional<LocalNetwork> existing = networks.find(reference);
        String name = networks.nameOf(reference);
        validator.checkConnect(container, name);
        existing.ifPresent(network -> EndpointValidator.checkEndpoint(network, requested));
        LiveSandbox live = sandboxes.get(container.getId());
        if (live == null) {
            return Map.entry(
                    name,
                    requested.toBuilder()
                            .setNetworkId(existing.map(LocalNetwork::id).orElse(""))
                            .build());
        }
        try {
            Sandbox before = live.sandbox();
            // Only the managers know a task's addresses, so it gets those that it had.
            EndpointSettings settings = requested.getIpamConfig().getSerializedSize() > 0
                    ? requested
                    : live.disconnected().getOrDefault(name, requested);
            SandboxEndpoint endpoint = endpoints.join(live, container, name, settings);
            boolean done = false;
            try {
                syncRoutesAndPorts(live, container);
                dns.configure(live, container);
                writeFiles(live, container, links.active(live));
                sandboxes.save(live);
                done = true;
            } finally {
                if (!done) {
                    endpoints.remove(live, endpoint);
                    live.update(before);
                }
            }
            live.disconnected().remove(name);
            return Map.entry(name, endpoint.getSettings());
        } catch (IOException e) {
            throw EngineException.internal(
                    "failed to connect container " + container.getName() + " to network " + name + ": "
                            + e.getMessage(),
                    e);
        }
    }

    @Override
    public String disconnect(ContainerRecord container, String reference) {
        if (container.containsEndpoints(reference) && networks.find(reference).isEmpty()) {
            // A swarm network exists on this node only while a running container is attached to it.
            return reference;
        }
        LocalNetwork network = store.require(reference);
        if (network.name().equals(LocalNetwork.HOST)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "container cannot be disconnected from host network or connected to host network");
        }
        LiveSandbox live = sandboxes.get(container.getId());
        Optional<SandboxEndpoint> existing = live == null
                ? Optional.empty()
                : live.endpoints().stream()
                        .filter(each -> each.getNetworkId().equals(network.id()))
                        .findFirst();
        if (!container.containsEndpoints(network.name()) && existing.isEmpty()) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "container " + container.getId() + " is not connected to network " + network.name());
        }
        if (live != null && existing.isPresent()) {
            try {
                endpoints.remove(live, existing.get());
                if (network.hasSwarmDns() && EndpointValidator.isTask(container)) {
                    live.disconnected()
                            .put(
                                    network.name(),
                                    requestedSettings(existing.get().getSettings()));
                }
                if (network.usesSubInterfaces()) {
                    SubInterfaces.delete(live.requireNamespace(), existing.get().getLink());
                }
                syncRoutesAndPorts(live, container);
                writeHostsFile(live, container);
                sandboxes.save(live);
            } catch (IOException e) {
                throw EngineException.internal(
                        "failed to disconnect container " + container.getName() + " from network " + network.name()
                                + ": " + e.getMessage(),
                        e);
            }
        }
        return network.name();
    }

    @Override
    public SandboxObservation observe(ContainerRecord container, boolean withUdp, BooleanSupplier ownSetup)
            throws IOException {
        String mode = container.getHostConfig().getNetworkMode();
        boolean joined = mode.startsWith(EndpointValidator.CONTAINER_MODE);
        LiveSandbox live =
                sandboxes.get(joined ? mode.substring(EndpointValidator.CONTAINER_MODE.length()) : container.getId());
        SandboxObserver observer = live == null ? null : live.observer(networks);
        if (observer == null) {
            return SandboxObservation.UNKNOWN;
        }
        return joined ? observer.observeSockets(withUdp) : observer.observe(withUdp, ownSetup);
    }

    /** Enables the repair of the host's network state, from the end of {@link #recover} until this is closed. */
    public void reconcileHost() throws IOException {
        reconciler = new HostReconciler(networks.host(), networks.conditions(), this::reconcileOnce);
    }

    NetworkDiff reconcileOnce(boolean ruleset, Predicate<String> due) throws IOException {
        NetworkDiff differences = NetworkDiff.repairing(sandboxes.containerNames(), ruleset, due);
        new NetworkCheck(networks, sandboxes.directory(), sandboxes.all(), differences).run(List.of());
        networks.conditions().replace(NodeCondition.Type.ROUTING, RouteDiversions.find(networks, differences));
        return differences;
    }

    @Override
    public void recover(Set<String> supposedToRun) throws IOException {
        boolean done = false;
        try {
            new SandboxRecovery(networks, sandboxes, endpoints, ports, dns).run(supposedToRun);
            done = true;
        } finally {
            HostReconciler current = reconciler;
            if (current != null) {
                current.start(!done);
                resolverWatch.start();
            }
        }
    }

    /**
     * Compares this host with the engine's containers and networks, and with the managers' allocations.
     *
     * @param allocated the managers' allocations; empty on a worker
     */
    public List<NetworkDiff.Difference> differences(List<AllocatedAddress> allocated) throws IOException {
        return differences(allocated, CHECK_ATTEMPTS_MAX);
    }

    /** Retries with the remaining containers if one stops during the comparison. */
    private List<NetworkDiff.Difference> differences(List<AllocatedAddress> allocated, int attempts)
            throws IOException {
        NetworkDiff differences = new NetworkDiff(sandboxes.containerNames());
        try {
            new NetworkCheck(networks, sandboxes.directory(), List.copyOf(sandboxes.all()), differences).run(allocated);
            return differences.found();
        } catch (IOException | UncheckedIOException e) {
            Throwable cause = e instanceof UncheckedIOException ? e.getCause() : e;
            if (cause instanceof LinuxException gone && gone.errno() == LinuxException.ENOENT) {
                if (attempts > 1) {
                    return differences(allocated, attempts - 1);
                }
                return List.of(new NetworkDiff.Difference(
                        NetworkDiff.Kind.INCOMPLETE,
                        "this host",
                        "a container stopped during the check: " + gone.getMessage(),
                        "run the check again"));
            }
            throw e;
        }
    }

    /** Closes the sockets. Running containers keep their sandboxes; if there are none, the host is cleaned up. */
    @Override
    public void close() throws IOException {
        closeSockets();
        networks.close();
    }

    /** Closes the sockets and leaves the host as it is, as a killed process does. */
    public void closeSockets() throws IOException {
        resolverWatch.close();
        HostReconciler current = reconciler;
        if (current != null) {
            current.close();
        }
        for (LiveSandbox live : sandboxes.all()) {
            live.closeSockets();
        }
        ports.closeSockets();
    }
}
