package io.skep.control.service.scheduler;

import static io.skep.control.NetworkModeCluster.attached;
import static io.skep.control.NetworkModeCluster.companion;
import static io.skep.control.NetworkModeCluster.creation;
import static io.skep.control.NetworkModeCluster.labelled;
import static io.skep.control.NetworkModeCluster.on;
import static io.skep.control.NetworkModeCluster.spec;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.NetworkModeCluster;
import io.skep.control.TestCluster;
import io.skep.control.data.mount.VolumeKinds;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.balance.DrainPreview;
import io.skep.control.service.balance.DrainPreviewer;
import io.skep.control.service.balance.RebalancePlan;
import io.skep.control.service.balance.RebalancePlanner;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.GlobalService;
import io.skep.wire.Mount;
import io.skep.wire.MoveVolume;
import io.skep.wire.NetworkSpec;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.PortConfig;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.ReplicatedService;
import io.skep.wire.RestartPolicy;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateStatus;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeProgress;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** The service app joins the network namespace of vpn. */
final class NetworkGroupsTest {
    private final NetworkModeCluster services = new NetworkModeCluster();
    private final TestCluster cluster = services.cluster;

    NetworkGroupsTest() {
        cluster.invariant = NetworkGroupsTest::companionsAreWithLiveProviders;
    }

    private static void companionsAreWithLiveProviders(ClusterState state) {
        for (Task task : state.tasks().values()) {
            if (NetworkModes.isCompanion(task.getSpec()) && NetworkModes.isLive(task)) {
                assertThat(state.tasks().get(task.getNetworkTaskId()))
                        .matches(provider -> NetworkModes.isLive(provider)
                                && provider.getNodeId().equals(task.getNodeId()));
            }
        }
    }

    private static ServiceSpec.Builder withVolume(ServiceSpec.Builder spec) {
        spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource(spec.getAnnotations().getName() + "-data")
                .setTarget("/data")
                .getVolumeOptionsBuilder()
                .putLabels(SkepLabel.VOLUME.key(), VolumeKinds.PINNED);
        return spec;
    }

    private static ServiceSpec.Builder replicas(long count, ServiceSpec.Builder spec) {
        return spec.setReplicated(ReplicatedService.newBuilder().setReplicas(count));
    }

    private static ServiceSpec.Builder global(ServiceSpec.Builder spec) {
        return spec.setGlobal(GlobalService.getDefaultInstance());
    }

    private String assertTogether() {
        assertThat(services.task("app").getNetworkTaskId())
                .isEqualTo(services.task("vpn").getId());
        return services.task("vpn").getNodeId();
    }

    /** Starts both on node c, which the scheduler would not choose, and leaves no constraint behind. */
    private void startOnC(ServiceSpec.Builder vpn, ServiceSpec.Builder app) {
        services.create(on("c", vpn), app);
        services.update("vpn", spec -> spec.getTaskBuilder().clearPlacement());
        services.settle();
        assertThat(assertTogether()).isEqualTo("c");
    }

    enum Loss {
        CRASH,
        UPDATE,
        DRAIN,
        NODE_DOWN,
        COMPANION_REPORTED_FIRST
    }

    @ParameterizedTest
    @EnumSource
    void companionIsReplacedWithItsProviderWhateverItsRestartPolicy(Loss loss) {
        ServiceSpec.Builder app = companion("app", "vpn");
        app.getTaskBuilder().getRestartBuilder().setCondition(RestartPolicy.RestartCondition.NONE);
        startOnC(spec("vpn"), app);
        Task before = services.task("app");
        cluster.changeLeader();

        switch (loss) {
            case CRASH -> cluster.report(before.getNetworkTaskId(), TaskState.FAILED);
            case UPDATE -> services.updateStartFirst("vpn");
            case DRAIN -> cluster.setAvailability("c", NodeSpec.Availability.DRAIN);
            case NODE_DOWN -> cluster.setNodeState("c", NodeStatus.State.DOWN);
            case COMPANION_REPORTED_FIRST -> {
                cluster.report(before.getId(), TaskState.SHUTDOWN);
                cluster.advanceWithoutAgents(Duration.ofMillis(10));
                cluster.report(before.getNetworkTaskId(), TaskState.FAILED);
            }
        }
        assertThat(cluster.task(before.getId()).getDesiredState()).isEqualTo(TaskState.SHUTDOWN);
        services.settle();

        assertTogether();
        assertThat(services.task("app").getNetworkTaskId()).isNotEqualTo(before.getNetworkTaskId());
    }

    @Test
    void companionRestartsAloneAndNeverOverlapsItself() {
        services.create(spec("vpn"), companion("app", "vpn"));
        Task vpn = services.task("vpn");
        cluster.report(services.task("app").getId(), TaskState.FAILED);
        services.settle();
        services.updateStartFirst("app");

        assertThat(services.running("app")).isEmpty();
        services.settle();
        assertThat(services.task("app").getNetworkTaskId()).isEqualTo(vpn.getId());
    }

    @Test
    void failedUpdateIsNoticedAlthoughTheProviderWasReplacedDuringIt() {
        services.create(spec("vpn"), companion("app", "vpn"));
        cluster.failingImages.add("broken");
        services.update(
                "app", spec -> spec.getTaskBuilder().getContainerBuilder().setImage("broken"));
        services.updateStartFirst("vpn");
        services.settle();

        assertThat(services.service("app").getUpdateStatus().getState()).isEqualTo(UpdateStatus.UpdateState.PAUSED);
    }

    @Test
    void providerStartsWhereAChainOfCompanionsCanRun() {
        services.create(on("c", companion("exporter", "app")), companion("app", "vpn"));
        assertThat(services.why("app"))
                .contains("waiting for service vpn, whose network namespace it joins: no such service");

        services.create(withVolume(spec("vpn")));

        assertThat(assertTogether()).isEqualTo("c");
        assertThat(services.task("exporter").getNetworkTaskId())
                .isEqualTo(services.task("app").getId());
    }

    @Test
    void providerAvoidsADockerEngineThatCannotRunItsCompanion() {
        for (String id : List.of("a", "b")) {
            cluster.node(
                    id, node -> node.getDescriptionBuilder().clearFeatureLevel().clearEngine());
        }
        services.create(companion("app", "vpn"), withVolume(spec("vpn")));

        assertThat(assertTogether()).isEqualTo("c");
    }

    @Test
    void providerPinsNoVolumeUntilItsCompanionsFitSomewhere() {
        services.create(on("nowhere", companion("app", "vpn")), withVolume(spec("vpn")));
        assertThat(services.why("vpn"))
                .contains("no node can run this task together with the services that join its network namespace (app)");

        services.update("app", spec -> on("b", spec));
        services.settle();
        assertThat(assertTogether()).isEqualTo("b");
    }

    @Test
    void providerWithoutDataMovesToALaterCompanion() {
        services.create(spec("vpn"));
        assertThat(services.task("vpn").getNodeId()).isEqualTo("a");
        services.create(on("nowhere", companion("never", "vpn")), on("c", companion("app", "vpn")));

        assertThat(assertTogether()).isEqualTo("c");
        services.settle();
        assertThat(cluster.tasksOf(services.service("vpn").getId())).hasSize(2);
    }

    @Test
    void providerWithLocalDataStaysAndTheCompanionSaysWhy() {
        ServiceSpec.Builder vpn = spec("vpn");
        vpn.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setTarget("/data");
        services.create(vpn);
        services.create(on("c", companion("app", "vpn")));

        assertThat(services.task("vpn").getNodeId()).isEqualTo("a");
        assertThat(services.why("app"))
                .contains("its task is on node host-a, which cannot run this task (scheduling constraints");
    }

    @Test
    void providerWaitsForItsOwnPortOnTheNodeOfItsCompanionsVolume() {
        ServiceSpec.Builder vpn = spec("vpn");
        vpn.getEndpointBuilder()
                .addPortsBuilder()
                .setPublishMode(PortConfig.PublishMode.HOST)
                .setPublishedPort(8080)
                .setTargetPort(80);
        startOnC(vpn, withVolume(companion("app", "vpn")));

        services.updateStartFirst("vpn");
        services.settle();

        assertThat(assertTogether()).isEqualTo("c");
        assertThat(cluster.tasksOf(services.service("vpn").getId()))
                .allMatch(task -> task.getNodeId().equals("c"));
    }

    @Test
    void volumesOnDifferentNodesAreNamedWithTheMoveThatHelps() {
        services.create(on("b", withVolume(spec("app"))), withVolume(spec("vpn")));
        services.update(
                "app",
                spec -> labelled(spec, SkepLabel.NETWORK_MODE.key(), "service:vpn")
                        .getTaskBuilder()
                        .clearPlacement());
        services.settle();
        assertThat(services.why("app")).contains("skep volume move app-data --to host-a");

        move("app-data", "a");
        finishMove("b", "a");
        assertThat(assertTogether()).isEqualTo("a");
    }

    @ParameterizedTest
    @CsvSource({
        "true,true,true",
        "true,false,true",
        "false,true,true",
        "true,true,false",
        "true,false,false",
        "false,true,false"
    })
    void groupRunsWhileItsVolumesAreCopiedAndThenMovesTogether(boolean vpnVolume, boolean appVolume, boolean drain) {
        startOnC(
                vpnVolume ? withVolume(spec("vpn")) : spec("vpn"),
                appVolume ? withVolume(companion("app", "vpn")) : companion("app", "vpn"));
        Task before = services.task("app");

        if (drain) {
            assertThat(DrainPreviewer.preview(cluster.state(), cluster.node("c"), cluster.world.now())
                            .tasks())
                    .extracting(DrainPreview.TaskOutcome::targetId)
                    .containsExactly("a", "a");
            cluster.setAvailability("c", NodeSpec.Availability.DRAIN);
        } else {
            move(appVolume ? "app-data" : "vpn-data", "a");
        }
        services.settle();
        assertThat(services.task("app").getId()).isEqualTo(before.getId());

        finishMove("c", "a");
        assertThat(assertTogether()).isEqualTo("a");
    }

    private void move(String volume, String target) {
        services.run(Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName(volume).setTargetId(target)));
    }

    private void finishMove(String source, String target) {
        report(source, VolumeReport.State.READY);
        report(target, VolumeReport.State.SUCCEEDED);
    }

    private void report(String nodeId, VolumeReport.State state) {
        VolumeOperation operation =
                VolumeOperations.ofNode(cluster.state(), nodeId).getFirst();
        services.run(Command.newBuilder()
                .setReportVolume(VolumeReport.newBuilder()
                        .setState(state)
                        .setProgress(VolumeProgress.getDefaultInstance())
                        .setOperationId(operation.getId())
                        .setVolume(operation.getVolumes(0).getName())
                        .setNodeId(nodeId)));
        services.settle();
    }

    @Test
    void drainPreviewNamesTheNodeThatTheGroupGets() {
        ServiceSpec.Builder app = companion("app", "vpn");
        app.getTaskBuilder().getPlacementBuilder().addConstraints("node.id!=a");
        startOnC(spec("vpn"), app);

        assertThat(DrainPreviewer.preview(cluster.state(), cluster.node("c"), cluster.world.now())
                        .tasks())
                .extracting(DrainPreview.TaskOutcome::targetId)
                .containsExactly("b", "b");
        cluster.setAvailability("c", NodeSpec.Availability.DRAIN);
        services.settle();
        assertThat(assertTogether()).isEqualTo("b");
    }

    @Test
    void rebalanceLeavesTheGroup() {
        startOnC(spec("vpn"), companion("app", "vpn"));

        RebalancePlan plan = RebalancePlanner.plan(cluster.state(), Set.of());
        assertThat(plan.moves()).isEmpty();
        assertThat(plan.skipped().values())
                .extracting(RebalancePlan.Skip::text)
                .contains("it shares a network namespace with another service");
    }

    @Test
    void slotsArePairedOneToOneAlsoAfterScaling() {
        services.create(replicas(5, spec("vpn")), replicas(5, companion("app", "vpn")));
        assertThat(services.running("app"))
                .hasSize(5)
                .allMatch(task -> cluster.task(task.getNetworkTaskId()).getSlot() == task.getSlot());

        for (int count : new int[] {2, 4}) {
            services.update("vpn", spec -> replicas(count, spec));
            services.settle();
            services.update("app", spec -> replicas(count, spec));
            services.settle();
            assertThat(services.running("app"))
                    .extracting(Task::getNetworkTaskId)
                    .hasSize(count)
                    .doesNotHaveDuplicates();
        }
    }

    @Test
    void globalServicesArePairedByNode() {
        services.create(global(companion("app", "vpn")), on("b", global(spec("vpn"))), companion("single", "vpn"));
        assertThat(assertTogether()).isEqualTo("b");
        assertThat(services.task("single").getNodeId()).isEqualTo("b");
        assertThat(services.why("app")).contains("it has no task on node host-a");

        services.update("vpn", spec -> spec.getTaskBuilder().clearPlacement());
        services.settle();
        assertThat(services.running("app")).hasSize(3);

        cluster.setAvailability("b", NodeSpec.Availability.DRAIN);
        services.settle();
        assertThat(services.running("app")).hasSize(2);
        assertThat(services.task("single").getNodeId()).isNotEqualTo("b");
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void groupsRunAndComeToRestAfterRandomFaults(int seed) {
        Random random = new Random(seed);
        List<String> nodes = List.of("a", "b", "c");
        List<String> names = List.of("vpn", "app", "exporter");
        services.create(replicas(2, spec("vpn")), replicas(2, companion("app", "vpn")), companion("exporter", "app"));
        for (int i = 0; i < 40; i++) {
            String node = nodes.get(random.nextInt(nodes.size()));
            String name = names.get(random.nextInt(names.size()));
            switch (random.nextInt(9)) {
                case 0 ->
                    cluster.setNodeState(node, random.nextBoolean() ? NodeStatus.State.DOWN : NodeStatus.State.READY);
                case 1 ->
                    cluster.setAvailability(
                            node, Objects.requireNonNull(NodeSpec.Availability.forNumber(random.nextInt(3))));
                case 2 -> services.updateStartFirst(name);
                case 3 -> services.update(name, spec -> replicas(1 + random.nextInt(3), spec));
                case 4 -> services.update("exporter", spec -> on(node, spec));
                case 5 ->
                    services.running(name).stream()
                            .limit(1)
                            .forEach(task -> cluster.report(task.getId(), TaskState.FAILED));
                case 6 -> cluster.changeLeader();
                case 7 -> cluster.agentsStep(_ -> random.nextBoolean());
                default -> cluster.advance(Duration.ofSeconds(random.nextInt(8)));
            }
            cluster.advanceWithoutAgents(Duration.ofMillis(random.nextInt(1, 1500)));
        }
        for (String node : nodes) {
            cluster.setNodeState(node, NodeStatus.State.READY);
            cluster.setAvailability(node, NodeSpec.Availability.ACTIVE);
        }
        // An update that a crash paused leaves outdated tasks, which do not move for a companion.
        names.forEach(name -> services.update(name, _ -> {}));
        cluster.advance(Duration.ofMinutes(3));

        for (String name : names) {
            assertThat(services.running(name)).as(services.why(name)).hasSize((int)
                    services.service(name).getSpec().getReplicated().getReplicas());
        }
        List<Task> settled = cluster.tasks(TaskStates::isDesired);
        cluster.changeLeader();
        services.settle();
        assertThat(cluster.tasks(TaskStates::isDesired)).isEqualTo(settled);
    }

    static IntStream seeds() {
        return IntStream.range(0, 50);
    }

    @Test
    void completedJobDoesNotRunAgainWithANewProvider() {
        services.create(
                spec("vpn"),
                companion("job", "vpn")
                        .setReplicatedJob(ReplicatedJob.newBuilder().setTotalCompletions(2)));
        services.updateStartFirst("vpn");
        services.settle();

        assertThat(cluster.tasksOf(services.service("job").getId()))
                .extracting(task -> task.getStatus().getState())
                .containsExactly(TaskState.COMPLETE, TaskState.COMPLETE);
    }

    @Test
    void rejectsWhatCannotWork() {
        services.run(creation(NetworkSpec.newBuilder().setAnnotations(ControlFixtures.name("net"))));
        services.create(spec("vpn"), companion("app", "vpn"), companion("early", "late"));
        ServiceSpec.Builder dns = companion("x", "vpn");
        dns.getTaskBuilder().getContainerBuilder().getDnsConfigBuilder().addNameservers("192.0.2.1");

        assertThat(services.rejection(companion("x", "X"))).contains("cannot join its own network namespace");
        assertThat(services.rejection(companion("late", "early")))
                .contains("wait for each other (late -> early -> late)");
        assertThat(services.rejection(attached(companion("x", "vpn"), "net")))
                .endsWith("cannot have networks of its own; move them to service vpn");
        assertThat(services.rejection(labelled(companion("x", "vpn"), "io.skep.ports", "127.0.0.1:80:80/tcp")))
                .contains("published ports");
        assertThat(services.rejection(dns)).contains("DNS settings");
        assertThat(services.rejection(attached(labelled(spec("x"), SkepLabel.NETWORK_MODE.key(), "none"), "net")))
                .endsWith("remove them");
        assertThat(services.rejection(global(companion("x", "vpn")))).contains("give both services the same mode");
        assertThat(services.rejection(spec("late").setReplicatedJob(ReplicatedJob.getDefaultInstance())))
                .contains("late is a job");
        assertThat(cluster.rejection(services.change("vpn", spec -> labelled(spec, "io.skep.depends-on", "app"))))
                .contains("cycle vpn -> app -> vpn");
    }
}
