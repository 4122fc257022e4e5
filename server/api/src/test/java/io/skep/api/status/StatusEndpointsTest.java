package io.skep.api.status;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.skep.api.ApiServerTest;
import io.skep.api.FakeCluster;
import io.skep.api.FakeNode;
import io.skep.api.Routes;
import io.skep.api.http.Reply;
import io.skep.api.system.EventBuffer;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.common.SupportedReleases;
import io.skep.common.Times;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.CommandException;
import io.skep.node.SwarmNode.LocalState;
import io.skep.node.SwarmNode.Status;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class StatusEndpointsTest {
    @TempDir
    Path directory;

    private final FakeNode node = new FakeNode();
    private final FakeCluster cluster =
            FakeCluster.start(RootCertificateAuthority.create(Instant.now()).certificatePem());

    @BeforeEach
    void manage() {
        node.manage(cluster, FakeCluster.MANAGER_ID, "10.0.0.1");
        // The fake nodes' addresses are in the ingress subnet, which is a condition.
        cluster.submit(transaction -> List.copyOf(transaction.state().nodes().values())
                .forEach(each -> {
                    Node.Builder moved = each.toBuilder();
                    moved.getStatusBuilder().setAddr("192.168.1.11");
                    transaction.put(Kind.NODE, moved.build());
                }));
    }

    @AfterEach
    void stop() throws Exception {
        cluster.close();
    }

    private String get(String path) {
        return send("GET", path, "");
    }

    private String send(String method, String path, String body) {
        Reply reply = Routes.of(ApiServerTest.engine(directory), node, new EventBuffer(), null)
                .handle(
                        method,
                        path,
                        new DefaultHttpHeaders().set("Content-Type", "application/json"),
                        ByteString.copyFromUtf8(body.replace('\'', '"')));
        return ((Reply.Buffered) reply).body().toStringUtf8().replace('"', '\'');
    }

    private void addNode(String name, Consumer<Node.Builder> edit) {
        Node.Builder added = Node.newBuilder().setId(name + "-id");
        added.getStatusBuilder().setState(NodeStatus.State.READY);
        added.getDescriptionBuilder().setHostname(name).setFeatureLevel(SupportedReleases.LEVEL);
        added.getDescriptionBuilder().getEngineBuilder().putLabels(SkepLabel.VERSION.key(), "1");
        edit.accept(added);
        cluster.submit(transaction -> transaction.put(Kind.NODE, added.build()));
    }

    @Test
    void healthyClusterHasNoFindingsAndNeedsNoLinearizableRead() {
        cluster.failure = new CommandException(CommandException.Code.UNAVAILABLE, "no leader");

        assertThat(get("/skep/status"))
                .isEqualTo("{'Healthy':true,'Node':'board1','Quorum':{'Available':true,'Leader':'board1','Managers':1,"
                        + "'Reachable':1,'Required':1},'Nodes':{'Total':2,'Ready':2},"
                        + "'Services':{'Total':0,'Healthy':0},'Findings':[],'More':0}");
    }

    @Test
    void reportsConditionsAndOverdueBackupsWithTheirFixes() {
        addNode(
                "elm",
                elm -> elm.getDescriptionBuilder()
                        .addConditionsBuilder()
                        .setType("disk_full")
                        .setMessage("the disk is full")
                        .setFix("free space\ndocker image prune"));
        cluster.submit(transaction -> {
            Cluster.Builder changed = Objects.requireNonNull(transaction.state().cluster()).toBuilder();
            changed.getBackupsBuilder().getSettingsBuilder().setIntervalSeconds(3600);
            transaction.put(Kind.CLUSTER, changed.build());
        });

        assertThat(get("/skep/status"))
                .containsSubsequence(
                        "'Healthy':false",
                        "'Code':'node_disk_full'",
                        "'Severity':'critical','Kind':'condition','ObjectType':'node','ID':'elm-id','Name':'elm'",
                        "{'Text':'free space','Command':'docker image prune'}",
                        "'Code':'backup_overdue'",
                        "'Kind':'backup'",
                        "the backup of the cluster state is overdue",
                        "'Command':'skep backup run'");
    }

    @Test
    void aManagerThatIsCatchingUpListsNothingOfItsReplayedState() {
        addNode("elm", elm -> elm.getDescriptionBuilder().addConditionsBuilder().setType("disk_full"));
        cluster.failure = new CommandException(CommandException.Code.UNAVAILABLE, "no leader");
        assertThat(get("/skep/conditions")).contains("elm");
        assertThat(get("/skep/usage")).contains("elm");
        assertThat(get("/skep/proxy")).contains("'Enabled'");
        assertThat(get("/networks")).contains("ingress");

        cluster.catchingUp = true;

        assertThat(get("/skep/status"))
                .contains("'Healthy':false", "'CatchingUp':true", "'Quorum':{'Available':true", "is catching up")
                .doesNotContain("'Nodes'", "'Services'", "elm");
        assertThat(get("/skep/conditions")).doesNotContain("elm");
        assertThat(get("/networks")).doesNotContain("ingress");
        for (String path : List.of("/skep/usage", "/skep/proxy", "/skep/why/elm", "/nodes")) {
            assertThat(get(path)).as(path).contains("no leader");
        }
    }

    @Test
    void aDeploymentSaysWhyItsCopyIsGone() {
        cluster.submit(transaction -> transaction.put(
                Kind.STACK_UPDATE,
                StackUpdate.newBuilder()
                        .setId("update")
                        .setStack("shop")
                        .setPhase(StackUpdate.Phase.SUCCEEDED)
                        .setCopyEnd("has expired")
                        .build()));

        assertThat(get("/skep/stack-updates/update")).contains("'CopyEnd':'has expired','CopyEndCode':'expired'");
    }

    /** Returns the status while stack shop has an update, and its service has no task. */
    private String duringUpdate(Consumer<StackUpdate.Builder> edit) {
        Service.Builder web = Service.newBuilder().setId("web-id");
        web.getSpecBuilder().getReplicatedBuilder().setReplicas(1);
        web.getSpecBuilder()
                .getAnnotationsBuilder()
                .setName("shop_web")
                .putLabels("com.docker.stack.namespace", "shop");
        StackUpdate.Builder update = StackUpdate.newBuilder()
                .setId("update")
                .setStack("shop")
                .setSince(Times.of(Instant.now()))
                .setProtectsData(true)
                .setPhase(StackUpdate.Phase.COPYING);
        edit.accept(update);
        Transaction transaction = new Transaction(cluster.localState(), Instant.now());
        transaction.put(Kind.SERVICE, web.build());
        transaction.put(Kind.STACK_UPDATE, update.build());
        cluster.frozen = transaction.commit();
        return get("/skep/status");
    }

    @Test
    void aSafeUpdateThatStopsAServiceIsOnlyANotice() {
        assertThat(duringUpdate(_ -> {})).contains("'Healthy':true", "'Severity':'notice','Kind':'stack'");
        assertThat(duringUpdate(update -> update.setPhase(StackUpdate.Phase.STARTING)))
                .contains("'Healthy':true");

        String missing = "0/1 tasks running";
        assertThat(duringUpdate(update -> update.setPhase(StackUpdate.Phase.PREPARING)))
                .contains(missing);
        assertThat(duringUpdate(update -> update.addUnhealthyBefore("shop_web")))
                .contains(missing);
        assertThat(duringUpdate(update -> update.setPhase(StackUpdate.Phase.STARTING)
                        .setProtectsData(false)
                        .addApplied("shop_other")))
                .as("a stack that rolls")
                .contains(missing);
    }

    @Test
    void acknowledgedFindingsLeaveTheClusterHealthy() {
        String path = "/skep/acknowledgements";
        String code = "{'Code':'node_unavailable'}";
        Consumer<Node.Builder> down = each -> each.getStatusBuilder().setState(NodeStatus.State.DOWN);
        assertThat(send("POST", path, code)).contains("no finding node_unavailable");
        assertThat(send("POST", path, "{'Code':'quorum_lost','Seconds':60}")).contains("cannot be acknowledged");
        addNode("elm", down);
        assertThat(send("POST", path, code)).contains("'Name':'elm'");
        assertThat(get("/skep/status")).contains("'Healthy':true", "'Acknowledged':[{'Code':'node_unavailable'");

        addNode("ash", down);
        assertThat(get("/skep/status")).contains("'Healthy':false");
        assertThat(send("POST", path, "{'Code':'node_unavailable','Seconds':3600}"))
                .contains("'AllSubjects':true");
        addNode("fir", down);
        assertThat(get("/skep/status")).contains("'Healthy':true");

        assertThat(send("POST", path + "/remove", code)).contains("elm", "'Until'");
        assertThat(get(path)).isEqualTo("[]");
        assertThat(get("/skep/status")).contains("'Healthy':false");
    }

    @Test
    void countsTheFindingsBeyondTheLimit() {
        for (int i = 0; i < 130; i++) {
            addNode("n" + i, down -> down.getStatusBuilder().setState(NodeStatus.State.DOWN));
        }

        assertThat(get("/skep/status")).endsWith("'More':30}");
    }

    @Test
    void nodeThatIsNoManagerReportsOnItself() {
        node.cluster = null;
        assertThat(get("/skep/status")).contains("'Healthy':true").doesNotContain("Quorum");

        node.status = new Status(LocalState.LOCKED, "", "", false, "", List.of());
        assertThat(get("/skep/status")).contains("'Healthy':false", "'Command':'skep swarm unlock'");
    }

    /** The calls never return, so asking the nodes one after another would take 100 s. */
    @Test
    @Timeout(60)
    void usageSaysWhyANodeHasNoneAndDoesNotWaitForSilentNodes() {
        cluster.nodeCallsBlock = true;
        addNode("down", down -> down.getStatusBuilder().setState(NodeStatus.State.DOWN));
        addNode("winbox", docker -> docker.getDescriptionBuilder().clearEngine());
        for (int i = 0; i < 50; i++) {
            addNode("silent" + i, _ -> {});
        }

        assertThat(get("/skep/usage"))
                .contains(
                        "'down','Error':'is down'",
                        "'winbox','Error':'runs Docker Engine",
                        "'silent49','Error':'is not responding'");
    }

    @Test
    void aNameMeansTheReadyNodeOfAHostThatJoinedAgain() {
        addNode("elm", old -> old.getStatusBuilder().setState(NodeStatus.State.DOWN));
        addNode("elm", rejoined -> rejoined.setId("rejoined"));

        assertThat(get("/skep/why/elm")).contains("'ID':'rejoined'");
        assertThat(get("/skep/why/elm-id")).contains("'ID':'elm-id'");
    }
}
