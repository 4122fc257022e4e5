package io.skep.compose.spec;

import io.skep.apitypes.volume.UsedData;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The deployed state of a stack. The conversion keeps the deployed form of a mount or alias where another one would
 * restart a task or leave data behind.
 *
 * @param specs the specs of the stack's services, by name
 * @param earlier the data that the stack has had
 * @param pinnedVolumes the volumes that are pinned under the volume policy {@code pinned}; empty under {@code docker}
 */
public record DeployedStack(Map<String, JsonView> specs, Set<String> pinnedVolumes, Earlier earlier) {
    /**
     * The data that the deployed specs may not show.
     *
     * @param volumes the pinned volumes that a node has
     * @param mounts the data that the stack's mounts have last used
     * @param converted its directories that volumes have replaced
     */
    public record Earlier(Set<String> volumes, List<UsedData.Mount> mounts, List<UsedData.Converted> converted) {
        public Earlier(Set<String> volumes, List<UsedData.Mount> mounts) {
            this(volumes, mounts, List.of());
        }
    }

    public DeployedStack(Map<String, JsonView> specs, Set<String> pinnedVolumes) {
        this(specs, pinnedVolumes, new Earlier(Set.of(), List.of()));
    }
    /** A new stack. */
    public static final DeployedStack NONE = new DeployedStack(Map.of(), Set.of());

    /**
     * Whether a service is deployed without {@link SkepLabel#VOLUMES}, and the volume policy has pinned all the given
     * volumes.
     */
    boolean keepsWithoutLabel(String service, List<JsonView> volumeMounts) {
        JsonView deployed = specs.get(service);
        return deployed != null
                && !deployed.texts("Labels").containsKey(SkepLabel.VOLUMES.key())
                && volumeMounts.stream().allMatch(mount -> pinnedVolumes.contains(mount.text("Source")));
    }

    public List<JsonView> mounts(String service) {
        return task(service).list("ContainerSpec", "Mounts");
    }

    /** Returns a service's mount at a target: the deployed one, or else its last one if that data still exists. */
    JsonView lastMount(String service, String target) {
        return Stream.concat(
                        mounts(service).stream()
                                .filter(mount -> MountLabels.normalized(mount.text("Target"))
                                        .equals(MountLabels.normalized(target))),
                        earlierData()
                                .filter(mount -> mount.service().equals(service)
                                        && MountLabels.normalized(mount.target())
                                                .equals(MountLabels.normalized(target)))
                                .map(DeployedStack::asSpec))
                .findFirst()
                .orElse(JsonView.EMPTY);
    }

    /** Returns the mounts of a volume: the deployed ones, or else the last ones. */
    List<JsonView> lastMountsOf(String volume) {
        List<JsonView> deployed =
                mounts().filter(mount -> mount.text("Source").equals(volume)).toList();
        return deployed.isEmpty()
                ? earlierData()
                        .filter(mount -> mount.source().equals(volume))
                        .map(DeployedStack::asSpec)
                        .toList()
                : deployed;
    }

    private Stream<UsedData.Mount> earlierData() {
        return earlier.mounts().stream()
                .filter(mount ->
                        mount.type() == UsedData.Type.BIND || earlier.volumes().contains(mount.source()));
    }

    private static JsonView asSpec(UsedData.Mount mount) {
        return new JsonView(Map.of(
                "Type", mount.type() == UsedData.Type.BIND ? "bind" : "volume",
                "Source", mount.source(),
                "VolumeOptions", Map.of("Subpath", mount.subpath())));
    }

    /** Returns whether a volume has the data of a relative path. */
    boolean hasVolumeFor(String stack, String path) {
        return RelativeSources.withParents(path).stream()
                .anyMatch(parent -> earlier.volumes().contains(RelativeSources.objectName(stack, parent)));
    }

    /** Returns whether a service got its host paths from {@code skep stack deploy}, and not from Docker's. */
    boolean locatesBinds(String service) {
        return MountLabels.locatesBinds(
                specs.getOrDefault(service, JsonView.EMPTY).texts("Labels"));
    }

    /** Returns the host paths that {@code skep stack deploy} has deployed. */
    Stream<String> locatedPaths() {
        return bindSources(
                specs.keySet().stream().filter(this::locatesBinds).flatMap(service -> mounts(service).stream()));
    }

    /** Returns the host paths that the stack mounts, or has mounted last. */
    Stream<String> hostPaths() {
        return Stream.concat(
                bindSources(mounts()),
                earlier.mounts().stream()
                        .filter(mount -> mount.type() == UsedData.Type.BIND)
                        .map(UsedData.Mount::source));
    }

    private static Stream<String> bindSources(Stream<JsonView> mounts) {
        return mounts.filter(mount -> mount.text("Type").equals("bind")).map(mount -> mount.text("Source"));
    }

    List<JsonView> configs(String service) {
        return task(service).list("ContainerSpec", "Configs");
    }

    /** Returns the mounts of all services. */
    public Stream<JsonView> mounts() {
        return specs.keySet().stream().flatMap(service -> mounts(service).stream());
    }

    public Stream<JsonView> configs() {
        return specs.keySet().stream().flatMap(service -> configs(service).stream());
    }

    boolean hasAlias(String service, String alias) {
        return task(service).list("Networks").stream()
                .flatMap(network -> network.list("Aliases").stream())
                .anyMatch(each -> each.text().equals(alias));
    }

    private JsonView task(String service) {
        return specs.getOrDefault(service, JsonView.EMPTY).at("TaskTemplate");
    }
}
