package io.skep.compose.deploy;

import static io.skep.compose.deploy.CannedDaemon.CONNECTION_LOST;
import static io.skep.compose.deploy.CannedDaemon.response;
import static io.skep.compose.file.TestJson.assertJson;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.skep.common.json.JsonView;
import io.skep.compose.deploy.DeployFailedException.Failure;
import io.skep.compose.deploy.DeployOptions.Resolve;
import io.skep.compose.deploy.StackDeployer.Submission;
import io.skep.compose.deploy.StackDeployer.Waiting;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.TestProjects;
import io.skep.compose.legacy.ClientSideEngine;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The stack app has the service old. Its new files replace that with web, which needs a network and a secret. Unless a
 * test says otherwise, the update is safe and the managers are those of 0.3.0, which leave the objects to the client.
 */
@Timeout(30)
class StackDeployerTest {
    private static final String LIST = "/skep/stack-updates";
    private static final String UPDATE = LIST + "/u1";
    private static final String SUBMIT = "/skep/stacks/app/updates";
    private static final String PROGRESS = "/skep/stacks/app/progress";
    private static final String ROTATE = "/skep/secrets/app_key/rotate";
    private static final List<String> CLEANUP = List.of("DELETE /secrets/created", "DELETE /networks/network");

    private static final String LIMITS_OF_0_4 = """
            400 | invalid update: the old and new specs exceed 4 MiB; split the stack
            400 | a deployment changes at most 1000 services; split the stack
            403 | access denied: otto is not an operator of stack app; an administrator can grant that role
            413 | request body is larger than the limit of 8388608 bytes
            """;

    private final CannedDaemon daemon = new CannedDaemon();
    private final StackApi api = new StackApi(daemon);
    private final List<String> lines = new ArrayList<>();
    private final StackDeployer deployer = new StackDeployer(api, new ClientSideEngine(api, lines::add), lines::add);
    private boolean safe = true;
    private Instant now = Instant.EPOCH;
    private Duration clockStep = Duration.ZERO;

    StackDeployerTest() throws IOException {
        daemon.respond("/services", "[{ID: old, Spec: {Name: app_old}}]");
        daemon.respond("/tasks", "[]");
        daemon.respond("/configs", "[]");
        daemon.respond("/configs/create", "{ID: record}");
        daemon.respond("/networks/create", "{Id: network}");
        daemon.respond("/secrets/create", "{ID: created}");
        daemon.respond("/skep/stacks/check", "{Services: [{}]}");
        daemon.respond("/skep/features", "{Level: 5}");
        daemon.respond(LIST, "[]");
        daemon.respond(SUBMIT, "{ID: u1, Stack: app, Services: [app_web, app_old]}");
    }

    private Waiting waiting(boolean detach) {
        return new Waiting(detach, true, Duration.ofSeconds(90), () -> now = now.plus(clockStep), lines::add);
    }

    private StackRollback rollback(boolean detach) {
        return new StackRollback(api, new ClientSideEngine(api, lines::add), "app", waiting(detach), lines::add);
    }

    /** Prepares a plain deployment, on managers that carry it out. */
    private void plain(String submitted) throws IOException {
        safe = false;
        daemon.respond("/skep/features", "{Level: 6}");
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

        assertThat(daemon.changes())
                .containsExactly(
                        "POST /configs/create", "POST /networks/create", "POST /secrets/create", "POST " + SUBMIT);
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
        daemon.respond("/configs", "[{ID: r1, Spec: {Name: app_skep-rollback-1}}]");
        ends("succeeded", "Plain: true, Applied: [app_old, app_web], Notes: [shared]");

        deploy(false);

        assertThat(daemon.changes()).containsExactly("POST /networks/create", "POST /secrets/create", "POST " + SUBMIT);
        assertThat(daemon.received(SUBMIT).flag("Plain")).isTrue();
        assertJson(daemon.received(SUBMIT).at("Objects"), "{Created: [network, created], Replaced: [r1]}");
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
    void olderManagersGetTheChangesOneByOneAndARecord() throws Exception {
        safe = false;
        daemon.respond("/services/create", "{ID: web}");

        deploy(true);

        assertThat(daemon.changes())
                .containsExactly(
                        "POST /configs/create",
                        "POST /networks/create",
                        "POST /secrets/create",
                        "DELETE /services/app_old",
                        "POST /services/create");
        assertJson(
                JsonView.read(Base64.getDecoder()
                                .decode(daemon.received("/configs/create").text("Data")))
                        .at("Services"),
                "[{Name: app_old, Spec: {Name: app_old}}, {Name: app_web}]");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = LIMITS_OF_0_4)
    void theClientMakesTheChangesThatManagersOf04Reject(int status, String message) throws Exception {
        plain("");
        daemon.respondInTurn(SUBMIT, response(status, "{message: '" + message + "'}"));
        daemon.respond("/services/create", "{ID: web}");

        deploy(true);

        assertThat(changesAfterSubmission()).containsExactly("DELETE /services/app_old", "POST /services/create");
        assertThat(lines).anyMatch(line -> line.startsWith("WARNING: this client makes the changes itself"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = LIMITS_OF_0_4)
    void aRejectionByCurrentManagersIsFinalWhateverItsText(int status, String message) throws Exception {
        plain("");
        daemon.respond("/skep/features", "{Level: 7}");
        daemon.respondInTurn(SUBMIT, response(status, "{code: conflict, message: '" + message + "'}"));

        assertThatIOException().isThrownBy(() -> deploy(true)).withMessage(message);

        assertThat(changesAfterSubmission()).isEqualTo(CLEANUP);
    }

    @ParameterizedTest
    @CsvSource({"true, split the stack", "false, invalid timeout"})
    void otherRejectionsByManagersOf04AreFinal(boolean safeUpdate, String message) throws Exception {
        plain("");
        safe = safeUpdate;
        daemon.respondInTurn(SUBMIT, response(400, "{message: " + message + "}"));

        assertThatIOException().isThrownBy(() -> deploy(true)).withMessage(message);

        assertThat(changesAfterSubmission()).isEqualTo(CLEANUP);
    }

    @Test
    void theClientMakesTheChangesThatAreTooLargeForTheLeader() throws Exception {
        plain("");
        daemon.respond("/skep/features", "{Level: 7}");
        daemon.respondInTurn(SUBMIT, response(400, "{code: too_large, message: any}"));
        daemon.respond("/services/create", "{ID: web}");

        deploy(true);

        assertThat(changesAfterSubmission()).containsExactly("DELETE /services/app_old", "POST /services/create");
    }

    @ParameterizedTest
    @CsvSource({"2026, false, false", "2028, true, false", "2028, false, true"})
    void onlyALaterDeploymentSupersedesTheRecordOfAnOlderClient(int year, boolean edit, boolean superseded)
            throws Exception {
        String record = Base64.getEncoder()
                .encodeToString("{\"Services\": [{\"Name\": \"app_old\"}]}".getBytes(StandardCharsets.UTF_8));
        daemon.respond("/skep/features", "{Level: 7}");
        daemon.respond(
                "/configs",
                "[{UpdatedAt: '2027-01-01T00:00:00Z', Spec: {Name: app_skep-rollback-1, Data: '" + record + "'}}]");
        daemon.respond(
                "/skep/stacks/app/history",
                "{Deployments: [{Direct: true, Edit: " + edit + ", StartedAt: '" + year + "-01-01T00:00:00Z'}]}");

        assertThat(rollback(false).followsHistory(false)).isEqualTo(superseded);
    }

    @Test
    void aPlanWithoutServiceChangesNeedsNoSafeUpdate() throws Exception {
        daemon.respondInTurn(LIST, response(501, "{}"));
        daemon.respondInTurn("/skep/features", response(501, "{}"));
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
    void otherStacksGetANewSecretOnceItHasWorked() throws Exception {
        secretChanges();
        ends("succeeded", "");

        deploy(false);

        assertThat(changesAfterSubmission()).containsExactly("POST " + ROTATE);
        assertThat(lines).endsWith("Service other_web also uses app_key, and gets that version too");
    }

    @Test
    void aRollbackRemovesTheNewObjectsAndReportsTheTasksLog() throws Exception {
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

        assertThat(changesAfterSubmission()).endsWith(CLEANUP.toArray(String[]::new));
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
    void aFailedCleanupDoesNotHideTheFailedUpdate() throws Exception {
        ends("rolled_back", "");
        daemon.respondInTurn("/networks/network", response(409, "{message: in use}"));

        assertThatExceptionOfType(SafeUpdateFailedException.class).isThrownBy(() -> deploy(false));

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

    @ParameterizedTest
    @ValueSource(ints = {403, 404, 501})
    void anOlderManagerIsReportedBeforeAnythingChanges(int status) throws Exception {
        daemon.respondInTurn(LIST, response(status, "{message: page not found}"));
        String message = "this manager does not support safe updates; upgrade Skep";

        assertThatIOException().isThrownBy(() -> deploy(false)).withMessage(message);
        assertThatIOException().isThrownBy(() -> rollback(false).restoreData()).withMessage(message);
        assertThat(rollback(false).active()).isEmpty();
        assertThat(daemon.changes()).isEmpty();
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
    void rollingBackDataDropsTheRollbackRecordAndNamesTheKeptVolumes() throws Exception {
        daemon.respond("/skep/stacks/app/rollback", "{ID: u1, Undoes: u0}");
        daemon.respond(LIST + "/u0", "{StartedAt: '2026-01-02T03:04:05.678Z'}");
        daemon.respond("/configs", "[{ID: r1, Spec: {Name: app_skep-rollback-1}}]");
        ends("succeeded", "KeptVolumes: [app_db-old]");

        rollback(false).restoreData();

        assertThat(daemon.changes()).containsExactly("POST /skep/stacks/app/rollback", "DELETE /configs/r1");
        assertThat(lines)
                .containsExactly(
                        "Returning to the state before the update of 2026-01-02T03:04:05Z",
                        "The replaced data is kept in volume app_db-old. To get its files, run: skep volume export app_db-old DIRECTORY");

        ends("succeeded", "RestartError: web exited");
        assertThatExceptionOfType(SafeUpdateFailedException.class)
                .isThrownBy(() -> rollback(false).restoreData());
    }

    @Test
    void anOlderManagerNeverGetsARollbackThatItWouldMistakeForOneOfTheData() throws Exception {
        daemon.respond("/skep/features", "{Level: 5}");
        daemon.respondInTurn("/skep/stacks/app/rollbacks", response(404, "{message: page not found}"));

        assertThat(rollback(false).followsHistory(false)).isFalse();
        assertThatIOException()
                .isThrownBy(() -> rollback(false).submit(4L, false, RegistryLogins.NONE))
                .withMessageEndingWith("upgrade Skep on all managers");
        assertThat(daemon.changes()).containsExactly("POST /skep/stacks/app/rollbacks");
    }

    @Test
    void cancelingReturnsTheFinalStatusUnlessDetached() throws Exception {
        daemon.respond("/skep/stacks/app/cancel", "{ID: u1, Status: stopping}");
        ends("rolled_back", "");

        assertThat(rollback(false).cancel(false)).isEqualTo("rolled_back");
        assertThat(rollback(true).cancel(true)).isEqualTo("stopping");
        assertThat(daemon.changes())
                .containsExactly("POST /skep/stacks/app/cancel", "POST /skep/stacks/app/cancel?abandon=true");
    }
}
