package io.skep.node;

import io.skep.common.NodeCondition;
import io.skep.node.SwarmAddresses.HostPort;
import io.skep.node.SwarmDirectory.Setup;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Chooses a node's addresses when the host no longer has the ones it used, as after a new DHCP lease.
 *
 * <p>An address is replaced by the new address of the same interface. Only at start may the node change to another
 * interface: later, the remaining one is more likely a VPN than the LAN. An address that was never the host's own
 * (NAT), or that the configuration names, is never replaced.
 *
 * <p>A floating address, such as keepalived's, is never chosen. It is a static address that the interface has had
 * beside the node's own, or that has no subnet. Used by one thread at a time.
 */
final class AddressFollower {
    private static final String CHOOSE =
            "set \"swarm-advertise-addr\" in daemon.json to the address or interface to use," + " and restart skepd";

    private final String configured;
    private final String configuredDefault;
    private final Predicate<InetAddress> isLocal;

    /** Other addresses that the host had at start: none of them is a new lease. */
    private final Set<InetAddress> unrelated = new HashSet<>();

    /**
     * Known floating addresses. They are remembered while on another host, because they may return before a lease does.
     */
    private final Set<InetAddress> floating = new HashSet<>();

    /**
     * Creates a follower.
     *
     * @param configured {@code swarm-advertise-addr}, or empty
     * @param configuredDefault {@code swarm-default-advertise-addr}, or empty
     */
    AddressFollower(String configured, String configuredDefault, Predicate<InetAddress> isLocal) {
        this.configured = configured;
        this.configuredDefault = configuredDefault;
        this.isLocal = isLocal;
    }

    /** Finds the addresses to start with, from those that were stored. */
    NodeLocation atStart(Setup stored, SwarmAddresses host) {
        return started(locate(stored, host, true, configured), host);
    }

    /** Takes the addresses that {@code swarm init} or {@code swarm join} has just chosen. */
    NodeLocation afterJoin(Setup setup, SwarmAddresses host) {
        return started(locate(setup, host, false, ""), host);
    }

    private NodeLocation started(NodeLocation location, SwarmAddresses host) {
        if (location.problems().isEmpty()) {
            host.interfaces().forEach(each -> unrelated.addAll(each.addresses()));
            unrelated.remove(location.advertise().host());
            unrelated.remove(location.dataPath());
        }
        return noteFloating(location, host);
    }

    private NodeLocation noteFloating(NodeLocation location, SwarmAddresses host) {
        if (location.problems().isEmpty()) {
            floating.addAll(otherStaticAddresses(location.setup(), host));
        }
        return location;
    }

    /** Returns the static addresses of the followed interfaces, apart from those that the node uses. */
    private static Set<InetAddress> otherStaticAddresses(Setup setup, SwarmAddresses host) {
        Set<InetAddress> others = new HashSet<>();
        host.interfaces().stream()
                .filter(each -> each.name().equals(setup.advertiseInterface())
                        || each.name().equals(setup.dataPathInterface()))
                .forEach(each -> others.addAll(each.addresses()));
        others.removeAll(host.leased());
        others.remove(advertised(setup, host).host());
        host.dataPath(setup.dataPathAddress()).ifPresent(others::remove);
        return others;
    }

    private static HostPort advertised(Setup setup, SwarmAddresses host) {
        return host.advertise(setup.advertiseAddress(), "", host.listen(setup.listenAddress()));
    }

    private SwarmAddresses withoutFloating(Setup setup, SwarmAddresses host) {
        Set<InetAddress> hidden = otherStaticAddresses(setup, host);
        hidden.removeIf(
                address -> !floating.contains(address) && !host.withoutSubnet().contains(address));
        return host.without(hidden);
    }

    /** Chooses the node's addresses after the host's addresses have changed. */
    NodeLocation afterChange(NodeLocation before, SwarmAddresses host) {
        // An address that went away may come back as a lease.
        unrelated.removeIf(address -> host.interfaceOf(address).isEmpty());
        boolean kept =
                isLocal.test(before.advertise().host()) || !before.setup().advertiseIsLocal();
        return noteFloating(locate(before.setup(), host, false, kept ? "" : configured), host);
    }

    private NodeLocation locate(Setup setup, SwarmAddresses host, boolean atStart, String wanted) {
        List<NodeCondition> problems = new ArrayList<>();
        HostPort listen = host.listen(setup.listenAddress());
        HostPort before = advertised(setup, host);
        SwarmAddresses eligible = withoutFloating(setup, host);
        HostPort wildcard = new HostPort(new InetSocketAddress(0).getAddress(), before.port());
        HostPort advertise = before;
        if (!wanted.isEmpty()) {
            advertise = tryAdvertise(eligible, wanted, "", wildcard).orElse(before);
        } else if (setup.advertiseIsLocal() && !isLocal.test(before.host())) {
            advertise = successor(before.host(), setup.advertiseInterface(), eligible)
                    .map(next -> new HostPort(next, before.port()))
                    .or(() -> atStart ? tryAdvertise(eligible, "", configuredDefault, wildcard) : Optional.empty())
                    .orElse(before);
        }
        boolean lost = advertise.equals(before) && setup.advertiseIsLocal() && !isLocal.test(before.host());
        if (lost) {
            problems.add(lost(
                    "advertise",
                    before.host(),
                    wanted.isEmpty()
                            ? reasonNotReplaced(before.host(), setup.advertiseInterface(), host)
                            : "\"swarm-advertise-addr\" is \"" + wanted + "\"",
                    CHOOSE));
        }
        if (!listen.host().isAnyLocalAddress() && !isLocal.test(listen.host())) {
            listen = new HostPort(advertise.host(), listen.port());
        }
        Setup next = setup.withAdvertise(
                advertise.toString(),
                lost || isLocal.test(advertise.host()),
                host.interfaceOf(advertise.host()).orElse(setup.advertiseInterface()));
        return new NodeLocation(followDataPath(next, host, problems), listen, advertise, problems);
    }

    private Setup followDataPath(Setup setup, SwarmAddresses host, List<NodeCondition> problems) {
        if (setup.dataPathAddress().isEmpty()) {
            return setup;
        }
        InetAddress address = InetAddress.ofLiteral(setup.dataPathAddress());
        String name = setup.dataPathInterface();
        if (isLocal.test(address) || name.isEmpty()) {
            return setup.withDataPath(
                    setup.dataPathAddress(), host.interfaceOf(address).orElse(name));
        }
        Optional<InetAddress> next = successor(address, name, withoutFloating(setup, host));
        if (next.isEmpty()) {
            problems.add(lost(
                    "data path",
                    address,
                    reasonNotReplaced(address, name, host),
                    "join the swarm again with --data-path-addr"));
        }
        return setup.withDataPath(next.orElse(address).getHostAddress(), name);
    }

    private static Optional<HostPort> tryAdvertise(
            SwarmAddresses host, String text, String defaultText, HostPort listen) {
        try {
            return Optional.of(host.advertise(text, defaultText, listen))
                    .filter(found -> !text.isEmpty() || !found.host().isLinkLocalAddress());
        } catch (SwarmException e) {
            return Optional.empty();
        }
    }

    private Optional<InetAddress> successor(InetAddress lost, String interfaceName, SwarmAddresses host) {
        List<InetAddress> candidates = host.addressesLike(lost, interfaceName).stream()
                .filter(address -> !unrelated.contains(address))
                .toList();
        // After a restart, a floating address with a subnet differs from the lease only in that it is static.
        List<InetAddress> leased =
                candidates.stream().filter(host.leased()::contains).toList();
        List<InetAddress> best = leased.isEmpty() ? candidates : leased;
        return best.size() == 1 ? Optional.of(best.getFirst()) : Optional.empty();
    }

    private static String reasonNotReplaced(InetAddress lost, String interfaceName, SwarmAddresses host) {
        if (interfaceName.isEmpty()) {
            return "it is not clear which address replaces it";
        }
        List<String> others = host.addressesLike(lost, interfaceName).stream()
                .map(InetAddress::getHostAddress)
                .sorted()
                .toList();
        return others.isEmpty()
                ? "interface " + interfaceName + " has no other address"
                : "it is not clear which address of " + interfaceName + " replaces it (" + String.join(", ", others)
                        + ")";
    }

    private static NodeCondition lost(String kind, InetAddress address, String reason, String alternative) {
        return new NodeCondition(
                NodeCondition.Type.ADDRESS,
                kind,
                "other nodes cannot reach this node: the host no longer has its " + kind + " address "
                        + address.getHostAddress() + ", and " + reason,
                "give the host that address again, or " + alternative);
    }
}
