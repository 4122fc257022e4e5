package io.skep.cli.node;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ResponseText;
import io.skep.http.ApiClient;
import io.skep.provision.plan.ClusterPlanner;
import java.io.IOException;
import java.util.List;

/** Warns of a cluster that needs both of its managers. */
final class TwoManagers {
    private TwoManagers() {}

    static void warn(CommandContext terminal, ApiClient api) {
        try {
            if (api.list("/nodes").stream()
                            .filter(node -> node.text("Spec", "Role").equals("manager"))
                            .count()
                    == 2) {
                ResponseText.printWarnings(
                        terminal, List.of(ClusterPlanner.TWO_MANAGERS + "; add a third, or demote one"));
            }
        } catch (IOException _) {
            // A worker cannot list the nodes, and the change itself has succeeded.
        }
    }
}
