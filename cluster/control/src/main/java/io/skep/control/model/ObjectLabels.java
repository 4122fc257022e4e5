package io.skep.control.model;

import io.skep.common.label.LabelTarget;
import io.skep.common.label.SkepLabel;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.Command;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The keys of the labels that a command gives an object, for the checks that {@link SkepLabel} drives.
 *
 * @param before the keys that the object has now
 */
public record ObjectLabels(LabelTarget target, Set<String> keys, Set<String> before) {
    /**
     * Returns the labels of a service, of its container, and of all its volumes together.
     *
     * @param current the service before the update, or null for a new one
     */
    public static List<ObjectLabels> of(ServiceSpec spec, @Nullable Service current) {
        ServiceSpec before = current == null ? ServiceSpec.getDefaultInstance() : current.getSpec();
        return List.of(
                new ObjectLabels(LabelTarget.SERVICE, keys(spec.getAnnotations()), keys(before.getAnnotations())),
                new ObjectLabels(LabelTarget.CONTAINER, containerKeys(spec), containerKeys(before)),
                new ObjectLabels(LabelTarget.VOLUME, volumeKeys(spec), volumeKeys(before)));
    }

    /** Returns the labels that a command gives a network, secret, config or node. */
    public static List<ObjectLabels> setBy(ClusterState state, Command command) {
        return switch (command.getKindCase()) {
            case CREATE_NETWORK ->
                created(
                        LabelTarget.NETWORK,
                        command.getCreateNetwork().getSpec().getAnnotations());
            case CREATE_SECRET ->
                created(LabelTarget.SECRET, command.getCreateSecret().getSpec().getAnnotations());
            case CREATE_CONFIG ->
                created(LabelTarget.CONFIG, command.getCreateConfig().getSpec().getAnnotations());
            case UPDATE_SECRET ->
                updated(
                        LabelTarget.SECRET,
                        command.getUpdateSecret().getSpec().getAnnotations(),
                        state.secrets().get(command.getUpdateSecret().getSecretId()),
                        secret -> secret.getSpec().getAnnotations());
            case UPDATE_CONFIG ->
                updated(
                        LabelTarget.CONFIG,
                        command.getUpdateConfig().getSpec().getAnnotations(),
                        state.configs().get(command.getUpdateConfig().getConfigId()),
                        config -> config.getSpec().getAnnotations());
            case UPDATE_NODE ->
                updated(
                        LabelTarget.NODE,
                        command.getUpdateNode().getSpec().getAnnotations(),
                        state.nodes().get(command.getUpdateNode().getNodeId()),
                        node -> node.getSpec().getAnnotations());
            default -> List.of();
        };
    }

    /** Returns the labels that have a meaning on this type of object, in the order of the table. */
    public Stream<SkepLabel> known() {
        return SkepLabel.on(target).stream().filter(label -> keys.contains(label.key()));
    }

    /** Returns the labels of a new object. */
    public static List<ObjectLabels> created(LabelTarget target, Annotations wanted) {
        return List.of(new ObjectLabels(target, keys(wanted), Set.of()));
    }

    private static <T> List<ObjectLabels> updated(
            LabelTarget target, Annotations wanted, @Nullable T current, Function<T, Annotations> annotations) {
        return current == null
                ? List.of()
                : List.of(new ObjectLabels(target, keys(wanted), keys(annotations.apply(current))));
    }

    private static Set<String> keys(Annotations annotations) {
        return annotations.getLabelsMap().keySet();
    }

    private static Set<String> containerKeys(ServiceSpec spec) {
        return spec.getTask().getContainer().getLabelsMap().keySet();
    }

    private static Set<String> volumeKeys(ServiceSpec spec) {
        Set<String> keys = new HashSet<>();
        spec.getTask()
                .getContainer()
                .getMountsList()
                .forEach(mount ->
                        keys.addAll(mount.getVolumeOptions().getLabelsMap().keySet()));
        return keys;
    }
}
