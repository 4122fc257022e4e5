package io.skep.network.service;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.HalfOpenConnections;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkInventory;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.service.NatConnections.Filter;
import io.skep.network.service.NatConnections.Reason;
import io.skep.network.service.ServiceNetwork.Attachment;
import io.skep.network.service.ServiceNetwork.Backend;
import io.skep.network.service.ServiceNetwork.Port;
import io.skep.network.service.VipRules.IngressLink;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Load-balances service virtual IPs inside the containers of this node. DNAT happens in each container's own namespace,
 * so tasks see the client's source address.
 *
 * <p>Changes are batched on the executor and applied to all containers. At most one change is pending for each service.
 *
 * <p>Thread-safe.
 */
final class VipLoadBalancer {
    private static final Logger LOG = LoggerFactory.getLogger(VipLoadBalancer.class);

    private record Service(String network, InetAddress address) {}

    /** A container and the rules applied in it. */
    private static final class AttachedContainer {
        final Attachment attachment;
        final Map<Service, List<Backend>> known = new HashMap<>();
        final @Nullable IngressLink ingress;
        boolean hasTable;
        boolean updateFailed;

        AttachedContainer(Attachment attachment, @Nullable IngressLink ingress) {
            this.ingress = ingress;
            this.attachment = attachment;
        }
    }

    private final boolean six;
    private final Executor executor;
    private final Map<Service, List<Backend>> services = new ConcurrentHashMap<>();

    /** Serializes changes to the rules. */
    private final ReentrantLock kernel = new ReentrantLock();

    private final Map<String, AttachedContainer> containers = new HashMap<>();
    private final AtomicInteger turn = new AtomicInteger();

    private final Object changing = new Object();
    private Set<Service> changed = new LinkedHashSet<>();

    /**
     * @param six whether it handles IPv6 virtual IPs
     * @param executor applies the changes to the kernel
     */
    VipLoadBalancer(boolean six, Executor executor) {
        this.six = six;
        this.executor = executor;
    }

    void attach(String container, Attachment attachment) throws IOException {
        AttachedContainer attached = new AttachedContainer(attachment, ingressLink(attachment));
        kernel.lock();
        try {
            containers.put(container, attached);
            // The same transaction replaces any rules of a previous process.
            update(attached, services.keySet(), true);
        } finally {
            kernel.unlock();
        }
    }

    /** Returns the container's link in the ingress network, if it has an address of this family there. */
    private @Nullable IngressLink ingressLink(Attachment attachment) throws IOException {
        InetAddress ingress = attachment.ingress();
        if (ingress == null) {
            return null;
        }
        NetworkInventory inside = NetworkInventory.of(attachment.namespace());
        for (Netlink.Link link : inside.links()) {
            List<Subnet> addresses = inside.addresses().getOrDefault(link.index(), List.of());
            if (addresses.stream().anyMatch(each -> each.address().equals(ingress))) {
                return six && addresses.stream().allMatch(Subnet::isIpv4)
                        ? null
                        : new IngressLink(link.name(), ingress);
            }
        }
        // The container has removed the address, or is being torn down.
        return null;
    }

    void detach(String container) {
        kernel.lock();
        try {
            containers.remove(container);
        } finally {
            kernel.unlock();
        }
    }

    void put(String network, InetAddress address, Collection<Backend> backends) {
        Service service = new Service(network, address);
        List<Backend> now = List.copyOf(backends);
        if (!now.equals(services.put(service, now))) {
            scheduleUpdate(service);
        }
    }

    void remove(String network, InetAddress address) {
        Service service = new Service(network, address);
        if (services.remove(service) != null) {
            scheduleUpdate(service);
        }
    }

    /** Deletes unreplied conntrack entries for these tasks, so that retransmissions reach another task. */
    void deleteUnreplied(String network, Set<InetAddress> tasks) {
        kernel.lock();
        try (ExecutorService each = Executors.newVirtualThreadPerTaskExecutor()) {
            containers.forEach((container, attached) -> each.execute(() -> {
                List<Filter> filters = new ArrayList<>();
                attached.known.forEach((service, backends) -> {
                    if (service.network().equals(network)) {
                        backends.stream()
                                .filter(backend -> tasks.contains(backend.address()))
                                .forEach(backend -> filters.add(
                                        new Filter(service.address(), backend.address(), Reason.UNREACHABLE)));
                    }
                });
                try {
                    NatConnections.delete(attached.attachment.namespace(), filters);
                } catch (IOException e) {
                    LOG.warn(
                            "load balancer: failed to delete conntrack entries for unreachable tasks in container {}: {}",
                            container,
                            e.getMessage());
                }
            }));
        } finally {
            kernel.unlock();
        }
    }

    /** See {@link ServiceNetwork#resetConnections}. Handles both address families. */
    void resetConnections(String network, Set<InetAddress> peers, Set<InetAddress> absent) {
        kernel.lock();
        try (ExecutorService each = Executors.newVirtualThreadPerTaskExecutor()) {
            containers.forEach((container, attached) -> {
                if (attached.attachment.networks().contains(network)) {
                    each.execute(() -> {
                        try {
                            HalfOpenConnections.reset(attached.attachment.namespace(), peers, absent);
                        } catch (IOException e) {
                            LOG.warn(
                                    "load balancer: failed to reset the connections to lost tasks in container {}: {}",
                                    container,
                                    e.getMessage());
                        }
                    });
                }
            });
        } finally {
            kernel.unlock();
        }
    }

    private void scheduleUpdate(Service service) {
        synchronized (changing) {
            changed.add(service);
            if (changed.size() > 1) {
                return;
            }
        }
        executor.execute(this::updateAll);
    }

    private void updateAll() {
        kernel.lock();
        try {
            Set<Service> all;
            synchronized (changing) {
                all = changed;
                changed = new LinkedHashSet<>();
            }
            // Update containers concurrently: in each transaction, the kernel waits a few milliseconds for packets in
            // flight.
            try (ExecutorService each = Executors.newVirtualThreadPerTaskExecutor()) {
                affectedBy(all)
                        .forEach((container, attached) -> each.execute(() -> {
                            try {
                                update(attached, all, false);
                            } catch (IOException e) {
                                LOG.warn(
                                        "load balancer: failed to update the virtual IP rules of container {}: {}",
                                        container,
                                        e.getMessage());
                            }
                        }));
            }
        } finally {
            kernel.unlock();
        }
    }

    /** Returns the containers in the services' networks, and those whose table may have to be created. */
    private Map<String, AttachedContainer> affectedBy(Set<Service> changes) {
        Set<String> networks = changes.stream().map(Service::network).collect(Collectors.toSet());
        Map<String, AttachedContainer> affected = new HashMap<>();
        containers.forEach((container, attached) -> {
            if (!attached.hasTable || !Collections.disjoint(networks, attached.attachment.networks())) {
                affected.put(container, attached);
            }
        });
        return affected;
    }

    /** @param first whether there may be rules that an earlier engine left; they are replaced in the same step */
    private void update(AttachedContainer attached, Collection<Service> all, boolean first) throws IOException {
        List<Service> differing = (attached.hasTable ? all : services.keySet())
                .stream()
                        .filter(service -> attached.attachment.networks().contains(service.network()))
                        .filter(service -> !Objects.equals(attached.known.get(service), services.get(service)))
                        .toList();
        if (differing.isEmpty() && (!first || hasNoRules(attached))) {
            return;
        }
        VipRules rules = new VipRules(six);
        List<Port> ports = attached.attachment.ports();
        if (first && differing.isEmpty() && attached.ingress == null) {
            rules.deleteTable();
        } else if (!attached.hasTable) {
            rules.createTable(attached.ingress, ports);
            attached.hasTable = true;
        }
        List<Filter> gone = new ArrayList<>();
        for (Service service : differing) {
            List<Backend> before = attached.known.get(service);
            List<Backend> now = services.get(service);
            if (now != null) {
                attached.known.put(service, now);
                List<InetAddress> enabled = enabled(now);
                if (before == null || !enabled(before).equals(enabled)) {
                    // Each container starts its round robin at a different backend.
                    rules.put(service.address(), enabled, turn.getAndIncrement(), before != null);
                }
                if (before != null) {
                    // A task that never got a SYN does not wait for its retransmission, which would be refused.
                    enabled(before).stream()
                            .filter(task -> !enabled.contains(task))
                            .forEach(task -> gone.add(new Filter(service.address(), task, Reason.DRAINING)));
                } else {
                    // Flows that began without a rule, or while the table was replaced, would stay untranslated.
                    gone.add(new Filter(service.address(), service.address()));
                }
            } else if (before != null) {
                attached.known.remove(service);
                rules.remove(service.address());
            }
            for (Backend backend : before == null ? List.<Backend>of() : before) {
                if (now == null || now.stream().noneMatch(each -> each.address().equals(backend.address()))) {
                    gone.add(new Filter(service.address(), backend.address()));
                }
            }
        }
        boolean done = false;
        try {
            attached.attachment.namespace().run(() -> {
                try (Netlink socket = Netlink.openForNetfilter()) {
                    rules.apply(socket);
                    NatConnections.delete(socket, gone);
                }
                return true;
            });
            done = true;
        } finally {
            attached.updateFailed = !done;
            if (!done) {
                // The next update recreates the whole table.
                attached.hasTable = false;
                attached.known.clear();
            }
        }
    }

    /**
     * Whether this is the IPv6 balancer and the container has no IPv6 rules. Few containers need them, and a lookup is
     * faster than a transaction.
     */
    private boolean hasNoRules(AttachedContainer attached) throws IOException {
        return six
                && !attached.hasTable
                && attached.ingress == null
                && attached.attachment.namespace().run(() -> {
                    try (Netlink socket = Netlink.openForNetfilter()) {
                        return !VipRules.tableExists(socket, true);
                    }
                });
    }

    /** Replaces a container's table if rules or elements were deleted from it, or if its last update failed. */
    void reconcile(NetworkDiff differences, String container) throws IOException {
        kernel.lock();
        try {
            AttachedContainer attached = containers.get(container);
            if (attached == null) {
                return;
            }
            String where = differences.container(container);
            differences.reconcile(
                    "virtual IPs in " + where,
                    () -> {
                        if (attached.updateFailed || (attached.hasTable && !isComplete(attached))) {
                            differences.add(
                                    NetworkDiff.Kind.RULESET,
                                    where,
                                    "load balancer rules are missing",
                                    NetworkDiff.RESTART_ENGINE);
                        }
                    },
                    () -> {
                        attached.hasTable = false;
                        attached.known.clear();
                        attached.updateFailed = false;
                        update(attached, services.keySet(), true);
                    });
        } finally {
            kernel.unlock();
        }
    }

    private boolean isComplete(AttachedContainer attached) throws IOException {
        VipRules applied = new VipRules(six).createTable(attached.ingress, attached.attachment.ports());
        attached.known.forEach((service, backends) -> applied.put(service.address(), enabled(backends), 0, false));
        return applied.isCompleteIn(attached.attachment.namespace());
    }

    /** Compares the rules in the containers with the desired state. */
    void compare(NftablesComparison comparison) throws IOException {
        kernel.lock();
        try {
            for (Map.Entry<String, AttachedContainer> container : containers.entrySet()) {
                Attachment attachment = container.getValue().attachment;
                List<Service> known = services.keySet().stream()
                        .filter(service -> attachment.networks().contains(service.network()))
                        .toList();
                if (known.isEmpty() && hasNoRules(container.getValue())) {
                    continue;
                }
                VipRules rules = new VipRules(six);
                IngressLink ingress = container.getValue().ingress;
                if (container.getValue().hasTable || !known.isEmpty() || ingress != null) {
                    rules.createTable(ingress, attachment.ports());
                } else {
                    rules.deleteTable();
                }
                for (Service service : known) {
                    rules.put(service.address(), enabled(services.getOrDefault(service, List.of())), 0, false);
                }
                comparison.compare(
                        "virtual IPs in " + comparison.differences().container(container.getKey()),
                        attachment.namespace(),
                        (six ? "ip6 " : "ip ") + VipRules.TABLE,
                        draft -> draft.run(() -> {
                            try (Netlink socket = Netlink.openForNetfilter()) {
                                rules.apply(socket);
                            }
                            return true;
                        }));
            }
        } finally {
            kernel.unlock();
        }
    }

    private static List<InetAddress> enabled(List<Backend> backends) {
        List<InetAddress> enabled = new ArrayList<>();
        for (Backend backend : backends) {
            if (backend.enabled()) {
                enabled.add(backend.address());
            }
        }
        return enabled;
    }
}
