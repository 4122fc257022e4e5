package io.skep.control.access;

import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.Network;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Determines which stack owns a name. As with {@code docker stack deploy}, names start with their stack's name. */
final class StackNames {
    private static final String PREDEFINED_LABEL = "com.docker.swarm.predefined";

    private StackNames() {}

    /** Returns whether a network is one of those that every cluster has: everybody knows them, nobody owns them. */
    static boolean isBuiltInNetwork(Network network) {
        return network.getSpec().getIngress()
                || network.getSpec().getAnnotations().containsLabels(PREDEFINED_LABEL);
    }

    /** Returns the stack that an object says it is of, or the empty string. */
    static String of(Annotations annotations) {
        return annotations.getLabelsMap().getOrDefault(CallerPermissions.STACK_LABEL, "");
    }

    /** Returns whether the names of a stack are the caller's to give: one object in it is not enough for that. */
    static boolean isOperatorOf(CallerPermissions rights, String stack) {
        return !stack.isEmpty() && rights.roleForStack(stack).getNumber() >= Role.OPERATOR_VALUE;
    }

    /** Returns whether a name is one that an object of a stack has. */
    static boolean hasStackPrefix(String stack, String name) {
        return !stack.isEmpty() && (name.equals(stack) || name.startsWith(stack + "_"));
    }

    /**
     * Returns the stack of others to which a name belongs, if there is one: {@code shop_eu_data} is that of
     * {@code shop_eu}, whatever {@code shop} would like to have.
     */
    static @Nullable String foreignOwner(ClusterState state, CallerPermissions rights, String name) {
        return foreignOwner(state, rights, stack -> hasStackPrefix(stack, name));
    }

    /** Returns whether a name with this prefix can belong to a stack of others. */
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
                                .map(each -> each.getSpec().getAnnotations()))
                .flatMap(annotations -> annotations)
                .filter(annotations -> wanted.test(of(annotations)))
                .filter(annotations -> rights.roleFor(annotations).getNumber() < Role.OPERATOR_VALUE)
                .map(StackNames::of)
                .findFirst()
                .orElse(null);
    }
}
