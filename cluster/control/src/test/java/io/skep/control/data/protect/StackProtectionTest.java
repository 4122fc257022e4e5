package io.skep.control.data.protect;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.replica.PeriodicCluster;
import io.skep.control.data.replica.ReplicaCommands;
import io.skep.control.data.replica.ReplicatedCluster;
import io.skep.control.data.verdict.ProtectionOutlook;
import io.skep.control.data.volume.AnonymousVolumes;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Lookups;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.ChangeActivity;
import io.skep.wire.ChangePeriodicCopy;
import io.skep.wire.ChangeStackProtection;
import io.skep.wire.Command;
import io.skep.wire.CopyLocation;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.DataMeasurement;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.ProtectionSettings.Method;
import io.skep.wire.ReplicatedService;
import io.skep.wire.ReplicationSupport;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.UpdateServiceRequest;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Services start on node a. DRBD works on both workers, unless a test says otherwise. */
final class StackProtectionTest {
    private static final String BIND = "db.bind-srv-shop-db";

    private final ReplicatedCluster nodes = new ReplicatedCluster(worker("a"), worker("b"), witness());
    private final TestCluster cluster = nodes.cluster;

    private static Node.Builder worker(String id) {
        Node.Builder node = ReplicatedCluster.worker(id);
        node.getDescriptionBuilder().setReplication(ReplicationSupport.getDefaultInstance());
        return node;
    }

    private static Node.Builder witness() {
        Node.Builder node = ReplicatedCluster.manager("m");
        node.getSpecBuilder().setAvailability(NodeSpec.Availability.DRAIN);
        return node;
    }

    private static Command.Builder command(ChangeStackProtection.Builder change) {
        return Command.newBuilder().setChangeStackProtection(change.setStack("shop"));
    }

    private static Command.Builder enabling(Method method) {
        return command(ChangeStackProtection.newBuilder()
                .setEnable(ProtectionSettings.newBuilder().setMethod(method)));
    }

    private void protect(Method method) {
        nodes.run(enabling(method));
        cluster.changeLeader();
    }

    private void unprotect() {
        nodes.run(command(ChangeStackProtection.newBuilder().setDisable(true)));
    }

    private VolumeRecord volume(String name) {
        return Objects.requireNonNull(cluster.state().volumes().get(name), name);
    }

    private Task task(String service) {
        return cluster.running(nodes.service(service).getId()).getFirst();
    }

    private static ServiceSpec.Builder spec(String name, Mount.Type type, String source) {
        ServiceSpec.Builder spec = ControlFixtures.service(name, 1).getSpecBuilder();
        spec.getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "shop");
        Mount.Builder mount = spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(type)
                .setSource(source)
                .setTarget("/data");
        if (type == Mount.Type.VOLUME) {
            mount.getVolumeOptionsBuilder().putLabels(StackLabels.NAMESPACE, "shop");
        }
        return spec;
    }

    private static ServiceSpec.Builder inPlace() {
        ServiceSpec.Builder spec = spec("db", Mount.Type.BIND, "/srv/shop/db");
        spec.getAnnotationsBuilder()
                .putLabels(SkepLabel.PROJECT_DIRECTORY.key(), "/srv/shop")
                .putLabels(SkepLabel.PROJECT_NODE.key(), "a")
                .putLabels(SkepLabel.PROJECT_MOUNTS.key(), "/data");
        return spec;
    }

    private void create(ServiceSpec.Builder spec) {
        nodes.run(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec)));
        cluster.advance(Duration.ofSeconds(10));
    }

    private @Nullable String update(ServiceSpec.Builder spec) {
        Service service = nodes.service(spec.getAnnotations().getName());
        return cluster.rejection(Command.newBuilder()
                .setUpdateService(UpdateServiceRequest.newBuilder()
                        .setServiceId(service.getId())
                        .setServiceVersion(service.getMeta().getVersion())
                        .setSpec(spec)));
    }

    private @Nullable String label(String value) {
        ServiceSpec.Builder spec = inPlace();
        spec.getAnnotationsBuilder().putLabels(SkepLabel.PROTECT.key(), value);
        return update(spec);
    }

    @ParameterizedTest
    @CsvSource({
        "1, 500, '', SYNC",
        "100, 500, '', PERIODIC",
        "100, 500, PostgreSQL, SYNC",
        "10, 11, PostgreSQL, PERIODIC"
    })
    void existingDataGetsItsMethodByItsSize(long gibibytes, long free, String database, Method expected) {
        nodes.deploy("db", "pinned", "data");
        protect(Method.AUTO);
        assertThat(volume("data").hasReplication()).isFalse();

        ChangeStackProtection.Builder change = ChangeStackProtection.newBuilder();
        change.getMeasuredBuilder()
                .putVolumes(
                        "data",
                        DataMeasurement.newBuilder()
                                .setSizeBytes(gibibytes << 30)
                                .setFreeBytes(free << 30)
                                .setDatabase(database)
                                .build());
        nodes.run(command(change));

        assertThat(volume("data").getReplication().getWanted()).isEqualTo(expected == Method.SYNC);
        assertThat(volume("data").hasPeriodicWish()).isEqualTo(expected == Method.PERIODIC);
    }

    private void measure(String name, long gibibytes) {
        ChangeStackProtection.Builder change = ChangeStackProtection.newBuilder();
        change.getMeasuredBuilder()
                .putVolumes(
                        name,
                        DataMeasurement.newBuilder()
                                .setSizeBytes(gibibytes << 30)
                                .setFreeBytes(500L << 30)
                                .build());
        nodes.run(command(change));
    }

    private boolean isMixed(ClusterState state) {
        return AppMethod.isMixed(state, ProtectionScope.of(state, "shop"));
    }

    private void forbidTwoMethods() {
        cluster.invariant = state -> assertThat(isMixed(state)).isFalse();
    }

    @ParameterizedTest
    @EnumSource(names = {"AUTO", "SYNC"})
    void aDirectoryGivesTheWholeAppPeriodicCopies(Method requested) {
        nodes.deploy("postgres", "pinned", "data");
        create(inPlace());
        forbidTwoMethods();

        protect(requested);
        new PeriodicCluster(nodes).settle();

        assertThat(volume("data").getProtection().getReason()).endsWith("same moment as /srv/shop/db");
        assertThat(PeriodicCopies.asOf(volume("data"))).isNotNull().isEqualTo(PeriodicCopies.asOf(volume(BIND)));
    }

    @Test
    void aDirectoryThatIsOnlyReadLeavesTheAppSynchronous() {
        nodes.deploy("postgres", "pinned", "data");
        ServiceSpec.Builder reader = inPlace();
        reader.getTaskBuilder().getContainerBuilder().getMountsBuilder(0).setReadonly(true);
        create(reader);

        protect(Method.SYNC);

        assertThat(volume("data").getReplication().getWanted()).isTrue();
        assertThat(volume(BIND).hasPeriodicWish()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"1, SYNC", "100, PERIODIC"})
    void noVolumeIsConvertedBeforeAllAreMeasured(long gibibytes, Method expected) {
        nodes.deploy("db", "pinned", "data", "photos");
        protect(Method.AUTO);
        measure("data", 1);
        assertThat(volume("data").hasReplication()).isFalse();
        assertThat(volume("data").getProtection().getUnmeasured()).isFalse();

        measure("photos", gibibytes);

        assertThat(cluster.state().volumes().values())
                .map(volume -> volume.getProtection().getMethod())
                .containsExactly(expected, expected);
    }

    @Test
    void aLaterVolumeGetsThePeriodicCopiesOfItsApp() {
        create(inPlace());
        protect(Method.AUTO);
        forbidTwoMethods();

        create(spec("cache", Mount.Type.VOLUME, "later"));

        assertThat(volume("later").hasPeriodicWish()).isTrue();
    }

    @Test
    void aLaterDirectoryEndsTheReplicasOnlyWhileTheirNodesAreUp() {
        nodes.deploy("postgres", "pinned", "data");
        protect(Method.SYNC);
        nodes.settle();
        cluster.change(transaction -> transaction.put(Kind.NODE, worker("c").build()));
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        forbidTwoMethods();

        create(inPlace());
        assertThat(volume("data").getReplication().getWanted()).isTrue();
        assertThat(volume(BIND).getProtection().getReason()).contains("which has a replica of the app, is down");

        cluster.setNodeState("b", NodeStatus.State.READY);
        new PeriodicCluster(nodes).settle();

        assertThat(PeriodicCopies.asOf(volume("data"))).isNotNull().isEqualTo(PeriodicCopies.asOf(volume(BIND)));
    }

    @Test
    void aStoredProtectionKeepsBothMethodsUntilItsOwnerChoosesOne() {
        nodes.deploy("postgres", "pinned", "data");
        create(inPlace());
        protect(Method.SYNC);
        cluster.change(transaction -> {
            VolumeRecord.Builder data = volume("data").toBuilder().clearPeriodicWish();
            data.getReplicationBuilder().setWanted(true);
            data.getProtectionBuilder().setMethod(Method.SYNC).clearReason();
            transaction.put(Kind.VOLUME, data.build());
        });

        protect(Method.SYNC);
        assertThat(volume("data").getReplication().getWanted()).isTrue();
        assertThat(new ProtectionOutlook(cluster.state(), "shop").notes())
                .anyMatch(note -> note.endsWith("run \"skep app protect --method periodic shop\""));

        protect(Method.PERIODIC);
        assertThat(isMixed(cluster.state())).isFalse();
    }

    @Test
    void aCommandForOneVolumeCannotGiveItAnotherMethod() {
        nodes.deploy("db", "pinned", "data", "logs");
        PeriodicCluster copies = new PeriodicCluster(nodes);
        protect(Method.PERIODIC);
        assertThat(copies.update("data", update -> update.setReplicate(true)))
                .contains("skep app protect --method sync shop");

        protect(Method.SYNC);
        assertThat(copies.update("data", update -> update.setReplicate(false))).isNull();
        assertThat(copies.rejection("data", ChangePeriodicCopy.Builder::getEnableBuilder))
                .contains("skep app protect --method periodic shop");
    }

    @Test
    void theLabelPausesAnAppOnlyIfItsOwnerHasChosenThat() {
        create(inPlace());
        assertThat(label("true")).isNull();
        assertThat(PeriodicCopies.mayPause(volume(BIND))).isFalse();

        assertThat(label("pause=always")).isNull();
        assertThat(label("every=5m")).isNull();
        assertThat(PeriodicCopies.mayPause(volume(BIND))).isTrue();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aStackWithOnlyReplicasFailsBack(boolean drain) {
        nodes.deploy("db", "pinned", "data", "logs");
        protect(Method.SYNC);
        nodes.settle();
        if (drain) {
            cluster.setAvailability("a", NodeSpec.Availability.DRAIN);
        } else {
            cluster.setNodeState("a", NodeStatus.State.DOWN);
        }
        nodes.settle();
        cluster.setNodeState("a", NodeStatus.State.READY);
        cluster.setAvailability("a", NodeSpec.Availability.ACTIVE);
        nodes.settle();
        assertThat(nodes.nodesOf("db")).containsExactly("b");

        List<List<VolumeRecord>> away = new TakeoverSets(cluster.state(), "shop").away();
        assertThat(away).hasSize(1);
        new PeriodicCluster(nodes).run(away.getFirst().getFirst().getName(), change -> change.setFailBack(true));
        nodes.settle();

        assertThat(nodes.nodesOf("db")).containsExactly("a");
        assertThat(nodes.roles("logs")).isEqualTo("a IN_SYNC b");
        assertThat(new TakeoverSets(cluster.state(), "shop").away()).isEmpty();
    }

    @Test
    void anAdoptedReplicaKnowsItsHome() {
        nodes.deploy("db", "pinned", "data");
        protect(Method.SYNC);
        nodes.settle();
        cluster.setNodeState("a", NodeStatus.State.DOWN);

        cluster.change(transaction -> ReplicaCommands.adopt(
                transaction, cluster.world.now(), volume("data"), Lookups.require(cluster.state(), Kind.NODE, "b")));
        nodes.settle();

        assertThat(volume("data").getPeriodic().getHomeId()).isEqualTo("a");
    }

    @Test
    void theMethodWaitsForAStandbyAndThenChangesOnlyOnRequest() {
        nodes.deploy("db", "pinned", "data");
        cluster.setNodeState("b", NodeStatus.State.DOWN);
        protect(Method.AUTO);
        assertThat(volume("data").getProtection().getReason()).contains("no node can be its standby");

        cluster.node(
                "b",
                node -> node.getDescriptionBuilder().getReplicationBuilder().setSdCard(true));
        cluster.setNodeState("b", NodeStatus.State.READY);
        cluster.node(
                "b",
                node -> node.getDescriptionBuilder().getReplicationBuilder().setSdCard(false));
        protect(Method.AUTO);
        assertThat(volume("data").hasPeriodicWish()).isTrue();

        protect(Method.SYNC);
        assertThat(volume("data").hasPeriodicWish()).isFalse();
        assertThat(volume("data").getReplication().getWanted()).isTrue();
    }

    private PeriodicCluster beginSwitchToSync() {
        PeriodicCluster copies = new PeriodicCluster(nodes);
        nodes.deploy("db", "pinned", "data", "logs");
        protect(Method.PERIODIC);
        copies.settle();
        protect(Method.SYNC);
        return copies;
    }

    @Test
    void aPeriodicCopyStaysUntilTheReplicasAreInSync() {
        PeriodicCluster copies = beginSwitchToSync();
        CopyLocation copy = PeriodicCopies.copy(volume("data")).getLocation();
        cluster.invariant = state -> assertThat(state.volumes().values())
                .allMatch(volume -> Replicas.isInSync(volume)
                        || PeriodicCopies.locations(volume).anyMatch(copy::equals));

        copies.settle();

        assertThat(cluster.state().volumes().values())
                .allMatch(Replicas::isInSync)
                .noneMatch(volume -> volume.hasPeriodic() || volume.hasPeriodicWish());
    }

    @Test
    void aPeriodicCopyTakesOverFromANodeThatIsLostDuringTheConversion() {
        PeriodicCluster copies = beginSwitchToSync();
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        copies.settle();

        copies.run("data", ChangePeriodicCopy.Builder::getFailOverBuilder);
        copies.settle();

        assertThat(nodes.nodesOf("db")).containsExactly("b");
    }

    @Test
    void turningItOffDuringTheConversionEndsBothMethods() {
        PeriodicCluster copies = beginSwitchToSync();

        unprotect();
        copies.settle();

        assertThat(cluster.state().volumes().values())
                .noneMatch(volume -> volume.hasPeriodic() || volume.hasReplication());
    }

    @Test
    void withoutPausingOnlyARequestMakesAVolumeSynchronous() {
        nodes.deploy("db", "pinned", "data");
        ProtectionSettings.Builder settings = ProtectionSettings.newBuilder().setPausesOnlyUnattended(true);
        nodes.run(command(ChangeStackProtection.newBuilder().setEnable(settings)));
        assertThat(volume("data").hasPeriodicWish()).isTrue();
        assertThat(PeriodicCopies.mayPause(volume("data"))).isFalse();

        nodes.run(command(ChangeStackProtection.newBuilder().setEnable(settings.setMethod(Method.SYNC))));
        assertThat(volume("data").getReplication().getWanted()).isTrue();
    }

    @Test
    void aLaterVolumeIsReplicatedFromItsFirstTaskOn() {
        nodes.deploy("web", "pinned");
        protect(Method.AUTO);
        cluster.invariant = state -> assertThat(state.tasksOfVolume("later"))
                .allMatch(task -> !task.getVolumeClaims(0).getReplicaId().isEmpty());

        create(spec("db", Mount.Type.VOLUME, "later"));

        assertThat(Replicas.pair(volume("later")).getFresh()).isTrue();
        assertThat(cluster.state().tasksOfVolume("later")).hasSize(1);
    }

    @Test
    void aDirectoryIsCopiedAsPlannedWithoutARestartOrABackup() {
        create(inPlace());
        String taskId = task("db").getId();
        ClusterState plan = new ProtectionTrial(cluster.state(), cluster.world.now(), ControlFixtures.ids(2))
                .run(enabling(Method.AUTO).build());

        protect(Method.AUTO);
        assertThat(update(inPlace())).isNull();
        cluster.advance(Duration.ofSeconds(20));

        assertThat(volume(BIND).hasPeriodicWish()).isTrue();
        assertThat(volume(BIND).getProtection())
                .isEqualTo(Objects.requireNonNull(plan.volumes().get(BIND)).getProtection());
        assertThat(new BackupLabels(cluster.state()).isScheduled(volume(BIND))).isFalse();
        assertThat(task("db").getId()).isEqualTo(taskId);
    }

    @Test
    void theVolumeOfAnImageKeepsItsDataAfterTheProtection() {
        nodes.deploy("cache", "pinned");
        Task.Builder reporting = task("cache").toBuilder();
        reporting
                .getStatusBuilder()
                .getContainerBuilder()
                .addAnonymousVolumesBuilder()
                .setName("0f")
                .setTarget("/data");
        protect(Method.PERIODIC);
        cluster.change(transaction -> transaction.put(Kind.TASK, reporting.build()));
        assertThat(volume("cache.1.anonymous-data").hasPeriodicWish()).isTrue();

        unprotect();
        nodes.update("cache", spec -> spec.getTaskBuilder().setForceUpdate(1));

        assertThat(task("cache").getId()).isNotEqualTo(reporting.getId());
        assertThat(AnonymousVolumes.named(task("cache"))
                        .getSpec()
                        .getContainer()
                        .getMounts(0)
                        .getSource())
                .isEqualTo("cache.1.anonymous-data");
    }

    @Test
    void undoLeavesWhatALabelOrACommandHasReplicated() {
        nodes.deploy("one", "replicated", "labelled");
        nodes.deploy("two", "pinned", "commanded", "covered");
        protect(Method.SYNC);
        assertThat(volume("covered").getReplication().getWanted()).isTrue();
        nodes.run(Command.newBuilder()
                .setUpdateVolume(UpdateVolume.newBuilder().setName("commanded").setReplicate(true)));

        unprotect();

        assertThat(cluster.state().volumes().values())
                .filteredOn(volume -> volume.getReplication().getWanted())
                .map(VolumeRecord::getName)
                .containsExactlyInAnyOrder("labelled", "commanded");
    }

    @Test
    void theProtectionTakesOverFromARemovedLabel() {
        nodes.deploy("db", "replicated", "data");
        protect(Method.AUTO);
        String pairId = Replicas.pair(volume("data")).getId();

        nodes.update(
                "db",
                spec -> spec.getTaskBuilder()
                        .getContainerBuilder()
                        .getMountsBuilder(0)
                        .clearVolumeOptions());

        assertThat(Replicas.pair(volume("data")).getId()).isNotEmpty().isEqualTo(pairId);
        assertThat(volume("data").getReplication().getWanted()).isTrue();
    }

    @Test
    void aLabelThatACommandHasUndoneLeavesTheChoiceToTheProtection() {
        nodes.deploy("db", "replicated", "data");
        nodes.run(Command.newBuilder()
                .setUpdateVolume(UpdateVolume.newBuilder().setName("data").setReplicate(false)));

        protect(Method.PERIODIC);

        assertThat(volume("data").hasPeriodicWish()).isTrue();
    }

    @Test
    void thePlanShowsWhatFollowsARunningDeployment() {
        nodes.deploy("db", "pinned", "data");
        ServiceSpec.Builder next = nodes.service("db").getSpec().toBuilder();
        next.getTaskBuilder().setForceUpdate(1);
        Command.Builder deploy = Command.newBuilder();
        deploy.getChangeStackUpdateBuilder()
                .setStack("shop")
                .getStartBuilder()
                .setPlain(true)
                .addServices(next)
                .getTimeoutBuilder()
                .setSeconds(300);
        nodes.run(deploy);

        ClusterState plan = new ProtectionTrial(cluster.state(), cluster.world.now(), ControlFixtures.ids(2))
                .run(enabling(Method.SYNC).build());
        protect(Method.SYNC);

        assertThat(Objects.requireNonNull(plan.volumes().get("data"))
                        .getReplication()
                        .getWanted())
                .isTrue();
        assertThat(volume("data").hasReplication()).isFalse();
    }

    @Test
    void aDependencyInAnotherStackIsCovered() {
        for (String name : List.of("needed", "unrelated")) {
            ServiceSpec.Builder spec = spec(name, Mount.Type.VOLUME, name);
            spec.getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "base");
            create(spec);
        }
        ServiceSpec.Builder app = inPlace();
        app.getAnnotationsBuilder().putLabels(SkepLabel.DEPENDS_ON.key(), "needed");
        create(inPlace());
        assertThat(update(app)).isNull();

        protect(Method.PERIODIC);

        assertThat(cluster.state().volumes().values())
                .filteredOn(VolumeRecord::hasPeriodicWish)
                .map(VolumeRecord::getName)
                .containsExactlyInAnyOrder("needed", BIND);
    }

    @Test
    void theLastChangeOfTheLabelOrALaterCommandDecides() {
        create(inPlace());
        assertThat(label("evry=5m")).contains("evry=5m", "the options are");
        assertThat(label("standby-dir=/etc")).contains("outside the host's system");
        assertThat(label("every=5m")).isNull();
        assertThat(update(inPlace())).isNull();
        assertThat(volume(BIND).getPeriodicWish().getInterval().getSeconds()).isEqualTo(300);

        assertThat(label("true")).isNull();
        unprotect();
        assertThat(label("true")).isNull();
        assertThat(ProtectedMounts.isProtected(cluster.state(), "shop")).isFalse();
    }

    @Test
    void noTaskOrClientReturnsToAConvertedDirectory() {
        nodes.deploy("search", "pinned", "index");
        create(inPlace().setReplicated(ReplicatedService.newBuilder().setReplicas(3)));
        protect(Method.AUTO);
        assertThat(volume("index").hasPeriodicWish()).isTrue();
        String name = PathConversion.of(cluster.state(), "shop", "/srv/shop/db").volume();
        Command.Builder activity = Command.newBuilder();
        activity.getChangeActivityBuilder()
                .setBegin(ActivityLeases.request(Activity.ofStack(ActivityKind.IMPORT, "shop", List.of(name, BIND))));
        String leaseId =
                Objects.requireNonNull(cluster.outcome(activity).result()).getId();
        Command.Builder convert = command(ChangeStackProtection.newBuilder()
                        .setConvert(ChangeStackProtection.Convert.newBuilder()
                                .setHostPath("/srv/shop/db")
                                .setVolume(name)
                                .setNodeId("a")))
                .setActivityId(leaseId);
        assertThat(cluster.rejection(convert)).contains("repeat the command");
        nodes.run(activity.setChangeActivity(ChangeActivity.newBuilder().setHold(leaseId)));
        cluster.runUntilIdle();

        String serviceId = nodes.service("db").getId();
        cluster.invariant = state -> assertThat(state.tasksOfService(serviceId))
                .filteredOn(task -> !TaskStates.isTerminal(task))
                .allMatch(task ->
                        task.getSpec().getContainer().getMounts(0).getSource().equals(name));
        nodes.run(convert);
        nodes.run(activity.setChangeActivity(ChangeActivity.newBuilder().setEnd(leaseId)));
        assertThat(volume(name).getReplication().getWanted()).isTrue();
        assertThat(volume("index").getReplication().getWanted()).isTrue();
        unprotect();
        assertThat(update(inPlace())).isNull();
        cluster.advance(Duration.ofSeconds(20));

        assertThat(nodes.nodesOf("db")).containsExactly("a");
        assertThat(update(spec("db", Mount.Type.BIND, "/home/me/shop/db")))
                .contains("has its data in the volume " + name);
    }
}
