package io.skep.compose.deploy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.common.container.Capabilities;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.yaml.YamlWriter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The service spec of a one-off command, and the changes that the options of {@code run} make to it. */
public record RunSpec(JsonView json) {
    private static final Pattern VOLUME_NAME = Pattern.compile("([a-zA-Z0-9][a-zA-Z0-9_.-]+):");

    /** Parses {@code --volume} and {@code --publish} as the keys of a Compose file in the working directory. */
    public static RunSpec ofOptions(List<String> volumes, List<String> ports, Map<String, String> environment)
            throws IOException {
        if (volumes.isEmpty() && ports.isEmpty()) {
            return new RunSpec(JsonView.EMPTY);
        }
        Map<String, Object> declared = new HashMap<>();
        volumes.stream()
                .map(VOLUME_NAME::matcher)
                .filter(Matcher::lookingAt)
                .forEach(name -> declared.put(name.group(1), Map.of("external", true)));
        String file = YamlWriter.write(Map.of(
                "volumes",
                declared,
                "services",
                Map.of("run", Map.of("image", "run", "volumes", volumes, "ports", ports))));
        Diagnostics diagnostics = new Diagnostics();
        ComposeInput input = new ComposeInput(
                "run",
                List.of(new ComposeSource("options", file.replace("$", "$$").getBytes(StandardCharsets.UTF_8))),
                new LocalProjectFiles(Path.of("")),
                List.of(new ComposeSource("options", new byte[0])),
                environment,
                Set.of(),
                Set.of());
        try {
            StackModel stack =
                    StackConverter.convert(ComposeLoader.load(input, diagnostics), RelativeBinds.HOST, diagnostics);
            return new RunSpec(new JsonView(stack.services().getFirst().spec()));
        } catch (ComposeException e) {
            throw new IOException(
                    diagnostics.all().stream()
                            .filter(finding -> finding.severity() == Diagnostic.Severity.ERROR)
                            .map(finding -> (finding.key().contains(".ports") ? "--publish: " : "--volume: ")
                                    + finding.message())
                            .collect(Collectors.joining("; ")),
                    e);
        }
    }

    /** Returns a spec with another image and nothing of this one but the name and the labels that access rules read. */
    public RunSpec withOnlyImage(String image) {
        Map<String, String> labels = json.texts("Labels");
        labels.keySet().removeIf(key -> key.startsWith(SkepLabel.PREFIX));
        return new RunSpec(new JsonView(Map.of("Name", json.text("Name"), "Labels", labels)))
                .with(image, TASK, CONTAINER, "Image");
    }

    public String image() {
        return json.text(TASK, CONTAINER, "Image");
    }

    public List<JsonView> mounts() {
        return json.list(TASK, CONTAINER, "Mounts");
    }

    /** Returns the sources of the mounts of a type, such as {@code bind}. */
    public List<String> sources(String type) {
        return mounts().stream()
                .filter(mount -> mount.text("Type").equals(type))
                .map(mount -> mount.text("Source"))
                .filter(source -> !source.isEmpty())
                .toList();
    }

    /**
     * Adds the mounts of the options, which replace those at the same targets.
     *
     * @param names gives a volume's name in the cluster
     * @param users the specs from which a volume takes its driver and labels, in case it does not exist yet
     */
    public RunSpec withMounts(RunSpec options, UnaryOperator<String> names, List<RunSpec> users) {
        Map<String, Object> byTarget = new LinkedHashMap<>();
        mounts().forEach(mount -> byTarget.put(MountLabels.normalized(mount.text("Target")), mount.fields()));
        for (JsonView mount : options.mounts()) {
            String source = mount.text("Source");
            byTarget.put(
                    MountLabels.normalized(mount.text("Target")),
                    mount.text("Type").equals("bind")
                            ? SpecEdits.with(mount.fields(), true, "BindOptions", "CreateMountpoint")
                            : source.isEmpty() ? mount.fields() : volume(mount, names.apply(source), users));
        }
        return with(List.copyOf(byTarget.values()), TASK, CONTAINER, "Mounts");
    }

    private static Map<String, Object> volume(JsonView mount, String name, List<RunSpec> users) {
        JsonView declared = users.stream()
                .flatMap(user -> user.mounts().stream())
                .filter(other -> other.text("Source").equals(name))
                .findFirst()
                .orElse(JsonView.EMPTY)
                .at("VolumeOptions");
        Map<String, String> labels = declared.texts("Labels");
        labels.keySet().removeIf(key -> key.startsWith(SkepLabel.FILES.key()));
        Map<String, Object> named =
                SpecEdits.with(SpecEdits.with(mount.fields(), name, "Source"), labels, "VolumeOptions", "Labels");
        return declared.has("DriverConfig")
                ? SpecEdits.with(named, declared.fields("DriverConfig"), "VolumeOptions", "DriverConfig")
                : named;
    }

    /** Replaces the published ports with those of another spec, and removes the proxy's routes. */
    public RunSpec withPortsOf(RunSpec other) {
        Map<String, String> labels = json.texts("Labels");
        labels.keySet().removeIf(key -> key.startsWith(SkepLabel.PREFIX + "proxy."));
        labels.compute(
                SkepLabel.PORTS.key(), (key, _) -> other.json.texts("Labels").get(key));
        List<Map<String, Object>> ports = other.json.list("EndpointSpec", "Ports").stream()
                .map(port -> SpecEdits.with(port.fields(), "host", "PublishMode"))
                .toList();
        return with(labels, "Labels").with(ports, "EndpointSpec", "Ports");
    }

    public RunSpec withContainerLabels(Map<String, String> more) {
        Map<String, String> labels = json.texts(TASK, CONTAINER, "Labels");
        labels.putAll(more);
        return with(labels, TASK, CONTAINER, "Labels");
    }

    public RunSpec withCapabilities(List<String> add, List<String> drop) {
        List<String> added = add.stream().map(Capabilities::canonical).toList();
        List<String> dropped = drop.stream().map(Capabilities::canonical).toList();
        return withItems(added, dropped, TASK, CONTAINER, "CapabilityAdd")
                .withItems(dropped, added, TASK, CONTAINER, "CapabilityDrop");
    }

    public RunSpec onNode(String nodeId) {
        return withItems(List.of("node.id==" + nodeId), List.of(), TASK, "Placement", "Constraints");
    }

    private RunSpec withItems(List<String> added, List<String> removed, String... path) {
        Stream<String> kept = json.list(path).stream().map(JsonView::text).filter(item -> !removed.contains(item));
        return with(Stream.concat(kept, added.stream()).distinct().toList(), path);
    }

    private RunSpec with(Object value, String... path) {
        return new RunSpec(new JsonView(SpecEdits.with(json.fields(), value, path)));
    }
}
