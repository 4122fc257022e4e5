package io.skep.control.model;

import com.google.protobuf.Message;
import io.skep.apitypes.ErrorCode;
import io.skep.control.model.CommandException.Code;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Cluster;
import io.skep.wire.ConfigReference;
import io.skep.wire.EndpointSpec;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.PortConfig;
import io.skep.wire.SecretReference;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.Version;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Resolves object references in the cluster state for commands and control loops. */
public final class Lookups {
    private Lookups() {}

    /**
     * Returns the object with this ID.
     *
     * @throws CommandException INVALID_ARGUMENT if the ID is empty, NOT_FOUND if the object does not exist
     */
    public static <T extends Message> T require(ClusterState state, Kind<T> kind, String id) {
        if (id.isEmpty()) {
            throw invalidArgument();
        }
        T found = state.table(kind).get(id);
        if (found == null) {
            throw new CommandException(Code.NOT_FOUND, kind + " " + id + " not found");
        }
        return found;
    }

    /**
     * Checks that an update is based on the current version of the object.
     *
     * @throws CommandException INVALID_ARGUMENT if the version is missing, UNKNOWN if it differs from the stored one
     */
    public static <T extends Message> void requireVersion(Kind<T> kind, T stored, boolean given, Version version) {
        if (!given) {
            throw invalidArgument();
        }
        if (kind.meta(stored).getVersion().getIndex() != version.getIndex()) {
            throw new CommandException(Code.UNKNOWN, ErrorCode.VERSION_CONFLICT, "update out of sequence");
        }
    }

    /**
     * Returns the cluster.
     *
     * @throws CommandException UNAVAILABLE if it is not initialized yet
     */
    public static Cluster requireCluster(ClusterState state) {
        Cluster cluster = state.cluster();
        if (cluster == null) {
            throw new CommandException(
                    Code.UNAVAILABLE, "the cluster is not initialized yet: its first manager is still starting");
        }
        return cluster;
    }

    public static CommandException invalidArgument() {
        return new CommandException(Code.INVALID_ARGUMENT, "invalid argument");
    }

    /** Looks up a network by ID, then by name; returns null if there is none. */
    public static @Nullable Network network(ClusterState state, String idOrName) {
        Network byId = state.networks().get(idOrName);
        return byId != null ? byId : state.networks().byName(idOrName);
    }

    public static @Nullable Network ingress(ClusterState state) {
        for (Network network : state.networks().values()) {
            if (network.getSpec().getIngress()) {
                return network;
            }
        }
        return null;
    }

    /** Returns the networks of a service's task template, or else those of the deprecated service-level field. */
    public static List<NetworkAttachmentConfig> networksOf(ServiceSpec spec) {
        return spec.getTask().getNetworksCount() > 0 ? spec.getTask().getNetworksList() : spec.getNetworksList();
    }

    /**
     * Describes a removed network, secret or config that a spec refers to, or returns null if all exist. Objects that
     * only a previous spec uses can be removed.
     */
    public static @Nullable String missingReference(ClusterState state, ServiceSpec spec) {
        for (NetworkAttachmentConfig config : networksOf(spec)) {
            if (network(state, config.getTarget()) == null) {
                return "network " + config.getTarget();
            }
        }
        for (SecretReference reference : spec.getTask().getContainer().getSecretsList()) {
            if (state.secrets().get(reference.getSecretId()) == null) {
                return "secret " + reference.getSecretName();
            }
        }
        for (ConfigReference reference : spec.getTask().getContainer().getConfigsList()) {
            if (state.configs().get(reference.getConfigId()) == null) {
                return "config " + reference.getConfigName();
            }
        }
        return needsIngress(spec) && ingress(state) == null ? "network ingress" : null;
    }

    /** Returns whether a service uses the routing mesh. */
    public static boolean needsIngress(ServiceSpec spec) {
        return hasIngressPorts(spec.getEndpoint()) || hasUnlistedPorts(spec.getTask());
    }

    /** Returns the names of a service's networks on which LAN clients reach all ports of its tasks. */
    public static List<String> lanNetworks(ClusterState state, ServiceSpec spec) {
        return networksOf(spec).stream()
                .flatMap(config -> Stream.ofNullable(network(state, config.getTarget())))
                .map(Network::getSpec)
                .filter(network -> network.getAnnotations().getName().equals("host")
                        || Set.of("macvlan", "ipvlan")
                                .contains(network.getDriverConfig().getName()))
                .map(network -> network.getAnnotations().getName())
                .toList();
    }

    /** Returns whether the routing mesh carries ports that are in no endpoint: {@link BoundPorts}, or the proxy's. */
    public static boolean hasUnlistedPorts(TaskSpec spec) {
        return spec.getProxyPort() != 0 || !BoundPorts.of(spec).isEmpty();
    }

    /** Returns whether ports are published through the routing mesh. */
    public static boolean hasIngressPorts(EndpointSpec spec) {
        return spec.getPortsList().stream().anyMatch(port -> port.getPublishMode() == PortConfig.PublishMode.INGRESS);
    }

    /** Returns the networks of a task's spec, or else those of the deprecated service-level field. */
    public static List<NetworkAttachmentConfig> networksOf(Task task, @Nullable Service service) {
        if (task.getSpec().getNetworksCount() > 0 || service == null) {
            return task.getSpec().getNetworksList();
        }
        return service.getSpec().getNetworksList();
    }
}
