package io.skep.compose.deploy;

import static io.skep.compose.deploy.CannedDaemon.CONNECTION_LOST;
import static io.skep.compose.deploy.CannedDaemon.response;
import static io.skep.compose.file.TestJson.assertJson;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.skep.common.JsonView;
import io.skep.compose.deploy.DeployOptions.Resolve;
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
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The stack app has the service old. Its new files replace that with web, which needs a network and a secret. */
@Timeout(30)
class SafeDeployerTest {
    private static final String LIST = "/skep/stack-updates";
    private static final String UPDATE = LIST + "/u1";
    private static final String SUBMIT = "/skep/stacks/app/updates";
    private static final String ROTATE = "/skep/secrets/app_key/rotate";
    private static final List<String> CLEANUP = List.of("DELETE /secrets/app_key", "DELETE /networks/app_default");

    private final CannedDaemon daemon = new CannedDaemon();
    private final StackApi api = new StackApi(daemon);
    private final List<String> lines = new ArrayList<>();
    private final SafeDeployer deployer = new SafeDeployer(api, lines::add);
    private Instant now = Instant.EPOCH;
    private Duration clockStep = Duration.ZERO;

    SafeDeployerTest() throws IOException {
        daemon.respond("/services", "[{ID: old, Spec: {Name: app_old}}]");
        daemon.respond("/tasks", "[]");
        daemon.respond("/configs", "[]");
        daemon.respond("/configs/create", "{ID: record}");
        daemon.respond("/networks/create", "{Id: network}");
        daemon.respond("/secrets/create", "{ID: created}");
        daemon.respond("/skep/stacks/check", "{Services: [{}]}");
        daemon.respond(LIST, "[]");
        daemon.respond(SUBMIT, "{ID: u1, Services: [app_web, app_old]}");
    }

    private Waiting waiting(boolean detach) {
        return new Waiting(detach, true, Duration.ofSeconds(90), () -> now = now.plus(clockStep), lines::add);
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
        deployer.deploy(plan, "commit abc", "key1", waiting(detach));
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
    void aPlanWithoutServiceChangesNeedsNoSafeUpdate() throws Exception {
        daemon.respondInTurn(LIST, response(501, "{}"));
        FileUploads none = new FileUploads("app", List.of(), () -> now);

        deployer.deploy(
                new StackPlan("app", List.of(), List.of(), List.of(), List.of(), Set.of(), none, List.of()),
                "",
                "",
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
    void aRollbackRestoresARotatedSecretAndTheEarlierRollbackRecord() throws Exception {
        secretChanges();
        String earlier = Base64.getEncoder()
                .encodeToString(
                        "{\"Services\":[{\"Name\":\"app_old\"}],\"Secrets\":[],\"Configs\":[]}".getBytes(UTF_8));
        daemon.respond("/configs", "[{ID: r1, Spec: {Name: app_skep-rollback-1, Data: '" + earlier + "'}}]");
        ends("rolled_back", "");

        assertThatExceptionOfType(SafeUpdateFailedException.class).isThrownBy(() -> deploy(false));

        assertJson(daemon.received(ROTATE), "{RestoreID: v1, UpdateServices: false}");
        assertThat(daemon.received("/configs/create").text("Data")).isEqualTo(earlier);
        assertThat(daemon.changes()).doesNotContain("DELETE /secrets/app_key");
    }

    @Test
    void aFailedCleanupDoesNotHideTheFailedUpdate() throws Exception {
        ends("rolled_back", "");
        daemon.respondInTurn("/networks/app_default", response(404, "{}"), response(409, "{message: in use}"));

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
        assertThatIOException()
                .isThrownBy(() -> deployer.rollBackData("app", waiting(false)))
                .withMessage(message);
        assertThat(deployer.isUpdating("app")).isFalse();
        assertThat(daemon.changes()).isEmpty();
    }

    @Test
    void isUpdatingOnlyWhileAnUpdateIsKnownToBeUnfinished() throws Exception {
        daemon.respondInTurn(
                LIST,
                response(200, "[{Finished: true}]"),
                response(200, "[{Finished: true}, {}]"),
                response(503, "{message: no leader}"));

        assertThat(deployer.isUpdating("app")).isFalse();
        assertThat(deployer.isUpdating("app")).isTrue();
        assertThatIOException().isThrownBy(() -> deployer.isUpdating("app")).withMessage("no leader");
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
        daemon.respond(LIST, "[{ID: u1}]");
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

        deployer.rollBackData("app", waiting(false));

        assertThat(daemon.changes()).containsExactly("POST /skep/stacks/app/rollback", "DELETE /configs/r1");
        assertThat(lines)
                .containsExactly(
                        "Returning to the state before the update of 2026-01-02T03:04:05Z",
                        "To delete the replaced data, run: skep volume rm app_db-old");

        ends("succeeded", "RestartError: web exited");
        assertThatExceptionOfType(SafeUpdateFailedException.class)
                .isThrownBy(() -> deployer.rollBackData("app", waiting(false)));
    }

    @Test
    void cancelingReturnsTheFinalStatusUnlessDetached() throws Exception {
        daemon.respond("/skep/stacks/app/cancel", "{ID: u1, Status: stopping}");
        ends("rolled_back", "");

        assertThat(deployer.cancel("app", false, waiting(false))).isEqualTo("rolled_back");
        assertThat(deployer.cancel("app", true, waiting(true))).isEqualTo("stopping");
        assertThat(daemon.changes())
                .containsExactly(
                        "POST /skep/stacks/app/cancel?abandon=false", "POST /skep/stacks/app/cancel?abandon=true");
    }
}
