package io.skep.control.service.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.balance.LossForecast;
import io.skep.apitypes.balance.RebalanceForecast.SkipCode;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.move.VolumeDrainer;
import io.skep.control.data.replica.ReplicatedCluster;
import io.skep.control.data.verdict.LossPreview;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.TaskStates;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.control.status.explain.ReplicaFindings;
import io.skep.store.Kind;
import io.skep.wire.BindSource;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Mount;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.UpdateConfig;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Where drains, standbys and rebalances take data, and that the previews say so. Services start on node a. */
final class DataMovesTest {
    private final ReplicatedCluster nodes = ReplicatedCluster.ofThreeWorkers();
    private final TestCluster cluster = nodes.cluster;

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aDrainMovesAllVolumesOfAServiceThatDoesNotRun(boolean stopped) {
        nodes.deploy("db", "pinned", "data", "wal{{.Task.Slot}}");
        nodes.update("db", spec -> spec.getReplicatedBuilder().setReplicas(2));
        nodes.update("db", spec -> spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id!=b"));
        nodes.deploy("gone", "pinned", "unused");
        cluster.remove(nodes.service("gone").getId());
        endTasks("db", stopped);

        assertThat(previewDrain().data())
                .extracting(each -> each.data().name() + " " + each.targetId() + " " + each.services())
                .containsExactly("data c [db]", "unused  []", "wal1 c [db]", "wal2 c [db]");
        drain();
        assertThat(nodes.volume("data").getMove().getVolumesList()).hasSize(3);
        assertThat(target("data")).isEqualTo("c");
        assertThat(target("unused")).isEmpty();
    }

    @Test
    void aStoppedServiceDoesNotHoldBackARunningOne() {
        nodes.deploy("db", "pinned", "data");
        nodes.deploy("tool", "pinned", "data");
        nodes.update("tool", spec -> spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a"));
        endTasks("tool", true);
        assertThat(previewDrain().warnings()).singleElement().asString().contains("would not start", "tool.1");
        drain();
        assertThat(target("data")).isEqualTo("b");
    }

    @Test
    void aDrainPrefersABusyNodeToAnotherArchitectureAndOtherwiseWarns() {
        makeBArm();
        nodes.deploy("db", "pinned", "data");
        deployOnC("busy");
        cluster.setAvailability("c", Availability.PAUSE);
        assertThat(previewDrain().warnings())
                .singleElement()
                .asString()
                .startsWith("volume data: the data was written on amd64, but node host-b is arm64");

        cluster.setAvailability("c", Availability.ACTIVE);
        assertThat(previewDrain().warnings()).isEmpty();
        drain();
        assertThat(target("data")).isEqualTo("c");
    }

    @Test
    void aDatabaseWaitsForANodeOfItsArchitecture() {
        makeBArm();
        nodes.deploy("db", "pinned", "data");
        update("db", spec -> spec.getTaskBuilder().getContainerBuilder().setImage("postgres:17"));
        nodes.settle();
        cluster.setAvailability("c", Availability.PAUSE);
        drain();
        assertThat(target("data")).isEmpty();
        assertThat(VolumeDrainer.obstacle(cluster.state(), nodes.volume("data"), NodeFit.RULES))
                .contains("another CPU architecture");

        cluster.setAvailability("c", Availability.ACTIVE);
        nodes.idle();
        assertThat(target("data")).isEqualTo("c");
    }

    @Test
    void aStandbyHasTheArchitectureOfItsDataIfPossible() {
        makeBArm();
        nodes.deploy("db", "replicated", "data");
        nodes.settle();
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC c");

        cluster.setAvailability("c", Availability.PAUSE);
        nodes.deploy("other", "replicated", "more");
        nodes.settle();
        assertThat(previewLoss("other").reason()).contains("host-b is arm64");
        assertThat(ReplicaFindings.of(cluster.state(), cluster.state()))
                .filteredOn(finding -> finding.code() == FindingCode.REPLICATION_ARCHITECTURE)
                .extracting(finding -> finding.subject().name())
                .containsExactly("more");
    }

    @Test
    void theWriterOfASharedVolumeKeepsItsArchitecture() {
        makeBArm();
        for (String id : List.of("a", "b", "c")) {
            cluster.node(
                    id,
                    node -> node.getDescriptionBuilder()
                            .getEngineBuilder()
                            .addPluginsBuilder()
                            .setType(SharedVolumeTerms.ROOT_PLUGIN_TYPE)
                            .setName("one"));
        }
        nodes.deploy("db", "shared", "data");
        assertDrainGoesAsPreviewed("db", "c");
    }

    @Test
    void aRebalanceKeepsTheArchitectureOfDataAndGivesWayToOtherWork() {
        makeBArm();
        deployOnA("web", spec -> {
            spec.getReplicatedBuilder().setReplicas(4);
            spec.getUpdateBuilder().setOrder(UpdateConfig.UpdateOrder.START_FIRST);
            mount(spec, Mount.Type.VOLUME, "films")
                    .getVolumeOptionsBuilder()
                    .getDriverConfigBuilder()
                    .putOptions("device", ":/films");
        });
        assertThat(RebalancePlanner.plan(cluster.state(), Set.of()).moves())
                .extracting(RebalancePlan.PlannedMove::targetId)
                .containsExactly("c", "c");

        Command.Builder begin = Command.newBuilder();
        begin.getChangeActivityBuilder().setBegin(ActivityLeases.request(Activity.of(ActivityKind.EXPORT, "films")));
        nodes.run(begin);
        RebalancePlan plan = RebalancePlanner.plan(cluster.state(), Set.of());
        assertThat(plan.moves()).isEmpty();
        assertThat(plan.skipped().values()).extracting(skip -> skip.code()).containsExactly(SkipCode.BUSY);
    }

    @ParameterizedTest
    @ValueSource(strings = {"pinned", "replicated"})
    void movesAndStandbysPreferTheNodeOfANearService(String label) {
        deployOnC("proxy");
        deployOnA("db", spec -> {
            spec.getAnnotationsBuilder().putLabels("io.skep.near", "proxy");
            mount(spec, Mount.Type.VOLUME, "data").getVolumeOptionsBuilder().putLabels("io.skep.volume", label);
        });
        assertThat(Replicas.pair(nodes.volume("data")).getStandbyId()).isEqualTo(label.equals("pinned") ? "" : "c");
        drain();
        assertThat(target("data")).isEqualTo("c");
    }

    @Test
    void aVolumeStaysWithTheUnpinnedDataThatItsTaskWouldWaitFor() {
        deployOnA("db", spec -> {
            mount(spec, Mount.Type.VOLUME, "data").getVolumeOptionsBuilder().putLabels("io.skep.volume", "pinned");
            mount(spec, Mount.Type.VOLUME, "local");
        });
        assertThat(previewDrain().warnings())
                .containsExactly("volume data: local of service db is not pinned, and stays behind");
        endTasks("db", false);
        assertThat(previewDrain().data())
                .hasSize(2)
                .noneMatch(DrainPreview.DataOutcome::moves)
                .anyMatch(data -> data.reason().contains("volume local has its data on node host-a"));
        drain();
        assertThat(target("data")).isEmpty();
    }

    /** Without a rule, the task would go to b. */
    @ParameterizedTest
    @CsvSource({"near,c,true", "near,c,false", "bind,c,true", "bind,c,false", "bind,'',true", "bind,'',false"})
    void previewsEqualWhatTheSchedulerDoes(String rule, String expected, boolean drained) {
        deployOnC("proxy");
        deployOnA("web", spec -> {
            if (rule.equals("near")) {
                spec.getAnnotationsBuilder().putLabels("io.skep.near", "proxy");
            } else {
                spec.getAnnotationsBuilder().putLabels("io.skep.binds", "locate");
                mount(spec, Mount.Type.BIND, "/srv/site").setReadonly(true);
            }
        });
        for (String id : List.of("b", "c")) {
            cluster.node(
                    id,
                    node -> node.addBindSourcesBuilder()
                            .setPath("/srv/site")
                            .setPresence(
                                    id.equals(expected) ? BindSource.Presence.PRESENT : BindSource.Presence.MISSING));
        }
        if (drained) {
            assertDrainGoesAsPreviewed("web", expected);
            return;
        }
        assertThat(previewLoss("web").reason())
                .startsWith(expected.isEmpty() ? "bind source /srv/site does not exist" : "on host-" + expected);
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        assertThat(desiredTask("web").getNodeId()).isEqualTo(expected);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void theVolumesOfAnImageCountWithoutATask(boolean stopped) {
        nodes.deploy("db", "");
        Task.Builder task = desiredTask("db").toBuilder();
        task.getStatusBuilder()
                .getContainerBuilder()
                .addAnonymousVolumesBuilder()
                .setTarget("/image");
        cluster.change(transaction -> transaction.put(Kind.TASK, task.build()));
        assertThat(previewLoss("db").outcome()).isEqualTo(LossForecast.Outcome.RETURNS_WITHOUT_DATA);
        assertThat(RebalancePlanner.plan(cluster.state(), Set.of()).skipped()).containsKey("db");

        endTasks("db", stopped);
        assertThat(MountData.of(cluster.state(), nodes.service("db")))
                .containsExactly(MountData.Anonymous.ofImage("/image"));
        update("db", spec -> spec.getTaskBuilder().getContainerBuilder().setImage("other:1"));
        assertThat(MountData.of(cluster.state(), nodes.service("db"))).isEmpty();
    }

    private void assertDrainGoesAsPreviewed(String service, String expected) {
        DrainPreview.TaskOutcome outcome = previewDrain().tasks().getFirst();
        cluster.setAvailability("a", Availability.DRAIN);
        cluster.advance(Duration.ofSeconds(1));
        assertThat(desiredTask(service).getNodeId())
                .isEqualTo(outcome.targetId())
                .isEqualTo(expected);
        assertThat(desiredTask(service).getStatus().getErr()).startsWith(outcome.reason());
    }

    private Task desiredTask(String service) {
        return cluster.tasksOf(nodes.service(service).getId()).stream()
                .filter(TaskStates::isDesired)
                .findFirst()
                .orElseThrow();
    }

    private void deployOnA(String name, Consumer<ServiceSpec.Builder> edit) {
        ServiceSpec.Builder spec = ControlFixtures.spec(name, 1);
        spec.getAnnotationsBuilder().putLabels("com.docker.stack.namespace", "shop");
        spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a");
        edit.accept(spec);
        nodes.run(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec)));
        nodes.idle();
        nodes.update(name, free -> free.getTaskBuilder().clearPlacement());
        nodes.settle();
    }

    private void deployOnC(String name) {
        nodes.deploy(name, "");
        nodes.update(name, spec -> spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==c"));
    }

    private static Mount.Builder mount(ServiceSpec.Builder spec, Mount.Type type, String source) {
        return spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(type)
                .setSource(source)
                .setTarget("/mnt/" + source.replace("/", ""));
    }

    private void update(String name, Consumer<ServiceSpec.Builder> edit) {
        Service service = nodes.service(name);
        Command.Builder command = Command.newBuilder();
        edit.accept(command.getUpdateServiceBuilder()
                .setServiceId(service.getId())
                .setServiceVersion(service.getMeta().getVersion())
                .setSpec(service.getSpec())
                .getSpecBuilder());
        nodes.run(command);
    }

    /** Stops a service or scales it to zero, and removes its task history. */
    private void endTasks(String name, boolean stop) {
        String id = nodes.service(name).getId();
        if (stop) {
            nodes.run(Command.newBuilder()
                    .setChangeServiceState(ChangeServiceState.newBuilder()
                            .setServiceId(id)
                            .setAction(ChangeServiceState.Action.STOP)));
        } else {
            update(name, spec -> spec.getReplicatedBuilder().setReplicas(0));
        }
        nodes.idle();
        cluster.change(transaction -> cluster.tasksOf(id).forEach(task -> transaction.remove(Kind.TASK, task.getId())));
        cluster.changeLeader();
    }

    private void makeBArm() {
        Map.of("a", "x86_64", "b", "aarch64", "c", "amd64")
                .forEach((id, name) -> cluster.node(
                        id,
                        node -> node.getDescriptionBuilder()
                                .getPlatformBuilder()
                                .setArchitecture(name)));
    }

    private void drain() {
        cluster.setAvailability("a", Availability.DRAIN);
        nodes.idle();
    }

    private String target(String volume) {
        return nodes.volume(volume).getMove().getTargetId();
    }

    private DrainPreview previewDrain() {
        return DrainPreviewer.preview(cluster.state(), cluster.node("a"), cluster.world.now());
    }

    private LossForecast.Service previewLoss(String service) {
        return LossPreview.of(cluster.state(), cluster.node("a"), cluster.world.now()).services().stream()
                .filter(each -> each.service().equals(service))
                .findFirst()
                .orElseThrow();
    }
}
