package io.skep.provision.apply;

import io.skep.apitypes.files.FilesOfStack;
import io.skep.apitypes.files.ShippedFileRoutes;
import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.registry.RegistryOverview;
import io.skep.apitypes.registry.RegistryRoutes;
import io.skep.common.files.ShippedFiles;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiClient;
import io.skep.provision.host.HostFacts;
import io.skep.provision.inventory.InventoryEditor;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterNode;
import io.skep.provision.plan.Observation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Takes one node out of its cluster and the cluster file, so that the others keep their quorum. Each step can be
 * repeated.
 */
public final class NodeDeparture {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final Duration REPLICATION_TIMEOUT = Duration.ofMinutes(30);

    private final ClusterHosts hosts;
    private final Observation observed;
    private final InventoryHost host;
    private final @Nullable Path file;
    private final ProvisionProgress progress;
    private @Nullable InventoryHost remaining;

    /** @param file the cluster file, if there is one */
    public NodeDeparture(
            ClusterHosts hosts,
            Observation observed,
            InventoryHost host,
            @Nullable Path file,
            ProvisionProgress progress) {
        this.hosts = hosts;
        this.observed = observed;
        this.host = host;
        this.file = file;
        this.progress = progress;
        this.remaining =
                others(node -> node.manager() && node.isHealthy()).findFirst().orElse(null);
        if (remaining != null) {
            hosts.useManager(remaining);
        }
    }

    private Stream<InventoryHost> others(Predicate<ClusterNode> condition) {
        return observed.hosts().entrySet().stream()
                .filter(other -> !other.getKey().equals(host) && other.getKey().runsSkep())
                .filter(other ->
                        Stream.ofNullable(observed.node(other.getValue())).anyMatch(condition))
                .map(Map.Entry::getKey);
    }

    private Optional<InventoryHost> successor() {
        return others(ClusterNode::ready).min(Comparator.comparing(other -> !other.isManager()));
    }

    /** Describes what the departure of a node means for a cluster that has other Skep nodes. */
    public List<Finding> plan(String nodeId) throws IOException {
        List<ClusterNode> managers =
                hosts.manager().nodes().stream().filter(ClusterNode::raftMember).toList();
        List<ClusterNode> rest =
                managers.stream().filter(node -> !node.id().equals(nodeId)).toList();
        if (rest.isEmpty() && successor().isPresent()) {
            return List.of(AdoptionFindings.warning(
                    FindingCode.LEAVE_DIFFERS,
                    "it is the only manager, so " + successor().orElseThrow().name() + " becomes one first"));
        }
        if (remaining == null) {
            return List.of(
                    AdoptionFindings.blocker(
                            FindingCode.LEAVE_UNSUPPORTED,
                            file == null
                                    ? "the cluster has other nodes; name its cluster file with --file"
                                    : "no other host of " + file
                                            + " can manage the cluster; start one, or remove the other nodes with skep node rm"));
        }
        if (2 * rest.stream().filter(ClusterNode::reachable).count() <= rest.size()) {
            return List.of(AdoptionFindings.blocker(
                    FindingCode.LEAVE_UNSUPPORTED,
                    "the other managers would have no quorum; first start or demote "
                            + rest.stream()
                                    .filter(node -> !node.reachable())
                                    .map(ClusterNode::hostname)
                                    .collect(Collectors.joining(", "))));
        }
        return rest.size() == 2 && managers.size() == 3
                ? List.of(AdoptionFindings.warning(
                        FindingCode.LEAVE_DIFFERS,
                        "two managers remain, and the cluster needs both; add a third with skep cluster add"))
                : List.of();
    }

    /** Makes the node a worker, once another manager has what only managers store. */
    public void demote(String nodeId) throws IOException {
        if (!hosts.manager().node(nodeId).raftMember()) {
            return;
        }
        if (remaining == null) {
            promote(successor().orElseThrow());
        }
        progress.status(host.name(), "handing the cluster to the other managers");
        HostTasks.await(REPLICATION_TIMEOUT, this::missingCopy);
        hosts.manager().updateNode(nodeId, spec -> spec.put("Role", "worker"));
        HostTasks.await(
                TIMEOUT, () -> hosts.manager().node(nodeId).raftMember() ? "the node is still in the Raft group" : "");
    }

    private void promote(InventoryHost successor) throws IOException {
        progress.status(successor.name(), "promoting");
        String id = Objects.requireNonNull(observed.hosts().get(successor)).nodeId();
        if (!successor.isManager()) {
            InventoryEditor.setRole(Objects.requireNonNull(file), successor, InventoryHost.Role.MANAGER);
        }
        hosts.manager().updateNode(id, spec -> spec.put("Role", "manager"));
        hosts.useManager(successor);
        remaining = successor;
        HostTasks.await(TIMEOUT, () -> hosts.manager().node(id).isHealthy() ? "" : "the new manager has not started");
    }

    private String missingCopy() throws IOException {
        ApiClient manager = hosts.manager().api();
        RegistryOverview registry = manager.call(RegistryRoutes.STATUS.at());
        if (registry.enabled()
                && registry.managers() > 1
                && registry.images().stream().anyMatch(image -> image.copies() == 1)) {
            return "only one manager has some images of the registry; see skep registry ls";
        }
        for (JsonView service : manager.list("/services")) {
            FilesOfStack stack = new FilesOfStack(service.text("Spec", "Labels", StackLabels.NAMESPACE));
            for (JsonView mount : service.list("Spec", "TaskTemplate", "ContainerSpec", "Mounts")) {
                for (String tree : ShippedFiles.trees(mount.texts("VolumeOptions", "Labels"))) {
                    String path = ShippedFileRoutes.CHECK_TREE
                            .at(tree)
                            .withQuery(stack)
                            .uri();
                    if (!manager.exists(path) && hosts.driver(host).api().exists(path)) {
                        return "no other manager has the files of stack " + stack.stack();
                    }
                }
            }
        }
        return "";
    }

    /** Removes the host from the cluster file and the docker contexts. The file of an ended cluster is set aside. */
    public void forget(boolean endsCluster, DockerContexts contexts) throws IOException {
        if (file == null) {
            return;
        }
        if (endsCluster) {
            contexts.retain(Set.of());
            Path kept = file.resolveSibling(file.getFileName() + ".left");
            Files.move(file, kept, StandardCopyOption.REPLACE_EXISTING);
            progress.note("The cluster has ended. Its file is kept as " + kept + ".");
        } else {
            contexts.removeHost(safeName(host), remaining == null ? "" : safeName(remaining));
            // A takeover swaps the roles, which the file does not know.
            if (host.isManager() && remaining != null && !remaining.isManager()) {
                InventoryEditor.setRole(file, remaining, InventoryHost.Role.MANAGER);
            }
            InventoryEditor.remove(file, host);
        }
    }

    private String safeName(InventoryHost of) {
        HostFacts facts = observed.hosts().get(of);
        return facts == null ? "" : facts.machine().safeName();
    }
}
