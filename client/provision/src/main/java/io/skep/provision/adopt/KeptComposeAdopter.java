package io.skep.provision.adopt;

import io.skep.apitypes.cluster.ClusterRoutes;
import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.adopt.AdoptionRequest;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiClient;
import io.skep.http.DockerSnapshot;
import io.skep.provision.apply.HostTasks;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Leaves the projects of a host to Docker Compose. The host's own switch carries all containers over, and starts them.
 */
public final class KeptComposeAdopter implements WorkloadAdopter {
    static final String NAME = "kept";

    private static final Duration READ_TIMEOUT = Duration.ofMinutes(1);

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public Plan plan(Source source) throws IOException {
        DockerSnapshot docker = source.docker();
        List<Finding> findings = new ArrayList<>(ContainerAdopter.runningCommands(docker));
        docker.projects()
                .forEach((name, containers) -> findings.add(AdoptionFindings.ofProject(
                        name,
                        AdoptionFindings.note(
                                FindingCode.ADOPTION_PROJECT_CARRIED_OVER,
                                "stays with Docker Compose, with "
                                        + containers.stream()
                                                .map(DockerSnapshot::name)
                                                .sorted()
                                                .collect(Collectors.joining(", "))))));
        for (JsonView network : docker.localNetworks()) {
            if (!network.text("Driver").matches("bridge|macvlan|ipvlan|null")
                    || !network.text("IPAM", "Driver").matches("|default")) {
                findings.add(AdoptionFindings.blocker(
                        FindingCode.ADOPTION_NETWORK_UNSUPPORTED,
                        "network " + network.text("Name")
                                + " needs a plugin; replace it with a bridge, macvlan or ipvlan network"));
            }
        }
        findings.addAll(new FirewallReview(source.shell().run(FirewallReview.SCRIPT, Map.of(), READ_TIMEOUT))
                .ofContainers(docker.containers()));
        ApiClient manager = source.manager();
        if (manager != null) {
            checkCluster(docker, manager, findings);
        }
        return new Plan(
                findings, Map.of("Request", new AdoptionRequest(List.of(), List.of(), Map.of(), false, true).json()));
    }

    private static void checkCluster(DockerSnapshot docker, ApiClient manager, List<Finding> findings)
            throws IOException {
        if (manager.call(ClusterRoutes.FEATURES.at()).level() < SkepLabel.PROJECTS.level()) {
            findings.add(AdoptionFindings.blocker(
                    FindingCode.ADOPTION_HOST_UNSUPPORTED,
                    "the cluster's managers do not know projects; upgrade them with skep cluster apply"));
        }
        List<JsonView> services = manager.list("/services");
        services.stream()
                .map(service -> service.text("Spec", "Labels", StackLabels.NAMESPACE))
                .distinct()
                .filter(name -> docker.projects().containsKey(name))
                .forEach(
                        name -> findings.add(
                                AdoptionFindings.ofProject(
                                        name,
                                        AdoptionFindings.blocker(
                                                FindingCode.ADOPTION_PROJECT_UNSUPPORTED,
                                                "the cluster has a stack of this name, whose volumes could be taken for the project's; rename one of them"))));
        for (JsonView service : services) {
            for (JsonView port : service.list("Endpoint", "Ports")) {
                String published = port.number("PublishedPort") + "/" + port.text("Protocol");
                docker.containers().stream()
                        .filter(container -> port.text("PublishMode").equals("ingress")
                                && AdoptionReview.ports(container).contains(published))
                        .forEach(container -> findings.add(AdoptionFindings.blocker(
                                FindingCode.ADOPTION_NETWORK_UNSUPPORTED,
                                DockerSnapshot.name(container) + " publishes " + published + ", which service "
                                        + service.text("Spec", "Name") + " has on every node; change one of them")));
            }
        }
    }

    @Override
    public void start(Target target, JsonView saved) {
        // They already run.
    }

    @Override
    public void finish(Target target, JsonView saved) throws IOException {
        String path = "/nodes/" + target.nodeId();
        // The node changes while it reports its state.
        HostTasks.await(target.timeout(), () -> {
            JsonView node = target.manager().get(path);
            Map<String, String> labels = node.texts("Spec", "Labels");
            labels.put(SkepLabel.PROJECTS.key(), "approved");
            Map<String, @Nullable Object> spec = node.fields("Spec");
            spec.put("Labels", labels);
            target.manager().post(path + "/update?version=" + node.number("Version", "Index"), spec);
            return "";
        });
    }

    @Override
    public JsonView successor(JsonView container, List<JsonView> running, JsonView saved) {
        JsonView named = AdoptionRollback.withSameName(container, running);
        // A service of systemd may have run it again, under a generated name.
        return named.has("Id") || !container.flag("HostConfig", "AutoRemove")
                ? named
                : running.stream()
                        .filter(other -> other.text("Image").equals(container.text("Config", "Image")))
                        .findFirst()
                        .orElse(JsonView.EMPTY);
    }

    @Override
    public void remove(ApiClient manager, DockerSnapshot docker, JsonView saved) {
        // The cluster has only the node.
    }
}
