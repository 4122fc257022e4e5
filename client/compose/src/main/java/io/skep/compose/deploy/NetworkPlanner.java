package io.skep.compose.deploy;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackPlan.NetworkStep;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiRequest;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Compares a stack's networks with those of the cluster. A network can be created, but not changed. */
final class NetworkPlanner {
    private NetworkPlanner() {}

    /** @param forCompose whether a new default network lets other containers join, as under Docker Compose */
    static List<NetworkStep> plan(StackApi api, StackModel stack, boolean forCompose, Diagnostics diagnostics)
            throws IOException {
        List<NetworkStep> steps = new ArrayList<>();
        for (StackModel.Network declared : stack.networks()) {
            String name = declared.name();
            JsonView current = api.find("/networks/" + ApiRequest.encode(name) + "?scope=swarm");
            boolean exists = current.text("Name").equals(name);
            StackModel.Network network =
                    (exists ? current.flag("Attachable") : forCompose) ? attachableByDefault(declared) : declared;
            if (network.external()) {
                if (!exists) {
                    diagnostics.error(
                            network.origin(),
                            "the cluster has no network " + name + "; create it with: skep net create " + name);
                }
                continue;
            }
            steps.add(new NetworkStep(
                    network, new StackChange("network", name, exists ? Action.UNCHANGED : Action.CREATE)));
            boolean adopted = current.at("Labels").has(SkepLabel.ADOPTED.key());
            String owner = current.text("Labels", adopted ? DockerSnapshot.PROJECT_LABEL : StackLabels.NAMESPACE);
            List<String> differences = exists ? differences(current, new JsonView(network.spec()), adopted) : List.of();
            if (exists && !owner.equals(stack.name())) {
                diagnostics.note(
                        network.origin(),
                        "network " + name + " exists outside this stack, and is used as it is; set external: true");
            } else if (!differences.isEmpty()) {
                diagnostics.note(
                        network.origin(),
                        "network " + name + " keeps its " + String.join(", ", differences)
                                + ", because a network cannot change; rename it, or remove the stack first");
            }
        }
        return steps;
    }

    private static StackModel.Network attachableByDefault(StackModel.Network network) {
        ComposeNode origin = network.origin();
        return network.external()
                        || !origin.path().equals("networks.default")
                        || origin.get("attachable").isPresent()
                ? network
                : new StackModel.Network(
                        network.name(), origin, false, SpecEdits.with(network.spec(), true, "Attachable"));
    }

    private static List<String> differences(JsonView current, JsonView wanted, boolean adopted) {
        List<String> differences = new ArrayList<>();
        // An adoption has chosen the others.
        List<String> fields =
                adopted ? List.of("Internal") : List.of("Driver", "Internal", "Attachable", "EnableIPv6", "Labels");
        for (String field : fields) {
            if (!current.at(field).equals(wanted.at(field))) {
                differences.add(field);
            }
        }
        // The cluster adds options and pools of its own.
        if (!current.texts("Options")
                .entrySet()
                .containsAll(wanted.texts("Options").entrySet())) {
            differences.add("Options");
        }
        if (!subnets(current).containsAll(subnets(wanted))) {
            differences.add("Subnet");
        }
        return differences;
    }

    private static List<String> subnets(JsonView network) {
        return network.list("IPAM", "Config").stream()
                .map(pool -> pool.text("Subnet"))
                .toList();
    }
}
