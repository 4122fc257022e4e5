package io.skep.proxy;

import io.skep.common.NodeCondition;
import io.skep.common.network.Subnet;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Resolves the names in external routes with the host's resolver, which HAProxy cannot use from its chroot. A name
 * keeps its last address while lookups fail, and only its first lookup is waited for.
 *
 * <p>Only one thread at a time may call it.
 */
final class DeviceAddresses {
    private static final Duration FIRST_LOOKUP = Duration.ofSeconds(2);

    private final Map<String, InetAddress> known = new ConcurrentHashMap<>();
    private final Map<String, Thread> lookups = new HashMap<>();
    private final Runnable changed;

    DeviceAddresses(Runnable changed) {
        this.changed = changed;
    }

    /** Replaces each device's name with its address, and reports the devices that have no usable one. */
    void resolve(ProxyConfig.Builder config, Consumer<NodeCondition> problems)
            throws IOException, InterruptedException {
        List<ProxyRoute.Builder> devices = config.getRoutesBuilderList().stream()
                .filter(route -> !route.getUrl().isEmpty() && route.getAddressesCount() > 0)
                .toList();
        refresh(devices.stream().map(route -> route.getAddresses(0)).collect(Collectors.toSet()));
        for (ProxyRoute.Builder route : devices) {
            InetAddress address = known.get(route.getAddresses(0));
            route.clearAddresses();
            if (address == null) {
                problems.accept(ProxyConditions.noDevice(route.getHost(), "the name in its URL does not resolve"));
            } else if (isProxy(config.getSettings(), address, route.getPort())) {
                problems.accept(ProxyConditions.noDevice(route.getHost(), "its URL leads back to the proxy"));
            } else {
                route.addAddresses(Subnet.text(address));
            }
        }
    }

    /** Returns the last address of a name. Any thread may call it. */
    Optional<String> addressOf(String name) {
        return Optional.ofNullable(known.get(name)).map(Subnet::text);
    }

    private static boolean isProxy(ProxySettings settings, InetAddress address, int port) throws IOException {
        return List.of(
                                settings.getHttpPort(),
                                settings.getHttpsPort(),
                                settings.getTunnel().getPort())
                        .contains(port)
                && (address.isLoopbackAddress()
                        || address.isAnyLocalAddress()
                        || NetworkInterface.getByInetAddress(address) != null);
    }

    private void refresh(Set<String> names) throws InterruptedException {
        known.keySet().retainAll(names);
        lookups.keySet().retainAll(names);
        List<Thread> first = new ArrayList<>();
        for (String name : names) {
            Thread last = lookups.get(name);
            if (last == null || !last.isAlive()) {
                // The resolver is native code, which would block a virtual thread's carrier.
                Thread lookup =
                        Thread.ofPlatform().daemon().name("proxy-lookup").start(() -> lookUp(name));
                lookups.put(name, lookup);
                if (last == null) {
                    first.add(lookup);
                }
            }
        }
        long end = System.nanoTime() + FIRST_LOOKUP.toNanos();
        for (Thread lookup : first) {
            var _ = lookup.join(Duration.ofNanos(end - System.nanoTime()));
        }
    }

    private void lookUp(String name) {
        try {
            List<InetAddress> addresses = Arrays.asList(InetAddress.getAllByName(name));
            if (!addresses.contains(known.get(name))) {
                known.put(name, addresses.getFirst());
                changed.run();
            }
        } catch (UnknownHostException _) {
            // Reported by resolve, unless the name has had an address.
        }
    }
}
