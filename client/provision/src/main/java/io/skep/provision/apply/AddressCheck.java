package io.skep.provision.apply;

import io.skep.provision.host.LinuxHost;
import io.skep.provision.host.MachineFacts.LinkSubnet;
import io.skep.provision.host.PeerResponses;
import io.skep.provision.host.PeerResponses.PeerPort;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.HostStep;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Tests that the hosts reach each other at the addresses that they will advertise. Pairs of members that keep their
 * addresses are not tested, so a partition does not block other changes.
 */
final class AddressCheck {
    /** Each host tests this many workers and all managers, so that the work does not grow quadratically. */
    private static final int WORKERS_MAX = 8;

    private static final int ALTERNATIVES_MAX = 4;
    private static final int SSH_PORT = 22;
    private static final int MANAGER_PORT = 2377;
    private static final int GOSSIP_PORT = 7946;

    /** Connects from a Linux host to ports of others. */
    @FunctionalInterface
    interface PortProber {
        PeerResponses probe(HostPlan source, List<PeerPort> ports) throws IOException;
    }

    private record Survey(HostPlan source, List<HostPlan> peers, PeerResponses responses) {}

    private final PortProber prober;

    AddressCheck(PortProber prober) {
        this.prober = prober;
    }

    static AddressCheck between(ClusterHosts hosts) {
        return new AddressCheck((source, ports) -> PeerResponses.probe((LinuxHost) hosts.driver(source.host()), ports));
    }

    /** Adds the findings to a plan. */
    ClusterPlan extend(ClusterPlan plan) throws IOException {
        List<HostPlan> hosts =
                plan.hosts().stream().filter(host -> !host.address().isEmpty()).toList();
        List<String> problems = new ArrayList<>(plan.problems());
        List<String> warnings = new ArrayList<>(plan.warnings());
        Map<String, Survey> surveys = new ConcurrentHashMap<>();
        HostTasks.parallel(hosts, source -> {
                    List<HostPlan> peers = peers(source, hosts);
                    if (!peers.isEmpty() && !source.facts().machine().windows()) {
                        surveys.put(source.host().name(), survey(source, peers));
                    }
                })
                .forEach((source, reason) ->
                        warnings.add(source.host().name() + ": failed to test the other hosts' addresses: " + reason));
        for (HostPlan host : hosts) {
            List<Survey> tested = surveys.values().stream()
                    .filter(survey -> survey.peers().contains(host))
                    .toList();
            List<Survey> failed = tested.stream()
                    .filter(survey -> !survey.responses().reaches(host.address()))
                    .toList();
            if (failed.isEmpty()) {
                warnOfBlockedPorts(host, tested, warnings);
            } else {
                reportUnreachable(host, failed, problems, warnings);
            }
        }
        return new ClusterPlan(
                plan.hosts(),
                plan.failed(),
                problems,
                warnings,
                plan.steps(),
                plan.removals(),
                plan.addressPool(),
                plan.contexts());
    }

    private static List<HostPlan> peers(HostPlan source, List<HostPlan> hosts) {
        List<HostPlan> ring = new ArrayList<>(hosts);
        Collections.rotate(ring, -hosts.indexOf(source));
        ring.removeFirst();
        ring.removeIf(peer -> keepsAddress(source) && keepsAddress(peer));
        return Stream.concat(
                        ring.stream().filter(peer -> peer.host().isManager()),
                        ring.stream().filter(peer -> !peer.host().isManager()).limit(WORKERS_MAX))
                .toList();
    }

    private static boolean keepsAddress(HostPlan host) {
        SwarmFacts swarm = host.facts().swarm();
        return host.facts().isMember()
                && (swarm == null
                        || swarm.address().isEmpty()
                        || swarm.address().equals(host.address()));
    }

    private Survey survey(HostPlan source, List<HostPlan> peers) throws IOException {
        List<PeerPort> ports =
                peers.stream().flatMap(peer -> ports(peer, peer.address())).toList();
        PeerResponses first = prober.probe(source, ports);
        List<PeerPort> further = peers.stream()
                .filter(peer -> !first.reaches(peer.address()))
                .flatMap(peer -> alternatives(peer)
                        .filter(address -> !source.facts().machine().owns(address))
                        .flatMap(address -> ports(peer, address)))
                .toList();
        return new Survey(
                source,
                peers,
                further.isEmpty()
                        ? first
                        : prober.probe(
                                source,
                                Stream.concat(ports.stream(), further.stream()).toList()));
    }

    /** Includes ssh's port, which is often the only one that a firewall lets through before apply. */
    private static Stream<PeerPort> ports(HostPlan host, String address) {
        int ssh = host.host().target().port();
        return Stream.concat(Stream.of(ssh == 0 ? SSH_PORT : ssh), clusterPorts(host).stream())
                .map(port -> new PeerPort(address, port));
    }

    private static List<Integer> clusterPorts(HostPlan host) {
        return host.host().isManager() ? List.of(MANAGER_PORT, GOSSIP_PORT) : List.of(GOSSIP_PORT);
    }

    private static Stream<String> alternatives(HostPlan host) {
        return host.facts().machine().addresses().stream()
                .filter(own -> !own.isForContainers())
                .map(LinkSubnet::address)
                .filter(address -> !address.equals(host.address())
                        && address.contains(":") == host.address().contains(":"))
                .limit(ALTERNATIVES_MAX);
    }

    private static void reportUnreachable(
            HostPlan host, List<Survey> failed, List<String> problems, List<String> warnings) {
        String alternative = alternatives(host)
                .filter(address ->
                        failed.stream().allMatch(survey -> survey.responses().reaches(address)))
                .findFirst()
                .orElse("");
        String finding =
                host.host().name() + ": its address " + host.address() + " is unreachable from " + names(failed);
        String fix = alternative.isEmpty()
                ? "set \"advertise\" for it to an address that all hosts reach, or fix the route or firewall between them"
                : "set \"advertise: " + alternative + "\" for it, as that address responds";
        boolean mayBeFirewall = (host.has(HostStep.FIREWALL)
                        || host.facts().machine().windows())
                && failed.stream()
                        .noneMatch(survey -> survey.responses().unroutable().contains(host.address()))
                && (alternative.isEmpty() || !host.host().advertise().isEmpty());
        if (mayBeFirewall) {
            warnings.add(finding + "; the cause may be its firewall, which apply opens; otherwise " + fix);
        } else {
            problems.add(finding + "; " + fix);
        }
    }

    /** Only warns, because some firewalls hide an allowed port while nothing listens on it, as Windows always does. */
    private static void warnOfBlockedPorts(HostPlan host, List<Survey> tested, List<String> warnings) {
        if (host.has(HostStep.FIREWALL) || host.facts().machine().windows()) {
            return;
        }
        for (int port : clusterPorts(host)) {
            List<Survey> blocked = tested.stream()
                    .filter(survey -> !survey.responses().responding().contains(new PeerPort(host.address(), port)))
                    .toList();
            if (!blocked.isEmpty()) {
                warnings.add(host.host().name() + ": port " + port + "/tcp of " + host.address()
                        + " does not respond to " + names(blocked)
                        + "; open it in the firewall between them, or set \"advertise\" to another address");
            }
        }
    }

    private static String names(List<Survey> surveys) {
        return surveys.stream()
                .map(survey -> survey.source().host().name())
                .sorted()
                .collect(Collectors.joining(", "));
    }
}
