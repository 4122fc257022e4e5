package io.skep.control.data.replica;

import static io.skep.control.data.replica.ReplicatedCluster.manager;
import static io.skep.control.data.replica.ReplicatedCluster.worker;
import static io.skep.wire.NodeStatus.State.DOWN;
import static io.skep.wire.NodeStatus.State.READY;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.volume.ReplicationDetails.ObstacleCode;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.model.TaskStates;
import io.skep.control.status.explain.Explainer;
import io.skep.control.status.explain.ReplicaFindings;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ActivityLease;
import io.skep.wire.BackupRepository;
import io.skep.wire.ChangeActivity;
import io.skep.wire.Command;
import io.skep.wire.MoveVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.Notification;
import io.skep.wire.NotificationChannel;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaReport.Event;
import io.skep.wire.RetiredReplica;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateBackups;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeBackup;
import io.skep.wire.VolumeMove.Phase;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReplication;
import io.skep.wire.VolumeReport.State;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The service db starts on node a. Of two equal nodes, b becomes its standby. */
final class ReplicatedVolumesTest {
    private ReplicatedCluster nodes = ReplicatedCluster.ofThreeWorkers();

    @Test
    void theFirstTaskOfALabelledVolumeClaimsItsReplica() {
        nodes.deploy("db", "replicated", "data");
        Task first = running();
        assertThat(first.getVolumeClaims(0).getReplicaId())
                .isNotEmpty()
                .isEqualTo(Replicas.pair(nodes.volume("data")).getId());
        nodes.settle();
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC b");
        assertThat(running().getId()).isEqualTo(first.getId());

        assertThat(findings()).isEmpty();
    }

    @Test
    void afterAShutdownTheTaskStartsBeforeTheOldNodeIsDown() {
        deployInSync("data");
        nodes.report(nodes.operation("data", Role.PRIMARY), Event.UNAVAILABLE, "");
        nodes.report(nodes.operation("data", Role.STANDBY), Event.FENCED, "");
        for (int step = 0; step < 10; step++) {
            cluster().agentsStep(task -> !task.getNodeId().equals("a"));
            cluster().advanceWithoutAgents(Duration.ofSeconds(1));
        }
        assertThat(nodes.nodesOf("db")).contains("b");
    }

    @Test
    void aPrimaryThatIsExpectedBackFromAShutdownKeepsItsRole() {
        deployInSync("data");
        cluster().setClusterLabel(SkepLabel.CLUSTER_SHUTDOWN, "starting 0 a=");
        nodes.report(nodes.operation("data", Role.PRIMARY), Event.UNAVAILABLE, "");
        cluster().advanceWithoutAgents(Duration.ofMinutes(1));
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC b");

        cluster().setClusterLabel(SkepLabel.CLUSTER_SHUTDOWN, "");
        cluster().advanceWithoutAgents(Duration.ofSeconds(2));
        assertThat(nodes.roles("data")).isEqualTo("a PROMOTING b");
    }

    @Test
    void aReplicaAvoidsPublishedPorts() {
        nodes.deploy("web", "pinned", "pages");
        nodes.update(
                "web",
                spec -> spec.getEndpointBuilder()
                        .addPortsBuilder()
                        .setTargetPort(80)
                        .setPublishedPort(7800));
        nodes.deploy("db", "replicated", "data");
        assertThat(Replicas.pair(nodes.volume("data")).getNumber()).isEqualTo(1);
    }

    @Test
    void aVolumeThatCannotBeConvertedStaysPinnedAndIsTriedAgain() {
        nodes.deploy("db", "replicated", "data");
        nodes.report(nodes.operation("data", Role.CONVERT), State.FAILED, "no DRBD");
        nodes.settle();
        assertThat(running().getVolumeClaims(0).getReplicaId()).isEmpty();
        assertThat(findings()).containsExactly("WARNING data is not replicated: node host-a: no DRBD");
        pass(ReplicaConversion.RETRY_DELAY);
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC b");
        assertThat(findings()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theNextGenerationOfANewVolumeAdoptsTheCopyOnWhichATaskBeganToStart(boolean began) {
        VolumeRecord volume = VolumeRecord.newBuilder()
                .setGeneration(1)
                .setStartedGeneration(began ? 1 : 0)
                .build();
        assertThat(Replicas.nextGeneration(cluster().state(), volume, "a").getData())
                .isEqualTo(began ? VolumeRecord.Data.ADOPTED : VolumeRecord.Data.NEW);
    }

    @Test
    void theTasksOfAGroupStopOnceForItsConversion() {
        nodes.deploy("db", "pinned", "data", "wal");
        String first = running().getId();
        nodes.run(change("data", UpdateVolume.newBuilder().setReplicate(true)));
        nodes.run(change("wal", UpdateVolume.newBuilder().setReplicate(true)));
        nodes.report(nodes.operation("data", Role.CONVERT), State.READY, "");
        // The tasks still write, so this copy cannot be the last.
        nodes.report(nodes.operation("data", Role.CONVERT), State.SUCCEEDED, "");
        nodes.idle();
        assertThat(running().getId()).isEqualTo(first);
        assertThat(nodes.roles("data")).isEqualTo("a CONVERTING");

        nodes.report(nodes.operation("wal", Role.CONVERT), State.READY, "");
        nodes.idle();
        nodes.report(nodes.operation("data", Role.CONVERT), State.SUCCEEDED, "");
        nodes.idle();
        assertThat(nodes.nodesOf("db")).isEmpty();
        nodes.settle();
        assertThat(List.of(nodes.roles("data"), nodes.roles("wal"))).containsOnly("a IN_SYNC b");
        assertThat(running().getVolumeClaimsList())
                .allMatch(claim -> !claim.getReplicaId().isEmpty());
    }

    /** A relative bind such as ./data has the label "pinned". */
    @ParameterizedTest
    @ValueSource(strings = {"pinned", "replicated"})
    void theCommandOverridesTheLabelUntilThatChanges(String label) {
        boolean wanted = label.equals("pinned");
        nodes.deploy("db", label, "data");
        nodes.settle();
        nodes.run(change("data", UpdateVolume.newBuilder().setReplicate(wanted)));
        nodes.settle();
        removeService();
        nodes.deploy("db", label, "data");
        nodes.settle();
        assertThat(nodes.roles("data")).isEqualTo(wanted ? "a IN_SYNC b" : "a");
        assertThat(nodes.volume("data").getReplication().getRetiredList()).isEmpty();
        assertThat(nodes.nodesOf("db")).containsExactly("a");

        setLabel(SkepLabel.VOLUME, wanted ? "replicated" : "pinned");
        setLabel(SkepLabel.VOLUME, label);
        assertThat(nodes.roles("data")).isEqualTo(wanted ? "a" : "a IN_SYNC b");
    }

    @Test
    void theSizeLabelOnlyGrowsTheReplica() {
        deployInSync("data");
        setLabel(SkepLabel.VOLUME_SIZE, "20G");
        setLabel(SkepLabel.VOLUME_SIZE, "512M");
        assertThat(Replicas.pair(nodes.volume("data")).getSizeBytes()).isEqualTo(20L << 30);
        setLabel(SkepLabel.VOLUME_SIZE, "20.5G");
        assertThat(Replicas.pair(nodes.volume("data")).getSizeBytes()).isEqualTo(41L << 29);

        Command.Builder create = Command.newBuilder();
        ServiceSpec.Builder spec = create.getCreateServiceBuilder()
                .getSpecBuilder()
                .mergeFrom(nodes.service("db").getSpec());
        label(spec.setAnnotations(ControlFixtures.name("other")), SkepLabel.VOLUME_SIZE, "20");
        assertThat(cluster().rejection(create)).contains("use a size from 128M to 64T");
    }

    @ParameterizedTest
    @ValueSource(strings = {"constraint", "scaled to 0", "platform", "memory", "Docker Engine"})
    void theStandbyCanRunTheTasks(String difference) {
        nodes.deploy("db", "replicated", "data");
        nodes.update("db", spec -> {
            spec.getReplicatedBuilder().setReplicas(difference.equals("scaled to 0") ? 0 : 1);
            spec.getTaskBuilder().getResourcesBuilder().getReservationsBuilder().setMemoryBytes(2L << 30);
            spec.getTaskBuilder()
                    .getPlacementBuilder()
                    .addConstraints("node.labels.disk!=sd")
                    .addPlatforms(cluster().node("a").getDescription().getPlatform());
        });
        cluster().node("b", node -> {
            switch (difference) {
                case "platform" ->
                    node.getDescriptionBuilder().getPlatformBuilder().setArchitecture("aarch64");
                case "memory" ->
                    node.getDescriptionBuilder().getResourcesBuilder().setMemoryBytes(1L << 30);
                case "Docker Engine" -> node.getDescriptionBuilder().clearEngine();
                default -> node.getSpecBuilder().getAnnotationsBuilder().putLabels("disk", "sd");
            }
        });
        nodes.settle();
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC c");
    }

    @Test
    void aNodeWithoutSpaceIsPassedOverAndTriedAgainLater() {
        nodes.deploy("db", "replicated", "data");
        nodes.report(nodes.operation("data", Role.CONVERT), State.SUCCEEDED, "");
        nodes.report(nodes.operation("data", Role.STANDBY), Event.NONE, "no space");
        assertThat(nodes.roles("data")).isEqualTo("a ALONE c");
        nodes.report(nodes.operation("data", Role.STANDBY), Event.NONE, "no space");
        nodes.settle();
        assertThat(findings())
                .containsExactly(
                        "WARNING data has only one current copy: no node can be its standby (host-c: no space)");
        pass(ReplicaConversion.RETRY_DELAY);
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC b");
    }

    @Test
    void aStandbyThatStaysAwayIsReplacedAndDeletedOnceTheNextIsInSync() {
        deployInSync("data");
        lose("b");
        pass(Duration.ofMinutes(25));
        assertThat(findings()).containsExactly("WARNING data has only one current copy: standby host-b is down");
        cluster().advance(Duration.ofMinutes(5));
        assertThat(nodes.roles("data")).isEqualTo("a ALONE c");
        assertThat(retired()).containsExactly("b REPLACED");
        nodes.settle();
        assertThat(retired()).containsExactly("b DELETE");
    }

    @Test
    void aReplacedStandbyReturnsIfItsSuccessorIsLost() {
        deployInSync("data");
        lose("b");
        cluster().advance(StandbyChoice.ABSENCE_MAX);
        cluster().setNodeState("c", DOWN);
        cluster().setNodeState("b", READY);
        nodes.settle();
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC b");
    }

    @Test
    void aDrainSwitchesTheRolesAndTheDrainedStandbyStaysForHalfAnHour() {
        deployInSync("data", "wal");
        cluster().setAvailability("a", Availability.DRAIN);
        nodes.idle();
        assertThat(nodes.nodesOf("db")).isEmpty();
        nodes.report(nodes.operation("data", Role.PRIMARY), Event.DEMOTED, "");
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC b");
        nodes.report(nodes.operation("wal", Role.PRIMARY), Event.DEMOTED, "");
        cluster().advance(Duration.ofMillis(100));
        assertThat(nodes.nodesOf("db")).containsExactly("b");
        assertThat(nodes.volume("data").getStaleCopiesList()).isEmpty();

        pass(Duration.ofMinutes(25));
        assertThat(nodes.roles("data")).isEqualTo("b IN_SYNC a");
        assertThat(findings())
                .contains("WARNING data would not fail over by itself: standby host-a cannot take over: it is drained");
        pass(Duration.ofMinutes(5));
        assertThat(List.of(nodes.roles("data"), nodes.roles("wal"))).containsOnly("b IN_SYNC c");
    }

    @ParameterizedTest
    @ValueSource(strings = {"b", "c"})
    void aMoveStopsTheTasksOnlyOnceItsTargetIsInSync(String target) {
        deployInSync("data");
        nodes.run(move(target));
        nodes.idle();
        assertThat(nodes.nodesOf("db")).hasSize(target.equals("b") ? 0 : 1);
        nodes.settle();
        assertThat(nodes.volume("data").getMove().getPhase()).isEqualTo(Phase.COMPLETED);
        assertThat(nodes.roles("data")).isEqualTo(target + " IN_SYNC a");
        assertThat(nodes.nodesOf("db")).containsExactly(target);
        assertThat(retired()).isEmpty();
    }

    @Test
    void aPrimaryThatIsLostDuringAMoveFailsOver() {
        deployInSync("data");
        nodes.run(move("b"));
        lose("a");
        assertThat(nodes.nodesOf("db")).containsExactly("b");
        assertThat(nodes.volume("data").getMove().getError()).startsWith("the volume failed over");
    }

    @Test
    void aGroupFailsOverTogetherWithOneNotification() {
        deployInSync("data", "wal");
        cluster()
                .change(transaction -> transaction.put(
                        Kind.NOTIFICATION_CHANNEL,
                        NotificationChannel.newBuilder().setId("phone").build()));
        cluster().setNodeState("a", DOWN);
        nodes.report(nodes.operation("data", Role.STANDBY), Event.FENCED, "");
        // The old primary must not get the permission to write alone now.
        nodes.report(nodes.operation("wal", Role.PRIMARY), Event.ALONE, "");
        assertThat(List.of(nodes.roles("data"), nodes.roles("wal"))).containsOnly("a PROMOTING b");
        nodes.report(nodes.operation("wal", Role.STANDBY), Event.FENCED, "");
        cluster().advance(Duration.ofMillis(100));
        assertThat(nodes.nodesOf("db")).containsExactly("b");

        cluster().setNodeState("a", READY);
        nodes.settle();
        assertThat(List.of(nodes.roles("data"), nodes.roles("wal"))).containsOnly("b IN_SYNC a");
        assertThat(Objects.requireNonNull(
                                cluster().state().notificationChannels().get("phone"))
                        .getOutboxList())
                .extracting(Notification::getTitle)
                .singleElement()
                .asString()
                .contains("volumes data, wal: failed over from host-a to host-b");
    }

    @Test
    void aPinnedVolumeOfTheSameTaskPreventsTheFailover() {
        nodes.deploy("db", "pinned", "data", "wal");
        nodes.run(change("data", UpdateVolume.newBuilder().setReplicate(true)));
        nodes.settle();
        assertThat(findings())
                .containsExactly("WARNING data would not fail over by itself: its tasks also mount volume wal, which"
                        + " is not replicated; run \"skep volume replicate wal\"");
        assertObstacle(ObstacleCode.UNREPLICATED_DATA);
        lose("a");
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC b");
        assertThat(nodes.nodesOf("db")).isEmpty();
    }

    @Test
    void anOutdatedStandbyTakesOverOnlyOnRequest() {
        deployInSync("data");
        assertThat(cluster().rejection(adopt("b"))).contains("skep volume move data --to host-b");
        String since = cluster().world.now().toString();
        nodes.report(nodes.operation("data", Role.PRIMARY), Event.ALONE, "");
        lose("a");
        pass(Duration.ofHours(1));
        assertThat(nodes.roles("data")).isEqualTo("a ALONE b");
        assertThat(why())
                .contains("its standby lacks acknowledged writes", "lose the writes since " + since)
                .contains("wait for the node", "skep volume adopt data --node host-b")
                .doesNotContain("skep volume restore");

        nodes.run(adopt("b"));
        assertThat(nodes.operation("data", Role.PRIMARY).getReplica().getPair().getForce())
                .isTrue();
        cluster().setNodeState("a", READY);
        nodes.settle();
        assertThat(nodes.nodesOf("db")).containsExactly("b");
        assertThat(nodes.roles("data")).isEqualTo("b IN_SYNC c");
        assertThat(findings())
                .containsExactly("NOTICE data node host-a keeps a replica with old data, which no task uses");
        assertThat(ReplicaFindings.of(cluster().state(), cluster().state())
                        .getFirst()
                        .hints())
                .extracting(Hint::command)
                .containsExactly("skep volume adopt data --node host-a", "");

        nodes.run(change(
                "data",
                UpdateVolume.newBuilder()
                        .setRemoveCopy(UpdateVolume.RemoveCopy.newBuilder().setNodeId("a"))));
        nodes.settle();
        assertThat(retired()).isEmpty();
    }

    @Test
    void aStandbyThatWasSyncingCannotBeAdopted() {
        deployInSync("data");
        nodes.report(nodes.operation("data", Role.PRIMARY), Event.SYNCING, "");
        lose("a");
        cluster()
                .change(transaction -> transaction.put(
                        Kind.VOLUME,
                        nodes.volume("data").toBuilder()
                                .setLastBackup(VolumeBackup.getDefaultInstance())
                                .build()));
        assertThat(why()).contains("skep volume restore data").doesNotContain("adopt");
        assertThat(cluster().rejection(adopt("b"))).contains("its sync has not finished");
    }

    @Test
    void theVolumesOfAServiceWithoutTasksFailOverOnlyTogether() {
        deployInSync("data", "wal");
        nodes.run(change("wal", UpdateVolume.newBuilder().setReplicate(false)));
        nodes.settle();
        nodes.update("db", spec -> spec.getReplicatedBuilder().setReplicas(0));
        lose("a");
        assertThat(nodes.volume("data").getNodeId()).isEqualTo("a");
    }

    @Test
    void anImportEndsWhenANodeReturnsToFinishItsConversion() {
        deployInSync("data");
        removeService();
        cluster().change(transaction -> {
            VolumeRecord.Builder volume = nodes.volume("data").toBuilder();
            transaction.put(
                    Kind.VOLUME,
                    volume.setReplication(VolumeReplication.newBuilder()
                                    .addRetired(RetiredReplica.newBuilder()
                                            .setNodeId("a")
                                            .setPair(volume.getReplication().getPair())
                                            .setAction(RetiredReplica.Action.INSTALL)))
                            .build());
        });
        cluster().setNodeState("a", NodeStatus.State.DOWN);
        String lease = beginImport();
        assertThat(cluster().state().activityLeases().values())
                .singleElement()
                .matches(running -> running.getPhase() == ActivityLease.Phase.RUNNING);

        cluster().setNodeState("a", READY);

        assertThat(cluster().rejection(adopt("a").setActivityId(lease))).contains("the operation was given up");
    }

    @Test
    void anImportDoesNotAdoptAReplicaThatItsNodeHasKept() {
        deployInSync("data");
        runJob(restore("c"), "c");
        removeService();
        assertThat(retired()).contains("a KEEP");
        String lease = beginImport();
        nodes.run(Command.newBuilder()
                .setChangeActivity(ChangeActivity.newBuilder().setHold(lease)));
        nodes.run(adopt("a").setActivityId(lease));
        assertThat(nodes.volume("data").getNodeId()).isEqualTo("a");
        assertThat(Replicas.isReplicated(nodes.volume("data"))).isFalse();
    }

    @Test
    void aCommandThatHasWaitedForItsNodeDoesNotStartDuringAnImport() {
        nodes.deploy("db", "pinned", "data");
        lose("a");
        Command.Builder run = Command.newBuilder();
        run.getChangeOneOffTaskBuilder()
                .setServiceId(nodes.service("db").getId())
                .getCreateBuilder();
        nodes.run(run);
        cluster().advance(Duration.ofSeconds(1));
        assertThat(cluster().tasks(Task::hasOneOff)).singleElement().matches(TaskStates::isDesired);
        var _ = beginImport();
        assertThat(cluster().tasks(Task::hasOneOff)).noneMatch(TaskStates::isDesired);
    }

    @ParameterizedTest
    @EnumSource(names = {"IMPORT", "EXPORT", "FILE_RESTORE"})
    void aNewVolumeIsConvertedAfterAnOperationThatBeganBeforeItHadANode(ActivityKind kind) {
        deployWithoutNode();
        cluster().invariant = state -> assertThat(
                        state.activityLeases().size() > 0 && Replicas.isConverting(nodes.volume("data")))
                .isFalse();
        String id = begin(kind);
        List.of("a", "b").forEach(node -> cluster().setAvailability(node, Availability.ACTIVE));
        nodes.idle();
        assertThat(nodes.roles("data")).isEqualTo("a");

        nodes.run(Command.newBuilder()
                .setChangeActivity(ChangeActivity.newBuilder().setEnd(id)));
        nodes.settle();
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC b");
        assertThat(nodes.nodesOf("db")).containsExactly("a");
    }

    @Test
    void aCommandDoesNotLetANewVolumeBeConvertedDuringAFileRestore() {
        deployWithoutNode();
        var _ = begin(ActivityKind.FILE_RESTORE);
        // Of two running activities, a conflict names the one with the lower ID.
        Task.Builder command = Task.newBuilder().setId("0").setDesiredState(TaskState.READY);
        command.getOneOffBuilder().addData("data");
        Transaction transaction = cluster().world.begin();
        transaction.put(Kind.TASK, command.build());

        assertThat(ReplicaConversion.blocker(transaction.state(), nodes.volume("data")))
                .extracting(Activity::kind)
                .isEqualTo(ActivityKind.FILE_RESTORE);
    }

    private void deployWithoutNode() {
        List.of("a", "b", "c").forEach(node -> cluster().setAvailability(node, Availability.PAUSE));
        nodes.deploy("db", "replicated", "data");
        assertThat(nodes.roles("data")).isEqualTo("CONVERTING");
    }

    private String beginImport() {
        return begin(ActivityKind.IMPORT);
    }

    private String begin(ActivityKind kind) {
        nodes.run(Command.newBuilder()
                .setChangeActivity(
                        ChangeActivity.newBuilder().setBegin(ActivityLeases.request(Activity.of(kind, "data")))));
        return cluster().state().activityLeases().values().iterator().next().getId();
    }

    @Test
    void twoNodesSurviveTheLossOfTheWorker() {
        nodes = new ReplicatedCluster(manager("a"), worker("b"));
        deployInSync("data");
        assertThat(findings())
                .singleElement()
                .asString()
                .startsWith("NOTICE data would not fail over by itself: its node host-a is needed for the quorum");
        assertObstacle(ObstacleCode.PRIMARY_NEEDED_FOR_QUORUM);
        lose("b");
        assertThat(nodes.roles("data")).isEqualTo("a ALONE b");
        assertThat(nodes.nodesOf("db")).containsExactly("a");
    }

    @Test
    void aStandbyThatTheQuorumNeedsTakesOverOnlyOnRequest() {
        nodes = new ReplicatedCluster(worker("a"), manager("b"));
        deployInSync("data");
        assertThat(findings())
                .singleElement()
                .asString()
                .startsWith("NOTICE data would not fail over by itself: standby host-b is needed for the quorum");
        assertObstacle(ObstacleCode.STANDBY_NEEDED_FOR_QUORUM);
        lose("a");
        assertThat(why()).contains("lose any writes from after the nodes lost contact");
        nodes.run(adopt("b"));
        nodes.settle();
        assertThat(nodes.nodesOf("db")).containsExactly("b");
    }

    @Test
    void aPrimaryWhoseDiskFailsLosesItsStandingPermission() {
        nodes = new ReplicatedCluster(worker("a"), manager("b"));
        deployInSync("data");
        nodes.report(nodes.operation("data", Role.PRIMARY), Event.PRIMARY_OUTDATED, "its disk has failed");
        // Otherwise it would ask in vain to write alone, and never report that it is in sync again.
        assertThat(Replicas.pair(nodes.volume("data")).getManual()).isFalse();
        nodes.settle();
        assertThat(nodes.roles("data")).isEqualTo("b IN_SYNC a");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aRestoredClusterTrustsNeitherReplica(boolean primaryReturns) {
        deployInSync("data");
        cluster()
                .change(transaction -> transaction.put(
                        Kind.VOLUME, RestoredVolumes.restore(nodes.volume("data"), Duration.ofHours(1))));
        nodes.report(nodes.operation("data", Role.PRIMARY), Event.ALONE, "");
        lose("a");
        assertThat(nodes.roles("data")).isEqualTo("a RECOVERING b");
        assertThat(why())
                .contains("may be newer than the restored cluster state knows", "skep volume adopt data --node host-b");
        if (primaryReturns) {
            cluster().setNodeState("a", READY);
        } else {
            nodes.run(adopt("b"));
        }
        nodes.settle();
        assertThat(nodes.roles("data")).isEqualTo(primaryReturns ? "a IN_SYNC b" : "b IN_SYNC c");
        assertThat(nodes.nodesOf("db")).containsExactly(primaryReturns ? "a" : "b");
    }

    @ParameterizedTest
    @CsvSource({
        "a, b, NONE, a ALONE",
        "m, b, NONE, a ALONE",
        "m, c, NONE, a RECOVERING b",
        "b, a, NONE, a RECOVERING b",
        "a, b, PRIMARY_OUTDATED, a RECOVERING b"
    })
    void aTakeoverLetsOnlyAWorkingPrimaryContinueWithoutItsLostStandby(
            String survivor, String lost, Event event, String roles) {
        deployInSync("data");
        nodes.report(nodes.operation("data", Role.PRIMARY), event, "");
        ClusterState saved = cluster().state();
        Transaction takeover = new Transaction(saved, Instant.EPOCH);
        takeover.put(Kind.VOLUME, RestoredVolumes.restore(nodes.volume("data"), Duration.ofHours(1)));
        // A restore marks all managers as down, so the survivor too.
        for (String id : List.of(survivor, lost)) {
            Node.Builder node = Objects.requireNonNull(saved.nodes().get(id)).toBuilder();
            node.getStatusBuilder().setState(DOWN);
            takeover.put(Kind.NODE, node.build());
        }

        ReplicaCommands.adoptSurvivors(takeover, Instant.EPOCH, saved, survivor);

        VolumeRecord volume = Objects.requireNonNull(takeover.state().volumes().get("data"));
        ReplicaPair pair = Replicas.pair(volume);
        assertThat((volume.getNodeId() + " " + pair.getState() + " " + pair.getStandbyId()).strip())
                .isEqualTo(roles);
        assertThat(pair.getForce()).isFalse();
        assertThat(Replicas.isHolder(volume, "b"))
                .as("the standby's replica stays")
                .isTrue();
    }

    @Test
    void aRemovedVolumeIsForgottenAtOnceAndItsRecordWhenTheReplicasAreDeleted() {
        deployInSync("data");
        Command.Builder remove =
                change("data", UpdateVolume.newBuilder().setRemove(UpdateVolume.Remove.getDefaultInstance()));
        assertThat(cluster().rejection(remove)).contains("in use");
        removeService();
        assertThat(cluster().state().dataRecords().get("data")).isNotNull();
        lose("b");
        nodes.run(remove);
        nodes.settle();
        assertThat(retired()).containsExactly("b DELETE");
        assertThat(cluster().state().dataRecords().get("data")).isNull();
        assertThat(findings()).isEmpty();
        cluster().setNodeState("b", READY);
        nodes.settle();
        assertThat(cluster().state().volumes().get("data")).isNull();
    }

    @Test
    void aRemovedVolumeStartsEmptyWhileANodeHasYetToDeleteItsReplica() {
        deployInSync("data");
        String old = Replicas.pair(nodes.volume("data")).getId();
        removeService();
        lose("b");
        nodes.run(change("data", UpdateVolume.newBuilder().setRemove(UpdateVolume.Remove.getDefaultInstance())));
        deployInSync("data");
        assertThat(running().getVolumeClaims(0).getReplicaId()).isNotIn("", old);
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC c");
    }

    @Test
    void aBackupARestoreAndAnImportOnThePrimaryKeepThePair() {
        deployInSync("data");
        String id = Replicas.pair(nodes.volume("data")).getId();
        assertThat(runJob(UpdateBackups.newBuilder().setBackUpVolume("data"), "a"))
                .isEqualTo(id);
        assertThat(nodes.volume("data").hasLastBackup()).isTrue();
        assertThat(runJob(restore("a"), "a")).isEqualTo(id);
        nodes.run(adopt("a"));
        nodes.settle();
        assertThat(nodes.roles("data")).isEqualTo("a IN_SYNC b");
        assertThat(retired()).isEmpty();
        assertThat(running().getVolumeClaims(0).getReplicaId()).isEqualTo(id);
    }

    @Test
    void aRestoreOnAnotherNodeIsReplicatedAgainAndKeepsTheOldReplicas() {
        deployInSync("data");
        assertThat(runJob(restore("c"), "c")).isEmpty();
        assertThat(nodes.roles("data")).isEqualTo("c IN_SYNC a");
        assertThat(retired()).containsExactly("a KEEP", "b KEEP");
        assertThat(nodes.nodesOf("db")).containsExactly("c");
    }

    /** Returns the ID of the replica that the job has used. */
    private String runJob(UpdateBackups.Builder job, String node) {
        Command.Builder configure = Command.newBuilder();
        configure
                .getUpdateBackupsBuilder()
                .getSettingsBuilder()
                .setPassword("administrator")
                .setRepository(BackupRepository.newBuilder().setPassword("nodes"))
                .setDowntimeLimitSeconds(600);
        nodes.run(configure);
        nodes.run(Command.newBuilder().setUpdateBackups(job));
        VolumeOperation operation = VolumeOperations.ofNode(cluster().state(), node).stream()
                .filter(VolumeOperation::hasJob)
                .findFirst()
                .orElseThrow();
        nodes.report(operation, State.READY, "");
        nodes.idle();
        nodes.report(operation, State.SUCCEEDED, "");
        nodes.settle();
        return operation.getVolumes(0).getReplicaId();
    }

    private static UpdateBackups.Builder restore(String node) {
        return UpdateBackups.newBuilder()
                .setRestoreVolume(UpdateBackups.Restore.newBuilder()
                        .setVolume("data")
                        .setNodeId(node)
                        .setSnapshot("0123456789abcdef"));
    }

    private static Command.Builder change(String volume, UpdateVolume.Builder change) {
        return Command.newBuilder().setUpdateVolume(change.setName(volume));
    }

    private static Command.Builder adopt(String node) {
        return change(
                "data",
                UpdateVolume.newBuilder()
                        .setAdopt(UpdateVolume.Adopt.newBuilder().setNodeId(node)));
    }

    private static Command.Builder move(String target) {
        return Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName("data").setTargetId(target));
    }

    private static void label(ServiceSpec.Builder spec, SkepLabel label, String value) {
        spec.getTaskBuilder()
                .getContainerBuilder()
                .getMountsBuilder(0)
                .getVolumeOptionsBuilder()
                .putLabels(label.key(), value);
    }

    private void setLabel(SkepLabel label, String value) {
        nodes.update("db", spec -> label(spec, label, value));
        nodes.settle();
    }

    private void deployInSync(String... volumes) {
        nodes.deploy("db", "replicated", volumes);
        nodes.settle();
    }

    private void removeService() {
        cluster().remove(nodes.service("db").getId());
        nodes.idle();
    }

    private void lose(String node) {
        cluster().setNodeState(node, DOWN);
        nodes.settle();
    }

    private void pass(Duration time) {
        cluster().advance(time);
        nodes.settle();
    }

    private TestCluster cluster() {
        return nodes.cluster;
    }

    private Task running() {
        return cluster().running(nodes.service("db").getId()).getFirst();
    }

    private List<String> retired() {
        List<RetiredReplica> replicas = nodes.volume("data").getReplication().getRetiredList();
        return replicas.stream()
                .map(replica -> replica.getNodeId() + " " + replica.getAction())
                .toList();
    }

    private void assertObstacle(ObstacleCode code) {
        VolumeRecord volume = Objects.requireNonNull(cluster().state().volumes().get("data"));
        assertThat(ReplicaStatus.failoverObstacleCode(cluster().state(), volume))
                .isEqualTo(code);
    }

    private List<String> findings() {
        return ReplicaFindings.of(cluster().state(), cluster().state()).stream()
                .map(finding -> finding.severity() + " " + finding.subject().name() + " " + finding.message())
                .toList();
    }

    private String why() {
        return new Explainer(
                        cluster().state(), cluster().state(), cluster().world.now())
                .explain(nodes.service("db"))
                .findings()
                .toString();
    }
}
