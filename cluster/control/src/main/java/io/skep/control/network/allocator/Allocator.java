package io.skep.control.network.allocator;

import com.google.protobuf.Message;
import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.network.Subnet;
import io.skep.control.model.Lookups;
import io.skep.control.model.Loop;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.control.network.alias.ServiceAliases;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Endpoint;
import io.skep.wire.EndpointSpec;
import io.skep.wire.HostOptions;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Node;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.net.InetAddress;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Allocates subnets and VXLAN IDs to networks, ports and virtual IPs to services, and addresses to tasks and nodes.
 *
 * <p>Allocations are derived from the cluster state alone: each observed change claims the object's current resources
 * and releases its previous ones. {@link #act} claims a resource when it allocates it, and the second claim, when that
 * change is observed, is a no-op. A task owns its addresses until it reaches a terminal state, even if it is then kept
 * as history.
 *
 * <p>A failed allocation is retried after any release, and a blocked task reports the cause in its status. A blocked
 * service releases its addresses in networks that are no longer in its spec, because those networks may be removed in
 * the meantime. It keeps its ports, because its old tasks still serve them. A fully allocated task moves to PENDING,
 * which hands it to the scheduler.
 */
public final class Allocator implements Loop {
    private static final String TASK_OWNER = "task ";
    private static final String ALLOCATED_MESSAGE = "pending task scheduling";

    private final NetworkAllocator networks = new NetworkAllocator();
    private final PortAllocator ports = new PortAllocator();
    private final Set<String> dirtyNetworks = new LinkedHashSet<>();
    private final Set<String> dirtyServices = new LinkedHashSet<>();
    private final Set<String> dirtyTasks = new LinkedHashSet<>();
    private final Set<String> dirtyNodes = new LinkedHashSet<>();
    private final Map<String, String> networkFailures = new TreeMap<>();
    private final Map<String, String> serviceFailures = new TreeMap<>();
    private final Set<String> waitingTasks = new LinkedHashSet<>();
    private final Set<String> waitingNodes = new LinkedHashSet<>();
    private boolean somethingReleased;

    public Allocator(ClusterState state) {
        networks.former().load(state);
        for (Network network : oldestFirst(Kind.NETWORK, state.networks().values())) {
            networks.add(network);
            dirtyNetworks.add(network.getId());
        }
        for (Node node : oldestFirst(Kind.NODE, state.nodes().values())) {
            claim(node);
            dirtyNodes.add(node.getId());
        }
        for (Service service : oldestFirst(Kind.SERVICE, state.services().values())) {
            claim(service);
            networks.countFixed(service, 1);
            dirtyServices.add(service.getId());
        }
        List<Task> concerned = state.tasks().values().stream()
                .filter(task -> task.getNetworksCount() > 0 || needsAllocation(task))
                .toList();
        for (Task task : oldestFirst(Kind.TASK, concerned)) {
            task.getNetworksList().forEach(each -> networks.skipVnis(each.getNetwork()));
            claim(task);
            if (needsAllocation(task)) {
                dirtyTasks.add(task.getId());
            }
        }
    }

    private static <T extends Message> List<T> oldestFirst(Kind<T> kind, Collection<T> objects) {
        Function<T, Instant> made =
                object -> ProtoTimes.instant(kind.meta(object).getCreatedAt());
        return objects.stream()
                .sorted(Comparator.comparing(made).thenComparing(kind::id))
                .toList();
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Network> network = event.as(Kind.NETWORK);
        if (network != null) {
            observeNetwork(network, state);
        }
        Event<Service> service = event.as(Kind.SERVICE);
        if (service != null) {
            observeService(service, state);
        }
        Event<Task> task = event.as(Kind.TASK);
        if (task != null) {
            observeTask(task);
        }
        Event<Node> node = event.as(Kind.NODE);
        if (node != null) {
            observeNode(node);
        }
    }

    private void observeNetwork(Event<Network> event, ClusterState state) {
        Network after = event.after();
        if (after == null) {
            networks.remove(event.object());
            networkFailures.remove(event.id());
            somethingReleased = true;
        } else {
            networks.add(after);
            dirtyNetworks.add(after.getId());
        }
        // A network can be removed while its tasks are still stopping.
        boolean mesh = event.object().getSpec().getIngress();
        if (mesh || after == null) {
            for (Node node : state.nodes().values()) {
                if (mesh || isAttached(node, event.id())) {
                    dirtyNodes.add(node.getId());
                }
            }
        }
    }

    private static boolean isAttached(Node node, String networkId) {
        return node.getAttachmentsList().stream()
                .anyMatch(attachment -> attachment.getNetwork().getId().equals(networkId));
    }

    private void observeService(Event<Service> event, ClusterState state) {
        Service before = event.before();
        Service after = event.after();
        String owner = serviceOwner(event.id());
        if (after != null) {
            claim(after);
            networks.countFixed(after, 1);
            dirtyServices.add(after.getId());
        } else {
            serviceFailures.remove(event.id());
        }
        if (before != null) {
            networks.countFixed(before, -1);
            somethingReleased |= NetworkModes.hasFixedAddress(before.getSpec().getTask());
            Endpoint kept = after == null ? Endpoint.getDefaultInstance() : after.getEndpoint();
            for (Endpoint.VirtualIP address : before.getEndpoint().getVirtualIpsList()) {
                if (!kept.getVirtualIpsList().contains(address)) {
                    somethingReleased |= networks.release(address.getNetworkId(), List.of(address.getAddr()), owner);
                    networks.former().add(before, address, state);
                }
            }
            for (PortConfig port : before.getEndpoint().getPortsList()) {
                if (isIngressPort(port) && kept.getPortsList().stream().noneMatch(other -> isSamePort(other, port))) {
                    somethingReleased |= ports.release(port, event.id());
                }
            }
        }
    }

    private void observeTask(Event<Task> event) {
        Task before = event.before();
        Task after = event.after();
        if (after != null && needsAllocation(after)) {
            dirtyTasks.add(after.getId());
        } else {
            waitingTasks.remove(event.id());
        }
        if (before != null && after != null && TaskStates.isDesired(before) && !TaskStates.isDesired(after)) {
            somethingReleased |= NetworkModes.hasFixedAddress(after.getSpec());
        }
        boolean holdsBefore = before != null && !TaskStates.isTerminal(before);
        boolean holdsAfter = after != null && !TaskStates.isTerminal(after);
        if (before != null
                && after != null
                && holdsBefore == holdsAfter
                && before.getNodeId().equals(after.getNodeId())
                && before.getNetworksList().equals(after.getNetworksList())) {
            return;
        }
        if (after != null && holdsAfter) {
            claim(after);
        }
        if (before != null && holdsBefore) {
            List<NetworkAttachment> kept = after != null && holdsAfter ? after.getNetworksList() : List.of();
            somethingReleased |= release(before.getNetworksList(), kept, taskOwner(event.id()));
        }
        markNode(before);
        markNode(after);
    }

    private void markNode(@Nullable Task task) {
        if (task != null && task.getNetworksCount() > 0 && !task.getNodeId().isEmpty()) {
            dirtyNodes.add(task.getNodeId());
        }
    }

    private void observeNode(Event<Node> event) {
        Node before = event.before();
        Node after = event.after();
        if (after == null || Nodes.isDown(after)) {
            // A replacement may be waiting for the fixed address of a task there.
            dirtyTasks.addAll(waitingTasks);
        }
        if (after != null) {
            claim(after);
            if (before == null || !before.getAttachmentsList().equals(after.getAttachmentsList())) {
                dirtyNodes.add(after.getId());
            }
        } else {
            waitingNodes.remove(event.id());
        }
        if (before != null) {
            List<NetworkAttachment> kept = after == null ? List.of() : after.getAttachmentsList();
            somethingReleased |= release(before.getAttachmentsList(), kept, nodeOwner(event.id()));
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        Cluster cluster = transaction.state().cluster();
        if (cluster == null) {
            return;
        }
        if (somethingReleased) {
            somethingReleased = false;
            dirtyNetworks.addAll(networkFailures.keySet());
            dirtyServices.addAll(serviceFailures.keySet());
            dirtyTasks.addAll(waitingTasks);
            dirtyNodes.addAll(waitingNodes);
        }
        drain(transaction, dirtyNetworks, id -> allocateNetwork(transaction, id, cluster));
        drain(transaction, dirtyServices, id -> allocateService(transaction, id));
        drain(transaction, dirtyTasks, id -> allocateTask(transaction, id, now));
        drain(transaction, dirtyNodes, id -> allocateNode(transaction, id));
        networks.former().save(transaction);
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }

    private static void drain(Transaction transaction, Set<String> dirty, Consumer<String> allocate) {
        Iterator<String> ids = dirty.iterator();
        while (ids.hasNext() && !transaction.isFull()) {
            String id = ids.next();
            ids.remove();
            allocate.accept(id);
        }
    }

    private void allocateNetwork(Transaction transaction, String id, Cluster cluster) {
        Network network = transaction.state().networks().get(id);
        networkFailures.remove(id);
        if (network == null || NetworkAllocator.isAllocated(network)) {
            return;
        }
        try {
            transaction.put(Kind.NETWORK, networks.allocate(network, cluster, HostSubnets.of(transaction.state())));
        } catch (AllocationException e) {
            networkFailures.put(id, e.text());
            return;
        }
        dirtyServices.addAll(serviceFailures.keySet());
        dirtyTasks.addAll(waitingTasks);
    }

    private void allocateService(Transaction transaction, String id) {
        ClusterState state = transaction.state();
        Service service = state.services().get(id);
        serviceFailures.remove(id);
        if (service == null || service.getDown()) {
            return;
        }
        if (!isAllocated(service, state)) {
            try {
                transaction.put(
                        Kind.SERVICE,
                        service.toBuilder()
                                .setEndpoint(endpoint(service, state))
                                .build());
            } catch (AllocationException e) {
                serviceFailures.put(id, e.text());
                releaseUnusedVips(transaction, service);
            }
        }
        for (String taskId : waitingTasks) {
            Task task = state.tasks().get(taskId);
            if (task != null && task.getServiceId().equals(id)) {
                dirtyTasks.add(taskId);
            }
        }
    }

    private static void releaseUnusedVips(Transaction transaction, Service service) {
        Set<String> wanted = vipNetworks(service, transaction.state()).keySet();
        List<Endpoint.VirtualIP> kept = service.getEndpoint().getVirtualIpsList().stream()
                .filter(address -> wanted.contains(address.getNetworkId()))
                .toList();
        if (kept.size() < service.getEndpoint().getVirtualIpsCount()) {
            Service.Builder trimmed = service.toBuilder();
            trimmed.getEndpointBuilder().clearVirtualIps().addAllVirtualIps(kept);
            transaction.put(Kind.SERVICE, trimmed.build());
        }
    }

    /** Returns whether the service's allocated endpoint matches its spec exactly. */
    private boolean isAllocated(Service service, ClusterState state) {
        Endpoint endpoint = service.getEndpoint();
        if (!service.hasEndpoint()
                || endpoint.hasSpec() != service.getSpec().hasEndpoint()
                || !endpoint.getSpec().equals(service.getSpec().getEndpoint())) {
            return false;
        }
        Set<String> have = new LinkedHashSet<>();
        endpoint.getVirtualIpsList().forEach(address -> have.add(address.getNetworkId()));
        return have.equals(vipNetworks(service, state).keySet());
    }

    private Endpoint endpoint(Service service, ClusterState state) throws AllocationException {
        String owner = serviceOwner(service.getId());
        Endpoint old = service.getEndpoint();
        Endpoint.Builder endpoint = Endpoint.newBuilder();
        if (service.getSpec().hasEndpoint()) {
            endpoint.setSpec(service.getSpec().getEndpoint());
        }
        List<PortConfig> takenPorts = new ArrayList<>();
        Map<String, String> takenAddresses = new HashMap<>();
        try {
            for (PortConfig wanted : service.getSpec().getEndpoint().getPortsList()) {
                PortConfig port = resolvePort(service, wanted, old, endpoint.getPortsList(), state);
                if (isIngressPort(port) && old.getPortsList().stream().noneMatch(other -> isSamePort(other, port))) {
                    takenPorts.add(port);
                }
                endpoint.addPorts(port);
            }
            for (Map.Entry<String, @Nullable Network> wanted :
                    vipNetworks(service, state).entrySet()) {
                String networkId = wanted.getKey();
                Network network = wanted.getValue();
                if (network == null) {
                    throw new AllocationException("network " + networkId + " does not exist");
                }
                requireAllocated(network);
                String address = vip(old, networkId);
                if (address == null) {
                    address = vipOfTasks(service, networkId, state)
                            .filter(known -> networks.claim(networkId, known, owner))
                            .orElse(null);
                    if (address == null) {
                        address = networks.allocateVip(network, service, owner);
                    }
                    takenAddresses.put(networkId, address);
                }
                endpoint.addVirtualIps(
                        Endpoint.VirtualIP.newBuilder().setNetworkId(networkId).setAddr(address));
            }
        } catch (AllocationException e) {
            takenPorts.forEach(port -> ports.release(port, service.getId()));
            takenAddresses.forEach((networkId, address) -> networks.release(networkId, List.of(address), owner));
            throw e;
        }
        return endpoint.build();
    }

    /**
     * Returns the virtual IP that the service's live tasks still use. An update that released it may be rolled back
     * before it replaces them.
     */
    private static Optional<String> vipOfTasks(Service service, String networkId, ClusterState state) {
        return state.tasksOfService(service.getId()).stream()
                .filter(task -> !TaskStates.isTerminal(task))
                .map(task -> vip(task.getEndpoint(), networkId))
                .filter(Objects::nonNull)
                .findFirst();
    }

    /** Returns the ports of a live task whose endpoint spec matches the service's, as it may again after a rollback. */
    private static List<PortConfig> portsOfTasks(Service service, ClusterState state) {
        return state.tasksOfService(service.getId()).stream()
                .filter(task -> !TaskStates.isTerminal(task)
                        && task.getEndpoint().getSpec().equals(service.getSpec().getEndpoint()))
                .map(task -> task.getEndpoint().getPortsList())
                .findFirst()
                .orElse(List.of());
    }

    private PortConfig resolvePort(
            Service service, PortConfig wanted, Endpoint old, List<PortConfig> resolved, ClusterState state)
            throws AllocationException {
        if (wanted.getPublishMode() != PortConfig.PublishMode.INGRESS) {
            return wanted;
        }
        if (wanted.getPublishedPort() != 0) {
            if (!ports.claim(wanted, service.getId())) {
                throw new AllocationException(
                        "port " + wanted.getPublishedPort() + " is already in use by service " + ports.owner(wanted));
            }
            return wanted;
        }
        List<PortConfig> before = new ArrayList<>(portsOfTasks(service, state));
        before.addAll(old.getPortsList());
        for (PortConfig had : before) {
            boolean same = had.toBuilder().clearPublishedPort().build().equals(wanted);
            boolean usedAgain = resolved.stream().anyMatch(other -> isSamePort(other, had))
                    || service.getSpec().getEndpoint().getPortsList().stream()
                            .anyMatch(other -> isSamePort(other, had));
            if (same && !usedAgain && ports.claim(had, service.getId())) {
                return had;
            }
        }
        int port = ports.allocate(wanted.getProtocol(), service.getId(), state);
        return wanted.toBuilder().setPublishedPort(port).build();
    }

    /** Returns the networks in which a service needs a virtual IP, by ID. A missing network maps to null. */
    private static Map<String, @Nullable Network> vipNetworks(Service service, ClusterState state) {
        Map<String, @Nullable Network> found = new LinkedHashMap<>();
        EndpointSpec spec = service.getSpec().getEndpoint();
        if (spec.getMode() != EndpointSpec.ResolutionMode.VIP) {
            return found;
        }
        if (Lookups.hasIngressPorts(spec)) {
            Network ingress = Lookups.ingress(state);
            found.put(ingress == null ? "ingress" : ingress.getId(), ingress);
        }
        for (NetworkAttachmentConfig config : Lookups.networksOf(service.getSpec())) {
            Network network = Lookups.network(state, config.getTarget());
            if (network == null) {
                found.put(config.getTarget(), null);
            } else if (NetworkAllocator.isOverlay(network)) {
                found.put(network.getId(), network);
            }
        }
        return found;
    }

    private void allocateTask(Transaction transaction, String id, Instant now) {
        ClusterState state = transaction.state();
        Task task = state.tasks().get(id);
        waitingTasks.remove(id);
        if (task == null || !needsAllocation(task)) {
            return;
        }
        Service service = state.services().get(task.getServiceId());
        if (service == null && !task.getServiceId().isEmpty()) {
            return;
        }
        Task.Builder allocated = task.toBuilder();
        try {
            if (service != null) {
                if (!isAllocated(service, state)) {
                    String failure = serviceFailures.get(service.getId());
                    throw new AllocationException(
                            failure == null
                                    ? "the service has not been allocated its virtual IPs and ports yet"
                                    : failure);
                }
                allocated.setEndpoint(service.getEndpoint());
            }
            takeOverFixedAddresses(transaction, task);
            allocated.clearNetworks().addAllNetworks(attachments(task, service, state));
        } catch (AllocationException e) {
            waitingTasks.add(id);
            if (!task.getStatus().getErr().equals(e.text())) {
                transaction.put(Kind.TASK, TaskWaits.with(task, new TaskWait(e.reason(), e.text()), now));
            }
            return;
        }
        allocated.setStatus(TaskStatus.newBuilder()
                .setState(TaskState.PENDING)
                .setTimestamp(ProtoTimes.timestamp(now))
                .setMessage(ALLOCATED_MESSAGE));
        transaction.put(Kind.TASK, ServiceAliases.applyTo(allocated.build(), service));
    }

    /**
     * Frees the fixed addresses of a task that outgoing tasks on lost nodes still own. Those may not terminate for
     * days, and are stopped if their node returns.
     */
    private void takeOverFixedAddresses(Transaction transaction, Task task) throws AllocationException {
        for (HostOptions.FixedAddress fixed : FixedAddresses.of(task.getSpec())) {
            ClusterState state = transaction.state();
            Network network = state.networks().byName(fixed.getNetwork());
            InetAddress address = Subnet.parseHost(fixed.getAddress());
            String owner = network == null ? null : networks.owner(network.getId(), address);
            Task holder = owner != null && owner.startsWith(TASK_OWNER)
                    ? state.tasks().get(owner.substring(TASK_OWNER.length()))
                    : null;
            if (network == null || holder == null || TaskStates.isDesired(holder)) {
                continue;
            }
            if (!TaskStates.isStopped(state, holder)) {
                throw new AllocationException(
                        WaitingReason.FIXED_ADDRESS,
                        "waiting for the previous task with address " + fixed.getAddress() + " to stop");
            }
            Task.Builder stripped = holder.toBuilder();
            for (NetworkAttachment.Builder attachment : stripped.getNetworksBuilderList()) {
                if (attachment.getNetwork().getId().equals(network.getId())) {
                    List<String> kept = attachment.getAddressesList().stream()
                            .filter(text -> !Subnet.parseHost(text).equals(address))
                            .toList();
                    attachment.clearAddresses().addAllAddresses(kept);
                }
            }
            transaction.put(Kind.TASK, stripped.build());
            networks.release(network.getId(), List.of(fixed.getAddress()), taskOwner(holder.getId()));
        }
    }

    private List<NetworkAttachment> attachments(Task task, @Nullable Service service, ClusterState state)
            throws AllocationException {
        String owner = taskOwner(task.getId());
        List<NetworkAttachment> attachments = new ArrayList<>();
        try {
            if ((service != null && Lookups.hasIngressPorts(service.getSpec().getEndpoint()))
                    || Lookups.hasUnlistedPorts(task.getSpec())) {
                Network ingress = Lookups.ingress(state);
                if (ingress == null) {
                    throw new AllocationException("network ingress does not exist");
                }
                attachments.add(attachment(task, ingress, NetworkAttachmentConfig.getDefaultInstance()));
            }
            for (NetworkAttachmentConfig config : Lookups.networksOf(task, service)) {
                Network network = Lookups.network(state, config.getTarget());
                if (network == null) {
                    throw new AllocationException("network " + config.getTarget() + " does not exist");
                }
                attachments.add(attachment(task, network, config));
            }
        } catch (AllocationException e) {
            release(attachments, List.of(), owner);
            throw e;
        }
        return attachments;
    }

    private NetworkAttachment attachment(Task task, Network network, NetworkAttachmentConfig config)
            throws AllocationException {
        requireAllocated(network);
        NetworkAttachment.Builder attachment = NetworkAttachment.newBuilder()
                .setNetwork(network)
                .addAllAliases(config.getAliasesList())
                .putAllDriverAttachmentOpts(config.getDriverAttachmentOptsMap());
        if (NetworkAllocator.isOverlay(network)) {
            String owner = taskOwner(task.getId());
            List<InetAddress> fixed = FixedAddresses.in(task.getSpec(), network);
            attachment.addAllAddresses(
                    config.getAddressesCount() == 0 || !fixed.isEmpty()
                            ? networks.allocateAddresses(network, fixed, owner)
                            : networks.allocateRequested(network, config.getAddressesList(), owner));
        }
        return attachment.build();
    }

    private void allocateNode(Transaction transaction, String id) {
        ClusterState state = transaction.state();
        Node node = state.nodes().get(id);
        waitingNodes.remove(id);
        if (node == null) {
            return;
        }
        Map<String, Network> wanted = overlaysOf(node, state);
        Map<String, NetworkAttachment> have = new HashMap<>();
        node.getAttachmentsList()
                .forEach(attachment -> have.put(attachment.getNetwork().getId(), attachment));
        List<NetworkAttachment> attachments = new ArrayList<>();
        for (Network network : wanted.values()) {
            NetworkAttachment existing = have.get(network.getId());
            if (existing != null) {
                attachments.add(existing);
                continue;
            }
            try {
                attachments.add(NetworkAttachment.newBuilder()
                        .setNetwork(network)
                        .addAddresses(networks.allocateIpv4(network, nodeOwner(id)))
                        .build());
            } catch (AllocationException e) {
                waitingNodes.add(id);
            }
        }
        if (!attachments.equals(node.getAttachmentsList())) {
            transaction.put(
                    Kind.NODE,
                    node.toBuilder()
                            .clearAttachments()
                            .addAllAttachments(attachments)
                            .build());
        }
    }

    /** Returns the current versions of the overlay networks that a node needs, with the ingress network first. */
    private Map<String, Network> overlaysOf(Node node, ClusterState state) {
        Map<String, Network> wanted = new LinkedHashMap<>();
        Network ingress = Lookups.ingress(state);
        if (ingress != null && networks.hasPools(ingress.getId())) {
            wanted.put(ingress.getId(), ingress);
        }
        Map<String, Network> ofTasks = new TreeMap<>();
        for (Task task : state.tasksOfNode(node.getId())) {
            if (TaskStates.isTerminal(task)) {
                continue;
            }
            for (NetworkAttachment attachment : task.getNetworksList()) {
                Network network = state.networks().get(attachment.getNetwork().getId());
                if (network != null && networks.hasPools(network.getId())) {
                    ofTasks.put(network.getId(), network);
                }
            }
        }
        ofTasks.forEach(wanted::putIfAbsent);
        return wanted;
    }

    private void requireAllocated(Network network) throws AllocationException {
        if (!NetworkAllocator.isAllocated(network)) {
            String failure = networkFailures.get(network.getId());
            throw new AllocationException(
                    failure == null
                            ? "network " + network.getSpec().getAnnotations().getName()
                                    + " has not been allocated a subnet yet"
                            : failure);
        }
    }

    private void claim(Service service) {
        for (Endpoint.VirtualIP address : service.getEndpoint().getVirtualIpsList()) {
            networks.claim(address.getNetworkId(), address.getAddr(), serviceOwner(service.getId()));
        }
        for (PortConfig port : service.getEndpoint().getPortsList()) {
            if (isIngressPort(port)) {
                ports.claim(port, service.getId());
            }
        }
    }

    private void claim(Task task) {
        if (!TaskStates.isTerminal(task)) {
            claim(task.getNetworksList(), taskOwner(task.getId()));
        }
    }

    private void claim(Node node) {
        claim(node.getAttachmentsList(), nodeOwner(node.getId()));
    }

    private void claim(List<NetworkAttachment> attachments, String owner) {
        for (NetworkAttachment attachment : attachments) {
            for (String address : attachment.getAddressesList()) {
                networks.claim(attachment.getNetwork().getId(), address, owner);
            }
        }
    }

    private boolean release(List<NetworkAttachment> attachments, List<NetworkAttachment> kept, String owner) {
        boolean released = false;
        for (NetworkAttachment attachment : attachments) {
            List<String> addresses = new ArrayList<>(attachment.getAddressesList());
            for (NetworkAttachment other : kept) {
                if (other.getNetwork().getId().equals(attachment.getNetwork().getId())) {
                    addresses.removeAll(other.getAddressesList());
                }
            }
            released |= networks.release(attachment.getNetwork().getId(), addresses, owner);
        }
        return released;
    }

    private static boolean needsAllocation(Task task) {
        return task.getStatus().getStateValue() < TaskState.PENDING_VALUE && TaskStates.isDesired(task);
    }

    private static boolean isIngressPort(PortConfig port) {
        return port.getPublishMode() == PortConfig.PublishMode.INGRESS && port.getPublishedPort() != 0;
    }

    private static boolean isSamePort(PortConfig one, PortConfig other) {
        return isIngressPort(one)
                && isIngressPort(other)
                && one.getProtocol() == other.getProtocol()
                && one.getPublishedPort() == other.getPublishedPort();
    }

    private static @Nullable String vip(Endpoint endpoint, String networkId) {
        for (Endpoint.VirtualIP address : endpoint.getVirtualIpsList()) {
            if (address.getNetworkId().equals(networkId)) {
                return address.getAddr();
            }
        }
        return null;
    }

    private static String serviceOwner(String id) {
        return "service " + id;
    }

    private static String taskOwner(String id) {
        return TASK_OWNER + id;
    }

    private static String nodeOwner(String id) {
        return "node " + id;
    }
}
