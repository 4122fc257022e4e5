package io.skep.control.access;

import io.skep.common.label.StackLabels;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.DataUse;
import io.skep.wire.Network;
import io.skep.wire.VolumeRecord;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Determines which stack owns a name. As with {@code docker stack deploy}, names start with their stack's name. */
final class StackNames {
    private static final String PREDEFINED_LABEL = "com.docker.swarm.predefined";

    private StackNames() {}

    /**
     * Returns whether a network exists in every cluster. Such networks are visible to all callers and have no owner.
     */
    static boolean isBuiltInNetwork(Network network) {
        return network.getSpec().getIngress()
                || network.getSpec().getAnnotations().containsLabels(PREDEFINED_LABEL);
    }

    /** Returns the stack in an object's label, or the empty string. */
    static String of(Annotations annotations) {
        return annotations.getLabelsMap().getOrDefault(StackLabels.NAMESPACE, "");
    }

    /** Returns whether the caller may use a stack's names. A role for one of its objects is not enough. */
    static boolean isOperatorOf(CallerPermissions rights, String stack) {
        return !stack.isEmpty() && rights.roleForStack(stack).getNumber() >= Role.OPERATOR_VALUE;
    }

    static boolean hasStackPrefix(String stack, String name) {
        return !stack.isEmpty() && (name.equals(stack) || name.startsWith(stack + "_"));
    }

    /**
     * Returns the stack outside the caller's scope that owns a name, or null. If the stack {@code shop_eu} exists,
     * {@code shop_eu_data} belongs to it and not to {@code shop}.
     */
    static @Nullable String foreignOwner(ClusterState state, CallerPermissions rights, String name) {
        return foreignOwner(state, rights, stack -> hasStackPrefix(stack, name));
    }

    /** Returns whether a name with this prefix can belong to a stack outside the caller's scope. */
    static boolean prefixMayBeForeign(ClusterState state, CallerPermissions rights, String prefix) {
        return foreignOwner(state, rights, stack -> hasStackPrefix(stack, prefix) || (stack + "_").startsWith(prefix))
                != null;
    }

    private static @Nullable String foreignOwner(
            ClusterState state, CallerPermissions rights, Predicate<String> wanted) {
        return Stream.of(
                        state.services().values().stream()
                                .map(each -> each.getSpec().getAnnotations()),
                        state.networks().values().stream()
                                .map(each -> each.getSpec().getAnnotations()),
                        state.secrets().values().stream()
                                .map(each -> each.getSpec().getAnnotations()),
                        state.configs().values().stream()
                                .map(each -> each.getSpec().getAnnotations()),
                        withData(state)
                                .map(stack -> Annotations.newBuilder()
                                        .putLabels(StackLabels.NAMESPACE, stack)
                                        .build()))
                .flatMap(annotations -> annotations)
                .filter(annotations -> wanted.test(of(annotations)))
                .filter(annotations -> rights.roleFor(annotations).getNumber() < Role.OPERATOR_VALUE)
                .map(StackNames::of)
                .findFirst()
                .orElse(null);
    }

    /** A removed stack keeps its names for as long as it has data. */
    private static Stream<String> withData(ClusterState state) {
        return Stream.concat(
                        state.volumes().values().stream().map(VolumeRecord::getStack),
                        state.dataRecords().values().stream()
                                .flatMap(data -> data.getUsesList().stream())
                                .map(DataUse::getStack))
                .distinct();
    }
}
