package io.skep.provision.apply;

import io.skep.common.json.JsonView;
import io.skep.provision.host.ReplicationFacts;
import io.skep.provision.host.ReplicationFacts.Drawback;
import io.skep.provision.host.SkepHost;
import io.skep.provision.plan.AddressPlanner;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.HostStep;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Warns about hosts that do not suit replicated volumes. A cluster without such a volume hears of a host only once,
 * before its installation.
 */
final class ReplicationCheck {
    /** Examines one host. */
    @FunctionalInterface
    interface Probe {
        ReplicationFacts observe(HostPlan host) throws IOException;
    }

    private final Probe probe;

    ReplicationCheck(Probe probe) {
        this.probe = probe;
    }

    static ReplicationCheck on(ClusterHosts hosts) {
        return new ReplicationCheck(host -> ((SkepHost) hosts.driver(host.host()))
                .observeReplication(
                        new JsonView(host.settings().values()),
                        AddressPlanner.link(host.facts().machine(), host.address())));
    }

    /** Adds one warning per drawback, which names its hosts. */
    ClusterPlan extend(ClusterPlan plan, boolean replicatesVolumes) throws IOException {
        List<HostPlan> examined = plan.hosts().stream()
                .filter(host ->
                        host.canHoldReplicas() && !host.facts().machine().windows())
                .filter(host -> replicatesVolumes
                        || (host.has(HostStep.INSTALL) && plan.hosts().size() > 1))
                .toList();
        Map<String, List<Drawback>> found = new ConcurrentHashMap<>();
        List<String> warnings = new ArrayList<>(plan.warnings());
        HostTasks.parallel(
                        examined,
                        host -> found.put(
                                host.host().name(), probe.observe(host).drawbacks()))
                .forEach((host, reason) ->
                        warnings.add(host.host().name() + ": failed to check it for replicated volumes: " + reason));
        for (Drawback drawback : Drawback.values()) {
            List<String> names = examined.stream()
                    .filter(host -> drawback != Drawback.NO_TOOLS || !host.installsReplicationPackages())
                    .map(host -> host.host().name())
                    .filter(name -> found.getOrDefault(name, List.of()).contains(drawback))
                    .toList();
            if (!names.isEmpty()) {
                warnings.add(String.join(", ", names) + ": " + drawback.message() + "; "
                        + (replicatesVolumes ? "" : "if you want to use them, ") + drawback.fix());
            }
        }
        return new ClusterPlan(
                plan.hosts(),
                plan.failed(),
                plan.problems(),
                warnings,
                plan.steps(),
                plan.removals(),
                plan.addressPool(),
                plan.contexts());
    }
}
