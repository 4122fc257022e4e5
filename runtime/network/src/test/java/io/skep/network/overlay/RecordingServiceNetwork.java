package io.skep.network.overlay;

import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NftablesComparison;
import io.skep.network.service.ProxyBackend;
import io.skep.network.service.ProxyTargets;
import io.skep.network.service.ServiceNetwork;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A fake service load balancer that records its desired state. */
final class RecordingServiceNetwork implements ServiceNetwork {
    final Map<InetAddress, Set<Backend>> backends = new ConcurrentHashMap<>();
    final Map<String, Set<Task>> published = new ConcurrentHashMap<>();
    final Map<String, Set<List<Port>>> ports = new ConcurrentHashMap<>();
    final Set<String> attached = ConcurrentHashMap.newKeySet();
    final Set<InetAddress> silent = ConcurrentHashMap.newKeySet();
    final Set<InetAddress> reset = ConcurrentHashMap.newKeySet();
    volatile Set<InetAddress> peers = Set.of();
    volatile boolean inIngress;

    /** Whether callbacks are held until {@link #finish}, to simulate a slow kernel update. */
    boolean isBusy;

    /** Runs when a container's rules are installed. The container is recorded even if this fails. */
    NetworkDiff.Step duringAttach = () -> {};

    private final List<Runnable> waiting = new ArrayList<>();

    @Override
    public void setStandaloneAddresses(Map<String, InetAddress> addresses) {}

    @Override
    public void setProxyBackends(Map<String, ProxyBackend> backends) {}

    @Override
    public void attach(String container, Attachment attachment) throws IOException {
        try {
            duringAttach.run();
        } finally {
            attached.add(container);
        }
    }

    @Override
    public void detach(String container) {
        attached.remove(container);
    }

    @Override
    public void putService(String network, InetAddress address, Collection<Backend> behind) {
        backends.put(address, new HashSet<>(behind));
    }

    @Override
    public void removeService(String network, InetAddress address) {
        backends.remove(address);
    }

    @Override
    public void joinIngress(Ingress ingress) {
        inIngress = true;
    }

    @Override
    public void leaveIngress() {
        inIngress = false;
    }

    @Override
    public void peers(Map<InetAddress, InetAddress> advertised) {
        peers = Set.copyOf(advertised.keySet());
    }

    @Override
    public void publish(String service, String name, Map<List<Port>, List<Task>> tasks) {
        published.put(service, tasks.values().stream().flatMap(List::stream).collect(Collectors.toSet()));
        ports.put(service, tasks.keySet());
    }

    @Override
    public void unpublish(String service) {
        published.remove(service);
    }

    @Override
    public Map<ProxyBackend, ProxyTargets> proxyTargets() {
        return Map.of();
    }

    @Override
    public void compare(NftablesComparison comparison) {
        // The fake has no kernel state.
    }

    @Override
    public void resetConnections(String network, Set<InetAddress> probed, Set<InetAddress> absent) {
        reset.addAll(absent);
    }

    @Override
    public void markUnreachable(@Nullable String network, Set<InetAddress> tasks) {
        silent.addAll(tasks);
    }

    @Override
    public void whenApplied(Runnable work) {
        if (isBusy) {
            waiting.add(work);
        } else {
            work.run();
        }
    }

    /** Runs the held callbacks. */
    void finish() {
        isBusy = false;
        waiting.forEach(Runnable::run);
        waiting.clear();
    }

    @Override
    public void close() {
        // The recorded state stays available for assertions.
    }
}
