package io.skep.control.access;

import io.skep.control.service.dependency.Dependency;
import io.skep.control.service.dependency.DependencyGraph;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Restricts the services that an operator's service may depend on, because the start of its tasks reveals their state.
 * A hidden service and a missing one get the same denial.
 */
final class DependencyPolicy {
    private DependencyPolicy() {}

    /** @param current the service before the update, which may keep its dependencies */
    static @Nullable String denial(
            ClusterState state, CallerPermissions rights, ServiceSpec spec, @Nullable Service current) {
        List<Dependency> dependencies = Dependency.validIn(spec);
        List<Dependency> kept = current == null ? List.of() : Dependency.of(current);
        if (dependencies.equals(kept)) {
            return null;
        }
        String stack = StackNames.of(spec.getAnnotations());
        for (Dependency dependency : dependencies) {
            String name = dependency.service();
            boolean allowed = kept.contains(dependency)
                    || isVisible(state, rights, name)
                    || (state.services().byName(name) == null
                            && StackNames.hasStackPrefix(stack, name)
                            && StackNames.foreignOwner(state, rights, name) == null);
            if (!allowed) {
                return "it depends on service " + name + ", which is neither in its stack nor visible to you; create"
                        + " that service first, or ask an administrator for the viewer role on it";
            }
        }
        String name = spec.getAnnotations().getName();
        // The validation's own error would name the services of the cycle.
        return DependencyGraph.cycle(state, name, dependencies).stream()
                        .allMatch(other -> other.equals(name) || isVisible(state, rights, other))
                ? null
                : "its dependencies form a cycle with a service outside your scope; remove one of them";
    }

    private static boolean isVisible(ClusterState state, CallerPermissions rights, String name) {
        Service service = state.services().byName(name);
        return service != null && rights.roleFor(service.getSpec().getAnnotations()) != Role.NONE;
    }
}
