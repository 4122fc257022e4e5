package io.skep.network.dns;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The DNS records that the cluster serves to the LAN. A node resolves to its addresses, and a service to the nodes on
 * which its published ports are open.
 *
 * <p>If names conflict, a node wins. Next comes a service with that alias, then one with that full name, and last the
 * only service that has the name within its stack.
 */
public final class LanDnsZone {
    /** This many addresses fit in any UDP response, and a client would take too long to try more. */
    private static final int ADDRESSES_MAX = 8;

    private static final String ANY = "*";

    public static final LanDnsZone EMPTY = new LanDnsZone(List.of(), List.of(), List.of());

    private final Map<String, Set<InetAddress>> addresses = new HashMap<>();
    private final Map<String, Set<InetAddress>> outside = new HashMap<>();
    private final Map<InetAddress, String> names = new HashMap<>();
    private final Set<InetAddress> servers = new LinkedHashSet<>();

    /**
     * A cluster node.
     *
     * @param ready whether it is up
     * @param publishesPorts whether ingress ports are open on it
     * @param servesDns whether it runs a LAN DNS server too
     */
    public record Node(
            String name, List<InetAddress> addresses, boolean ready, boolean publishesPorts, boolean servesDns) {
        public Node {
            addresses = List.copyOf(addresses);
        }
    }

    /**
     * A service.
     *
     * @param name the full name, including the stack prefix
     * @param stack its stack, or empty
     * @param aliases aliases from its label; {@code *} matches all otherwise unknown names
     * @param nodes the nodes that serve it; empty for every node that publishes ports
     * @param outsideNames full names outside the domain, in which a wildcard stands for one label
     */
    public record Service(
            String name, String stack, List<String> aliases, Optional<List<Node>> nodes, List<String> outsideNames) {
        public Service {
            aliases = List.copyOf(aliases);
            outsideNames = List.copyOf(outsideNames);
        }

        public Service(String name, String stack, List<String> aliases, Optional<List<Node>> nodes) {
            this(name, stack, aliases, nodes, List.of());
        }
    }

    /** @param own this node's addresses, which are listed first because it is certainly up */
    public LanDnsZone(List<Node> nodes, List<Service> services, List<InetAddress> own) {
        for (Node node : nodes) {
            add(Map.of(key(node.name()), new LinkedHashSet<>(node.addresses())));
            node.addresses().forEach(each -> names.putIfAbsent(each, key(node.name())));
            if (node.servesDns()) {
                servers.addAll(node.addresses());
            }
        }
        List<Node> entrances = nodes.stream().filter(Node::publishesPorts).toList();
        Map<String, Set<InetAddress>> labelled = new HashMap<>();
        Map<String, Set<InetAddress>> called = new HashMap<>();
        Map<String, Set<InetAddress>> inStack = new HashMap<>();
        Set<String> ambiguous = new LinkedHashSet<>();
        for (Service service : services) {
            Set<InetAddress> places = orderedAddresses(service.nodes().orElse(entrances), own);
            service.aliases().forEach(each -> labelled.putIfAbsent(key(each), places));
            service.outsideNames().forEach(each -> outside.putIfAbsent(key(each), places));
            called.putIfAbsent(key(service.name()), places);
            // Some clients reject underscores in host names.
            called.putIfAbsent(key(service.name()).replace('_', '-'), places);
            String prefix = service.stack() + "_";
            if (!service.stack().isEmpty() && service.name().startsWith(prefix)) {
                String name = key(service.name().substring(prefix.length()));
                called.putIfAbsent(name + "." + key(service.stack()), places);
                if (inStack.putIfAbsent(name, places) != null) {
                    ambiguous.add(name);
                }
            }
        }
        inStack.keySet().removeAll(ambiguous);
        add(labelled);
        add(called);
        add(inStack);
    }

    private void add(Map<String, Set<InetAddress>> more) {
        more.forEach(addresses::putIfAbsent);
    }

    private static String key(String name) {
        return name.toLowerCase(Locale.ROOT);
    }

    /**
     * Returns the addresses of the ready nodes, or of all if none is ready: this node's first, then one per other node,
     * then the rest.
     */
    private static Set<InetAddress> orderedAddresses(List<Node> nodes, List<InetAddress> own) {
        List<Node> running = nodes.stream().filter(Node::ready).toList();
        List<Node> usable = running.isEmpty() ? nodes : running;
        Set<InetAddress> places = new LinkedHashSet<>();
        usable.stream()
                .flatMap(each -> each.addresses().stream())
                .filter(own::contains)
                .forEach(places::add);
        for (int i = 0; usable.size() > 0; i++) {
            int place = i;
            List<InetAddress> next = usable.stream()
                    .filter(each -> each.addresses().size() > place)
                    .map(each -> each.addresses().get(place))
                    .toList();
            if (next.isEmpty()) {
                break;
            }
            places.addAll(next);
        }
        return places;
    }

    /**
     * Returns the addresses of a name within the domain; empty if it is unknown.
     *
     * @param any whether wildcard names match
     * @param bytes length of the requested addresses: 4 or 16
     */
    Optional<List<InetAddress>> addresses(String name, boolean any, int bytes) {
        Set<InetAddress> found = addresses.get(key(name));
        String rest = any ? key(name) : "";
        while (found == null && !rest.isEmpty()) {
            int dot = rest.indexOf('.');
            rest = dot < 0 ? "" : rest.substring(dot + 1);
            found = addresses.get(rest.isEmpty() ? ANY : ANY + "." + rest);
        }
        return ofLength(found, bytes);
    }

    /** Like {@link #addresses}, for a full name outside the domain. */
    Optional<List<InetAddress>> outsideAddresses(String name, int bytes) {
        Set<InetAddress> exact = outside.get(key(name));
        return ofLength(
                exact != null ? exact : outside.get(ANY + "." + key(name).substring(name.indexOf('.') + 1)), bytes);
    }

    private static Optional<List<InetAddress>> ofLength(@Nullable Set<InetAddress> found, int bytes) {
        return Optional.ofNullable(found).map(all -> {
            List<InetAddress> ofKind = new ArrayList<>();
            for (InetAddress each : all) {
                if (each.getAddress().length == bytes && ofKind.size() < ADDRESSES_MAX) {
                    ofKind.add(each);
                }
            }
            return ofKind;
        });
    }

    /** Returns the name of the node that has an address. */
    Optional<String> name(InetAddress address) {
        return Optional.ofNullable(names.get(address));
    }

    /** Whether a cluster node serves DNS at an address. */
    boolean isServer(InetAddress address) {
        return servers.contains(address);
    }
}
