package io.skep.compose.deploy;

import static io.skep.compose.deploy.CannedDaemon.CONNECTION_LOST;
import static io.skep.compose.deploy.CannedDaemon.response;
import static io.skep.compose.file.TestJson.assertJson;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.skep.apitypes.stack.StackDeployment;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.DeployFailedException.Failure;
import io.skep.compose.deploy.DeployOptions.Resolve;
import io.skep.compose.deploy.StackDeployer.Submission;
import io.skep.compose.deploy.StackDeployer.Waiting;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.TestProjects;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The stack app has the service old. Its new files replace that with web, which needs a network and a secret. Unless a
 * test says otherwise, the update is safe .
 */
@Timeout(30)
class StackDeployerTest {
    private static final String LIST = "/skep/stack-updates";
    private static final String UPDATE = LIST + "/u1";
    private static final String SUBMIT = "/skep/stacks/app/updates";
    private static final String PROGRESS = "/skep/stacks/app/progress";
    private static final String ROTATE = "/skep/secrets/app_key/rotate";
    private static final List<String> CLEANUP = List.of("DELETE /secrets/created", "DELETE /networks/network");

    private final CannedDaemon daemon = new CannedDaemon();
    private final StackApi api = new StackApi(daemon);
    private final List<String> lines = new ArrayList<>();
    private final StackDeployer deployer = new StackDeployer(api, lines::add);
    private boolean safe = true;
    private Instant now = Instant.EPOCH;
    private Duration clockStep = Duration.ZERO;

    StackDeployerTest() throws IOException {
        daemon.respond("/services", "[{ID: old, Spec: {Name: app_old}}]");
        daemon.respond("/tasks", "[]");
        daemon.respond("/networks/create", "{Id: network}");
        daemon.respond("/secrets/create", "{ID: created}");
        daemon.respond("/skep/stacks/check", "{Services: [{}]}");
        daemon.respond(LIST, "[]");
        daemon.respond(SUBMIT, "{ID: u1, Stack: app, Services: [app_web, app_old]}");
    }

    private Waiting waiting(boolean detach) {
        return new Waiting(detach, true, Duration.ofSeconds(90), () -> now = now.plus(clockStep), lines::add);
    }

    private StackRollback rollback(boolean detach) {
        return new StackRollback(api, "app", waiting(detach), lines::add);
    }

    /** Prepares a plain deployment. */
    private void plain(String submitted) throws IOException {
        safe = false;
        daemon.respond(SUBMIT, "{ID: u1, Stack: app, Plain: true, Phase: starting, " + submitted + "}");
        daemon.respond(PROGRESS, "{Services: [{Name: app_web, Status: 1/1 running}]}");
    }

    private static String update(String fields) throws IOException {
        return response(200, "{ID: u1, Stack: app, " + fields + "}");
    }

    private void ends(String phase, String more) throws IOException {
        daemon.respondInTurn(UPDATE, update("Finished: true, Phase: %1$s, Status: %1$s, %2$s".formatted(phase, more)));
    }

    private void deploy(boolean detach) throws IOException, InterruptedException {
        Diagnostics diagnostics = new Diagnostics();
        String yaml = "services: {web: {image: nginx, secrets: [key]}}\nsecrets: {key: {file: key}}";
        StackModel stack = StackConverter.convert(
                TestProjects.load(yaml, diagnostics, "key", "secret"), RelativeBinds.SHIP, diagnostics);
        DeployOptions options = new DeployOptions(true, Resolve.NEVER, RegistryLogins.NONE);
        StackPlan plan = new StackPlanner(api, stack, options, diagnostics).plan(Map.of());
        daemon.changes().clear();
        deployer.deploy(
                plan,
                new Submission(safe ? StackDeployer.Kind.SAFE : StackDeployer.Kind.PLAIN, "commit abc", "key1"),
                waiting(detach));
    }

    private List<String> changesAfterSubmission() {
        List<String> changes = daemon.changes();
        assertThat(changes).containsOnlyOnce("POST " + SUBMIT);
        return changes.subList(changes.indexOf("POST " + SUBMIT) + 1, changes.size());
    }

    /** Makes the secret exist with other content, so that the plan rotates it from version v1 to v2. */
    private void secretChanges() throws IOException {
        String secret = "{ID: %s, Spec: {Name: app_key, Labels: {com.docker.stack.namespace: app}}}";
        daemon.respondInTurn(
                "/secrets/app_key", response(200, secret.formatted("v1")), response(200, secret.formatted("v2")));
        daemon.respond("/secrets/v1", secret.formatted("v1"));
        daemon.respond("/skep/secrets/app_key/versions", "{Versions: [{ID: v1}, {ID: v2}]}");
        daemon.respond(ROTATE, "{ID: v2, Changed: true, Services: [{Name: other_web}]}");
    }

    @Test
    void storesTheObjectsAndThenSubmitsAllServiceChangesAtOnce() throws Exception {
        ends("succeeded", "");

        deploy(false);

        assertThat(daemon.changes()).containsExactly("POST /networks/create", "POST /secrets/create", "POST " + SUBMIT);
        JsonView request = daemon.received(SUBMIT);
        assertThat(request.text("Origin")).isEqualTo("commit abc");
        assertThat(request.text("Key")).isEqualTo("key1");
        assertThat(request.number("TimeoutSeconds")).isEqualTo(90);
        assertThat(request.strings("RemoveServices")).containsExactly("app_old");
        assertThat(request.list("Services"))
                .flatMap(service -> service.list("Spec", "TaskTemplate", "ContainerSpec", "Secrets"))
                .map(secret -> secret.text("SecretID"))
                .containsExactly("created");
        assertThat(lines).endsWith("Updating app_web, app_old");
    }

    @Test
    void aPlainDeployOnlySubmitsAndFollows() throws Exception {
        plain("Applied: [app_old, app_web], Warnings: {app_web: [no route]}");
        ends("succeeded", "Plain: true, Applied: [app_old, app_web], Notes: [shared]");

        deploy(false);

        assertThat(daemon.changes()).containsExactly("POST /networks/create", "POST /secrets/create", "POST " + SUBMIT);
        assertThat(daemon.received(SUBMIT).flag("Plain")).isTrue();
        assertJson(daemon.received(SUBMIT).at("Objects"), "{Created: [network, created]}");
        assertThat(lines)
                .containsExactly(
                        "Creating network app_default",
                        "Creating secret app_key",
                        "Removing service app_old",
                        "Creating service app_web",
                        "WARNING: no route",
                        "app_web: 1/1 running",
                        "shared");
    }

    @Test
    void aDetachedDeployWaitsOnlyForItsMigrations() throws Exception {
        plain("Applied: [app_web], Pending: [app_old]");
        daemon.respondInTurn(UPDATE, update("Plain: true, Phase: starting, Applied: [app_web, app_old]"));

        deploy(true);

        assertThat(lines)
                .containsSubsequence(
                        "Waiting for app_web before updating the other services", "Removing service app_old");
    }

    @Test
    void aFailureIsExplainedBeforeTheLeaderRollsItBack() throws Exception {
        plain("Applied: [app_old, app_web]");
        String failed = "Plain: true, FailedService: app_web, FailedTask: t1, Error: 'service app_web failed: exit 3'";
        daemon.respondInTurn(
                UPDATE,
                update("Phase: reverting, " + failed),
                update("Finished: true, Phase: rolled_back, KeptServices: [app_db], " + failed));
        daemon.respond(PROGRESS, "{Services: [{Name: app_other, Problem: waits, Blocked: true}]}");
        daemon.respond("/tasks/t1", "{ID: t1, Status: {State: failed}, Spec: {ContainerSpec: {TTY: true}}}");
        daemon.respondInTurn("/tasks/t1/logs", "HTTP/1.1 200 OK\r\n\r\nno database\n");

        assertThatExceptionOfType(DeployFailedException.class)
                .isThrownBy(() -> deploy(false))
                .satisfies(failure -> {
                    assertThat(failure.blocked()).map(Failure::service).containsExactly("app_other");
                    assertThat(failure.withCauses())
                            .contains("app_web did not come up; the stack was rolled back, except for app_db")
                            .endsWith("app_web: exit 3; last log line: no database");
                });
        assertThat(changesAfterSubmission()).isEmpty();
    }

    @Test
    void anUnchangedServiceThatIsDownFailsTheCommand() throws Exception {
        plain("Applied: [app_old, app_web]");
        ends("succeeded", "Plain: true");
        daemon.respond(PROGRESS, "{Services: [{Name: app_db, Problem: 'failed: exit 1', Failed: true}]}");

        assertThatExceptionOfType(DeployFailedException.class)
                .isThrownBy(() -> deploy(false))
                .withMessageContaining("app_db did not come up; the changes so far stay");
    }

    @Test
    void aPlanWithoutServiceChangesNeedsNoSafeUpdate() throws Exception {
        daemon.respond(PROGRESS, "{Services: []}");
        FileUploads none = new FileUploads("app", List.of(), () -> now);

        deployer.deploy(
                new StackPlan(
                        "app", List.of(), List.of(), List.of(), List.of(), none, List.of(), List.of(), List.of(), null),
                new Submission(StackDeployer.Kind.SAFE),
                waiting(true));

        assertThat(daemon.changes()).isEmpty();
    }

    @Test
    void detachingLeavesTheUpdateAndOtherStacksAlone() throws Exception {
        secretChanges();
        ends("rolled_back", "");

        deploy(true);

        assertThat(changesAfterSubmission()).isEmpty();
    }

    @Test
    void aRollbackLeavesTheNewObjectsToTheLeaderAndReportsTheTasksLog() throws Exception {
        ends("rolled_back", "Details: [web exited], FailedService: app_web, FailedTask: t1");
        daemon.respond("/tasks/t1", "{ID: t1, Status: {State: failed}, Spec: {ContainerSpec: {TTY: true}}}");
        daemon.respondInTurn("/tasks/t1/logs", "HTTP/1.1 200 OK\r\n\r\nstarting\nno database\n");

        assertThatExceptionOfType(SafeUpdateFailedException.class)
                .isThrownBy(() -> deploy(false))
                .satisfies(failed -> {
                    assertThat(failed.failedService()).isEqualTo("app_web");
                    assertThat(failed.withCauses())
                            .isEqualTo("stack app: rolled_back: web exited; last log line: no database");
                });

        assertThat(changesAfterSubmission()).isEmpty();
    }

    @Test
    void aRollbackRestoresARotatedSecret() throws Exception {
        secretChanges();
        ends("rolled_back", "");

        assertThatExceptionOfType(SafeUpdateFailedException.class).isThrownBy(() -> deploy(false));

        assertJson(daemon.received(ROTATE), "{Data: '', RestoreID: v1, UpdateServices: false, DryRun: false}");
        assertThat(daemon.changes()).noneMatch(change -> change.startsWith("DELETE /secrets"));
    }

    @Test
    void aFailedCleanupDoesNotHideTheRefusal() throws Exception {
        daemon.respondInTurn(SUBMIT, response(400, "{code: too_large, message: split the stack}"));
        daemon.respondInTurn("/networks/network", response(409, "{message: in use}"));

        assertThatIOException().isThrownBy(() -> deploy(false)).withMessage("split the stack");

        assertThat(lines).endsWith("WARNING: failed to clean up the update's secrets, configs and networks: in use");
    }

    @Test
    void anAbandonedUpdateKeepsTheObjectsThatItsServicesUse() throws Exception {
        ends("abandoned", "");

        assertThatExceptionOfType(SafeUpdateFailedException.class).isThrownBy(() -> deploy(false));

        assertThat(changesAfterSubmission()).isEmpty();
    }

    @Test
    void aRefusalRemovesTheNewObjects() throws Exception {
        daemon.respondInTurn(SUBMIT, response(409, "{message: another update is in progress}"));

        assertThatIOException().isThrownBy(() -> deploy(false)).withMessage("another update is in progress");

        assertThat(changesAfterSubmission()).containsAll(CLEANUP);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anUnknownOutcomeOfTheSubmissionUndoesNothing(boolean lost) throws Exception {
        daemon.respondInTurn(SUBMIT, lost ? CONNECTION_LOST : response(503, "{message: no leader}"));

        assertThatIOException()
                .isThrownBy(() -> deploy(false))
                .withMessage(lost ? "no response from the daemon" : "no leader");

        assertThat(changesAfterSubmission()).isEmpty();
    }

    @Test
    void followsTheUpdateThroughAShortOutageAndReportsEachStatusOnce() throws Exception {
        daemon.respondInTurn(
                UPDATE,
                update("Status: copying, Details: [copying]"),
                CONNECTION_LOST,
                update("Finished: true, Phase: succeeded"));

        deploy(false);

        assertThat(lines).endsWith("Updating app_web, app_old", "app: copying");
    }

    @Test
    void aLongOutageLeavesTheUpdateRunning() {
        daemon.respondInTurn(UPDATE, CONNECTION_LOST);
        clockStep = Duration.ofSeconds(61);

        assertThatIOException().isThrownBy(() -> deploy(false)).withMessageContaining("it continues in the cluster");

        assertThat(changesAfterSubmission()).isEmpty();
    }

    @Test
    void isUpdatingOnlyWhileAnUpdateIsKnownToBeUnfinished() throws Exception {
        daemon.respondInTurn(
                LIST,
                response(200, "[{Finished: true}]"),
                response(200, "[{Finished: true}, {}]"),
                response(503, "{message: no leader}"));

        assertThat(rollback(false).active()).isEmpty();
        assertThat(rollback(false).active()).isPresent();
        assertThatIOException().isThrownBy(() -> rollback(false).active()).withMessage("no leader");
    }

    @Test
    void resumingReportsTheOutcomeOfTheUpdateWithTheKey() throws Exception {
        daemon.respond(LIST, "[{ID: u0, Key: key0, Finished: true}, {ID: u1, Key: key1}]");
        ends("succeeded", "");
        assertThat(deployer.resume("app", "key1", waiting(false))).isTrue();

        ends("rolled_back", "");
        assertThatExceptionOfType(SafeUpdateFailedException.class)
                .isThrownBy(() -> deployer.resume("app", "key1", waiting(false)));
        assertThat(daemon.changes()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "key2"})
    void resumingAwaitsAnotherUpdateWhateverItsOutcome(String key) throws Exception {
        daemon.respond(LIST, "[{ID: u1, Stack: app}]");
        daemon.respondInTurn(UPDATE, update("Status: stopping"), update("Finished: true, Phase: rolled_back"));

        assertThat(deployer.resume("app", key, waiting(false))).isFalse();

        assertThat(lines).containsExactly("Waiting for another update of stack app", "app: stopping");
    }

    @Test
    void rollingBackDataNamesTheKeptVolumes() throws Exception {
        daemon.respond("/skep/stacks/app/rollbacks", "{ID: u1, Undoes: u0}");
        ends("succeeded", "KeptVolumes: [app_db-old]");
        StackDeployment submitted = Objects.requireNonNull(rollback(false).submit(null, true, RegistryLogins.NONE));

        var _ = rollback(false).await(submitted);

        assertThat(lines)
                .containsExactly(
                        "The replaced data is kept in volume app_db-old. To get its files, run: skep volume export app_db-old DIRECTORY");

        ends("succeeded", "RestartError: web exited");
        assertThatExceptionOfType(SafeUpdateFailedException.class)
                .isThrownBy(() -> rollback(false).await(submitted));
    }

    @Test
    void cancelingReturnsTheFinalStatusUnlessDetached() throws Exception {
        daemon.respond("/skep/stacks/app/cancel", "{ID: u1, Status: stopping}");
        ends("rolled_back", "");

        assertThat(rollback(false).cancel("u1")).contains("rolled_back");
        assertThat(rollback(true).abandon()).isEqualTo("stopping");
        assertThat(daemon.changes())
                .containsExactly("POST /skep/stacks/app/cancel", "POST /skep/stacks/app/cancel?abandon=true");
    }

    @Test
    void aDeploymentThatHasJustSucceededIsNotCanceled() throws Exception {
        daemon.respond("/skep/stacks/app/cancel", 409, "{message: no update}");
        daemon.respond("/skep/stack-updates", "[{ID: u1, Phase: succeeded}, {ID: u2, Phase: failed}]");

        assertThat(rollback(false).cancel("u1")).isEmpty();
        assertThatExceptionOfType(IOException.class)
                .isThrownBy(() -> rollback(false).cancel("u2"))
                .withMessageContaining("no update");
    }
}
