package io.skep.provision.apply;

import io.skep.common.json.JsonView;
import io.skep.provision.host.SkepHost;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.HostStep;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;

/** Tests that the data directory of each Skep host that is installed or reconfigured can hold containers. */
final class DataRootCheck {
    private DataRootCheck() {}

    /** Adds the findings to a plan. */
    static ClusterPlan extend(ClusterPlan plan, ClusterHosts hosts) throws IOException {
        Set<String> found = new ConcurrentSkipListSet<>();
        List<String> warnings = new ArrayList<>(plan.warnings());
        HostTasks.parallel(plan.hosts().stream().filter(DataRootCheck::applies).toList(), host -> {
                    if (hosts.driver(host.host()) instanceof SkepHost skep) {
                        skep.dataRootWithoutOverlays(
                                        new JsonView(host.settings().values()))
                                .ifPresent(directory -> found.add(host.host().name() + ": the file system of "
                                        + directory + " cannot hold overlay mounts, so no container can start; set"
                                        + " data-root in its daemon settings to a directory on ext4, XFS or Btrfs"));
                    }
                })
                .forEach((host, reason) ->
                        warnings.add(host.host().name() + ": failed to test its data directory: " + reason));
        List<String> problems = new ArrayList<>(plan.problems());
        problems.addAll(found);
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

    /** A member that keeps its settings reports a condition instead, and so does not block other changes. */
    private static boolean applies(HostPlan host) {
        return host.settings().runsContainers()
                && !host.settings().values().containsKey("containerd")
                && (!host.facts().isMember() || host.has(HostStep.CONFIGURE));
    }
}
