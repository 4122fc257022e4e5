package io.skep.compose.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.compose.deploy.DeployOptions.Resolve;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.TestProjects;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.yaml.YamlException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks which services of the stack app get the labels io.skep.compose and io.skep.near. */
class ComposeLabelsTest {
    private static final String DRY_RUN = "/skep/stacks/check";
    private static final String SOCKET = "volumes: ['/var/run/docker.sock:/var/run/docker.sock']";
    private static final String PROXY = "proxy: {image: 'traefik:v3', " + SOCKET + "}";
    private static final String WEB = "web: {image: nginx, labels: [traefik.enable=true]}";

    private final CannedDaemon daemon = new CannedDaemon();
    private final Diagnostics diagnostics = new Diagnostics();

    ComposeLabelsTest() throws YamlException {
        daemon.respond("/services", "[]");
        daemon.respond("/tasks", "[]");
        daemon.respond(DRY_RUN, "{Services: [{}, {}]}");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            `` | `` | {} | `` | CREATE true
            `` | `` | {} | deploy: {labels: {io.skep.compose: "false"}} | CREATE false
            {} | running | {} | `` | UNCHANGED
            {} | failed running | {} | `` | UNCHANGED
            {} | failed ready | {} | `` | UNCHANGED
            {} | pending | {} | `` | UNCHANGED
            {} | running | {TaskTemplate: {ContainerSpec: {User: www}}} | `` | UPDATE true
            {} | failed starting | {} | `` | UPDATE true
            {} | complete running | {} | `` | UPDATE true
            {io.skep.compose: "true"} | running | {} | `` | UNCHANGED true
            """)
    void aDeployedServiceGetsTheLabelOnceItChangesOrNeedsIt(
            String deployedLabels, String states, String changed, String keys, String expected) throws Exception {
        if (!deployedLabels.isEmpty()) {
            daemon.respond(
                    "/services",
                    "[{ID: id, Spec: {Name: app_web, Labels: %s, Mode: {Replicated: {}}}}]".formatted(deployedLabels));
            StringBuilder tasks = new StringBuilder();
            int second = 0;
            for (String state : states.split(" ", -1)) {
                tasks.append(task("id", state, "a", second++)).append(',');
            }
            daemon.respond("/tasks", "[" + tasks + "]");
            daemon.respond(DRY_RUN, "{Services: [{Service: {PreviousSpec: {}, Spec: %s}}]}".formatted(changed));
        }

        StackPlan.ServiceStep step =
                plan("web: {image: nginx, " + keys + "}").services().getFirst();

        assertThat((step.change().action() + " " + new JsonView(step.spec()).text("Labels", "io.skep.compose")).strip())
                .isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''      | ''   | true  | app web
            ''      | ''   | false | ''
            app_web | {}   | true  | ''
            app_db  | {}   | true  | ''
            app_web | BOTH | false | app web
            app_db  | BOTH | false | app web
            """)
    void onlyAStackThatComposeHasCreatedGetsItsLabels(
            String deployed, String labels, boolean forCompose, String expected) throws Exception {
        if (!deployed.isEmpty()) {
            daemon.respond(
                    "/services",
                    "[{ID: id, Spec: {Name: %s, Mode: {Replicated: {}}, TaskTemplate: {ContainerSpec: {Labels: %s}}}}]"
                            .formatted(
                                    deployed,
                                    labels.replace(
                                            "BOTH",
                                            "{com.docker.compose.project: app, com.docker.compose.service: x}")));
        }

        JsonView container = new JsonView(plan("{services: {web: {image: a}}}", forCompose)
                        .services()
                        .getFirst()
                        .spec())
                .at("TaskTemplate", "ContainerSpec", "Labels");

        assertThat((container.text("com.docker.compose.project") + " " + container.text("com.docker.compose.service"))
                        .strip())
                .isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''    | {}                             | true  | true
            ''    | {}                             | false | false
            ''    | {default: {attachable: false}} | true  | false
            false | {}                             | true  | false
            true  | {}                             | false | true
            """)
    void composeCreatesAnAttachableDefaultNetwork(
            String deployed, String networks, boolean forCompose, boolean expected) throws Exception {
        if (!deployed.isEmpty()) {
            daemon.respond("/networks/app_default", """
                    {Name: app_default, Driver: overlay, Attachable: %s, Internal: false, EnableIPv6: false,
                     Labels: {com.docker.stack.namespace: app}}
                    """.formatted(deployed));
        }

        StackPlan plan = plan("{networks: " + networks + ", services: {web: {image: a}}}", forCompose);

        assertThat(plan.networks().getFirst().network().spec()).containsEntry("Attachable", expected);
        assertThat(diagnostics.all()).noneMatch(each -> each.message().contains("app_default"));
    }

    @Test
    void labelledServicesAndThoseTiedToThemRunNearTheSocket() throws Exception {
        StackPlan plan = plan("""
                monitor: {image: portainer, SOCKET},
                proxy: {image: "traefik:v3", SOCKET, deploy: {placement: {constraints: [node.role == manager]}}},
                web: {image: a, labels: [traefik.enable=true], volumes: ["data:/data", "/srv/media:/media"]},
                cron: {image: a, volumes: ["data:/data"]},
                db: {image: a, labels: [org.opencontainers.image.title=db]},
                swarm: {image: a, labels: [traefik.enable=true], deploy: {labels: [traefik.enable=true]}},
                free: {image: a, labels: [traefik.enable=true], deploy: {labels: {io.skep.near: ""}}}
                """.replace("SOCKET", SOCKET));

        assertThat(labels(plan, "io.skep.near"))
                .isEqualTo(Map.of("app_proxy", "app_proxy", "app_web", "app_proxy", "app_cron", "app_proxy"));
        assertThat(labels(plan, "io.skep.near.constraints")).containsEntry("app_cron", "node.role==manager");
        assertThat(labels(plan, "io.skep.binds.near"))
                .isEqualTo(Map.of("app_proxy", "/srv/media", "app_cron", "/srv/media"));
        assertThat(warnings()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            image: own, SOCKET | app_proxy | ``
            image: traefik | `` | ``
            image: traefik, SOCKET, command: [--providers.swarm] | `` | ``
            image: traefik, SOCKET, deploy: {mode: global} | `` | ``
            image: traefik, SOCKET, deploy: {mode: global}, ports: ["80:80"] | `` | give it one replica
            """)
    void findsTheReaderInTheStack(String keys, String reader, String warning) throws Exception {
        StackPlan plan = plan("proxy: {" + keys.replace("SOCKET", SOCKET) + "}, " + WEB);

        assertThat(labels(plan, "io.skep.near").getOrDefault("app_web", "")).isEqualTo(reader);
        assertThat(warnings()).hasSize(warning.isEmpty() ? 0 : 1).allMatch(text -> text.contains(warning));
    }

    @Test
    void findsTheReaderInAnotherStackAndWarnsOfConstraints() throws Exception {
        daemon.respondInTurn("/services", CannedDaemon.response(200, "[]"), CannedDaemon.response(200, """
                [{Spec: {Name: admin_logs, TaskTemplate: {ContainerSpec: {Image: dozzle, Mounts: [MOUNT]}}}},
                 {Spec: {Name: edge_proxy, TaskTemplate: {ContainerSpec: {Image: "traefik:v3", Mounts: [MOUNT]}}}}]
                """.replace(
                        "MOUNT", "{Type: bind, Source: /run/docker.sock}")));
        daemon.respond("/tasks", "[" + task("edge", "running", "a", 0) + "]");

        StackPlan plan = plan(WEB + ", nas: {image: a, labels: [traefik.enable=true],"
                + " deploy: {placement: {constraints: [node.hostname == nas]}}}");

        assertThat(labels(plan, "io.skep.near")).isEqualTo(Map.of("app_web", "edge_proxy", "app_nas", "edge_proxy"));
        assertThat(warnings()).singleElement().asString().contains("services.nas.labels", "edge_proxy", "constraints");
    }

    @ParameterizedTest
    @CsvSource({"a, 0", "b, 1"})
    void warnsIfDeployedServicesRunApart(String node, int count) throws Exception {
        daemon.respond("/services", """
                [{ID: proxy, Spec: {Name: app_proxy, Mode: {Replicated: {}}}},
                 {ID: web, Spec: {Name: app_web, Mode: {Replicated: {}}}}]
                """);
        daemon.respond("/tasks", "[" + task("proxy", "running", "a", 0) + "," + task("web", "running", node, 1) + "]");

        var _ = plan(PROXY + ", " + WEB);

        assertThat(warnings()).hasSize(count).allMatch(text -> text.endsWith("skep restart app_web"));
    }

    @Test
    void anAdoptedNetworkNamesTheReader() throws Exception {
        daemon.respond("/networks/app_default", """
                {Name: app_default, Attachable: true, Internal: false,
                 Labels: {io.skep.adopted: f1, io.skep.adopted.near: "traefik@oak", com.docker.compose.project: app}}
                """);

        StackPlan plan = plan(WEB + ", db: {image: a, expose: [5432]}");

        assertThat(labels(plan, "io.skep.near")).isEqualTo(Map.of("app_web", "traefik@oak"));
        assertThat(labels(plan, "io.skep.compose.expose")).isEqualTo(Map.of("app_db", "5432"));
        assertThat(diagnostics.all()).noneMatch(each -> each.message().contains("app_default"));
    }

    private static String task(String service, String state, String node, int second) {
        return "{ID: t%s, ServiceID: %s, NodeID: %s, CreatedAt: '2026-01-01T00:00:0%sZ', Status: {State: %s}}"
                .formatted(second, service, node, second, state);
    }

    @ParameterizedTest
    @CsvSource({"pinned", "replicated"})
    void aLabelledVolumeTiesItsServices(String kind) throws Exception {
        StackPlan plan = plan("data: {labels: {io.skep.volume: " + kind + "}}", """
                web: {image: a, volumes: ["data:/data", "/srv/media:/media"]},
                cron: {image: a, volumes: ["data:/data"]}
                """);

        assertThat(labels(plan, "io.skep.binds.near")).isEqualTo(Map.of("app_cron", "/srv/media"));
        assertThat(warnings()).isEmpty();
    }

    private StackPlan plan(String services) throws IOException {
        return plan("data: {}", services);
    }

    private StackPlan plan(String volumes, String services) throws IOException {
        return plan("{volumes: {" + volumes + "}, services: {" + services + "}}", false);
    }

    private StackPlan plan(String yaml, boolean forCompose) throws IOException {
        DeployOptions options = new DeployOptions(false, Resolve.NEVER, RegistryLogins.NONE);
        StackModel stack =
                StackConverter.convert(TestProjects.load(yaml, diagnostics), RelativeBinds.SHIP, diagnostics);
        try (StackApi api = new StackApi(daemon)) {
            return new StackPlanner(api, stack, forCompose ? options.withComposeStops() : options, diagnostics)
                    .plan(Map.of());
        }
    }

    private static Map<String, String> labels(StackPlan plan, String key) {
        Map<String, String> values = new TreeMap<>();
        plan.services().forEach(step -> values.put(step.name(), new JsonView(step.spec()).text("Labels", key)));
        values.values().removeIf(String::isEmpty);
        return values;
    }

    private List<String> warnings() {
        return diagnostics.all().stream()
                .filter(each -> each.severity() == Diagnostic.Severity.WARNING)
                .map(each -> each.key() + ": " + each.message())
                .toList();
    }
}
