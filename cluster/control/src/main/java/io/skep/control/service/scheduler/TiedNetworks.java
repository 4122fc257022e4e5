package io.skep.control.service.scheduler;

import io.skep.common.label.SkepLabel;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Node;
import io.skep.wire.Task;
import org.jspecify.annotations.Nullable;

/** Keeps a task on the only node where its network has its other containers; see {@link SkepLabel#NETWORK_NODE}. */
final class TiedNetworks {
    private TiedNetworks() {}

    /** Returns why a task cannot run on a node, or null. A null node stands for any other than the network's. */
    static @Nullable String rejection(ClusterState state, Task task, @Nullable Node node) {
        for (NetworkAttachmentConfig config : task.getSpec().getNetworksList()) {
            Network network = Lookups.network(state, config.getTarget());
            if (network == null) {
                continue;
            }
            String home = network.getSpec().getAnnotations().getLabelsOrDefault(SkepLabel.NETWORK_NODE.key(), "");
            if (!home.isEmpty()
                    && (node == null || !node.getDescription().getHostname().equalsIgnoreCase(home))) {
                return "network " + network.getSpec().getAnnotations().getName() + " exists only on node " + home;
            }
        }
        return null;
    }
}
