package io.skep.control.data.protect;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.balance.AppVerdict;
import io.skep.common.label.SkepLabel;
import io.skep.control.TestCluster;
import io.skep.control.data.mount.ProjectGrants;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.replica.PeriodicCluster;
import io.skep.control.data.replica.ReplicatedCluster;
import io.skep.control.data.verdict.Verdicts;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.project.ProjectBackups;
import io.skep.control.project.ProjectClaims;
import io.skep.store.Kind;
import io.skep.wire.ChangeStackProtection;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.MoveVolume;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.PeriodicOrder.Role;
import io.skep.wire.ProjectActivity;
import io.skep.wire.ProjectClaim;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ProjectContainer.State;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.ReplicationSupport;
import io.skep.wire.ReportedProject;
import io.skep.wire.ReportedProjects;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The project shop starts on node a. */
final class ProjectProtectionRulesTest {
    private static final String KEY = "project:shop";
    private static final String RECIPE = "project.shop";

    private ReplicatedCluster nodes = new ReplicatedCluster(worker("a"), worker("b"), witness());
    private TestCluster cluster = nodes.cluster;
    private PeriodicCluster copies = new PeriodicCluster(nodes);

    private static Node.Builder worker(String id) {
        Node.Builder node = ReplicatedCluster.worker(id);
        node.getDescriptionBuilder()
                .setReplication(ReplicationSupport.getDefaultInstance())
                .getProjectsBuilder();
        return node;
    }

    private static Node.Builder manager(String id) {
        return ReplicatedCluster.manager(id).setDescription(worker(id).getDescription());
    }

    private static Node.Builder witness() {
        Node.Builder node = manager("m");
        node.getSpecBuilder().setAvailability(NodeSpec.Availability.DRAIN);
        return node;
    }

    private void useNodes(Node.Builder... members) {
        nodes = new ReplicatedCluster(members);
        cluster = nodes.cluster;
        copies = new PeriodicCluster(nodes);
    }

    private static ReportedProject.Builder project(String name, State state) {
        ReportedProject.Builder project = ReportedProject.newBuilder().setName(name);
        ProjectContainer.Builder container = project.addContainersBuilder()
                .setId("0".repeat(64))
                .setName(name + "-web-1")
                .setService("web")
                .setState(state);
        container.addPortsBuilder().setPublished(8080).setProtocol("tcp");
        return project;
    }

    private void report(String nodeId, ReportedProject.Builder... projects) {
        cluster.node(
                nodeId,
                node -> node.getDescriptionBuilder()
                        .setProjects(ReportedProjects.newBuilder()
                                .addAllProjects(Stream.of(projects)
                                        .map(ReportedProject.Builder::build)
                                        .toList())));
    }

    private static Command.Builder enabling(String nodeId, String... data) {
        Command.Builder command = Command.newBuilder();
        ChangeStackProtection.Builder change =
                command.getChangeStackProtectionBuilder().setStack(KEY);
        change.getEnableBuilder().setPausesOnlyUnattended(true);
        change.getProjectBuilder()
                .setNodeId(nodeId)
                .getNeedsBuilder()
                .addGrants(ProjectGrants.ofData("/srv/shop"))
                .addAllData(List.of(data));
        return command;
    }

    private void protect() {
        report("a", project("shop", State.RUNNING));
        nodes.run(enabling("a", "shop_db"));
        copies.settle();
        assertThat(copies.roles(RECIPE)).isEqualTo("a IN_SYNC b");
    }

    private void unprotect() {
        nodes.run(Command.newBuilder()
                .setChangeStackProtection(
                        ChangeStackProtection.newBuilder().setStack(KEY).setDisable(true)));
    }

    private void startMove() {
        nodes.run(Command.newBuilder()
                .setMoveVolume(MoveVolume.newBuilder().setName(RECIPE).setTargetId("b")));
    }

    /** Protects the project for one move, and carries that out. */
    private void moveUnprotected() {
        report("a", project("shop", State.STOPPED));
        Command.Builder command = enabling("a", "shop_db");
        command.getChangeStackProtectionBuilder().getProjectBuilder().setUntilMoved(true);
        nodes.run(command);
        startMove();
        copies.settleExcept(Role.INSTALL);
        copies.follow(copies.operation(Role.INSTALL));
        cluster.runUntilIdle();
        assertThat(copies.volume(RECIPE).getNodeId()).isEqualTo("b");
        assertThat(ProtectedMounts.isProtected(cluster.state(), KEY)).isFalse();
    }

    private void loseNode() {
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        copies.run(RECIPE, change -> change.getFailOverBuilder().setSourceIsOff(true));
    }

    private List<ProjectClaim.Role> claims(String nodeId) {
        return ProjectClaims.on(cluster.state(), nodeId).stream()
                .map(ProjectClaim::getRole)
                .toList();
    }

    private List<String> records() {
        return cluster.state().volumes().values().stream()
                .map(VolumeRecord::getName)
                .sorted()
                .toList();
    }

    private void reportData(Role role, VolumeReport.State state, String... data) {
        VolumeReport.Builder report = VolumeReport.newBuilder().setState(state);
        report.getPeriodicBuilder().addProjectsBuilder().setName("shop").addAllData(List.of(data));
        assertThat(copies.report(copies.operation(role), report)).isTrue();
    }

    private void confirmDuties(String nodeId) {
        cluster.node(
                nodeId,
                node -> node.getStandbyDutiesList()
                        .forEach(duty -> node.getDescriptionBuilder()
                                .addStandbyChecksBuilder()
                                .setDuty(duty)
                                .setImageId("current")));
        nodes.idle();
    }

    private AppVerdict verdict() {
        return Verdicts.of(cluster.state(), cluster.world.now()).getFirst();
    }

    @Test
    void anApprovalNeedsTheProjectAndCoversAllItsData() {
        assertThat(cluster.rejection(enabling("a"))).contains("has no such project");
        report("a", project("shop", State.RUNNING));
        assertThat(cluster.rejection(enabling("a", "/srv/blog")))
                .contains("no administrator has approved", "/srv/blog");
        assertThat(cluster.rejection(enabling("a", "/etc"))).contains("cannot copy /etc");
        assertThat(cluster.rejection(enabling(
                        "a",
                        IntStream.range(0, 61).mapToObj(each -> "shop_" + each).toArray(String[]::new))))
                .contains("over 60");
        Command.Builder sync = enabling("a");
        sync.getChangeStackProtectionBuilder().getEnableBuilder().setMethod(ProtectionSettings.Method.SYNC);
        assertThat(cluster.rejection(sync)).contains("only a stack");
        nodes.deploy("db", "pinned", "shop_taken");
        assertThat(cluster.rejection(enabling("a", "shop_taken"))).contains("another volume named shop_taken");
        assertThat(records()).containsExactly("shop_taken");
    }

    @Test
    void onlyOneProjectOfANameIsProtected() {
        protect();
        report("b", project("shop", State.RUNNING));

        assertThat(cluster.rejection(enabling("b"))).contains("only one project of that name");
        assertThat(verdict().reason()).contains("it has a project shop of its own");
    }

    @Test
    void newDataCountsAsCopiedAndUnusedDataStaysUntilAPassIsComplete() {
        protect();
        copies.run(RECIPE, change -> change.setCopyNow(true));

        reportData(Role.SEND, VolumeReport.State.FAILED, "shop_new");
        nodes.idle();
        assertThat(records()).containsExactly(RECIPE, "shop_db", "shop_new");
        assertThat(verdict().verdict()).isNotIn(AppVerdict.Kind.WAITS, AppVerdict.Kind.ONE_COPY);

        reportData(Role.RECEIVE, VolumeReport.State.SUCCEEDED, "shop_new");
        copies.settle();
        assertThat(records()).containsExactly(RECIPE, "shop_new");
    }

    @Test
    void dataOutsideTheApprovalFailsThePass() {
        protect();
        copies.run(RECIPE, change -> change.setCopyNow(true));

        reportData(Role.SEND, VolumeReport.State.FAILED, "/srv/blog");

        assertThat(PeriodicCopies.set(copies.volume(RECIPE)).getError()).contains("no administrator has approved");
        assertThat(records()).containsExactly(RECIPE, "shop_db");
    }

    @Test
    void aProjectThatWasTakenDownAfterItsPassIsInstalledDown() {
        protect();
        report("a");
        cluster.advance(Duration.ofMinutes(1));
        loseNode();
        copies.settleExcept(Role.INSTALL);

        assertThat(copies.operation(Role.INSTALL).getPeriodic().getProjects(0).getActivity())
                .isEqualTo(ProjectActivity.PROJECT_DOWN);
    }

    @Test
    void aProjectWhoseNodeIsLostWhileComposeReplacesItsContainerIsNotStopped() {
        protect();
        report("a", project("shop", State.STOPPED));
        cluster.advance(Duration.ofSeconds(20));
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        cluster.advance(Duration.ofMinutes(1));

        assertThat(copies.volume(RECIPE).getProject().getActivity()).isEqualTo(ProjectActivity.PROJECT_UP);
    }

    @Test
    void aProjectThatAReportOmitsIsNotDown() {
        protect();

        cluster.node(
                "a",
                node -> node.getDescriptionBuilder()
                        .getProjectsBuilder()
                        .clearProjects()
                        .setOmitted(1));
        cluster.advance(Duration.ofMinutes(1));

        assertThat(copies.volume(RECIPE).getProject().getActivity()).isEqualTo(ProjectActivity.PROJECT_UP);
    }

    @Test
    void aMoveWaitsForTheContainersAndTheClaimsFollowIt() {
        protect();
        assertThat(claims("a")).containsExactly(ProjectClaim.Role.OWNER);
        assertThat(claims("b")).containsExactly(ProjectClaim.Role.STANDBY);
        assertThat(claims("m")).isEmpty();

        startMove();
        copies.settle();
        assertThat(claims("a")).containsExactly(ProjectClaim.Role.HELD);

        report("a", project("shop", State.STOPPED));
        copies.settle();
        assertThat(claims("a")).containsExactly(ProjectClaim.Role.AWAY);
        assertThat(claims("b")).containsExactly(ProjectClaim.Role.OWNER);
    }

    @Test
    void theStopForAMoveThatFailsIsNotTheOwnersStop() {
        protect();
        startMove();
        copies.settle();
        report("a", project("shop", State.STOPPED));

        cluster.setNodeState("b", NodeStatus.State.DOWN);
        nodes.idle();
        cluster.advance(Duration.ofMinutes(1));
        assertThat(claims("a")).containsExactly(ProjectClaim.Role.OWNER);
        assertThat(copies.volume(RECIPE).getProject().getActivity()).isEqualTo(ProjectActivity.PROJECT_UP);

        report("a", project("shop", State.RUNNING));
        report("a", project("shop", State.STOPPED));
        cluster.advance(Duration.ofMinutes(1));
        assertThat(copies.volume(RECIPE).getProject().getActivity()).isEqualTo(ProjectActivity.PROJECT_STOPPED);
    }

    @Test
    void aRestoredStateMakesAFormerNodeLeaveAgain() {
        protect();
        loseNode();
        copies.settle();
        String departure = ProjectClaims.on(cluster.state(), "a").getFirst().getDeparture();

        cluster.change(transaction ->
                transaction.put(Kind.VOLUME, RestoredVolumes.restore(copies.volume(RECIPE), Duration.ofHours(1))));

        assertThat(ProjectClaims.on(cluster.state(), "a").getFirst().getDeparture())
                .isNotEmpty()
                .isNotEqualTo(departure);
    }

    @Test
    void aClaimIsConfirmedOnlyOnceTheStandbyIsReadyOrDown() {
        protect();

        cluster.setNodeState("b", NodeStatus.State.UNKNOWN);
        assertThat(ProjectClaims.on(cluster.state(), "a").getFirst().getConfirmed())
                .isFalse();

        cluster.setNodeState("b", NodeStatus.State.DOWN);
        assertThat(ProjectClaims.on(cluster.state(), "a").getFirst().getConfirmed())
                .isTrue();
    }

    @Test
    void aMoveEndsWithTheProtectionInsteadOfCopyingTheVolumesAlone() {
        protect();
        startMove();

        unprotect();
        nodes.idle();

        assertThat(copies.volume(RECIPE).getMove().getPhase()).isEqualTo(VolumeMove.Phase.FAILED);
        assertThat(copies.volume(RECIPE).getMove().getError()).contains("its protection");
    }

    @Test
    void theRecordsOfAMoveGoAwayInAnIdleCluster() {
        moveUnprotected();
        copies.settle();

        cluster.advance(Duration.ofMinutes(2));

        assertThat(records()).isEmpty();
    }

    @Test
    void aFormerNodeThatHasMissedTheEndOfAMoveKeepsItsClaim() {
        moveUnprotected();
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        copies.settle();
        cluster.advance(Duration.ofMinutes(5));
        report("a", project("shop", State.STOPPED));
        cluster.setNodeState("a", NodeStatus.State.READY);
        copies.settle();
        cluster.advance(Duration.ofMinutes(5));
        assertThat(claims("a")).containsExactly(ProjectClaim.Role.AWAY);

        report("a");

        assertThat(records()).isEmpty();
    }

    @Test
    void aNewLeaderGivesTheFormerNodeTimeToReport() {
        moveUnprotected();
        copies.operations().forEach(copies::follow);

        cluster.world.advance(Duration.ofMinutes(5));
        cluster.changeLeader();

        assertThat(claims("a")).containsExactly(ProjectClaim.Role.AWAY);
    }

    @Test
    void volumeCommandsDoNotPartAProjectFromItsData() {
        protect();

        assertThat(Stream.<Consumer<UpdateVolume.Builder>>of(
                        UpdateVolume.Builder::getReleaseBuilder,
                        UpdateVolume.Builder::getRemoveBuilder,
                        update -> update.getAdoptBuilder().setNodeId("m"),
                        update -> update.setReplicate(true),
                        update -> update.getPeriodicBuilder().setDisable(true)))
                .allSatisfy(
                        change -> assertThat(copies.update("shop_db", change)).contains("project shop"));
    }

    @Test
    void theRecipeCannotBeAdoptedAfterTheProtection() {
        moveUnprotected();

        assertThat(copies.update(RECIPE, update -> update.getAdoptBuilder().setNodeId("a")))
                .contains("stands for the containers");
        assertThat(claims("b")).containsExactly(ProjectClaim.Role.OWNER);
    }

    @Test
    void theStandbyMustHaveThePortsFreeAndNoPeerMayStayBehind() {
        protect();

        report("b", project("blog", State.RUNNING));
        assertThat(verdict().verdict()).isEqualTo(AppVerdict.Kind.WAITS);
        assertThat(verdict().reason()).contains("its project blog publishes port 8080");

        report("b", project("blog", State.STOPPED));
        assertThat(verdict().verdict()).isNotEqualTo(AppVerdict.Kind.WAITS);

        ReportedProject.Builder peer = project("admin", State.RUNNING);
        peer.getContainersBuilder(0).addMountsBuilder().setSource("shop_db").setWritable(true);
        report("a", peer, project("shop", State.RUNNING));
        assertThat(verdict().reason()).contains("project admin shares data");
    }

    @Test
    void namesBackupsAndThePolicyFollowAFailover() {
        cluster.node("a", node -> {
            node.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.PROJECTS.key(), "approved");
            node.getProjectNamesBuilder().addStoredBuilder().setProject("shop").setService("web");
        });
        protect();
        Cluster.Builder backedUp = Objects.requireNonNull(cluster.state().cluster()).toBuilder();
        backedUp.getBackupsBuilder()
                .addProjectsBuilder()
                .setKey("a/shop")
                .setName("shop")
                .setNodeId("a");
        cluster.change(transaction -> transaction.put(Kind.CLUSTER, backedUp.build()));

        loseNode();
        copies.settle();

        assertThat(cluster.node("a").getProjectNames().getStoredList()).isEmpty();
        assertThat(cluster.node("b").getProjectNames().getStoredList()).hasSize(1);
        assertThat(ProjectBackups.all(cluster.state()))
                .map(backup -> backup.getKey() + " on " + backup.getNodeId())
                .containsExactly("a/shop on b");
        assertThat(ProjectBackups.covers(cluster.state(), cluster.node("b"), "shop"))
                .isTrue();
        assertThat(ProjectBackups.covers(cluster.state(), cluster.node("b"), "blog"))
                .isFalse();
    }

    @Test
    void withAQuorumTheVerdictNamesTheFailover() {
        protect();

        assertThat(verdict().unattended()).isFalse();
        assertThat(verdict().toString()).contains("skep app failover shop");
    }

    @ParameterizedTest
    @CsvSource({
        "project, manager",
        "project, shared",
        "project, worker",
        "stack, manager",
        "stack, shared",
        "stack, worker"
    })
    void ofTwoMachinesTheStandbyRecoversIfItHasTheState(String app, String standby) {
        Node.Builder second = standby.equals("manager") ? manager("b") : worker("b");
        if (standby.equals("shared")) {
            second.getSharedStateKeyBuilder();
        }
        useNodes(manager("a"), second);
        if (app.equals("project")) {
            protect();
        } else {
            nodes.deploy("db", "pinned", "data");
            copies.enable(PeriodicCluster.manual(), "data");
            copies.settle();
            confirmDuties("a");
            confirmDuties("b");
        }

        boolean hasState = !standby.equals("worker");
        assertThat(verdict().verdict() == AppVerdict.Kind.WAITS)
                .as(verdict().toString())
                .isNotEqualTo(hasState);
        assertThat(verdict().toString()).contains(hasState ? "skep recover" : "skep app protect --all");
    }
}
