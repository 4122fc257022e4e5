package io.skep.control.data.volume;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.status.Explanation;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.VolumeWriters;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.DataUsers;
import io.skep.control.data.pin.UnusedPins;
import io.skep.control.data.pin.VolumeWarnings;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.status.explain.Explainer;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.GlobalService;
import io.skep.wire.Mount;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.RemoveNodeRequest;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Service;
import io.skep.wire.StaleCopy;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig.UpdateOrder;
import io.skep.wire.UpdateStatus.UpdateState;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeBackup;
import io.skep.wire.VolumeHold;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSettings.Policy;
import io.skep.wire.VolumeSurvey;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Checks where the leader runs the tasks of pinned volumes, and what it says when it cannot. */
final class PinnedVolumesTest {
    private static final String DB = "db-id";

    private final TestCluster cluster = new TestCluster(
            1,
            ControlFixtures.node("a").build(),
            ControlFixtures.node("b").build(),
            ControlFixtures.node("c").build());

    PinnedVolumesTest() {
        cluster.invariant = PinnedVolumesTest::noSlotHasTwoWriters;
    }

    private static void noSlotHasTwoWriters(ClusterState state) {
        for (VolumeRecord volume : state.volumes().values()) {
            assertThat(DataUsers.activeTasks(state, volume.getName()).stream()
                            .filter(task -> task.getNodeId().equals(volume.getNodeId())
                                    && Objects.requireNonNull(VolumeRecords.claim(task, volume.getName()))
                                            .getWriter())
                            .map(task -> task.getServiceAnnotations().getName() + "." + task.getSlot()))
                    .doesNotHaveDuplicates();
        }
    }

    private static Mount.Builder mount(String name) {
        return Mount.newBuilder().setType(Mount.Type.VOLUME).setSource(name).setTarget("/" + name.hashCode());
    }

    private static Mount.Builder labelled(String name, String value) {
        Mount.Builder mount = mount(name);
        mount.getVolumeOptionsBuilder().putLabels(SkepLabel.VOLUME.key(), value);
        return mount;
    }

    private static Service.Builder service(String name, long replicas, Mount.Builder... mounts) {
        Service.Builder service = ControlFixtures.service(name, replicas);
        for (Mount.Builder mount : mounts) {
            service.getSpecBuilder().getTaskBuilder().getContainerBuilder().addMounts(mount);
        }
        return service;
    }

    private static Service.Builder on(String node, Service.Builder service) {
        service.getSpecBuilder().getTaskBuilder().getPlacementBuilder().addConstraints("node.id==" + node);
        return service;
    }

    private static Command.Builder policy(Policy policy) {
        return Command.newBuilder().setUpdateVolume(UpdateVolume.newBuilder().setPolicy(policy));
    }

    private static Command.Builder release(String name) {
        return Command.newBuilder()
                .setUpdateVolume(
                        UpdateVolume.newBuilder().setName(name).setRelease(UpdateVolume.Release.getDefaultInstance()));
    }

    private static Command.Builder adopt(String name, String node) {
        return Command.newBuilder()
                .setUpdateVolume(UpdateVolume.newBuilder()
                        .setName(name)
                        .setAdopt(UpdateVolume.Adopt.newBuilder().setNodeId(node)));
    }

    private static Command.Builder create(Service.Builder service) {
        return Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(service.getSpec()));
    }

    private static VolumeSurvey.Builder survey(String name, String... holders) {
        VolumeSurvey.Builder survey = VolumeSurvey.newBuilder().addAllNodeIds(List.of("a", "b", "c"));
        for (String node : holders) {
            survey.addCopies(VolumeSurvey.Copy.newBuilder().setName(name).setNodeId(node));
        }
        return survey;
    }

    private void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
        settle();
    }

    private void deploy(Service.Builder service) {
        cluster.create(service);
        settle();
    }

    private void settle() {
        cluster.advance(Duration.ofSeconds(20));
    }

    /** Deploys db with the volume data, and returns its owner. */
    private String pinnedDatabase() {
        run(policy(Policy.PINNED));
        deploy(service("db", 1, mount("data")));
        return volume("data").getNodeId();
    }

    private void setNode(String id, NodeStatus.State state) {
        cluster.setNodeState(id, state);
        settle();
    }

    private VolumeRecord volume(String name) {
        return Objects.requireNonNull(cluster.state().volumes().get(name));
    }

    private String idOf(String service) {
        return Objects.requireNonNull(cluster.state().services().byName(service))
                .getId();
    }

    private List<String> nodesOf(String serviceId) {
        return cluster.running(serviceId).stream().map(Task::getNodeId).toList();
    }

    private List<String> pending(String serviceId) {
        return cluster.tasksOf(serviceId).stream()
                .filter(task -> TaskStates.isDesired(task) && task.getStatus().getState() == TaskState.PENDING)
                .map(task -> task.getStatus().getErr())
                .toList();
    }

    private Explanation why(String serviceId) {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now()).explain(cluster.service(serviceId));
    }

    private List<String> warnings(String serviceId) {
        return VolumeWarnings.of(cluster.state(), cluster.service(serviceId));
    }

    @Test
    void dockerPolicyReschedulesAndWarns() {
        deploy(service("db", 1, mount("data")));
        String first = nodesOf(DB).getFirst();
        setNode(first, NodeStatus.State.DOWN);

        assertThat(nodesOf(DB)).hasSize(1).doesNotContain(first);
        assertThat(cluster.state().volumes().size()).isZero();
        assertThat(warnings(DB)).singleElement().asString().endsWith("run: skep volume policy pinned");
    }

    @Test
    void waitsForItsOwnerAcrossLeaderChanges() {
        String owner = pinnedDatabase();
        setNode(owner, NodeStatus.State.DOWN);
        cluster.changeLeader();
        settle();

        assertThat(pending(DB))
                .containsExactly("volume data is pinned to node host-" + owner + ", which is down; wait for the node,"
                        + " or start empty (skep volume release data)");
        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                volume("data").toBuilder()
                        .setLastBackup(VolumeBackup.getDefaultInstance())
                        .build()));
        assertThat(why(DB).findings().getFirst().hints())
                .extracting(Hint::command)
                .containsExactly("", "skep volume restore data --to NODE", "skep volume release data");

        setNode(owner, NodeStatus.State.READY);
        assertThat(nodesOf(DB)).containsExactly(owner);
        assertThat(volume("data").getData()).isEqualTo(VolumeRecord.Data.ESTABLISHED);
    }

    @Test
    void waitsWhileItsOwnerIsDrained() {
        String owner = pinnedDatabase();
        cluster.setAvailability(owner, Availability.DRAIN);
        settle();
        assertThat(pending(DB)).singleElement().asString().contains("which is drained", "skep node resume");

        cluster.setAvailability(owner, Availability.ACTIVE);
        settle();
        assertThat(nodesOf(DB)).containsExactly(owner);
    }

    @Test
    void startFirstUpdateStopsFirst() {
        String owner = pinnedDatabase();
        cluster.update(DB, spec -> {
            spec.getUpdateBuilder().setOrder(UpdateOrder.START_FIRST);
            spec.getTaskBuilder().getContainerBuilder().setImage("nginx:2");
        });
        settle();

        assertThat(cluster.service(DB).getUpdateStatus().getState()).isEqualTo(UpdateState.COMPLETED);
        assertThat(nodesOf(DB)).containsExactly(owner);
        assertThat(warnings(DB)).singleElement().asString().contains("despite start-first");
    }

    @Test
    void startFirstUpdateWhileTheOwnerIsDownStartsOneTask() {
        String owner = pinnedDatabase();
        setNode(owner, NodeStatus.State.DOWN);
        cluster.update(DB, spec -> {
            spec.getUpdateBuilder().setOrder(UpdateOrder.START_FIRST);
            spec.getTaskBuilder().getContainerBuilder().setImage("nginx:2");
        });
        setNode(owner, NodeStatus.State.READY);

        assertThat(cluster.running(DB))
                .extracting(task -> task.getSpec().getContainer().getImage())
                .containsExactly("nginx:2");
    }

    @Test
    void survivesRemovalAndWaitsForTheOldWriter() {
        String owner = pinnedDatabase();
        deploy(on(owner, service("load", 5)));
        cluster.remove(DB);
        cluster.create(service("db", 1, mount("data")).setId("again"));
        cluster.advanceWithoutAgents(Duration.ofMinutes(5));
        assertThat(pending("again")).containsExactly("waiting for the previous writer of volume data to stop");

        settle();
        assertThat(nodesOf("again")).containsExactly(owner);
    }

    @Test
    void replicasAndOtherServicesJoinTheOwner() {
        String owner = pinnedDatabase();
        cluster.scale(DB, 2);
        deploy(service("reader", 2, mount("data").setReadonly(true)));
        assertThat(nodesOf(DB)).containsExactly(owner, owner);
        assertThat(nodesOf("reader-id")).containsExactly(owner, owner);
        assertThat(warnings(DB)).singleElement().asString().contains("all replicas run on one node");

        cluster.scale(DB, 0);
        settle();
        cluster.scale(DB, 1);
        settle();
        assertThat(nodesOf(DB)).containsExactly(owner);
    }

    @Test
    void secondWriterOfALabelledVolumeWaits() {
        Mount.Builder data = labelled("data", "pinned");
        data.getVolumeOptionsBuilder().putLabels(SkepLabel.VOLUME_WRITERS.key(), "1");
        assertThat(cluster.rejection(create(service("db", 1, data)))).contains("use one or many");
        data.getVolumeOptionsBuilder().putLabels(SkepLabel.VOLUME_WRITERS.key(), VolumeWriters.ONE);
        run(policy(Policy.PINNED));
        deploy(service("db", 2, data));
        deploy(service("other", 1, mount("data")));
        deploy(service("reader", 1, mount("data").setReadonly(true)));

        assertThat(nodesOf(DB)).hasSize(1);
        assertThat(pending(DB)).singleElement().asString().startsWith("volume data is labelled for one writer");
        assertThat(nodesOf("other-id")).isEmpty();
        assertThat(nodesOf("reader-id")).hasSize(1);

        cluster.remove(DB);
        settle();
        assertThat(nodesOf("other-id")).hasSize(1);
    }

    @Test
    void secondDatabaseServerOnADockerEngineWaits() {
        pinnedDatabase();
        cluster.setImage(DB, "mirror:5000/library/postgres:17@sha256:" + "0".repeat(64));
        settle();
        List<Task> first = cluster.running(DB);
        cluster.scale(DB, 2);
        settle();
        assertThat(pending(DB)).singleElement().asString().startsWith("volume data holds a database, and task db.1");

        cluster.scale(DB, 1);
        settle();
        assertThat(cluster.running(DB)).isEqualTo(first);
    }

    @Test
    void readersThatWereDeployedFirstFollowTheWriter() {
        run(policy(Policy.PINNED));
        deploy(service("reader", 3, mount("data").setReadonly(true)));
        VolumeSurvey.Builder survey = survey("data", "a", "b", "c");
        survey.getCopiesBuilderList().forEach(copy -> copy.setCreatedAt(ProtoTimes.timestamp(cluster.world.now())));
        run(create(service("db", 1, mount("data"))).setVolumeSurvey(survey));

        String owner = volume("data").getNodeId();
        assertThat(volume("data").getAmbiguous()).isFalse();
        assertThat(nodesOf(idOf("db"))).containsExactly(owner);
        assertThat(nodesOf("reader-id")).containsExactly(owner, owner, owner);
    }

    @Test
    void eachSlotHasItsOwnOwner() {
        run(policy(Policy.PINNED));
        deploy(service("db", 2, mount("{{.Service.Name}}-{{.Task.Slot}}")));
        cluster.scale(DB, 3);
        settle();
        List<String> owners = List.of(
                volume("db-1").getNodeId(),
                volume("db-2").getNodeId(),
                volume("db-3").getNodeId());
        assertThat(owners).doesNotHaveDuplicates();

        cluster.scale(DB, 0);
        setNode(owners.get(1), NodeStatus.State.DOWN);
        cluster.scale(DB, 3);
        settle();
        assertThat(nodesOf(DB)).containsExactly(owners.get(0), owners.get(2));
        assertThat(pending(DB)).singleElement().asString().startsWith("volume db-2 is pinned");
    }

    @Test
    void adoptsSlotVolumesThatServicesShare() {
        deploy(on("a", service("db", 1, mount("data-{{.Task.Slot}}"))));
        deploy(on("b", service("other", 1, mount("data-{{.Task.Slot}}"))));
        run(policy(Policy.PINNED));
        assertThat(volume("data-1").getAmbiguous()).isTrue();

        run(adopt("data-1", "a"));
        assertThat(nodesOf(DB)).containsExactly("a");
        assertThat(nodesOf("other-id")).isEmpty();
    }

    @Test
    void jobThatRanBeforeContinuesAfterARelease() {
        pinnedDatabase();
        Service.Builder job = service("dump", 1, mount("data"));
        job.getSpecBuilder()
                .setReplicatedJob(ReplicatedJob.newBuilder().setMaxConcurrent(1).setTotalCompletions(1));
        deploy(job);
        cluster.update("dump-id", spec -> spec.getTaskBuilder().setForceUpdate(1));
        run(release("data"));

        assertThat(cluster.tasksOf("dump-id"))
                .extracting(task -> task.getStatus().getState())
                .containsExactlyInAnyOrder(TaskState.COMPLETE, TaskState.SHUTDOWN, TaskState.COMPLETE);
    }

    @Test
    void thePolicyLeavesOtherVolumesAlone() {
        run(policy(Policy.PINNED));
        Mount.Builder nfs = mount("nfs");
        nfs.getVolumeOptionsBuilder().getDriverConfigBuilder().putOptions("device", ":/export");
        deploy(service(
                "db",
                1,
                nfs,
                mount(""),
                mount("of-{{.Node.Hostname}}"),
                mount("of-{{.Task.ID}}"),
                mount("read").setReadonly(true),
                labelled("cache", "ephemeral")));
        deploy(service("web", 3, mount("uploads")));
        deploy(service("cron", 1, mount("uploads")));
        Service.Builder agent = service("agent", 1, mount("state"));
        agent.getSpecBuilder().setGlobal(GlobalService.getDefaultInstance());
        deploy(agent);
        VolumeSurvey.Builder external = survey("external", "a");
        external.getCopiesBuilder(0).setExempt(true);
        run(create(service("app", 1, mount("external"))).setVolumeSurvey(external));
        cluster.changeLeader();

        assertThat(cluster.state().volumes().values()).isEmpty();
        assertThat(warnings(DB)).isEmpty();
        assertThat(warnings("web-id")).singleElement().asString().contains("several tasks write to it");
    }

    @Test
    void jobsAndGlobalServicesFollowTheRecord() {
        String owner = pinnedDatabase();
        Service.Builder job = service("dump", 1, mount("data"));
        job.getSpecBuilder()
                .setReplicatedJob(ReplicatedJob.newBuilder().setMaxConcurrent(1).setTotalCompletions(3));
        deploy(job);
        Service.Builder agent = service("agent", 1, mount("data").setReadonly(true));
        agent.getSpecBuilder().setGlobal(GlobalService.getDefaultInstance());
        deploy(agent);

        assertThat(cluster.tasksOf("dump-id")).extracting(Task::getNodeId).containsExactly(owner, owner, owner);
        assertThat(nodesOf("agent-id")).containsExactly(owner);
        assertThat(pending("agent-id")).hasSize(2).allMatch(error -> error.contains("constrain this global service"));
    }

    @Test
    void labelsOverrideThePolicy() {
        run(create(service("db", 1, labelled("data", "pinned"), mount("other"))));
        assertThat(cluster.state().volumes().values())
                .extracting(VolumeRecord::getName)
                .containsExactly("data");

        cluster.update(
                idOf("db"),
                spec -> spec.getTaskBuilder().getContainerBuilder().setMounts(0, labelled("data", "ephemeral")));
        assertThat(cluster.state().volumes().values()).isEmpty();
    }

    @Test
    void rejectsInvalidLabels() {
        Mount.Builder nfs = labelled("nfs", "pinned");
        nfs.getVolumeOptionsBuilder().getDriverConfigBuilder().putOptions("device", ":/export");

        assertThat(cluster.rejection(create(service("db", 1, labelled("data", "Pinned")))))
                .contains("invalid value \"Pinned\" for label io.skep.volume");
        assertThat(cluster.rejection(create(service("db", 1, labelled("", "pinned")))))
                .contains("only a named volume");
        assertThat(cluster.rejection(create(service("db", 1, nfs)))).contains("a driver or a device");
        assertThat(cluster.rejection(create(service("db", 1, labelled("x-{{.Node.ID}}", "pinned")))))
                .contains("differs by node or by task");
    }

    @Test
    void staleCopyIsUsedOnlyOnRequest() {
        String old = pinnedDatabase();
        setNode(old, NodeStatus.State.DOWN);
        run(release("data"));
        String second = nodesOf(DB).getFirst();
        assertThat(volume("data").getGeneration()).isEqualTo(2);
        assertThat(volume("data").getStaleCopiesList())
                .extracting(StaleCopy::getNodeId)
                .containsExactly(old);

        setNode(old, NodeStatus.State.READY);
        run(release("data"));
        run(release("data"));
        assertThat(pending(DB)).singleElement().asString().contains("has old data of volume data");
        assertThat(why(DB).findings().getFirst().text()).contains("has old data");

        run(adopt("data", old));
        assertThat(nodesOf(DB)).containsExactly(old);
        assertThat(volume("data").getStaleCopiesList())
                .extracting(StaleCopy::getNodeId)
                .contains(second)
                .hasSize(2);
    }

    @Test
    void holdStopsTasksWhateverTheirRestartPolicy() {
        run(policy(Policy.PINNED));
        Service.Builder db = on("a", service("db", 1, mount("data")));
        db.getSpecBuilder().getTaskBuilder().getRestartBuilder().setCondition(RestartPolicy.RestartCondition.NONE);
        deploy(db);
        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                volume("data").toBuilder()
                        .setHold(VolumeHold.newBuilder().setReason("it is being copied"))
                        .build()));
        settle();
        assertThat(DataUsers.activeTasks(cluster.state(), "data")).isEmpty();
        assertThat(pending(DB)).containsExactly("volume data is held: it is being copied");
        assertThat(cluster.rejection(release("data"))).contains("is held");

        cluster.change(transaction -> transaction.put(
                Kind.VOLUME, volume("data").toBuilder().clearHold().build()));
        settle();
        assertThat(nodesOf(DB)).containsExactly("a");
    }

    @Test
    void explainsConstraintsThatContradictTheOwner() {
        String owner = pinnedDatabase();
        cluster.update(DB, spec -> spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.id!=" + owner));
        settle();

        assertThat(pending(DB)).singleElement().asString().contains("host-" + owner, "constraints not satisfied");
        assertThat(why(DB).findings().getFirst().text()).contains("constraint node.id!=" + owner + " not satisfied");
        assertThat(warnings(DB)).singleElement().asString().contains("does not satisfy the service's constraints");
    }

    @Test
    void explainsVolumesOnDifferentNodes() {
        run(policy(Policy.PINNED));
        deploy(on("a", service("one", 1, mount("first"))));
        deploy(on("b", service("two", 1, mount("second"))));
        deploy(service("db", 1, mount("first"), mount("second")));

        assertThat(pending(DB))
                .singleElement()
                .asString()
                .startsWith("volume first is pinned to node host-a, but volume second is pinned to node host-b");
    }

    @Test
    void removingTheOwnerNeedsForce() {
        String owner = pinnedDatabase();
        setNode(owner, NodeStatus.State.DOWN);
        RemoveNodeRequest.Builder remove = RemoveNodeRequest.newBuilder().setNodeId(owner);
        assertThat(cluster.rejection(Command.newBuilder().setRemoveNode(remove)))
                .contains("pinned volume", "data");

        run(Command.newBuilder().setRemoveNode(remove.setForce(true)));
        assertThat(pending(DB)).singleElement().asString().contains("host-" + owner + ", which was removed");

        run(release("data"));
        cluster.assertRunning(DB, 1);
        assertThat(volume("data").getStaleCopiesList()).isEmpty();
    }

    @Test
    void adoptsARunningTaskWithoutRestartingIt() {
        deploy(service("db", 1, mount("data")));
        Task task = cluster.running(DB).getFirst();
        run(policy(Policy.PINNED));

        assertThat(volume("data").getNodeId()).isEqualTo(task.getNodeId());
        assertThat(volume("data").getAmbiguous()).isFalse();
        assertThat(cluster.running(DB)).extracting(Task::getId).containsExactly(task.getId());
        assertThat(VolumeRecords.isCurrent(volume("data"), cluster.task(task.getId())))
                .isTrue();
    }

    @Test
    void listsEarlierCopiesFromTheTaskHistory() {
        deploy(service("db", 1, mount("data")));
        String first = nodesOf(DB).getFirst();
        setNode(first, NodeStatus.State.DOWN);
        Task task = cluster.running(DB).getFirst();
        run(policy(Policy.PINNED));

        assertThat(volume("data").getAmbiguous()).isTrue();
        assertThat(warnings(DB)).singleElement().asString().contains("host-" + first, "host-" + task.getNodeId());

        run(adopt("data", task.getNodeId()));
        assertThat(warnings(DB)).isEmpty();
        assertThat(cluster.running(DB)).extracting(Task::getId).containsExactly(task.getId());
    }

    @Test
    void newServiceFindsItsDataOrWaitsForAChoice() {
        run(policy(Policy.PINNED));
        run(create(service("one", 1, mount("single"))).setVolumeSurvey(survey("single", "c")));
        run(create(service("two", 1, mount("double"))).setVolumeSurvey(survey("double", "b", "c")));

        assertThat(nodesOf(idOf("one"))).containsExactly("c");
        assertThat(pending(idOf("two")))
                .singleElement()
                .asString()
                .contains("exists on several nodes (host-b, host-c)");

        run(adopt("double", "b"));
        assertThat(nodesOf(idOf("two"))).containsExactly("b");
    }

    @Test
    void recordOfAUsedVolumeCannotBeRemoved() {
        pinnedDatabase();
        Command.Builder remove = Command.newBuilder()
                .setUpdateVolume(
                        UpdateVolume.newBuilder().setName("data").setRemove(UpdateVolume.Remove.getDefaultInstance()));
        assertThat(cluster.rejection(remove))
                .isEqualTo(
                        "volume data is in use by service db; remove the service or its mount first, or run: skep compose down");

        cluster.remove(DB);
        run(remove);
        assertThat(cluster.state().volumes().values()).isEmpty();
    }

    /** Runs the agents for a minute; that of one node cannot get any image. */
    private void rejectTasksOn(String node) {
        for (int second = 0; second < 60; second++) {
            cluster.tasks(task ->
                            task.getNodeId().equals(node) && task.getStatus().getState() == TaskState.PREPARING)
                    .forEach(task -> cluster.report(task.getId(), TaskState.REJECTED));
            cluster.agentsStep(_ -> true);
            cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        }
    }

    @Test
    void aVolumeWithoutDataLeavesANodeThatRejectsItsTasks() {
        run(policy(Policy.PINNED));
        cluster.create(service("db", 1, mount("data")));
        String first = volume("data").getNodeId();

        rejectTasksOn(first);

        assertThat(cluster.tasksOf(DB)).anyMatch(UnusedPins::wasRejected);
        assertThat(nodesOf(DB)).containsExactly(volume("data").getNodeId()).doesNotContain(first);
        assertThat(volume("data").getStaleCopiesList()).isEmpty();
    }

    @ParameterizedTest
    @EnumSource(names = {"STARTING", "RUNNING"})
    void aVolumeThatMayHaveDataStaysOnANodeThatRejectsItsTasks(TaskState reached) {
        run(policy(Policy.PINNED));
        cluster.create(service("db", 1, mount("data")));
        String owner = volume("data").getNodeId();
        String first = cluster.tasksOf(DB).getFirst().getId();
        cluster.report(first, reached);
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        cluster.setImage(DB, "missing");

        rejectTasksOn(owner);

        assertThat(cluster.tasksOf(DB)).noneMatch(task -> task.getId().equals(first));
        assertThat(volume("data").getNodeId()).isEqualTo(owner);
    }

    @Test
    void aVolumeStaysAfterItsOnlyStartedTaskHasLeftTheHistoryAndItsRecordHasChanged() {
        aVolumeThatMayHaveDataStaysOnANodeThatRejectsItsTasks(TaskState.STARTING);
        String owner = volume("data").getNodeId();
        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                volume("data").toBuilder().putLabels("tier", "gold").build()));

        rejectTasksOn(owner);

        assertThat(volume("data").getNodeId()).isEqualTo(owner);
    }

    @Test
    void anEvictionFreesNoVolumeBecauseTheTaskMayHaveStartedUnreported() {
        run(policy(Policy.PINNED));
        Service.Builder db = service("db", 1, mount("data"));
        db.getSpecBuilder().getTaskBuilder().getPlacementBuilder().addConstraints("node.labels.closed!=yes");
        cluster.create(db);
        String owner = volume("data").getNodeId();

        cluster.node(
                owner, node -> node.getSpecBuilder().getAnnotationsBuilder().putLabels("closed", "yes"));

        assertThat(cluster.tasksOf(DB)).anyMatch(task -> task.getStatus().getState() == TaskState.REJECTED);
        assertThat(volume("data").getNodeId()).isEqualTo(owner);
    }
}
