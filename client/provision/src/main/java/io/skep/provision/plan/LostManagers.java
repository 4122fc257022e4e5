package io.skep.provision.plan;

import io.skep.provision.host.HostFacts;
import java.util.ArrayList;
import java.util.List;

/** Recognizes a cluster whose managers have all lost their state, as after the only one was re-imaged. */
public final class LostManagers {
    static final String PROBLEM = "no manager of the file has the state of the cluster that its workers are in"
            + "\nif the managers were re-imaged or lost, restore a backup: skep cluster apply --prepare-restore"
            + "\nif a manager is missing from the file, add it"
            + "\nwithout a backup, start over with skep cluster reset, which stops all tasks and keeps the volumes";

    static final String WARNING =
            "this computer has managed a cluster on these hosts before, and the new one will be empty;"
                    + " to restore a backup instead, run skep cluster apply --prepare-restore";

    private LostManagers() {}

    /** Returns the reasons not to prepare a restore. */
    public static List<String> restoreProblems(ClusterPlan plan) {
        List<String> problems = new ArrayList<>(plan.problems());
        problems.remove(PROBLEM);
        plan.failed().forEach((host, reason) -> {
            if (host.isManager()) {
                problems.add(host.name()
                        + ": this manager may still have the cluster; if it is lost, remove it from the file (" + reason
                        + ")");
            }
        });
        for (HostPlan host : plan.hosts()) {
            HostFacts facts = host.facts();
            if (facts.isMember()
                    && (host.host().isManager()
                            || (facts.swarm() != null && facts.swarm().manager()))) {
                problems.add(
                        host.host().name() + ": it is still in a cluster, whose state may be newer than any backup;"
                                + " see \"Quorum loss\" in the manual, or discard that state there with skep swarm leave --force");
            }
        }
        return problems;
    }
}
