package io.skep.compose.adopt;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.stack.StackCheckRequest;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackRemoval;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiRequest;
import io.skep.http.DockerSnapshot;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/** Finds what a cluster would reject in the stacks of a node's projects, or could not place there. */
public final class AdoptedStackCheck {
    private static final long NANO_CPUS_PER_CPU = 1_000_000_000;

    private final DockerSnapshot docker;
    private final StackApi manager;
    private final Consumer<Finding> findings;
    private final List<VolumeDetails> clusterVolumes;
    private final Map<String, JsonView> networks = new TreeMap<>();
    private final List<JsonView> secrets = new ArrayList<>();
    private final List<JsonView> configs = new ArrayList<>();
    private final List<StackCheckRequest.Service> services = new ArrayList<>();
    private long reservedBytes;
    private long reservedNanoCpus;

    private AdoptedStackCheck(DockerSnapshot docker, StackApi manager, Consumer<Finding> findings) throws IOException {
        this.docker = docker;
        this.manager = manager;
        this.findings = findings;
        this.clusterVolumes = StackAdoption.volumes(manager);
    }

    /** Returns the blockers. Changes nothing. */
    public static List<Finding> run(DockerSnapshot docker, List<AdoptedStack> stacks, StackApi manager)
            throws IOException {
        List<Finding> findings = new ArrayList<>();
        AdoptedStackCheck check = new AdoptedStackCheck(docker, manager, findings::add);
        for (AdoptedStack stack : stacks) {
            check.add(stack, stack.model(nodeId(docker), _ -> false, Set.of()));
        }
        check.finish();
        return findings;
    }

    private void add(AdoptedStack stack, StackModel model) throws IOException {
        if (!namesAreFree(stack)) {
            return;
        }
        for (StackModel.Network network : model.networks()) {
            if (!manager.find("/networks/" + ApiRequest.encode(network.name()) + "?scope=swarm")
                    .text("Name")
                    .equals(network.name())) {
                networks.put(
                        network.name(),
                        new JsonView(
                                network.external()
                                        ? Map.of("Name", network.name(), "Driver", "overlay")
                                        : network.spec()));
            }
        }
        for (StackModel.Data data : model.data()) {
            (data.kind() == StackModel.DataKind.SECRET ? secrets : configs)
                    .add(new JsonView(SpecEdits.with(data.spec(), "AA==", "Data")));
        }
        for (StackModel.Service service : model.services()) {
            JsonView spec = JsonView.read(JsonText.compact(service.spec()).getBytes(StandardCharsets.UTF_8));
            if (stack.service(service.name()).running()) {
                long replicas = Math.max(1, spec.number("Mode", "Replicated", "Replicas"));
                reservedBytes += replicas * spec.number(TASK, "Resources", "Reservations", "MemoryBytes");
                reservedNanoCpus += replicas * spec.number(TASK, "Resources", "Reservations", "NanoCPUs");
            }
            // Fixed addresses are checked with the networks, whose stand-ins here have no subnets.
            Map<String, String> labels = spec.texts("Labels");
            labels.remove(SkepLabel.ADDRESSES.key());
            // The leader refuses the real name until the project's containers have stopped.
            labels.put(StackLabels.NAMESPACE, stack.name() + "-planned");
            services.add(new StackCheckRequest.Service(
                    "",
                    new JsonView(SpecEdits.with(
                            SpecEdits.with(service.spec(), labels, "Labels"),
                            service.image().isEmpty() ? "localhost/built" : service.image(),
                            TASK,
                            CONTAINER,
                            "Image")),
                    ""));
        }
    }

    private boolean namesAreFree(AdoptedStack stack) throws IOException {
        if (new StackRemoval(manager, InstantSource.system(), _ -> {}).exists(stack.name())) {
            block("the cluster already has a stack " + stack.name()
                    + "; remove that, or run this project under another name");
            return false;
        }
        for (VolumeDetails volume : clusterVolumes) {
            if (isOwnData(volume)) {
                continue;
            }
            if (stack.volumes().contains(volume.name())
                    || (!volume.hostPath().isEmpty() && stack.name().equals(volume.stack()))) {
                block(
                        "the cluster already has a volume " + volume.name()
                                + ", which the project would get instead of its own data; rename or remove that with skep volume");
            }
        }
        return true;
    }

    static String nodeId(DockerSnapshot docker) {
        return docker.info().text("Swarm", "NodeID");
    }

    /** Returns whether the cluster's data of that name is what the project's containers mount. */
    private boolean isOwnData(VolumeDetails volume) {
        String node = nodeId(docker);
        if (volume.hostPath().isEmpty() && !docker.volume(volume.name()).has()) {
            return false;
        }
        return volume.ownerId().isEmpty()
                ? volume.kind() != VolumeDetails.Kind.SHARED
                        && volume.copies().stream()
                                .allMatch(copy -> copy.nodeId().equals(node)
                                        && copy.status() == VolumeDetails.CopyStatus.UNPINNED)
                : volume.ownerId().equals(node);
    }

    /** Runs the checks that concern all stacks together. */
    private void finish() throws IOException {
        if (reservedBytes > docker.info().number("MemTotal")
                || reservedNanoCpus > docker.info().number("NCPU") * NANO_CPUS_PER_CPU) {
            block(
                    "the services reserve more memory or CPUs than the host has, so not all would start; lower mem_reservation or deploy.resources.reservations, and apply that with Docker Compose");
        }
        StackCheckRequest request =
                new StackCheckRequest(List.of(), List.copyOf(networks.values()), secrets, configs, services, List.of());
        if (!services.isEmpty()) {
            manager.call(StackRoutes.CHECK.at().withBody(request))
                    .errors()
                    .forEach(error ->
                            block("the cluster rejects " + error.kind() + " " + error.name() + ": " + error.message()));
        }
    }

    private void block(String text) {
        findings.accept(AdoptionFindings.blocker(FindingCode.ADOPTION_PROJECT_UNSUPPORTED, text));
    }
}
