package io.skep.network.service;

import io.skep.common.NodeConditions;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.kernel.PortReservations;
import java.io.IOException;
import java.net.InetAddress;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Implements service load balancing with nftables: virtual IPs in each container, and ingress ports on the host. */
public final class KernelServiceNetwork implements ServiceNetwork {
    /** The host interfaces that carry routing mesh traffic. */
    public static final List<String> LINKS = List.of(RoutingMesh.LINK, IngressGateway.LINK);

    /** Discards changes submitted after close, such as a container's exit; the next engine process applies them. */
    private final ExecutorService executor = new ThreadPoolExecutor(
            1,
            1,
            0,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Thread.ofPlatform().name("services").daemon().factory(),
            new ThreadPoolExecutor.DiscardPolicy());

    private final VipLoadBalancer addresses = new VipLoadBalancer(false, executor);
    private final VipLoadBalancer addressesOfIpv6 = new VipLoadBalancer(true, executor);
    private final RoutingMesh mesh;

    /** @param reservations this engine's host port reservations */
    public KernelServiceNetwork(NetworkNamespace host, PortReservations reservations, NodeConditions conditions) {
        this.mesh = new RoutingMesh(host, reservations, conditions, executor);
    }

    /** Returns the address at which a node answers ICMP echo in the tunnel of the routing mesh. */
    public static InetAddress probeAddress(InetAddress tunnelEnd) {
        return RoutingMesh.hostAddress(tunnelEnd);
    }

    @Override
    public void attach(String container, Attachment attachment) throws IOException {
        addresses.attach(container, attachment);
        addressesOfIpv6.attach(
                container,
                new Attachment(attachment.namespace(), attachment.networks(), attachment.ingress(), List.of()));
    }

    @Override
    public void detach(String container) {
        addresses.detach(container);
        addressesOfIpv6.detach(container);
    }

    @Override
    public void putService(String network, InetAddress address, Collection<Backend> backends) {
        forFamily(address).put(network, address, backends);
    }

    @Override
    public void removeService(String network, InetAddress address) {
        forFamily(address).remove(network, address);
    }

    private VipLoadBalancer forFamily(InetAddress address) {
        return address.getAddress().length == 4 ? addresses : addressesOfIpv6;
    }

    @Override
    public void joinIngress(Ingress ingress) throws IOException {
        mesh.join(ingress);
    }

    @Override
    public void leaveIngress() throws IOException {
        mesh.leave();
    }

    @Override
    public void peers(Map<InetAddress, InetAddress> advertised) {
        mesh.peers(advertised);
    }

    @Override
    public void publish(String service, String name, Map<List<Port>, List<Task>> tasks) {
        mesh.publish(service, name, tasks);
    }

    @Override
    public void unpublish(String service) {
        mesh.unpublish(service);
    }

    @Override
    public void setProxyBackends(Map<String, ProxyBackend> backends) {
        mesh.setProxyBackends(backends);
    }

    @Override
    public void setStandaloneAddresses(Map<String, InetAddress> addresses) {
        mesh.setStandaloneAddresses(addresses);
    }

    @Override
    public Map<ProxyBackend, ProxyTargets> proxyTargets() {
        return mesh.proxyTargets();
    }

    @Override
    public void compare(NftablesComparison comparison) throws IOException {
        // The rules inside containers are repaired one container at a time.
        if (!comparison.differences().isRepairing()) {
            addresses.compare(comparison);
            addressesOfIpv6.compare(comparison);
        }
        mesh.compare(comparison);
    }

    @Override
    public void reconcileRules(NetworkDiff differences, String container) throws IOException {
        addresses.reconcile(differences, container);
        addressesOfIpv6.reconcile(differences, container);
    }

    @Override
    public void markUnreachable(@Nullable String network, Set<InetAddress> tasks) {
        executor.execute(() -> {
            if (network == null) {
                mesh.deleteUnreplied(tasks);
            } else {
                addresses.deleteUnreplied(network, tasks);
                addressesOfIpv6.deleteUnreplied(network, tasks);
            }
        });
    }

    @Override
    public void resetConnections(String network, Set<InetAddress> peers, Set<InetAddress> absent) {
        executor.execute(() -> addresses.resetConnections(network, peers, absent));
    }

    @Override
    public void whenApplied(Runnable work) {
        // The executor is sequential, so earlier changes are applied first.
        executor.execute(work);
    }

    @Override
    public void close() throws IOException {
        executor.close();
        mesh.close();
    }
}
