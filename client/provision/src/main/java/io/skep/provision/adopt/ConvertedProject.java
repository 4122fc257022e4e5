package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import io.skep.http.PlainContainers;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One Compose project on a Skep node, as its conversion has to see it.
 *
 * @param docker has the project's networks, and all containers, of which the others count as plain ones
 */
record ConvertedProject(String name, DockerSnapshot docker) {
    private static final String ONE_OFF_LABEL = "com.docker.compose.oneoff";

    /** Selects a project from all objects of an engine. */
    static ConvertedProject of(String name, DockerSnapshot engine) throws IOException {
        DockerSnapshot single = with(
                engine,
                "Containers",
                engine.containers().stream()
                        .map(container -> isOf(name, container) ? container : plain(container))
                        .toList());
        List<String> foreign = DockerNetwork.all(single).stream()
                .filter(network -> !network.hasServices()
                        && (network.hasPlainContainers() || !network.project().equals(name)))
                .map(DockerNetwork::name)
                .toList();
        return new ConvertedProject(
                name,
                with(
                        single,
                        "Networks",
                        single.networks().stream()
                                .filter(network -> !foreign.contains(network.text("Name")))
                                .toList()));
    }

    private static boolean isOf(String name, JsonView container) {
        return DockerSnapshot.label(container, DockerSnapshot.PROJECT_LABEL).equals(name)
                && DockerSnapshot.label(container, "com.docker.swarm.task.id").isEmpty();
    }

    private static JsonView plain(JsonView container) {
        Map<String, String> labels = container.texts("Config", "Labels");
        labels.remove(ONE_OFF_LABEL);
        Map<String, @Nullable Object> config = container.fields("Config");
        config.put("Labels", labels);
        Map<String, @Nullable Object> fields = container.fields();
        fields.put("Config", config);
        return new JsonView(fields);
    }

    private static DockerSnapshot with(DockerSnapshot docker, String field, List<JsonView> objects) throws IOException {
        Map<String, @Nullable Object> fields = JsonView.read(docker.toBytes()).fields();
        fields.put(field, objects.stream().map(JsonView::fields).toList());
        return new DockerSnapshot(new JsonView(fields));
    }

    /** Returns the containers of its services, each after those that it needs. */
    List<JsonView> containers() {
        return new PlainContainers(docker, docker.projects().getOrDefault(name, List.of())).all();
    }

    Set<String> containerIds() {
        return containers().stream().map(container -> container.text("Id")).collect(Collectors.toSet());
    }

    /** Returns a snapshot without the other containers. */
    DockerSnapshot alone() throws IOException {
        return with(docker, "Containers", containers());
    }

    /** Returns the networks of this host that the cluster's replace. */
    List<JsonView> networks() {
        return DockerNetwork.all(docker).stream().map(DockerNetwork::json).toList();
    }

    /** Finds the containers that keep running, and would lose something with the project's. */
    List<Finding> ties() {
        List<Finding> findings = new ArrayList<>();
        List<String> own = containers().stream().map(DockerSnapshot::name).toList();
        PlainContainers others = new PlainContainers(docker);
        for (JsonView other : docker.plainContainers()) {
            String subject = "container " + DockerSnapshot.name(other);
            if (DockerSnapshot.isOneOff(other)) {
                if (DockerSnapshot.isRunning(other)) {
                    findings.add(blocker(subject + " runs a one-off command of Compose; wait for it, or stop it"));
                }
                continue;
            }
            others.dependencies(other).stream()
                    .filter(own::contains)
                    .forEach(needed -> findings.add(blocker(subject + " shares a namespace or a link with " + needed
                            + ", which would be removed; make it a service of this project, or remove it")));
        }
        for (DockerNetwork network : DockerNetwork.all(docker)) {
            List<String> peers = network.members().stream()
                    .filter(member -> DockerSnapshot.project(member).isEmpty() && !DockerSnapshot.isOneOff(member))
                    .map(DockerSnapshot::name)
                    .toList();
            if (!peers.isEmpty()) {
                findings.add(sharedNetwork(network, peers));
            }
        }
        return findings;
    }

    private static Finding blocker(String text) {
        return AdoptionFindings.blocker(FindingCode.ADOPTION_CONTAINER_UNSUPPORTED, text);
    }

    /** Replacing it would interrupt apps that the command does not name. */
    private static Finding sharedNetwork(DockerNetwork network, List<String> peers) {
        String name = network.name();
        String fix = network.json().text("Driver").equals("bridge")
                ? "stop its containers, run \"skep net rm " + name
                        + " && skep net create " + name
                        + "\", declare it as external in their files, and start them again"
                : "take this project off that network";
        return AdoptionFindings.blocker(
                FindingCode.ADOPTION_NETWORK_UNSUPPORTED,
                "network " + name + " is shared with " + String.join(", ", peers)
                        + ", and a stack cannot join a network of one host; " + fix);
    }

    /** Omits the secrets. */
    @Override
    public String toString() {
        return name;
    }
}
