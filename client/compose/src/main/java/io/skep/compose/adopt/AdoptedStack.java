package io.skep.compose.adopt;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.apitypes.stack.StackFiles;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.AnonymousVolumeNames;
import io.skep.common.volume.MountLabels;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.BindOptions;
import io.skep.compose.spec.CommandSite;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * All that the deployment of an adopted project needs. It is saved as JSON, and contains secrets.
 *
 * @param directory the project's directory on its host
 * @param hasFiles whether the Compose files are there
 * @param document a Compose file of what ran
 * @param files those that the document names, in Base64 by absolute path
 * @param variables those that secrets and configs take their content from
 * @param services by their names in the cluster
 * @param anonymousVolumes the names in the cluster, by those in Docker
 * @param namedVolumes those with data on the host
 * @param source the owner's files, if they are there
 */
public record AdoptedStack(
        String name,
        String directory,
        boolean hasFiles,
        String document,
        Map<String, String> files,
        Map<String, String> variables,
        Map<String, Service> services,
        Map<String, String> anonymousVolumes,
        List<String> namedVolumes,
        @Nullable StackFiles source) {
    /**
     * What a Compose file cannot say about a service.
     *
     * @param containers the IDs of Docker's containers, in the order of their slots
     * @param restarting whether it kept failing under Docker
     * @param imageVolumes the targets of the anonymous volumes that only its image declares
     */
    public record Service(
            List<String> containers,
            boolean running,
            boolean restarting,
            String imageId,
            List<String> repoDigests,
            boolean nativeImage,
            List<String> imageVolumes,
            Map<String, String> labels) {}

    Service service(String service) {
        return Objects.requireNonNull(services.get(service), service);
    }

    List<String> volumes() {
        return Stream.concat(anonymousVolumes.values().stream(), namedVolumes.stream())
                .toList();
    }

    /** Returns how the name of the task that replaces one of Docker's containers starts, if it is of this stack. */
    public Optional<String> taskPrefix(String containerId) {
        return services.entrySet().stream()
                .filter(service -> service.getValue().containers().contains(containerId))
                .findFirst()
                .map(service -> {
                    List<String> containers = service.getValue().containers();
                    return service.getKey() + "."
                            + (containers.size() == 1 ? "" : (containers.indexOf(containerId) + 1) + ".");
                });
    }

    /**
     * Converts the stack as a first {@code skep compose up} in its directory would.
     *
     * @param confined the services that a constraint keeps on the node
     * @param deviceVolumes the node's volumes that have a device
     */
    StackModel model(String nodeId, Predicate<StackModel.Service> confined, Set<String> deviceVolumes)
            throws ComposeException {
        StackModel model = StackConverter.convert(
                ComposeDocuments.load(name, document, new SavedProjectFiles(directory, files), variables),
                new BindOptions(RelativeBinds.SHIP, Set.of(), new CommandSite(nodeId, List.of(), Map.of(), true)),
                DeployedStack.NONE,
                new Diagnostics());
        return new StackModel(
                name,
                model.origin(),
                model.networks(),
                model.data(),
                model.services().stream()
                        .map(service -> completed(service, nodeId, confined.test(service), deviceVolumes))
                        .toList(),
                Set.of(),
                model.shipments(),
                new StackModel.Local(false, List.of(), source));
    }

    private StackModel.Service completed(
            StackModel.Service service, String nodeId, boolean confined, Set<String> deviceVolumes) {
        Service adopted = service(service.name());
        Map<String, Object> spec = service.spec();
        JsonView given = new JsonView(spec);
        Map<String, String> labels = given.texts("Labels");
        labels.putAll(adopted.labels());
        if (hasFiles) {
            labels.put(SkepLabel.PROJECT_DIRECTORY.key(), directory);
            labels.put(SkepLabel.PROJECT_NODE.key(), nodeId);
        }
        // The planner would add the same mounts, but only if the manager can read the image.
        if (!adopted.imageVolumes().isEmpty() && !given.has("Mode", "ReplicatedJob")) {
            List<Object> mounts = new ArrayList<>();
            given.list(TASK, CONTAINER, "Mounts").forEach(mount -> mounts.add(mount.fields()));
            adopted.imageVolumes()
                    .forEach(target -> mounts.add(Map.of(
                            "Type",
                            "volume",
                            "Target",
                            target,
                            "VolumeOptions",
                            Map.of("Labels", Map.of(StackLabels.NAMESPACE, name)))));
            spec = SpecEdits.with(spec, mounts, TASK, CONTAINER, "Mounts");
            labels.put(SkepLabel.VOLUMES.key(), MountLabels.KEEP);
        }
        List<String> local = new JsonView(spec)
                .list(TASK, CONTAINER, "Mounts").stream()
                        .filter(mount -> cannotBePinned(service.name(), mount, deviceVolumes))
                        .map(mount -> MountLabels.normalized(mount.text("Target")))
                        .toList();
        if (!local.isEmpty()) {
            labels.put(SkepLabel.PROJECT_LOCAL_MOUNTS.key(), String.join(",", local));
        }
        if (confined || !local.isEmpty()) {
            spec = SpecEdits.with(spec, List.of(constraint(nodeId)), TASK, "Placement", "Constraints");
        }
        return new StackModel.Service(
                service.name(), service.origin(), SpecEdits.with(spec, labels, "Labels"), service.build());
    }

    /** The cluster knows neither a device that only the node's volume names, nor the data in Docker's directory. */
    private static boolean cannotBePinned(String service, JsonView mount, Set<String> deviceVolumes) {
        String source =
                mount.has("Source") ? mount.text("Source") : AnonymousVolumeNames.of(service, 1, mount.text("Target"));
        return source.matches("/var/lib/docker/volumes/.+")
                || (deviceVolumes.contains(source) && !mount.has("VolumeOptions", "DriverConfig", "Options", "device"));
    }

    static String constraint(String nodeId) {
        return "node.id==" + nodeId;
    }

    /** Omits the secrets. */
    @Override
    public String toString() {
        return "AdoptedStack[" + name + "]";
    }
}
