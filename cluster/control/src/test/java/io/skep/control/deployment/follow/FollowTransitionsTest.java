package io.skep.control.deployment.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Message;
import io.skep.apitypes.finding.Finding;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.command.CommandAuthorizer;
import io.skep.control.command.FollowedStackCommands;
import io.skep.control.status.explain.FollowFindings;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.ContainerSpec;
import io.skep.wire.FollowReport;
import io.skep.wire.FollowSettings;
import io.skep.wire.FollowedStack;
import io.skep.wire.GitDeployment;
import io.skep.wire.GitSource;
import io.skep.wire.NotificationChannel;
import io.skep.wire.ResourceRequirements;
import io.skep.wire.Service;
import io.skep.wire.UpdateFollowedStacks;
import java.net.URL;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class FollowTransitionsTest {
    private static final String URL = "https://git.test/shop";
    private static final ApiCaller OPERATOR =
            ApiCaller.newBuilder().setName("ci").build();

    private ClusterState state = ClusterState.empty();
    private Instant now = Instant.EPOCH;

    @BeforeEach
    void followAsOperator() {
        grant(Role.OPERATOR);
        put(
                Kind.NOTIFICATION_CHANNEL,
                NotificationChannel.newBuilder().setId("phone").build());
        assertThat(follow(_ -> {})).isEqualTo("created");
    }

    @Test
    void comparesAndReplacesCredentials() {
        assertThat(follow(_ -> {})).isEqualTo("unchanged");
        assertThat(follow(settings -> settings.getSourceBuilder().setToken("a")))
                .isEqualTo("updated");
        assertThat(follow(settings -> settings.getSourceBuilder().setUrl(URL + "2")))
                .isEqualTo("updated");
        assertThat(stack().getSettings().getSource().getToken()).isEmpty();
    }

    @Test
    void rejectsInvalidSettings() {
        Map<String, Consumer<FollowSettings.Builder>> cases = Map.of(
                "invalid path", settings -> settings.setPath("a/../../b"),
                "invalid Compose file",
                        settings -> settings.addComposeFiles("../a.yaml").addComposeFiles("/b.yaml"),
                "invalid interval", settings -> settings.setIntervalSeconds(1),
                "invalid branch", settings -> settings.getSourceBuilder().setBranch("release/*"),
                "one line", settings -> settings.getSourceBuilder().setToken("a\nb"),
                "needs a deploy key", settings -> settings.getSourceBuilder().setUrl("git@git.test:shop"),
                "128 KiB", settings -> settings.setEnvFile("x".repeat(128 << 10)),
                "file:// URLs require the admin role",
                        settings -> settings.getSourceBuilder().setUrl("file:///shop"));
        cases.forEach(
                (message, change) -> assertThatThrownBy(() -> follow(change)).hasMessageContaining(message));
    }

    @Test
    void sendsATokenOverPlainHttpOnlyOnRequest() {
        GitSource.Builder source = GitSource.newBuilder().setUrl("http://nas.test:3000/shop");
        assertThat(follow(settings -> settings.setSource(source))).isEqualTo("updated");
        assertThatThrownBy(() -> follow(settings -> settings.setSource(source.setToken("a"))))
                .hasMessageContaining("would send the token unencrypted")
                .hasMessageContaining("--allow-http-token");
        assertThat(follow(settings -> settings.setSource(source.setAllowHttpToken(true))))
                .isEqualTo("updated");
    }

    @Test
    void reportsAFailureOnceAndRetriesOnlyOnRequest() {
        deploy("a", "");
        deploy("b", "invalid file");
        assertThat(FollowedStacks.polled(stack(), "b", "")).isNull();
        assertThat(stack().getAppliedCommit()).isEqualTo("a");
        assertThat(FollowFindings.of(state, state))
                .extracting(Finding::message)
                .containsExactly("failed to deploy commit b");

        execute(
                OPERATOR,
                UpdateFollowedStacks.newBuilder()
                        .setSync(UpdateFollowedStacks.Sync.newBuilder().setForce(true)));
        poll("b");
        report(FollowReport.newBuilder()
                .setFinished(
                        FollowReport.Finished.newBuilder().setError("restored").setNotified(true)));
        assertThat(state.notificationChannels().values())
                .extracting(NotificationChannel::getOutboxCount)
                .containsExactly(1);
        deploy("c", "");
        assertThat(FollowFindings.of(state, state)).isEmpty();
    }

    @Test
    void aCommitWithTheSameFilesTakesOverAFailure() {
        run("a", files("1"));
        run("b", files("2").setError("restored").setLog("crashed").setSubmitted(true));
        for (String readme : List.of("c", "d")) {
            poll(readme);
            assertThat(baseline()).containsExactly("2");
            finish(files("2").setRepeated(true));
            assertThat(FollowStatus.of(state, stack()))
                    .isEqualTo(new FollowStatus(
                            FollowStatus.Phase.FAILED,
                            "the stack's files are still those of commit b, which failed: restored"));
            assertThat(stack().getDeployments(0).getLog()).isEqualTo("crashed");
        }
        assertThat(stack().getAppliedCommit()).isEqualTo("a");
        assertThat(notifications()).isEqualTo(1);

        sync(true);
        poll("d");
        assertThat(baseline()).isEmpty();
    }

    @Test
    void aCommitWithTheSameFilesKeepsARollbackAsDrift() {
        Service.Builder web = Service.newBuilder().setId("web");
        web.getSpecBuilder().getAnnotationsBuilder().setName("shop_web").putLabels(StackLabels.NAMESPACE, "shop");
        ContainerSpec.Builder container = web.getSpecBuilder().getTaskBuilder().getContainerBuilder();
        container.setImage("web:2");
        put(Kind.SERVICE, web.build());
        run("a", files("1"));
        container.setImage("web:1");
        put(Kind.SERVICE, web.build());

        poll("never fetched");
        report(FollowReport.newBuilder().setFetchError("down"));
        poll("b");
        assertThat(baseline()).containsExactly("1");
        finish(files("1").setRepeated(true));

        assertThat(stack().getAppliedCommit()).isEqualTo("b");
        assertThat(StackDrift.of(state, stack())).containsExactly("service shop_web: image web:2 -> web:1");
    }

    @Test
    void aForcedDeploymentStaysForcedWhenTheBranchMovesFirst() {
        run("a", files("1"));
        sync(true);
        poll("a");
        report(FollowReport.newBuilder().setFetchError("down"));
        poll("b");
        assertThat(baseline()).isEmpty();
    }

    @Test
    void aRejectedCommitIsTriedAgainByTheNextButReportedOnce() {
        run("a", files("1").setError("no such secret"));
        poll("b");
        assertThat(baseline()).isEmpty();
        finish(files("1").setError("no such secret"));
        assertThat(notifications()).isEqualTo(1);

        run("c", files("2").setError("no such secret"));
        assertThat(notifications()).isEqualTo(2);
    }

    @Test
    void anAbortedUpdateIsRetriedForHalfAnHourAndThenReportedOnce() {
        run("a", files("1"));
        run("b", aborted());
        assertThat(FollowStatus.of(state, stack()).error())
                .isEqualTo("failed to pull web:2; the cluster retries for 30 minutes");
        List<Long> seconds = new ArrayList<>();
        Set<String> keys = new HashSet<>();
        while (FollowedStacks.toRetry(stack()) != null) {
            assertThat(notifications()).isZero();
            assertThat(FollowedStacks.polled(stack(), "b", "")).isNull();
            awaitRetry();
            seconds.add(now.getEpochSecond());
            poll("b");
            assertThat(stack().getDeployments(0).getRetryCause()).isEqualTo("failed to pull web:2");
            keys.add(FollowedStacks.updateKey(stack().getDeployments(0)));
            finish(aborted());
        }

        assertThat(seconds).containsExactly(10L, 20L, 40L, 80L, 160L, 320L, 620L, 920L, 1220L, 1520L, 1820L);
        assertThat(keys).hasSameSizeAs(seconds);
        assertThat(stack().getDeploymentsList()).hasSize(2);
        assertThat(notifications()).isEqualTo(1);
        poll("readme");
        assertThat(baseline()).containsExactly("2");
    }

    @Test
    void aRequestedPollRetriesAtOnceAndAFailedOneLosesNoRetry() {
        run("a", aborted());
        sync(false);
        run("a", aborted());

        awaitRetry();
        report(Objects.requireNonNull(FollowedStacks.polled(stack(), "", "down")).toBuilder());
        run("a", files("2"));

        assertThat(FollowStatus.of(state, stack()).phase()).isEqualTo(FollowStatus.Phase.DEPLOYED);
        assertThat(new DeploymentRetries(state).nextWake()).isNull();
        assertThat(notifications()).isZero();
    }

    @Test
    void theNextCommitDoesNotTakeOverAFailureThatIsRetried() {
        run("a", aborted());
        poll("readme");
        assertThat(baseline()).isEmpty();
        assertThat(new DeploymentRetries(state).nextWake()).isNull();
    }

    private static FollowReport.Finished.Builder files(String digest) {
        return FollowReport.Finished.newBuilder().addDigests(digest);
    }

    private static FollowReport.Finished.Builder aborted() {
        return files("2").setError("failed to pull web:2").setSubmitted(true).setAborted(true);
    }

    private void run(String commit, FollowReport.Finished.Builder result) {
        poll(commit);
        finish(result);
    }

    private void finish(FollowReport.Finished.Builder result) {
        report(FollowReport.newBuilder().setStarted("subject"));
        report(FollowReport.newBuilder().setFinished(result));
    }

    private void sync(boolean force) {
        execute(
                OPERATOR,
                UpdateFollowedStacks.newBuilder()
                        .setSync(UpdateFollowedStacks.Sync.newBuilder().setForce(force)));
    }

    /** Each retry gets a new loop, as after a leader change. */
    private void awaitRetry() {
        DeploymentRetries retries = new DeploymentRetries(state);
        now = Objects.requireNonNull(retries.nextWake());
        Transaction transaction = new Transaction(state, now);
        retries.act(transaction, now.minusSeconds(1));
        assertThat(transaction.isEmpty()).isTrue();
        retries.act(transaction, now);
        state = transaction.commit();
        assertThat(stack().getPendingPolls()).isEqualTo(1);
    }

    private List<String> baseline() {
        GitDeployment baseline = FollowedStacks.baseline(stack());
        return baseline == null ? List.of() : baseline.getDigestsList();
    }

    private int notifications() {
        return Objects.requireNonNull(state.notificationChannels().get("phone")).getOutboxCount();
    }

    @Test
    void aCommitThatLeavesDataBehindWaitsAndIsAcceptedAlone() {
        deploy("a", "");
        poll("b");
        leaveData();
        assertThat(FollowStatus.of(state, stack()).phase()).isEqualTo(FollowStatus.Phase.WAITING);
        assertThat(FollowFindings.of(state, state))
                .extracting(Finding::message)
                .containsExactly("commit b waits, because it would leave data behind");
        assertThat(state.notificationChannels().values())
                .extracting(NotificationChannel::getOutboxCount)
                .containsExactly(1);
        assertThat(stack().getAcceptedCommit()).isEmpty();

        execute(
                OPERATOR,
                UpdateFollowedStacks.newBuilder()
                        .setSync(UpdateFollowedStacks.Sync.newBuilder().setForce(true)));
        assertThat(stack().getAcceptedCommit()).isEqualTo("b");
        deploy("b", "");
        assertThat(stack().getAcceptedCommit()).isEmpty();
    }

    @Test
    void aWaitingCommitKnowsTheVolumesThatItLeaves() {
        poll("a");
        leaveData();
        GitDeployment waiting = Objects.requireNonNull(FollowedStacks.waiting(stack()));
        assertThat(WaitingDeployments.leaves(waiting, "old")).isTrue();

        GitDeployment.Builder reworded = waiting.toBuilder().setError("leaves volume other on node elm");
        assertThat(WaitingDeployments.leaves(reworded.build(), "other")).isFalse();
        assertThat(WaitingDeployments.leaves(reworded.clearLeftSources().build(), "other"))
                .isTrue();
    }

    @Test
    void aRenameDuringTheDeploymentMakesItLookAgain() {
        poll("a");
        put(Kind.FOLLOWED_STACK, stack().toBuilder().setDataChanged(true).build());
        leaveData();

        assertThat(FollowFindings.of(state, state)).isEmpty();
        poll("a");
        assertThat(FollowedStacks.due(stack())).isNotNull();
    }

    private void leaveData() {
        report(FollowReport.newBuilder()
                .setFinished(FollowReport.Finished.newBuilder()
                        .setError("/data leaves volume old")
                        .addLeftSources("old")
                        .setAwaitsOwner(true)));
    }

    @Test
    void retriesAFetchWithoutClearingItsFinding() {
        poll("a");
        report(FollowReport.newBuilder().setFetchError("down"));
        assertThat(FollowedStacks.due(stack())).isNull();
        poll("a");
        assertThat(FollowedStacks.due(stack())).isNotNull();
        assertThat(FollowFindings.of(state, state))
                .extracting(Finding::message)
                .containsExactly("failed to read repository " + URL);
    }

    @Test
    void onlyAUserEndsThePauseAfterARestore() {
        deploy("a", "");
        poll("b");
        Transaction restore = new Transaction(state, Instant.EPOCH);
        FollowTransitions.pause(restore, Instant.EPOCH, stack());
        state = restore.commit();
        assertThat(FollowedStacks.due(stack())).isNull();

        execute(null, UpdateFollowedStacks.newBuilder().setSync(UpdateFollowedStacks.Sync.getDefaultInstance()));
        assertThat(follow(_ -> {})).isEqualTo("unchanged");
        assertThat(FollowStatus.of(state, stack()).phase()).isEqualTo(FollowStatus.Phase.PAUSED);
        assertThat(FollowFindings.of(state, state))
                .singleElement()
                .asString()
                .contains("deployment from git is paused", "skep stack sync shop");

        execute(
                OPERATOR,
                UpdateFollowedStacks.newBuilder()
                        .setSync(UpdateFollowedStacks.Sync.newBuilder().setResume(true)));
        deploy("b", "");
        assertThat(stack().getAppliedCommit()).isEqualTo("b");
        assertThat(FollowFindings.of(state, state)).isEmpty();
    }

    @Test
    void boundsTheHistory() {
        for (int i = 0; i < 110; i++) {
            deploy("commit" + i, "invalid file");
        }
        assertThat(stack().getDeploymentsList())
                .hasSize(20)
                .filteredOn(each -> !each.getLog().isEmpty())
                .hasSize(5);
        assertThat(stack().getFailedCommitsList()).hasSize(100);
    }

    @Test
    void appliesTheCurrentPermissions() {
        deploy("a", "private cause");
        assertThatThrownBy(() -> execute(
                        OPERATOR, UpdateFollowedStacks.newBuilder().setReport(FollowReport.getDefaultInstance())))
                .hasMessageContaining("admin role");
        assertThat(visible().toString()).contains("private cause", "private log", "private hook");
        grant(Role.VIEWER);
        assertThat(FollowStatus.of(state, stack()).phase()).isEqualTo(FollowStatus.Phase.SUSPENDED);
        assertThat(visible().toString()).contains(URL).doesNotContain("private");
        assertThatThrownBy(() ->
                        execute(OPERATOR, UpdateFollowedStacks.newBuilder().setUnfollow(true)))
                .hasMessageContaining("operator role on stack shop");
        grant(Role.NONE);
        assertThat(visible()).isEmpty();
    }

    @Test
    void findsManualChangesButNotRestartsOrAutomaticUpdates() {
        Service.Builder web = Service.newBuilder().setId("web");
        web.getSpecBuilder()
                .getAnnotationsBuilder()
                .setName("shop_web")
                .putLabels(StackLabels.NAMESPACE, "shop")
                .putLabels(SkepLabel.UPDATE.key(), "patch");
        ContainerSpec.Builder container = web.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .setImage("web:1.0.0")
                .addEnv("B=1")
                .addEnv("A=1");
        put(Kind.SERVICE, web.build());
        deploy("a", "");
        container.setImage("web:1.0.1").setEnv(0, "A=1").setEnv(1, "B=1");
        web.getSpecBuilder().getTaskBuilder().setForceUpdate(1).setResources(ResourceRequirements.getDefaultInstance());
        put(Kind.SERVICE, web.setStopped(true).build());
        assertThat(StackDrift.of(state, stack())).isEmpty();

        container.setImage("web:2.0.0").addEnv("C=1");
        web.getSpecBuilder().getReplicatedBuilder().setReplicas(3);
        put(Kind.SERVICE, web.build());
        assertThat(StackDrift.of(state, stack()))
                .containsExactly(
                        "service shop_web: image web:1.0.0 -> web:2.0.0, replicas 0 -> 3, environment changed");
        web.getSpecBuilder().getAnnotationsBuilder().setName("shop_api");
        put(Kind.SERVICE, web.build());
        assertThat(StackDrift.of(state, stack()))
                .containsExactly("service shop_api: added", "service shop_web: removed");
    }

    private List<FollowedStack> visible() {
        return List.copyOf(AuthorizedView.of(state, CallerPermissions.of(CallerPermissions.access(state), OPERATOR))
                .followedStacks()
                .values());
    }

    private void grant(Role role) {
        Cluster.Builder cluster = Cluster.newBuilder().setId("cluster");
        cluster.getAccessBuilder()
                .setEnabled(true)
                .addRulesBuilder()
                .setSubject("ci")
                .setRole(role)
                .addStacks("shop");
        put(Kind.CLUSTER, cluster.build());
    }

    private String follow(Consumer<FollowSettings.Builder> change) {
        FollowSettings.Builder settings =
                FollowSettings.newBuilder().setSource(GitSource.newBuilder().setUrl(URL));
        change.accept(settings);
        return execute(
                OPERATOR,
                UpdateFollowedStacks.newBuilder()
                        .setFollow(UpdateFollowedStacks.Follow.newBuilder()
                                .setSettings(settings)
                                .setWebhookToken("private hook")));
    }

    private void deploy(String commit, String error) {
        poll(commit);
        report(FollowReport.newBuilder().setStarted("subject"));
        report(FollowReport.newBuilder()
                .setFinished(FollowReport.Finished.newBuilder().setError(error).setLog("private log")));
    }

    private void poll(String commit) {
        report(Objects.requireNonNull(FollowedStacks.polled(stack(), commit, "")).toBuilder());
    }

    private void report(FollowReport.Builder report) {
        execute(null, UpdateFollowedStacks.newBuilder().setReport(report.setRevision(stack().getRevision())));
    }

    private String execute(@Nullable ApiCaller caller, UpdateFollowedStacks.Builder change) {
        Command.Builder command = Command.newBuilder().setUpdateFollowedStacks(change.setStack("shop"));
        if (caller != null) {
            command.setCaller(caller);
        }
        CommandAuthorizer.require(state, command.build());
        Transaction transaction = new Transaction(state, now);
        String result =
                FollowedStackCommands.execute(transaction, now, command.build()).getId();
        state = transaction.isEmpty() ? state : transaction.commit();
        return result;
    }

    private <T extends Message> void put(Kind<T> kind, T object) {
        Transaction transaction = new Transaction(state, Instant.EPOCH);
        transaction.put(kind, object);
        state = transaction.commit();
    }

    private FollowedStack stack() {
        return FollowedStacks.require(state, "shop");
    }
}
