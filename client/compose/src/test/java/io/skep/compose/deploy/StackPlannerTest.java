package io.skep.compose.deploy;

import static io.skep.compose.file.TestJson.assertJson;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.apitypes.stack.StackFiles;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.DeployOptions.Resolve;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.TestProjects;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.yaml.YamlException;
import java.io.IOException;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks the planner's decisions for given responses of a manager. The stack app has the service web. */
class StackPlannerTest {
    private static final String DRY_RUN = "/skep/stacks/check";
    private static final String WEB = "services: {web: {image: nginx}}";

    private final CannedDaemon daemon = new CannedDaemon();
    private final Diagnostics diagnostics = new Diagnostics();

    StackPlannerTest() throws YamlException {
        daemon.respond("/services", "[]");
        daemon.respond("/tasks", "[]");
        daemon.respond(DRY_RUN, "{Services: [{Tasks: [web.1, web.2]}]}");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ALWAYS | image: nginx | nginx:latest@new
            CHANGED | image: nginx | nginx:latest@old
            NEVER | image: nginx | nginx:latest@old
            CHANGED | image: "redis:7" | redis:7@new
            NEVER | image: "redis:7" | redis:7
            ALWAYS | image: "docker.io/library/redis:7" | redis:7@new
            ALWAYS | image: nginx, pull_policy: missing | nginx:latest@old
            ALWAYS | image: "redis:7", pull_policy: missing | redis:7@new
            ALWAYS | image: "redis:7", pull_policy: never | redis:7
            ALWAYS | image: unknown | unknown:latest
            ALWAYS | build: . | nginx:latest@old
            """)
    void choosesTheImage(Resolve resolve, String keys, String expected) throws Exception {
        deployed("Replicated", "{ContainerSpec: {Image: 'nginx:latest@old'}}", "completed");
        daemon.respond("/distribution/nginx:latest/json", "{Descriptor: {digest: new}}");
        daemon.respond("/distribution/redis:7/json", "{Descriptor: {digest: new}}");

        StackPlan plan = plan("services: {web: {" + keys + "}}", false, resolve);

        assertThat(task(plan).text("ContainerSpec", "Image")).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            `` | `` | [/data]
            `` | volumes: ["/srv:/data/"] | []
            `` | deploy: {labels: {io.skep.backup.disposable: /data}} | []
            `` | deploy: {mode: replicated-job} | []
            {Image: "nginx:latest"} | `` | []
            {Image: "nginx:latest", Mounts: [{Type: volume, Target: /old, VolumeOptions: {Labels: {com.docker.stack.namespace: app}}}]} | `` | [/old]
            {Image: "nginx:1", Mounts: [{Type: volume, Target: /old, VolumeOptions: {Labels: {com.docker.stack.namespace: app}}}]} | image: redis | [/data]
            """)
    void keepsTheVolumesOfTheImageOfANewService(String container, String keys, String expected) throws Exception {
        if (!container.isEmpty()) {
            deployed("Replicated", "{ContainerSpec: " + container + "}", "completed");
        }
        daemon.respond("/skep/image-volumes/nginx:latest", "{Volumes: [/data]}");

        daemon.respond("/skep/image-volumes/redis:latest", "{Volumes: [/data]}");

        StackPlan plan = plan(
                "services: {web: {" + (keys.startsWith("image") ? "" : "image: nginx, ") + keys + "}}",
                false,
                Resolve.NEVER);

        List<String> kept = task(plan).list("ContainerSpec", "Mounts").stream()
                .filter(mount -> mount.text("Source").isEmpty())
                .map(mount -> mount.text("Target"))
                .toList();
        assertJson(new JsonView(kept), expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            false | `` | []
            true | `` | [app_a, app_b]
            true | a: {image: nginx, profiles: [debug]} | [app_b]
            """)
    void prunesOnlyServicesThatTheFilesLack(boolean prune, String other, String removed) throws Exception {
        daemon.respond("/services", "[{ID: b, Spec: {Name: app_b}}, {ID: a, Spec: {Name: app_a}}]");

        StackPlan plan = plan("services: {web: {image: nginx}, " + other + "}", prune, Resolve.NEVER);

        assertJson(new JsonView(plan.removals().stream().map(StackChange::name).toList()), removed);
        assertJson(daemon.received(DRY_RUN).at("RemoveServices"), removed);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            false | {} | [] | UNCHANGED [] []
            false | {TaskTemplate: {ContainerSpec: {User: www}}} | [web.1] | UPDATE [User] [web.1]
            false | {Labels: {io.skep.aliases: www}} | [] | UPDATE [Labels.io.skep.aliases] []
            true | {Labels: {io.skep.aliases: www}} | [] | UNCHANGED [] []
            true | {Labels: {a: b}} | [] | UPDATE [Labels.a, Job] []
            """)
    void reportsTheChangesOfTheDryRun(boolean job, String changed, String replaced, String expected) throws Exception {
        deployed(job ? "ReplicatedJob" : "Replicated", "{}", "completed");
        daemon.respond(
                DRY_RUN,
                "{Services: [{Service: {PreviousSpec: {}, Spec: %s}, ReplacedTasks: %s}]}"
                        .formatted(changed, replaced));

        StackPlan plan = plan(job ? "services: {web: {image: nginx, deploy: {mode: replicated-job}}}" : WEB);

        assertThat(describe(plan.services().getFirst().change())).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            paused | {} | running | 4 | UPDATE [UpdateStatus] []
            rollback_paused | {} | running | 4 | UPDATE [UpdateStatus] []
            updating | {} | running | 4 | UNCHANGED [] []
            completed | {Condition: any} | failed | 4 | UNCHANGED [] []
            completed | {Condition: none} | complete | 4 | UNCHANGED [] []
            completed | {Condition: none} | failed | 5 | UPDATE [Tasks] [web.1, web.2]
            completed | {MaxAttempts: 3} | rejected | 5 | UPDATE [Tasks] [web.1, web.2]
            """)
    void deployingAgainRetriesAFailure(String update, String policy, String state, int forceUpdate, String expected)
            throws Exception {
        deployed("Replicated", "{ForceUpdate: 4, RestartPolicy: " + policy + "}", update);
        daemon.respond("/tasks", "[{ID: task, ServiceID: id, Status: {State: " + state + "}}]");

        StackPlan plan = plan(WEB);

        assertThat(describe(plan.services().getFirst().change())).isEqualTo(expected);
        assertJson(task(plan).at("ForceUpdate"), Integer.toString(forceUpdate));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            {} | {Changed: false} | UNCHANGED [] [] | UNCHANGED [] []
            {} | {Rotated: true, Kept: true} | UNCHANGED [] [] | UNCHANGED [] []
            {a: b} | {Changed: false} | UPDATE [Labels.a] [] | UNCHANGED [] []
            {} | {Changed: true} | UPDATE [Data] [] | UPDATE [Secrets.app_key] [web.1, web.2]
            """)
    void onlyNewSecretContentRestartsTasks(String labels, String comparison, String secret, String service)
            throws Exception {
        deployed("Replicated", "{}", "completed");
        daemon.respond(
                "/secrets/app_key", "{ID: id, Spec: {Name: app_key, Labels: {com.docker.stack.namespace: app}}}");
        daemon.respond("/skep/secrets/app_key/rotate", comparison);

        StackPlan plan = plan(
                "services: {web: {image: nginx, secrets: [key]}}\nsecrets: {key: {file: key, labels: " + labels + "}}");

        assertThat(describe(plan.data().getFirst().change())).isEqualTo(secret);
        assertThat(describe(plan.services().getFirst().change())).isEqualTo(service);
        assertThat(daemon.received("/skep/secrets/app_key/rotate").flag("DryRun"))
                .isTrue();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ports: ["80:80"] | `` | the cluster rejects service app_web: port in use
            deploy: {mode: global} | `` \
                | a service cannot change its mode from Replicated to Global; remove it first: skep service rm \
            app_web
            networks: [a] | networks: {a: {external: true}} \
                | the cluster has no network a; create it with: skep net create a
            secrets: [a] | secrets: {a: {external: true}} \
                | the external secret a does not exist; create it with: skep secret create a FILE
            secrets: [a] | secrets: {a: {name: foreign, file: key}} \
                | secret foreign exists outside this stack, with other content; choose another name, or set \
            external: true
            """)
    void rejects(String keys, String topLevel, String message) throws Exception {
        deployed("Replicated", "{}", "completed");
        daemon.respond("/secrets/foreign", "{ID: id, Spec: {Name: foreign}}");
        daemon.respond("/skep/secrets/foreign/rotate", "{Changed: true}");
        daemon.respond(DRY_RUN, "{Errors: [{Kind: service, Name: app_web, Message: port in use}]}");

        assertThatThrownBy(() -> plan("services: {web: {image: nginx, " + keys + "}}\n" + topLevel))
                .isInstanceOf(ComposeException.class);
        assertThat(diagnostics.all()).map(Diagnostic::message).containsExactly(message);
    }

    @Test
    void aNewStackIsCheckedWithoutTheContentOfItsSecrets() throws Exception {
        StackPlan plan = plan("services: {web: {image: nginx, secrets: [key]}}\nsecrets: {key: {file: key}}");

        assertThat(plan.changes())
                .map(change -> change.action() + " " + change.kind() + " " + change.name())
                .containsExactly("CREATE network app_default", "CREATE secret app_key", "CREATE service app_web");
        assertThat(daemon.received(DRY_RUN).list("Secrets"))
                .map(secret -> secret.text("Data"))
                .containsExactly("AA==");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            `` | /a,/data
            deploy: {labels: {io.skep.backup.mounts: "/a"}} | /a,/data
            deploy: {labels: {io.skep.backup.mounts: "/data/"}} | /data/,/a
            deploy: {labels: {io.skep.backup.disposable: /a}} | /data
            volumes: ["/srv:/data"] | /a
            """)
    void theVolumesOfAnImageStayListedForBackup(String keys, String expected) throws Exception {
        daemon.respond("/services", """
                [{ID: id, Spec: {Name: app_web, Labels: {io.skep.backup.mounts: "/a,/bind,/data"}, Mode: {Replicated: {}},
                  TaskTemplate: {ContainerSpec: {Mounts: [{Type: bind, Source: /srv, Target: /bind}]}}}}]
                """);

        StackPlan plan = plan("services: {web: {image: nginx, " + keys + "}}");

        assertThat(new JsonView(plan.services().getFirst().spec()).text("Labels", "io.skep.backup.mounts"))
                .isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            original | true | To get the edited files, run: skep stack fetch app --deployment 4
            original | false | The edited files are not kept; to save them before a deploy, run: skep stack fetch app
            edited | true | ''
            """)
    void namesAnEditThatChangedNoService(String text, boolean changesServices, String advice) throws Exception {
        daemon.respond("/skep/stacks/app/source", """
                {Deployment: 4, Project: {Files: [{Path: compose.yaml, Content: %s}]},
                 Edits: [{Author: anna, Time: "2027-01-04T03:12:00Z"}]}
                """.formatted(Base64.getEncoder()
                .encodeToString(ByteString.copyFromUtf8("edited").toByteArray())));
        StackFiles.File file =
                new StackFiles.File("compose.yaml", StackFiles.Kind.COMPOSE, 0, ByteString.copyFromUtf8(text));
        StackModel stack = StackConverter.convert(TestProjects.load(WEB, diagnostics), RelativeBinds.SHIP, diagnostics)
                .withSource(new StackFiles(
                        StackFiles.Origin.NONE, List.of(file), List.of(), List.of(), List.of(), List.of(), List.of()));
        StackPlan plan = changesServices ? plan(WEB) : plan(WEB).withServices(List.of());
        Diagnostics warnings = new Diagnostics();

        try (StackApi api = new StackApi(daemon)) {
            assertThat(new SourcePlanner(stack, plan, warnings).plan(api)).isNotNull();
        }

        String warning = "unless these files have it too, deploying them undoes the dashboard edit by anna of"
                + " 2027-01-04 03:12 UTC, which changed no service; they differ in compose.yaml. " + advice;
        assertThat(warnings.all()).map(Diagnostic::message).isEqualTo(advice.isEmpty() ? List.of() : List.of(warning));
    }

    private void deployed(String mode, String taskTemplate, String updateState) throws YamlException {
        daemon.respond("/services", """
                [{ID: id, UpdateStatus: {State: %s},
                  Spec: {Name: app_web, Labels: {com.docker.stack.image: nginx, io.skep.compose: "true"},
                         Mode: {%s: {}}, TaskTemplate: %s}}]
                """.formatted(updateState, mode, taskTemplate));
    }

    private StackPlan plan(String yaml) throws IOException {
        return plan(yaml, false, Resolve.NEVER);
    }

    private StackPlan plan(String yaml, boolean prune, Resolve resolve) throws IOException {
        StackModel stack = StackConverter.convert(
                TestProjects.load(yaml, diagnostics, "key", "secret"), RelativeBinds.SHIP, diagnostics);
        try (StackApi api = new StackApi(daemon)) {
            return new StackPlanner(api, stack, new DeployOptions(prune, resolve, RegistryLogins.NONE), diagnostics)
                    .plan(Map.of());
        }
    }

    private static JsonView task(StackPlan plan) {
        return new JsonView(plan.services().getFirst().spec()).at("TaskTemplate");
    }

    /** Returns the action, the changed fields and the restarted tasks. */
    private static String describe(StackChange change) {
        return change.action() + " "
                + change.fields().stream().map(StackChange.Field::path).toList() + " " + change.restartedTasks();
    }
}
