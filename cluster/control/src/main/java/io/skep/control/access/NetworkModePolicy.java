package io.skep.control.access;

import io.skep.control.model.HostOptionResolver;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.dependency.Dependency;
import io.skep.control.service.dependency.DependencyGraph;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.HostOptions;
import io.skep.wire.Network;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Restricts the network namespaces that an operator's service may join, and the addresses that it may take.
 *
 * <p>A companion can use its provider's networks and loopback, so the operator must be allowed to update the provider
 * and to work inside its tasks. A hidden service and a missing one get the same denial.
 */
final class NetworkModePolicy {
    private final ClusterState state;
    private final CallerPermissions rights;
    private final ServicePolicy services;
    /** The providers that are being checked. A chain of them can be a cycle after a rollback. */
    private final Set<String> entered = new HashSet<>();

    NetworkModePolicy(ClusterState state, CallerPermissions rights, ServicePolicy services) {
        this.state = state;
        this.rights = rights;
        this.services = services;
    }

    /** @param current the service before the update, which may keep its addresses */
    @Nullable
    String denial(ServiceSpec spec, @Nullable Service current) {
        // A rollback restores the stored options.
        HostOptions options = spec.getTask().getContainer().getHostOptions().toBuilder()
                .mergeFrom(HostOptionResolver.requested(spec, current))
                .build();
        List<HostOptions.FixedAddress> kept = current == null
                ? List.of()
                : current.getSpec().getTask().getContainer().getHostOptions().getFixedAddressesList();
        for (HostOptions.FixedAddress fixed : options.getFixedAddressesList()) {
            Network network = state.networks().byName(fixed.getNetwork());
            // A grant to use a shared network does not include the addresses that its other users may trust.
            if (!kept.contains(fixed)
                    && (network == null || !isOperator(network.getSpec().getAnnotations()))) {
                return "it takes a fixed address in network " + fixed.getNetwork() + ", which does not belong to one of"
                        + " your stacks; remove the address, or ask an administrator to set it";
            }
        }
        String name = options.getNetworkService();
        boolean comesLater = state.services().byName(name) == null
                && StackNames.hasStackPrefix(StackNames.of(spec.getAnnotations()), name)
                && StackNames.foreignOwner(state, rights, name) == null;
        String denial = name.isEmpty() || comesLater ? null : providerDenial(name);
        return denial != null || name.isEmpty()
                ? denial
                : cycleDenial(spec.getAnnotations().getName(), name);
    }

    /** The validation's own error would name the services of the cycle. */
    private @Nullable String cycleDenial(String name, String provider) {
        return DependencyGraph.cycle(
                                state,
                                name,
                                List.of(new Dependency(provider, Dependency.Condition.SERVICE_STARTED, true)))
                        .stream()
                        .map(other -> state.services().byName(other))
                        .allMatch(other ->
                                other == null || rights.roleFor(other.getSpec().getAnnotations()) != Role.NONE)
                ? null
                : "its network mode forms a cycle with a service outside your scope; join another service";
    }

    /** Returns why the caller may not exec into the network namespace that a task has joined, or null. */
    @Nullable
    String denial(Task task) {
        Task provider = state.tasks().get(task.getNetworkTaskId());
        if (provider == null) {
            return null;
        }
        return rights.roleFor(state, provider).getNumber() >= Role.OPERATOR_VALUE && services.denial(provider) == null
                ? null
                : denied(NetworkModes.providerName(task.getSpec()));
    }

    private @Nullable String providerDenial(String name) {
        Service provider = state.services().byName(name);
        if (provider == null || !isOperator(provider.getSpec().getAnnotations())) {
            return denied(name);
        }
        if (!entered.add(provider.getId())) {
            return null;
        }
        boolean allowed = services.denial(provider.getSpec(), provider) == null
                // During an update, a task can have networks that the spec no longer has.
                && state.tasksOfService(provider.getId()).stream()
                        .filter(task -> TaskStates.isDesired(task) && !TaskStates.isTerminal(task))
                        .allMatch(task -> services.denial(task) == null);
        entered.remove(provider.getId());
        return allowed ? null : denied(name);
    }

    private boolean isOperator(Annotations annotations) {
        return rights.roleFor(annotations).getNumber() >= Role.OPERATOR_VALUE;
    }

    private static String denied(String name) {
        return "it joins the network namespace of service " + name + ", which does not exist or which you may not"
                + " update; join one of your own services, or ask an administrator for the permissions that it needs";
    }
}
