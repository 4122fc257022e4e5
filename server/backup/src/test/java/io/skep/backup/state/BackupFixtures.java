package io.skep.backup.state;

import com.google.protobuf.ByteString;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Annotations;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.RootCA;
import io.skep.wire.Secret;
import io.skep.wire.SecretSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Instant;

/** A small cluster: the manager oak, the worker pi with one task, and a secret. */
public final class BackupFixtures {
    static final Instant NOW = Instant.parse("2026-03-01T00:00:00Z");
    public static final ClusterState STATE = state();

    private BackupFixtures() {}

    private static ClusterState state() {
        RootCertificateAuthority authority = RootCertificateAuthority.create(NOW);
        Transaction transaction = new Transaction(ClusterState.empty(), NOW);
        transaction.put(
                Kind.CLUSTER,
                Cluster.newBuilder()
                        .setId("c1")
                        .setRootCa(RootCA.newBuilder()
                                .setCaCert(authority.certificatePem())
                                .setCaKey(authority.keyPem()))
                        .build());
        transaction.put(Kind.NODE, node("oak", NodeRole.MANAGER));
        transaction.put(Kind.NODE, node("pi", NodeRole.WORKER));
        transaction.put(Kind.SECRET, secret("password", "hunter2"));
        transaction.put(Kind.TASK, task("t1"));
        return transaction.commit();
    }

    private static Node node(String name, NodeRole role) {
        return Node.newBuilder()
                .setId(name)
                .setRole(role)
                .setSpec(NodeSpec.newBuilder().setDesiredRole(role))
                .setDescription(NodeDescription.newBuilder().setHostname(name))
                .setStatus(NodeStatus.newBuilder().setState(NodeStatus.State.READY))
                .build();
    }

    static Secret secret(String name, String value) {
        return Secret.newBuilder()
                .setId(name)
                .setSpec(SecretSpec.newBuilder()
                        .setAnnotations(Annotations.newBuilder().setName(name))
                        .setData(ByteString.copyFromUtf8(value)))
                .build();
    }

    static Task task(String id) {
        return Task.newBuilder()
                .setId(id)
                .setNodeId("pi")
                .setDesiredState(TaskState.RUNNING)
                .build();
    }
}
