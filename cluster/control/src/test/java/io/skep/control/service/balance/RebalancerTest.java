package io.skep.control.service.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.balance.RebalanceForecast.SkipCode;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.control.model.Lookups;
import io.skep.control.model.TaskStates;
import io.skep.control.service.balance.RebalancePlan.Skip;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Command;
import io.skep.wire.GlobalService;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodePolicy;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.PortConfig;
import io.skep.wire.Rebalance;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateBalance;
import io.skep.wire.UpdateConfig;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Services are deployed while only node a is active; b and c come later. */
final class RebalancerTest {
    private static final String WEB = "web-id";

    private final TestCluster cluster = new TestCluster(1, skep("a"), skep("b"), skep("c"));

    private static Node skep(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node.build();
    }

    private void deployOnA(Service.Builder... services) {
        cluster.change(transaction -> transaction.put(
                Kind.CLUSTER,
                ControlFixtures.cluster()
                        .setFeatureLevel(SupportedReleases.LEVEL)
                        .build()));
        Stream.of("b", "c").forEach(id -> cluster.setAvailability(id, NodeSpec.Availability.PAUSE));
        Stream.of(services).forEach(cluster::create);
        cluster.advance(Duration.ofSeconds(10));
        Stream.of("b", "c").forEach(id -> cluster.setAvailability(id, NodeSpec.Availability.ACTIVE));
    }

    private static Service.Builder service(String name, int replicas, Consumer<ServiceSpec.Builder> edit) {
        Service.Builder service = ControlFixtures.service(name, replicas);
        edit.accept(service.getSpecBuilder());
        return service;
    }

    private static void mount(ServiceSpec.Builder spec, String volume, boolean pinned) {
        Mount.Builder mount = spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource(volume)
                .setTarget("/data");
        if (pinned) {
            mount.getVolumeOptionsBuilder().putLabels(SkepLabel.VOLUME.key(), VolumeKinds.PINNED);
        }
    }

    private void run(UpdateBalance.Builder change) {
        assertThat(cluster.rejection(Command.newBuilder().setUpdateBalance(change)))
                .isNull();
    }

    private void start() {
        run(UpdateBalance.newBuilder().setStart(true));
    }

    private void rebalance() {
        start();
        cluster.advance(Duration.ofMinutes(5));
        assertThat(status().getState()).isEqualTo(Rebalance.State.COMPLETED);
    }

    private Rebalance status() {
        return Lookups.requireCluster(cluster.state()).getRebalance();
    }

    private String nodes(String serviceId) {
        return cluster.running(serviceId).stream().map(Task::getNodeId).sorted().collect(Collectors.joining());
    }

    @Test
    void movesOneTaskAtATimeWithoutLosingAReplicaAcrossLeaders() {
        deployOnA(ControlFixtures.service("web", 6), ControlFixtures.service("x", 1), ControlFixtures.service("y", 1));
        cluster.invariant = _ -> {
            assertThat(cluster.running(WEB)).hasSizeGreaterThanOrEqualTo(6);
            assertThat(cluster.tasks(task -> !TaskStates.isTerminal(task))).hasSizeLessThanOrEqualTo(9);
        };
        assertThat(RebalancePlanner.plan(cluster.state(), Set.of()).moves()).hasSize(5);
        start();
        for (int i = 0; i < 20; i++) {
            cluster.changeLeader();
            cluster.advance(Duration.ofSeconds(2));
        }

        assertThat(status().getState()).isEqualTo(Rebalance.State.COMPLETED);
        assertThat(status().getMoved()).isEqualTo(5);
        assertThat(nodes(WEB)).isEqualTo("aabbcc");
        assertThat(nodes("x-id")).isNotEqualTo(nodes("y-id"));
        assertThat(cluster.service(WEB).hasUpdateStatus()).isFalse();
    }

    @Test
    void leavesTasksThatAreTiedToTheirNodeAndSaysWhy() {
        deployOnA(
                service(
                        "pinned",
                        1,
                        spec -> mount(
                                spec.setAnnotations(
                                        ControlFixtures.name("pinned").putLabels(SkepLabel.REBALANCE.key(), "true")),
                                "p",
                                true)),
                service("local", 1, spec -> mount(spec, "l", false)),
                service("anonymous", 1, spec -> mount(spec, "", false)),
                service(
                        "bind",
                        1,
                        spec -> spec.getTaskBuilder()
                                .getContainerBuilder()
                                .addMountsBuilder()
                                .setSource("/srv")
                                .setTarget("/srv")),
                service(
                        "port",
                        1,
                        spec -> spec.getEndpointBuilder()
                                .addPortsBuilder()
                                .setPublishMode(PortConfig.PublishMode.HOST)
                                .setPublishedPort(53)
                                .setTargetPort(53)),
                service(
                        "once",
                        1,
                        spec -> spec.getTaskBuilder()
                                .getRestartBuilder()
                                .setCondition(RestartPolicy.RestartCondition.NONE)),
                service(
                        "opted-out",
                        1,
                        spec -> spec.getAnnotationsBuilder().putLabels(SkepLabel.REBALANCE.key(), "false")),
                service(
                        "constrained",
                        2,
                        spec -> spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a")),
                service(
                        "cache",
                        1,
                        spec -> mount(
                                spec.setAnnotations(
                                        ControlFixtures.name("cache").putLabels(SkepLabel.REBALANCE.key(), "true")),
                                "c",
                                false)));
        Map<String, Skip> skipped =
                RebalancePlanner.plan(cluster.state(), Set.of()).skipped();
        rebalance();

        assertThat(skipped)
                .containsOnlyKeys("pinned", "local", "anonymous", "bind", "port", "once", "opted-out")
                .containsEntry("pinned", new Skip(SkipCode.PINNED_VOLUME, "its volume p is pinned"));
        assertThat(status().getMoved()).isEqualTo(1);
        assertThat(nodes("cache-id")).isEqualTo("b");
    }

    @Test
    void followsSpreadPreferencesAndReservations() {
        cluster.node("a", node -> node.getSpecBuilder().getAnnotationsBuilder().putLabels("room", "cellar"));
        deployOnA(
                service(
                        "web",
                        8,
                        spec -> spec.getTaskBuilder()
                                .getPlacementBuilder()
                                .addPreferencesBuilder()
                                .getSpreadBuilder()
                                .setSpreadDescriptor("node.labels.room")),
                service(
                        "big",
                        3,
                        spec -> spec.getTaskBuilder()
                                .getResourcesBuilder()
                                .getReservationsBuilder()
                                .setMemoryBytes(2L << 30)));
        cluster.node(
                "c", node -> node.getDescriptionBuilder().getResourcesBuilder().setMemoryBytes(1L << 30));
        rebalance();

        assertThat(nodes(WEB)).isEqualTo("aaaabbcc");
        assertThat(nodes("big-id")).isEqualTo("abb");
    }

    @Test
    void keepsATaskWhoseReplacementFailsSoonAndGoesOnWithOtherServices() {
        deployOnA(ControlFixtures.service("web", 3), ControlFixtures.service("www", 3));
        List<String> before = cluster.running(WEB).stream().map(Task::getId).toList();
        start();
        cluster.advance(Duration.ofSeconds(4));
        cluster.report(status().getCurrent().getReplacementId(), TaskState.FAILED);
        cluster.advance(Duration.ofMinutes(5));

        assertThat(cluster.running(WEB)).extracting(Task::getId).isEqualTo(before);
        assertThat(status().getFailuresList())
                .extracting(Rebalance.Failure::getError)
                .containsExactly("the replacement of task web.3 on node host-b failed");
        assertThat(nodes("www-id")).isEqualTo("abc");
    }

    @Test
    void withdrawsAReplacementThatDoesNotStartOrIsCancelled() {
        deployOnA(ControlFixtures.service("web", 2));
        start();
        cluster.advanceWithoutAgents(Rebalancer.START_TIMEOUT);
        assertThat(status().getFailures(0).getError()).endsWith("did not start within 10 minutes");
        cluster.runUntilIdle();
        start();
        run(UpdateBalance.newBuilder().setCancel(true));
        cluster.advance(Duration.ofMinutes(1));

        assertThat(cluster.tasks(TaskStates::isDesired))
                .extracting(Task::getNodeId)
                .containsExactly("a", "a");
        assertThat(cluster.rejection(Command.newBuilder()
                        .setUpdateBalance(UpdateBalance.newBuilder().setCancel(true))))
                .isEqualTo("no rebalance is running");
    }

    @Test
    void rebalancesAutomaticallyOnlyIfEnabledAndAfterTheDelay() {
        deployOnA(ControlFixtures.service("web", 3));
        cluster.advance(Duration.ofHours(1));
        assertThat(nodes(WEB)).isEqualTo("aaa");

        cluster.setNodeState("c", NodeStatus.State.DOWN);
        run(UpdateBalance.newBuilder().setPolicy(NodePolicy.newBuilder().setAutoRebalance(true)));
        cluster.advance(Duration.ofMinutes(5));
        assertThat(nodes(WEB)).isEqualTo("aab");
        cluster.setNodeState("c", NodeStatus.State.READY);
        cluster.advance(Duration.ofSeconds(59));
        assertThat(nodes(WEB)).isEqualTo("aab");
        cluster.changeLeader();
        cluster.advance(Duration.ofMinutes(2));
        assertThat(nodes(WEB)).isEqualTo("abc");
        assertThat(status().getAutomatic()).isTrue();
    }

    @Test
    void previewsADrainAsItThenHappens() {
        deployOnA(
                service("db", 1, spec -> mount(spec, "data", true)),
                service("files", 1, spec -> mount(spec, "uploads", false)),
                service("nas", 1, spec -> {
                    mount(spec, "media", true);
                    spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a");
                }),
                service("probe", 1, spec -> spec.setGlobal(GlobalService.getDefaultInstance())),
                service(
                        "stuck",
                        1,
                        spec -> spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a")),
                service("web", 2, spec -> spec.getUpdateBuilder().setOrder(UpdateConfig.UpdateOrder.START_FIRST)));
        DrainPreview preview = DrainPreviewer.preview(cluster.state(), cluster.node("a"), cluster.world.now());

        assertThat(preview.tasks())
                .extracting(each -> DisplayFormat.name(each.task()) + " " + each.action() + " " + each.targetId())
                .containsExactly(
                        "db.1 WITH_VOLUMES b",
                        "files.1 STOP_FIRST b",
                        "nas.1 PENDING ",
                        "probe.a STOP ",
                        "stuck.1 PENDING ",
                        "web.1 START_FIRST c",
                        "web.2 START_FIRST b");
        assertThat(preview.data())
                .extracting(each -> each.data().name() + " " + each.moves() + " " + each.services())
                .containsExactly("data true [db]", "media false [nas]", "uploads false [files]");
        assertThat(preview.data().get(1).reason()).contains("scheduling constraints not satisfied");
        cluster.setAvailability("a", NodeSpec.Availability.DRAIN);
        cluster.advance(Duration.ofSeconds(5));
        assertThat(Objects.requireNonNull(cluster.state().volumes().get("data"))
                        .getMove()
                        .getTargetId())
                .isEqualTo("b");
        assertThat(Stream.of("nas-id", "stuck-id", WEB).map(this::nodes)).containsExactly("", "", "bc");
    }
}
