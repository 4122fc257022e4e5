package io.skep.control.command;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.model.CommandException;
import io.skep.control.model.InvalidLabel;
import io.skep.control.model.Lookups;
import io.skep.control.model.NetworkModes;
import io.skep.control.service.dependency.Dependency;
import io.skep.control.service.dependency.DependencyGraph;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ContainerSpec;
import io.skep.wire.HostOptions;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Rejects a network mode that cannot work, in a service itself or with its provider and its companions. */
final class NetworkModeValidation {

    private NetworkModeValidation() {}

    /** @param spec with its host options resolved */
    static void check(ClusterState state, ServiceSpec spec) {
        HostOptions options = spec.getTask().getContainer().getHostOptions();
        if (options.getNoNetwork() || NetworkModes.isCompanion(spec.getTask())) {
            checkOwnNetworking(spec, options);
        }
        if (NetworkModes.isCompanion(spec.getTask())) {
            checkProvider(state, spec);
        }
        if (state.services().byName(spec.getAnnotations().getName()) == null) {
            checkWaitingCompanions(state, spec);
        }
    }

    private static void checkOwnNetworking(ServiceSpec spec, HostOptions options) {
        ContainerSpec container = spec.getTask().getContainer();
        String conflict = null;
        if (!Lookups.networksOf(spec).isEmpty()) {
            conflict = "networks";
        } else if (spec.getEndpoint().getPortsCount() > 0 || options.getBoundPortsCount() > 0) {
            conflict = "published ports";
        } else if (!options.getNoNetwork()
                && !container.getDnsConfig().equals(container.getDnsConfig().getDefaultInstanceForType())) {
            conflict = "DNS settings";
        } else if (!options.getNoNetwork() && container.getHostsCount() > 0) {
            conflict = "extra hosts";
        }
        if (conflict != null) {
            throw invalid(
                    spec,
                    "the service cannot have " + conflict + " of its own; "
                            + (options.getNoNetwork()
                                    ? "remove them"
                                    : "move them to service " + options.getNetworkService()));
        }
    }

    private static void checkProvider(ClusterState state, ServiceSpec spec) {
        String name = spec.getAnnotations().getName();
        List<String> cycle = DependencyGraph.cycle(state, name, Dependency.onProvider(spec));
        if (!cycle.isEmpty()) {
            throw invalid(
                    spec,
                    cycle.size() == 2
                            ? "a service cannot join its own network namespace; name another service"
                            : "the services would wait for each other (" + String.join(" -> ", cycle)
                                    + "); remove one of these network modes or dependencies first");
        }
        Service provider = NetworkModes.provider(state, spec.getTask());
        String mismatch = provider == null ? null : mismatch(spec, provider.getSpec());
        if (mismatch != null) {
            throw invalid(spec, mismatch);
        }
    }

    private static void checkWaitingCompanions(ClusterState state, ServiceSpec spec) {
        String name = spec.getAnnotations().getName();
        for (Service companion : state.companionsOf(name)) {
            String mismatch = mismatch(companion.getSpec(), spec);
            // An operator may name a service that does not exist yet if the name belongs to its stack.
            String stack = stack(companion.getSpec());
            if (!stack.isEmpty()
                    && !stack.equals(stack(spec))
                    && (name + "_").toLowerCase(Locale.ROOT).startsWith(stack.toLowerCase(Locale.ROOT) + "_")) {
                mismatch = "it expects a service of its own stack; use another name, or remove its label "
                        + SkepLabel.NETWORK_MODE.key();
            }
            if (mismatch != null) {
                throw new CommandException(
                        CommandException.Code.FAILED_PRECONDITION,
                        "service " + DisplayFormat.serviceName(companion) + " would join the network namespace of "
                                + name + ", but " + mismatch);
            }
        }
    }

    private static @Nullable String mismatch(ServiceSpec companion, ServiceSpec provider) {
        String name = provider.getAnnotations().getName();
        if (provider.hasReplicatedJob() || provider.hasGlobalJob()) {
            return name + " is a job, whose namespace ends with each run; make it a replicated or global service";
        }
        return (companion.hasGlobal() || companion.hasGlobalJob()) && !provider.hasGlobal()
                ? "a global service needs a task of " + name + " on each node; give both services the same mode"
                : null;
    }

    private static String stack(ServiceSpec spec) {
        return spec.getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, "");
    }

    private static CommandException invalid(ServiceSpec spec, String reason) {
        return InvalidLabel.of(
                SkepLabel.NETWORK_MODE.key(),
                spec.getAnnotations().getLabelsOrDefault(SkepLabel.NETWORK_MODE.key(), ""),
                reason);
    }
}
