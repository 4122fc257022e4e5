package io.skep.provision.plan;

import io.skep.provision.host.FirewallRule;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.MachineFacts;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.inventory.InventoryHost;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The desired state of a host, and the steps to it.
 *
 * @param address the address that it advertises to the other nodes
 * @param certificateNames the addresses that its server certificate must have
 * @param rules the firewall rules that are missing
 * @param dependencies the distribution's packages that are missing
 * @param steps each with its description
 */
public record HostPlan(
        InventoryHost host,
        HostFacts facts,
        @Nullable ClusterNode node,
        List<ReplacedNode> replaced,
        String address,
        List<String> certificateNames,
        DaemonSettings settings,
        List<FirewallRule> rules,
        List<String> dependencies,
        @Nullable SkepPackage skepPackage,
        Map<HostStep, String> steps) {
    public boolean has(HostStep step) {
        return steps.containsKey(step);
    }

    /** Returns a plan with only some of the steps. */
    public HostPlan withSteps(Predicate<HostStep> kept) {
        Map<HostStep, String> some = new LinkedHashMap<>(steps);
        some.keySet().removeIf(kept.negate());
        return with(settings, some);
    }

    /** Returns a plan that also writes settings as the host's own, which later plans keep, unless it has those keys. */
    public HostPlan withOwnSettings(Map<String, Object> defaults) {
        Map<String, @Nullable Object> values = new LinkedHashMap<>(settings.values());
        defaults.forEach(values::putIfAbsent);
        return with(new DaemonSettings(values, settings.managed()), steps);
    }

    private HostPlan with(DaemonSettings nextSettings, Map<HostStep, String> nextSteps) {
        return new HostPlan(
                host,
                facts,
                node,
                replaced,
                address,
                certificateNames,
                nextSettings,
                rules,
                dependencies,
                skepPackage,
                nextSteps);
    }

    /** Returns whether the host may store replicas of volumes. */
    public boolean canHoldReplicas() {
        return host.runsSkep() && settings.runsContainers();
    }

    /** Returns whether to install the packages for replicated volumes. A new host may get its package lists first. */
    public boolean installsReplicationPackages() {
        return has(HostStep.REPLICATION_PACKAGES) || (has(HostStep.INSTALL) && canHoldReplicas());
    }

    /** Returns whether the cluster relies on the daemon, so that it must not restart together with others. */
    public boolean isServing() {
        return node != null && node.ready();
    }

    /** Returns a warning's start if a program other than skepd has a port, such as {@code 53/udp}, on an address. */
    public Optional<String> portInUse(String on, String port) {
        MachineFacts machine = facts.machine();
        return machine.listenerAt(on, port)
                .filter(process -> !(machine.runningUnits().contains("skepd") && process.matches("java|skepd")))
                .map(process ->
                        host.name() + ": port " + port + " is in use" + (process.isEmpty() ? "" : " by " + process));
    }
}
