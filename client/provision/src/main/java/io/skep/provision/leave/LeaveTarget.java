package io.skep.provision.leave;

import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.SkepHost;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.Observation;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Chooses the host of a departure. */
public final class LeaveTarget {
    private LeaveTarget() {}

    /** Returns the host with an address or a node name, or null. */
    public static @Nullable InventoryHost named(Inventory inventory, Observation observed, SshTarget target) {
        return Stream.concat(
                        inventory.hosts().stream().filter(host -> host.name().equalsIgnoreCase(target.address())),
                        observed.hosts().entrySet().stream()
                                .filter(host ->
                                        host.getValue().machine().hostname().equalsIgnoreCase(target.address()))
                                .map(Map.Entry::getKey))
                .findFirst()
                .orElse(null);
    }

    /** A whole host is this one or an interrupted one, so that a repeated command cannot take the next host out. */
    public static InventoryHost choose(ClusterHosts hosts, Observation observed, LeaveRequest request)
            throws IOException {
        Map<String, InventoryHost> byNode = new LinkedHashMap<>();
        InventoryHost local = null;
        InventoryHost interrupted = null;
        for (Map.Entry<InventoryHost, HostFacts> each : observed.hosts().entrySet()) {
            if (hosts.driver(each.getKey()) instanceof SkepHost skep) {
                LeavingHost host = new LeavingHost(each.getKey().name(), skep);
                LeaveJournal journal = host.journal();
                if (journal != null && journal.request().stacks().equals(request.stacks())) {
                    interrupted = each.getKey();
                }
                local = host.isThisComputer() ? each.getKey() : local;
                byNode.put(each.getValue().nodeId(), each.getKey());
            }
        }
        if (interrupted != null && (local == null || !request.isWholeHost())) {
            return interrupted;
        }
        if (local != null) {
            return local;
        }
        if (!request.isWholeHost()) {
            ClusterContents cluster = ClusterContents.read(hosts.manager().api());
            if (byNode.size() > 1) {
                byNode.keySet()
                        .removeIf(node -> request.stacks().stream().noneMatch(stack -> cluster.needs(stack, node)));
            }
            if (byNode.size() == 1) {
                return byNode.values().iterator().next();
            }
        }
        throw new IOException("this computer is not a node of the cluster; name a host: " + request.command("HOST")
                + observed.failed().entrySet().stream()
                        .map(failure -> "\n" + failure.getKey().name() + ": " + failure.getValue())
                        .collect(Collectors.joining()));
    }
}
