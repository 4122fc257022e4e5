package io.skep.provision.plan;

import io.skep.provision.host.HostFacts;
import io.skep.provision.host.RunningContainer;
import io.skep.provision.host.RunningContainer.AfterRestart;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** Finds the changes of a plan that stop or restart containers. A restart or upgrade of skepd is not one of them. */
final class Disruptions {
    private Disruptions() {}

    static List<String> of(ClusterPlan plan) {
        List<String> lines = new ArrayList<>();
        for (HostPlan host : plan.hosts()) {
            String name = host.host().name();
            if (!host.host().runsSkep() && host.has(HostStep.CONFIGURE)) {
                dockerRestart(host.facts()).forEach(effect -> lines.add(name + ": restarting Docker " + effect));
            }
            if (host.has(HostStep.REJOIN)) {
                lines.add(name + ": leaving the cluster stops its tasks");
            }
        }
        plan.removals().stream()
                .filter(ClusterNode::ready)
                .forEach(node -> lines.add(node.hostname() + ": removing the node stops its tasks"));
        return lines;
    }

    private static List<String> dockerRestart(HostFacts facts) {
        if (facts.swarm() == null && facts.machine().runningUnits().contains("docker")) {
            return List.of("stops its containers, which are unknown because it does not respond");
        }
        List<String> effects = new ArrayList<>();
        for (AfterRestart fate : AfterRestart.values()) {
            String names = facts.containers().stream()
                    .filter(container -> container.afterRestart() == fate)
                    .map(RunningContainer::name)
                    .sorted()
                    .collect(Collectors.joining(", "));
            if (!names.isEmpty()) {
                effects.add(
                        switch (fate) {
                            case STARTED -> "stops and starts " + names;
                            case REMOVED -> "deletes " + names + " (started with --rm), including anonymous volumes";
                            case REPLACED -> "stops its tasks, which the cluster replaces";
                        });
            }
        }
        return effects;
    }
}
