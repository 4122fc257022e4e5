package io.skep.control.data.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.node.VolumeOperations;
import io.skep.store.Kind;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.MoveVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The services of the stack shop start on node a, with a bind at /data. */
final class HostPathMovesTest {
    private static final String BIND = "app.bind-srv-app";
    private static final String MANAGED = SkepLabel.DATA_MOUNTS.key();

    private final TestCluster cluster = new TestCluster(
            1, node("a").build(), node("b").setRole(NodeRole.MANAGER).build());

    private static Node.Builder node(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node;
    }

    private static Service.Builder service(String name, String path, String label) {
        Service.Builder service = ControlFixtures.service(name, 1);
        service.getSpecBuilder()
                .getAnnotationsBuilder()
                .putLabels(StackLabels.NAMESPACE, "shop")
                .putLabels(label, "/data");
        service.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.BIND)
                .setSource(path)
                .setTarget("/data");
        service.getSpecBuilder().getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a");
        return service;
    }

    private void deploy(String name, String path, String label) {
        cluster.create(service(name, path, label));
        settle();
        cluster.update(name + "-id", spec -> spec.getTaskBuilder().clearPlacement());
        settle();
    }

    private void manage(String name) {
        cluster.update(name + "-id", spec -> spec.getAnnotationsBuilder().putLabels(MANAGED, "/data"));
        settle();
    }

    private void settle() {
        cluster.advance(Duration.ofSeconds(20));
    }

    private @Nullable String move(String target) {
        return cluster.rejection(Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName(BIND).setTargetId(target)));
    }

    private void finish(String source, String target) {
        report(source, VolumeReport.State.READY);
        report(target, VolumeReport.State.SUCCEEDED);
        assertThat(cluster.running("app-id")).extracting(Task::getNodeId).containsExactly(target);
    }

    private void report(String node, VolumeReport.State state) {
        cluster.changeLeader();
        Command.Builder command = Command.newBuilder();
        command.getReportVolumeBuilder()
                .setOperationId(VolumeOperations.ofNode(cluster.state(), node)
                        .getFirst()
                        .getId())
                .setVolume(BIND)
                .setNodeId(node)
                .setState(state)
                .getProgressBuilder()
                .setPass(1);
        assertThat(cluster.rejection(command)).isNull();
        settle();
    }

    @Test
    void theOldDirectoryNeitherExpiresNorGetsATask() {
        deploy("app", "/srv/app", MANAGED);
        assertThat(move("b")).isNull();
        finish("a", "b");
        cluster.advance(Duration.ofDays(8));
        assertThat(VolumeOperations.ofNode(cluster.state(), "a")).isEmpty();

        cluster.create(service("late", "/srv/app/db", "other"));
        settle();
        assertThat(cluster.state().tasksOfService("late-id"))
                .singleElement()
                .extracting(task -> task.getStatus().getErr())
                .asString()
                .contains("only old data");

        assertThat(move("a")).isNull();
        finish("b", "a");
        assertThat(cluster.running("late-id")).hasSize(1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"/srv/app", "/srv/app/db", "/srv"})
    void anotherServiceWithTheSameFilesMovesToo(String path) {
        deploy("app", "/srv/app", MANAGED);
        deploy("cron", path, "other");
        deploy("unrelated", "/opt/app", MANAGED);
        assertThat(move("b")).contains("service cron also mounts " + path, MANAGED + "=/data");
        manage("cron");
        assertThat(move("b")).isNull();
        finish("a", "b");
        assertThat(cluster.running("cron-id")).extracting(Task::getNodeId).containsExactly("b");
        assertThat(cluster.running("unrelated-id")).extracting(Task::getNodeId).containsExactly("a");
    }

    @Test
    void aMoveSparesTheFilesOfAStoppedServiceOnItsTarget() {
        deploy("app", "/srv/app", MANAGED);
        Service.Builder twin = service("twin", "/srv/app", "other");
        twin.getSpecBuilder().getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "staging");
        twin.getSpecBuilder().getTaskBuilder().getPlacementBuilder().setConstraints(0, "node.id==b");
        cluster.create(twin);
        settle();
        cluster.update("twin-id", spec -> spec.getReplicatedBuilder().setReplicas(0));
        settle();

        assertThat(move("b")).contains("service twin has its own files in /srv/app");
    }

    @Test
    void anotherServiceFollowsAnAdoption() {
        deploy("app", "/srv/app", MANAGED);
        deploy("cron", "/srv/app/db", MANAGED);
        Command.Builder adopt = Command.newBuilder();
        adopt.getUpdateVolumeBuilder().setName(BIND).getAdoptBuilder().setNodeId("b");
        assertThat(cluster.rejection(adopt)).isNull();
        settle();
        assertThat(cluster.running("cron-id")).extracting(Task::getNodeId).containsExactly("b");
    }

    @Test
    void theBackupLabelAloneRequestsNeitherACopyNorAMove() {
        deploy("app", "/srv/app", SkepLabel.BACKUP_MOUNTS.key());
        assertThat(cluster.rejection(safeUpdate())).contains("cannot be copied", MANAGED);
        Node.Builder drained = Objects.requireNonNull(cluster.state().nodes().get("a")).toBuilder();
        drained.getSpecBuilder().setAvailability(NodeSpec.Availability.DRAIN);
        cluster.change(transaction -> transaction.put(Kind.NODE, drained.build()));
        settle();
        assertThat(VolumeOperations.ofNode(cluster.state(), "a")).isEmpty();
        manage("app");
        finish("a", "b");
    }

    @Test
    void anOperatorsUpdateOfAnotherServiceNeedsTheGrantForThePath() {
        deploy("app", "/srv/app", MANAGED);
        Cluster.Builder restricted = Objects.requireNonNull(cluster.state().cluster()).toBuilder();
        restricted
                .getAccessBuilder()
                .setEnabled(true)
                .addRulesBuilder()
                .setSubject("operator")
                .setRole(Role.OPERATOR)
                .addLabels(StackLabels.NAMESPACE + "=shop");
        cluster.change(transaction -> transaction.put(Kind.CLUSTER, restricted.build()));
        assertThat(cluster.rejection(
                        safeUpdate().setCaller(ApiCaller.newBuilder().setName("operator"))))
                .contains("mount:/srv/app");
        assertThat(cluster.rejection(safeUpdate())).isNull();
    }

    private static Command.Builder safeUpdate() {
        ServiceSpec.Builder web = ControlFixtures.service("shop_web", 1).getSpecBuilder();
        web.getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "shop");
        Command.Builder command = Command.newBuilder();
        command.getChangeStackUpdateBuilder().setStack("shop").getStartBuilder().addServices(web);
        return command;
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"/", "/etc/nginx", "/var/lib", "/var/lib/docker/volumes", "/srv/../usr", "/run/docker.sock"})
    void theLabelRejectsSystemPaths(String path) {
        assertThatThrownBy(
                        () -> BackupLabels.check(service("app", path, MANAGED).getSpec()))
                .hasMessageContaining("for label " + MANAGED);
    }
}
