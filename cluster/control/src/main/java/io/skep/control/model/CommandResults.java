package io.skep.control.model;

import io.skep.wire.Annotations;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.Config;
import io.skep.wire.ConfigSpec;
import io.skep.wire.Network;
import io.skep.wire.NetworkSpec;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.Secret;
import io.skep.wire.SecretSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;

/**
 * Builds command results, which identify an object by ID, version and name and omit its content.
 *
 * <p>Every manager keeps recent results to deduplicate retried requests, so results are small and contain no secrets.
 * Callers read the full object from the state, which contains it by the time the result arrives.
 */
public final class CommandResults {
    private CommandResults() {}

    public static CommandResult of(Service service) {
        return CommandResult.newBuilder()
                .setService(Service.newBuilder()
                        .setId(service.getId())
                        .setMeta(service.getMeta())
                        .setSpec(ServiceSpec.newBuilder()
                                .setAnnotations(name(service.getSpec().getAnnotations()))))
                .build();
    }

    /** Includes the role and the membership, which the node is waiting for. */
    public static CommandResult of(Node node) {
        return CommandResult.newBuilder()
                .setNode(Node.newBuilder()
                        .setId(node.getId())
                        .setMeta(node.getMeta())
                        .setRole(node.getRole())
                        .setSpec(NodeSpec.newBuilder()
                                .setMembership(node.getSpec().getMembership())
                                .setDesiredRole(node.getSpec().getDesiredRole())
                                .setAvailability(node.getSpec().getAvailability())))
                .build();
    }

    public static CommandResult of(Cluster cluster) {
        return CommandResult.newBuilder()
                .setCluster(Cluster.newBuilder().setId(cluster.getId()).setMeta(cluster.getMeta()))
                .build();
    }

    public static CommandResult of(Network network) {
        return CommandResult.newBuilder()
                .setNetwork(Network.newBuilder()
                        .setId(network.getId())
                        .setMeta(network.getMeta())
                        .setSpec(NetworkSpec.newBuilder()
                                .setAnnotations(name(network.getSpec().getAnnotations()))))
                .build();
    }

    public static CommandResult of(Secret secret) {
        return CommandResult.newBuilder()
                .setSecret(Secret.newBuilder()
                        .setId(secret.getId())
                        .setMeta(secret.getMeta())
                        .setSpec(SecretSpec.newBuilder()
                                .setAnnotations(name(secret.getSpec().getAnnotations()))))
                .build();
    }

    public static CommandResult of(Config config) {
        return CommandResult.newBuilder()
                .setConfig(Config.newBuilder()
                        .setId(config.getId())
                        .setMeta(config.getMeta())
                        .setSpec(ConfigSpec.newBuilder()
                                .setAnnotations(name(config.getSpec().getAnnotations()))))
                .build();
    }

    public static CommandResult ofId(String id) {
        return CommandResult.newBuilder().setId(id).build();
    }

    public static CommandResult empty() {
        return CommandResult.getDefaultInstance();
    }

    private static Annotations name(Annotations annotations) {
        return Annotations.newBuilder().setName(annotations.getName()).build();
    }
}
