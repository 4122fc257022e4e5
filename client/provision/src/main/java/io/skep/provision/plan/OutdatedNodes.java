package io.skep.provision.plan;

import io.skep.common.SupportedReleases;
import io.skep.provision.host.SkepVersion;
import java.io.IOException;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Finds the nodes that cannot be in one cluster with this release, not even during an upgrade. */
public final class OutdatedNodes {
    private OutdatedNodes() {}

    /** Fails with the way to this release if the cluster has such a node. */
    public static void requireNone(Observation observed) throws IOException {
        Map<String, SkepVersion> outdated = new TreeMap<>();
        observed.hosts().forEach((host, facts) -> {
            SkepVersion version = facts.daemon().installation().version();
            if (facts.isMember() && version.isUnsupported()) {
                outdated.put(host.name(), version);
            }
        });
        if (observed.cluster() != null) {
            // A node that is down may be the remains of a host that was installed again.
            for (ClusterNode node : observed.cluster().nodes()) {
                SkepVersion version = new SkepVersion(node.version(), "");
                if (node.ready()
                        && version.isUnsupported()
                        && observed.hosts().values().stream()
                                .noneMatch(facts -> facts.nodeId().equals(node.id()))) {
                    outdated.put(node.hostname(), version);
                }
            }
        }
        if (!outdated.isEmpty()) {
            throw new IOException(
                    ("nothing was changed, because these nodes run a Skep older than %1$s: %2$s. First upgrade"
                                    + " them to %1$s: run skep cluster apply with the client of that release, or install its"
                                    + " package on each of them. Then run this command again")
                            .formatted(
                                    SupportedReleases.OLDEST,
                                    outdated.entrySet().stream()
                                            .map(node -> node.getKey() + " ("
                                                    + node.getValue().text() + ")")
                                            .collect(Collectors.joining(", "))));
        }
    }
}
