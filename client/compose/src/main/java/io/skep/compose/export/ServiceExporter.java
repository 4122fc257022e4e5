package io.skep.compose.export;

import io.skep.common.container.CredentialMask;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Converts a service spec back to a service of a stack's Compose file. */
final class ServiceExporter {
    private static final long DEFAULT_FILE_MODE = 0444;

    private final StackDeclarations declarations;
    private final JsonView spec;
    private final JsonView task;
    private final JsonView container;

    ServiceExporter(StackDeclarations declarations, JsonView spec) {
        this.declarations = declarations;
        this.spec = spec;
        this.task = spec.at("TaskTemplate");
        this.container = task.at("ContainerSpec");
    }

    String key() {
        return declarations.shortName(spec.text("Name"));
    }

    ComposeMapping export() {
        ComposeMapping service = new ComposeMapping().put("image", image());
        ContainerExport.addProcess(container, environment(), service);
        service.put(
                        "ports",
                        spec.list("EndpointSpec", "Ports").stream()
                                .map(ServiceExporter::port)
                                .toList())
                .put(
                        "volumes",
                        container.list("Mounts").stream().map(this::mount).toList())
                .put("secrets", fileReferences("secrets", "Secret"))
                .put("configs", fileReferences("configs", "Config"));
        addNetworks(service);
        ContainerExport.addSettings(task, UnaryOperator.identity(), service);
        List<String> seccomp = HostOptionExport.seccompProfile(task).stream()
                .map(profile -> "seccomp=./" + declarations.file("seccomp-" + key() + ".json", profile))
                .toList();
        HostOptionExport.add(task, seccomp, service);
        return service.putUnless("default", "isolation", container.text("Isolation"))
                .put("labels", StackDeclarations.ownLabels(container))
                .put("deploy", deploy());
    }

    /** Prefers the name as the original file had it, unless the image has been changed since. */
    private String image() {
        String running = container.text("Image");
        String original = spec.text("Labels", StackLabels.IMAGE);
        String tagged = running.replaceFirst("@.*", "");
        return running.equals(original) || tagged.equals(original + ":latest") ? original : tagged;
    }

    private Map<String, @Nullable Object> environment() {
        Map<String, @Nullable Object> variables = new LinkedHashMap<>();
        for (JsonView variable : container.list("Env")) {
            String[] parts = variable.text().split("=", 2);
            String value = parts.length > 1 ? parts[1] : null;
            variables.put(
                    parts[0],
                    value != null && CredentialMask.looksSensitive(variable.text())
                            ? declarations.variable(parts[0], value)
                            : value);
        }
        return variables;
    }

    private static Object port(JsonView port) {
        long published = port.number("PublishedPort");
        String protocol = port.text("Protocol");
        if (!port.text("PublishMode").equals("host") && port.text("Name").isEmpty()) {
            return (published == 0 ? "" : published + ":")
                    + port.number("TargetPort")
                    + (protocol.equals("tcp") ? "" : "/" + protocol);
        }
        return new ComposeMapping()
                .put("name", port.text("Name"))
                .put("target", port.number("TargetPort"))
                .put("published", published)
                .putUnless("tcp", "protocol", protocol)
                .putUnless("ingress", "mode", port.text("PublishMode"));
    }

    private Object mount(JsonView mount) {
        String type = mount.text("Type");
        String target = mount.text("Target");
        JsonView volume = mount.at("VolumeOptions");
        JsonView bind = mount.at("BindOptions");
        String source = type.equals("volume") && !mount.text("Source").isEmpty()
                ? declarations.volume(mount.text("Source"), volume)
                : mount.text("Source");
        ComposeMapping options = new ComposeMapping()
                .put("nocopy", volume.flag("NoCopy"))
                .put("subpath", volume.text("Subpath"))
                .put("propagation", bind.text("Propagation"))
                .put("create_host_path", bind.flag("CreateMountpoint"))
                .put("recursive", bind.flag("NonRecursive") ? "disabled" : "")
                .putBytes("size", mount.number("TmpfsOptions", "SizeBytes"))
                .put("mode", mount.number("TmpfsOptions", "Mode"));
        boolean plainPaths = !source.isEmpty() && !(source + target).contains(":");
        if (options.toMap().isEmpty() && plainPaths && Set.of("volume", "bind").contains(type)) {
            return source + ":" + target + (mount.flag("ReadOnly") ? ":ro" : "");
        }
        return new ComposeMapping()
                .put("type", type)
                .put("source", source)
                .put("target", target)
                .put("read_only", mount.flag("ReadOnly"))
                .put(type, options);
    }

    /** @param prefix of the fields of a reference, such as {@code SecretName} */
    private List<Object> fileReferences(String section, String prefix) {
        List<Object> references = new ArrayList<>();
        for (JsonView reference : container.list(prefix + "s")) {
            JsonView file = reference.at("File");
            if (file.value() != null) {
                String key = declarations.external(section, reference.text(prefix + "Name"));
                ComposeMapping settings = new ComposeMapping()
                        .put("source", key)
                        .putUnless(key, "target", file.text("Name"))
                        .putUnless("0", "uid", file.text("UID"))
                        .putUnless("0", "gid", file.text("GID"))
                        .putIf(
                                file.number("Mode") != DEFAULT_FILE_MODE,
                                "mode",
                                "0" + Long.toOctalString(file.number("Mode")));
                references.add(settings.toMap().size() == 1 ? key : settings);
            }
        }
        return references;
    }

    private void addNetworks(ComposeMapping service) {
        Map<String, ComposeMapping> attachments = new LinkedHashMap<>();
        for (JsonView attachment : task.list("Networks")) {
            String name = declarations.networkName(attachment.text("Target"));
            if (Set.of("host", "bridge").contains(name)) {
                service.put("network_mode", name);
                return;
            }
            // A deployment adds the service's key as an alias.
            List<JsonView> aliases = attachment.list("Aliases").stream()
                    .filter(alias -> !alias.text().equals(key()))
                    .toList();
            attachments.put(
                    declarations.network(attachment.text("Target")),
                    new ComposeMapping().put("aliases", aliases).put("driver_opts", attachment.at("DriverOpts")));
        }
        if (attachments.values().stream().anyMatch(settings -> !settings.toMap().isEmpty())) {
            service.put("networks", attachments);
        } else if (!attachments.keySet().equals(Set.of("default"))) {
            service.put("networks", List.copyOf(attachments.keySet()));
        }
    }

    private ComposeMapping deploy() {
        JsonView mode = spec.at("Mode");
        JsonView placement = task.at("Placement");
        JsonView restart = task.at("RestartPolicy");
        return new ComposeMapping()
                .put("mode", mode.at("Global").value() == null ? "" : "global")
                .put("mode", mode.at("GlobalJob").value() == null ? "" : "global-job")
                .put("mode", mode.at("ReplicatedJob").value() == null ? "" : "replicated-job")
                .putPresent("replicas", mode.at("Replicated", "Replicas"))
                .putPresent("replicas", mode.at("ReplicatedJob", "TotalCompletions"))
                .putUnless("vip", "endpoint_mode", spec.text("EndpointSpec", "Mode"))
                .put(
                        "placement",
                        new ComposeMapping()
                                .put("constraints", placement.at("Constraints"))
                                .put(
                                        "preferences",
                                        placement.list("Preferences").stream()
                                                .map(preference ->
                                                        Map.of("spread", preference.text("Spread", "SpreadDescriptor")))
                                                .toList())
                                .put("max_replicas_per_node", placement.at("MaxReplicas")))
                .put(
                        "resources",
                        new ComposeMapping()
                                .put("limits", resources(task.at("Resources", "Limits")))
                                .put("reservations", resources(task.at("Resources", "Reservations"))))
                .put(
                        "restart_policy",
                        new ComposeMapping()
                                .put("condition", restart.at("Condition"))
                                .putPresentDuration("delay", restart.at("Delay"))
                                .put("max_attempts", restart.at("MaxAttempts"))
                                .putPresentDuration("window", restart.at("Window")))
                .put("update_config", updatePolicy(spec.at("UpdateConfig")))
                .put("rollback_config", updatePolicy(spec.at("RollbackConfig")))
                .put("labels", StackDeclarations.ownLabels(spec));
    }

    private static ComposeMapping resources(JsonView resources) {
        List<ComposeMapping> generic = resources.list("GenericResources").stream()
                .map(resource -> resource.at("DiscreteResourceSpec"))
                .filter(resource -> resource.value() != null)
                .map(resource -> new ComposeMapping()
                        .put(
                                "discrete_resource_spec",
                                Map.of("kind", resource.text("Kind"), "value", resource.number("Value"))))
                .toList();
        return new ComposeMapping()
                .putCpus("cpus", resources.number("NanoCPUs"))
                .putBytes("memory", resources.number("MemoryBytes"))
                .put("pids", resources.at("Pids"))
                .put("generic_resources", generic);
    }

    private static ComposeMapping updatePolicy(JsonView policy) {
        return new ComposeMapping()
                .putPresent("parallelism", policy.at("Parallelism"))
                .putDuration("delay", policy.number("Delay"))
                .putUnless("pause", "failure_action", policy.text("FailureAction"))
                .putDuration("monitor", policy.number("Monitor"))
                .put("max_failure_ratio", policy.at("MaxFailureRatio"))
                .putUnless("stop-first", "order", policy.text("Order"));
    }
}
