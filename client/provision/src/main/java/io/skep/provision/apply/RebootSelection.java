package io.skep.provision.apply;

import io.skep.provision.host.HostFacts;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterFacts;
import io.skep.provision.plan.Observation;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Chooses the hosts of a {@link RollingReboot}, by their names in the cluster file. It does no I/O. */
record RebootSelection(List<InventoryHost> hosts, Observation observed) {
    Set<String> all() {
        return hosts.stream()
                .filter(host -> !isWindows(host))
                .map(InventoryHost::name)
                .collect(Collectors.toSet());
    }

    List<String> warnings() {
        return hosts.stream()
                .filter(this::isWindows)
                .map(host -> host.name() + " runs Windows; reboot it yourself")
                .toList();
    }

    private boolean isWindows(InventoryHost host) {
        HostFacts facts = observed.hosts().get(host);
        return facts != null && facts.machine().windows();
    }

    /** Resolves the command's arguments, which are addresses from the file or names of nodes. */
    Set<String> resolve(List<String> names) throws IOException {
        Set<String> resolved = new HashSet<>();
        for (String name : names) {
            String address = name.substring(name.lastIndexOf('@') + 1);
            resolved.add(Stream.concat(
                            hosts.stream().filter(host -> host.name().equalsIgnoreCase(address)),
                            observed.hosts().entrySet().stream()
                                    .filter(host ->
                                            host.getValue().machine().hostname().equalsIgnoreCase(address))
                                    .map(Map.Entry::getKey))
                    .findFirst()
                    .orElseThrow(() -> new IOException("host " + name + " is not in the cluster file; choose from: "
                            + hosts.stream().map(InventoryHost::name).collect(Collectors.joining(", "))))
                    .name());
        }
        return resolved;
    }

    /** Returns the hosts with these names, and fails if one of them cannot reboot. */
    List<InventoryHost> checked(Set<String> names) throws IOException {
        List<InventoryHost> chosen =
                hosts.stream().filter(host -> names.contains(host.name())).toList();
        for (InventoryHost host : chosen) {
            String problem = problem(host);
            if (!problem.isEmpty()) {
                throw new IOException(
                        "cannot reboot " + host.name() + ": " + problem + "; fix that, or name only other hosts");
            }
        }
        return chosen;
    }

    private String problem(InventoryHost host) {
        HostFacts facts = observed.hosts().get(host);
        ClusterFacts cluster = observed.cluster();
        if (facts == null) {
            return "ssh failed";
        }
        if (isWindows(host)) {
            return "it runs Windows";
        }
        return cluster == null || observed.node(facts) == null
                ? "its daemon is stopped, locked or not in the cluster"
                : RestartChecks.quorumProblem(facts.nodeId(), cluster.nodes());
    }
}
