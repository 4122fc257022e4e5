package io.skep.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Task;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RegistryPermissionsTest {
    private final InMemoryCluster cluster = new InMemoryCluster();

    private static String allowed(RegistryPermissions permissions, String repository) {
        return (permissions.mayRead(repository) ? "r" : "-")
                + (permissions.denialReason(repository, true).isEmpty() ? "w" : "-");
    }

    @ParameterizedTest
    @CsvSource({
        "MANAGER, '', other, nginx, rw",
        "WORKER, '', node, localhost:5000/app/web:1, r-",
        "WORKER, '', other, localhost:5000/app/web:1, --",
        "WORKER, '', node, localhost:5000/app/web2:1, --",
        "WORKER, '', node, registry.example/app/web:1, --",
        "WORKER, '', node, NOT AN IMAGE, --",
        "WORKER, pull, other, nginx, r-",
        "WORKER, push, other, nginx, rw",
        "WORKER, true, other, nginx, --"
    })
    void aNodesAccessFollowsItsRoleLabelAndTasks(
            NodeRole role, String label, String taskNode, String image, String expected) {
        Node.Builder node = cluster.addNode("node", role);
        node.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.REGISTRY.key(), label);
        // A node chooses its own engine labels, so they must grant nothing.
        node.getDescriptionBuilder().getEngineBuilder().putLabels(SkepLabel.REGISTRY.key(), "push");
        cluster.put(Kind.NODE, node.build());
        Task.Builder task = Task.newBuilder().setId("task").setNodeId(taskNode);
        task.getSpecBuilder().getContainerBuilder().setImage(image);
        cluster.put(Kind.TASK, task.build());

        assertThat(allowed(RegistryPermissions.ofNode(cluster::read, "node"), "app/web"))
                .isEqualTo(expected);
    }

    @Test
    void aRemovedNodeHasNoAccess() {
        assertThat(RegistryPermissions.ofNode(cluster::read, "gone").denialReason("app/web", false))
                .contains("this node is no longer a member of the cluster");
    }

    @ParameterizedTest
    @CsvSource({"OPERATOR, app/web, rw", "OPERATOR, app2/web, --", "OPERATOR, app, --", "VIEWER, app/web, --"})
    void aUserReachesTheRepositoriesOfTheStacksThatTheyOperate(
            AccessRule.Role role, String repository, String expected) {
        Access access = Access.newBuilder()
                .setEnabled(true)
                .addRules(AccessRule.newBuilder()
                        .setSubject("socket:ci")
                        .setRole(role)
                        .addStacks("app"))
                .build();
        ApiCaller caller = ApiCaller.newBuilder().setName("socket:ci").build();

        assertThat(allowed(RegistryPermissions.ofCaller(() -> access, caller), repository))
                .isEqualTo(expected);
    }
}
