package io.skep.provision.apply;

import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.HostStep;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Keeps a second cluster from taking over the docker contexts and the CA of a running cluster with the same name. If
 * the first one does not respond, that is only a warning, because a restore on new hosts looks the same.
 */
final class ClusterNameCheck {
    private ClusterNameCheck() {}

    /** Adds the findings to a plan. {@code clusterId} is that of the file's hosts, or empty if none was observed. */
    static ClusterPlan extend(ClusterPlan plan, String name, String clusterId, DockerContexts contexts)
            throws IOException {
        String endpoint = contexts.managerEndpoint();
        boolean creates = !plan.with(HostStep.INIT).isEmpty();
        if (endpoint.isEmpty() || plan.contexts().containsValue(endpoint) || (clusterId.isEmpty() && !creates)) {
            return plan;
        }
        List<String> problems = new ArrayList<>(plan.problems());
        List<String> warnings = new ArrayList<>(plan.warnings());
        if (contexts.reachAnotherCluster(clusterId)) {
            problems.add("the name " + name + " belongs to another cluster, which is running at " + endpoint
                    + "; change \"name\" in the file, or add that cluster's managers to it");
        } else if (creates) {
            warnings.add("the new cluster takes over the docker contexts of an earlier cluster " + name
                    + ", whose manager at " + endpoint
                    + " does not respond; if that cluster still exists, change \"name\" in the file");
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
}
