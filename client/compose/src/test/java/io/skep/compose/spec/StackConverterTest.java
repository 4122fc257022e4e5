package io.skep.compose.spec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.TestProjects;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Covers the keys that Docker drops. ComposeDeployTest compares the others with docker stack deploy. */
class StackConverterTest {
    private final Diagnostics diagnostics = new Diagnostics();

    @Test
    void containerOptionsBecomeLabels() throws ComposeException {
        JsonView spec = service("""
                devices: [/dev/ttyUSB0, "/dev/a:/dev/b:r", {source: /dev/c, permissions: rw}]
                gpus: all
                privileged: true
                shm_size: 1k
                group_add: [video, 44]
                pid: host
                ipc: private
                security_opt: ["no-new-privileges:true", apparmor=unconfined, "label:type:spc_t"]
                deploy: {resources: {reservations: {devices: [{driver: nvidia, device_ids: ["1"]}]}}}
                """);

        assertThat(spec.texts("Labels"))
                .containsAllEntriesOf(Map.of(
                        "io.skep.devices", "/dev/ttyUSB0,/dev/a:/dev/b:r,/dev/c:/dev/c:rw,nvidia.com/gpu=1",
                        "io.skep.gpus", "all",
                        "io.skep.privileged", "true",
                        "io.skep.shm-size", "1024",
                        "io.skep.group-add", "video,44",
                        "io.skep.pid", "host",
                        "io.skep.ipc", "private",
                        "io.skep.security-opt", "apparmor=unconfined"));
        assertThat(spec.fields("TaskTemplate", "ContainerSpec", "Privileges"))
                .hasToString("{NoNewPrivileges=true, SELinuxContext={Type=spc_t}}");
    }

    @Test
    void mountsBecomeLabelsThatKeepServicesWithTheirData() throws ComposeException {
        StackModel stack = convert(RelativeBinds.SHIP, """
                services:
                  db: {image: a, volumes: ["own:/own", "both:/both:ro", "logs:/logs"]}
                  vpn: {image: a, volumes: ["both:/both", "/etc/localtime:/etc/localtime:ro"]}
                  client:
                    image: a
                    network_mode: service:vpn
                    volumes:
                      - /srv/made/:/a
                      - {type: bind, source: /srv/given, target: /b, bind: {create_host_path: false}}
                  shipper: {image: a, volumes: ["logs:/logs:ro"], deploy: {mode: global}}
                  plain:
                    image: a
                    volumes: [{type: bind, source: /srv/any, target: /a, bind: {create_host_path: true}}]
                volumes: {own: {}, both: {}, logs: {}}
                """);

        assertThat(stack.services())
                .map(service -> service.name() + " "
                        + new TreeMap<>(new JsonView(service.spec()).texts("Labels"))
                                .entrySet().stream()
                                        .filter(label -> MountLabels.ALL.contains(label.getKey()))
                                        .map(label -> label.toString().replace("io.skep.", ""))
                                        .toList())
                .containsExactlyInAnyOrder(
                        "app_db [binds=locate, binds.near=/srv/given,/srv/made, volumes=keep, volumes.common=app_both]",
                        "app_vpn [binds=locate, binds.near=/srv/given,/srv/made, volumes=keep, volumes.common=app_both]",
                        "app_client [binds=locate, binds.create=/srv/made]",
                        "app_shipper [volumes=keep]",
                        "app_plain []");
    }

    @Test
    void containerSettingsBecomeThoseOfTheService() throws ComposeException {
        JsonView spec = service("""
                mem_limit: 8m
                memswap_limit: 9m
                mem_reservation: 4m
                cpu_quota: 50000
                pids_limit: 7
                scale: 2
                restart: "no"
                platform: linux/arm64/v8
                network_mode: host
                ports: ["80:80"]
                """);

        assertThat(spec.fields("TaskTemplate", "Resources"))
                .hasToString(
                        "{Limits={MemoryBytes=8388608, Pids=7, NanoCPUs=500000000}, Reservations={MemoryBytes=4194304}, SwapBytes=1048576}");
        assertThat(spec.fields("Mode")).hasToString("{Replicated={Replicas=2}}");
        assertThat(spec.text("TaskTemplate", "RestartPolicy", "Condition")).isEqualTo("none");
        assertThat(spec.list("TaskTemplate", "Placement", "Platforms")
                        .getFirst()
                        .texts())
                .isEqualTo(Map.of("OS", "linux", "Architecture", "arm64"));
        assertThat(spec.at("TaskTemplate", "Networks").value()).hasToString("[{Target=host}]");
        assertThat(spec.fields("EndpointSpec")).isEmpty();
        assertThat(diagnostics.all()).extracting(Diagnostic::key).containsExactly("services.web.ports");
    }

    @Test
    void dependenciesComeFirstAndOneShotsAreJobs() throws ComposeException {
        StackModel stack = convert(RelativeBinds.CONFIG, """
                services:
                  web.test:
                    image: a
                    links: ["db:sql"]
                    depends_on:
                      migrate: {condition: service_completed_successfully, required: false}
                      debug: {condition: service_started, required: false}
                  migrate: {image: a, depends_on: {db: {condition: service_healthy}}}
                  db: {image: a, restart: "no"}
                  debug: {image: a, profiles: [debug]}
                """);
        List<JsonView> specs = stack.services().stream()
                .map(service -> new JsonView(service.spec()))
                .toList();

        assertThat(specs)
                .extracting(spec -> spec.text("Name") + " "
                        + spec.fields("Mode").keySet() + " " + spec.text("Labels", "io.skep.depends-on"))
                .containsExactly(
                        "app_db [Replicated] ",
                        "app_migrate [ReplicatedJob] app_db:service_healthy",
                        "app_web-test [Replicated] app_db,app_migrate:service_completed_successfully?");
        assertThat(specs.getFirst().at("TaskTemplate", "Networks").value())
                .hasToString("[{Target=app_default, Aliases=[db, sql]}]");
        assertThat(stack.inactiveServices()).containsExactly("app_debug");
    }

    @Test
    void namesPortsAndNetworkModesBecomeLabels() throws ComposeException {
        StackModel stack = convert(RelativeBinds.SHIP, """
                services:
                  client: {image: a, network_mode: "container:gate.internal"}
                  vpn:
                    image: a
                    container_name: gate.internal
                    hostname: gate
                    ports: ["127.0.0.1:8080:80", "[::1]:53-54:53-54/udp"]
                    networks: {default: {ipv4_address: 10.5.0.2}}
                    runtime: nvidia
                networks: {default: {ipam: {config: [{subnet: 10.5.0.0/24}]}}}
                """);
        JsonView vpn = new JsonView(stack.services().getFirst().spec());
        JsonView client = new JsonView(stack.services().getLast().spec());

        assertThat(vpn.texts("Labels"))
                .isEqualTo(Map.of(
                        StackLabels.NAMESPACE,
                        "app",
                        "io.skep.aliases",
                        "gate.internal,gate",
                        "io.skep.container-name",
                        "gate.internal",
                        "io.skep.ports",
                        "127.0.0.1:8080:80/tcp,[::1]:53:53/udp,[::1]:54:54/udp",
                        "io.skep.addresses",
                        "app_default=10.5.0.2",
                        "io.skep.gpus",
                        "all"));
        assertThat(vpn.fields("EndpointSpec")).hasToString("{Mode=dnsrr}");
        assertThat(vpn.at("TaskTemplate", "Networks").value()).hasToString("[{Target=app_default, Aliases=[vpn]}]");
        assertThat(client.texts("Labels"))
                .containsEntry("io.skep.network-mode", "service:app_vpn")
                .containsEntry("io.skep.depends-on", "app_vpn");
        assertThat(client.list("TaskTemplate", "Networks")).isEmpty();
        assertThat(new JsonView(stack.networks().getFirst().spec()).text("Labels", "io.skep.reserved"))
                .isEqualTo("10.5.0.2");
    }

    /** A changed name would give existing stacks new, empty volumes. */
    @Test
    void relativeBindsGetStableNames() throws ComposeException {
        String yaml = "services: {web: {image: a, volumes: [./data/:/data, ./conf/../web.conf:/web.conf]}}";
        StackModel stack = convert(RelativeBinds.VOLUME, yaml, "web.conf", "x");
        JsonView container = new JsonView(stack.services().getFirst().spec()).at("TaskTemplate", "ContainerSpec");

        assertThat(container.list("Mounts")).singleElement().satisfies(mount -> {
            assertThat(mount.text("Source")).isEqualTo("app_data-c2bbd0a0");
            assertThat(mount.text("VolumeOptions", "Labels", "io.skep.volume")).isEqualTo("pinned");
        });
        assertThat(container.list("Configs").getFirst().text("File", "Name")).isEqualTo("/web.conf");
        assertThat(stack.data().getFirst().spec()).containsEntry("Data", "eA==");
        assertThatThrownBy(() -> convert(RelativeBinds.CONFIG, yaml, "web.conf", "x"))
                .hasMessageContainingAll("./data", "--relative-binds volume");
    }

    @Test
    void buildSecretsStayOffTheCommandLineAndTheCluster() throws ComposeException {
        StackModel stack = convert(RelativeBinds.CONFIG, """
                services: {Web: {build: {context: src, dockerfile: ../Dockerfile, secrets: [npm], args: {A: b}}}}
                secrets: {npm: {environment: TOKEN}}
                """, ".env", "TOKEN=hidden");

        assertThat(stack.services().getFirst().build())
                .isEqualTo(new StackModel.Build(
                        "app/web",
                        List.of(
                                "--file=./Dockerfile",
                                "--build-arg=A=b",
                                "--secret=id=npm,env=SKEP_BUILD_SECRET_0",
                                "./src"),
                        Map.of("SKEP_BUILD_SECRET_0", "hidden"),
                        "",
                        List.of()));
        assertThat(stack.data()).isEmpty();
    }

    @Test
    void namesEveryKeyThatPreventsTheDeployment() {
        assertThatThrownBy(() -> service("""
                        cpu_shares: 512
                        oom_kill_disable: false
                        expose: [80]
                        ports: ["127.0.0.1:80:80/sctp"]
                        network_mode: service:vpn
                        secrets: [absent]
                        depends_on: [web]
                        """)).isInstanceOf(ComposeException.class);

        assertThat(diagnostics.all())
                .extracting(found -> found.location() + " " + found.severity() + " " + found.key())
                .containsExactly(
                        "compose.yaml:6 NOTE services.web.expose",
                        "compose.yaml:4 UNSUPPORTED services.web.cpu_shares",
                        "compose.yaml:7 ERROR services.web.ports.host_ip",
                        "compose.yaml:8 ERROR services.web.network_mode",
                        "compose.yaml:9 ERROR services.web.secrets.source",
                        "compose.yaml:10 ERROR services.web.depends_on.web");
    }

    @Test
    void aLabelOfSkepOnTheContainerIsANote() throws ComposeException {
        var _ = service("labels: {io.skep.network_mode: 'service:vpn', io.skep.name: wiki}");

        assertThat(diagnostics.all()).singleElement().asString().contains("network_mode", "move it to deploy.labels");
    }

    @Test
    void anUnknownMountOptionIsANoteAsComposeIgnoresIt() throws ComposeException {
        JsonView mount = service("volumes: ['/etc/app:/app:roz']")
                .list("TaskTemplate", "ContainerSpec", "Mounts")
                .getFirst();

        assertThat(mount.text("Target")).isEqualTo("/app");
        assertThat(mount.flag("ReadOnly")).isFalse();
        assertThat(diagnostics.all()).singleElement().asString().contains("note", "unknown option roz has no effect");
        assertThatThrownBy(() -> service("volumes: ['/etc/app:relative']")).isInstanceOf(ComposeException.class);
    }

    private JsonView service(String keys) throws ComposeException {
        String yaml = "services:\n  web:\n    image: web\n" + keys.indent(4);
        return new JsonView(
                convert(RelativeBinds.CONFIG, yaml).services().getFirst().spec());
    }

    private StackModel convert(RelativeBinds binds, String yaml, String... files) throws ComposeException {
        return StackConverter.convert(TestProjects.load(yaml, diagnostics, files), binds, diagnostics);
    }

    @Test
    void windowsSourcesBecomeNamedPipesAndLocatedBinds() throws ComposeException {
        JsonView spec = service("""
                volumes:
                  - \\\\.\\pipe\\docker_engine:\\\\.\\pipe\\docker_engine
                  - //./pipe/other://./pipe/other
                  - C:\\data:C:\\data
                """);

        assertThat(spec.list("TaskTemplate", "ContainerSpec", "Mounts"))
                .map(mount -> mount.text("Type") + " " + mount.text("Source"))
                .containsExactlyInAnyOrder("npipe \\\\.\\pipe\\docker_engine", "npipe //./pipe/other", "bind C:\\data");
        assertThat(spec.texts("Labels"))
                .containsEntry("io.skep.binds", "locate")
                .doesNotContainKey("io.skep.binds.create");
    }
}
