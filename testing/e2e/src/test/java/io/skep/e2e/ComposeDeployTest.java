package io.skep.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;

/** Runs {@code skep stack} against a manager and a worker, which has no image but those that it fetches. */
@Tag("privileged")
@ExtendWith(FailureDiagnostics.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ComposeDeployTest {
    private static final String SHOP = """
            x-quick: &quick
              stop_grace_period: 100ms
              deploy: {update_config: {monitor: 500ms}}
            services:
              web:
                <<: *quick
                build: {context: ., args: [GREETING]}
                command: httpd -f -p 80 -h /www
                environment: {STORE: "http://shop-store/", PATTERN: "{{ name }}"}
                secrets: [{source: token, target: /www/token}]
                volumes: ["./page.txt:/www/page:ro"]
                tmpfs: ["/cache:size=1m,exec"]
                shm_size: 32m
                ports: ["${PORT}:80"]
                depends_on:
                  migrate: {condition: service_completed_successfully}
                deploy: {update_config: {monitor: 500ms}, placement: {constraints: [node.role == worker]}}
              store:
                <<: *quick
                image: bb:1
                container_name: shop-store
                command: httpd -f -p 80 -h /data
                volumes: ["./data:/data"]
              migrate:
                image: bb:1
                entrypoint: []
                command: sh -c 'echo ran >>/data/runs'
                restart: "no"
                volumes: ["./data:/data"]
              debug: {image: "bb:1", profiles: [debug]}
            secrets:
              token: {file: ./token.txt}
            """;

    /** Uses the keys that both clients honour. Nothing has to run, except for the service idle. */
    private static final String PLAIN = """
            services:
              idle:
                image: REGISTRY/private
                command: sleep 3600
                stop_grace_period: 100ms
                deploy: {update_config: {monitor: 500ms}}
              full:
                image: docker.io/library/bb
                container_name: unused
                entrypoint: sh -c
                command: one "two 'three'" four\\ five $$HOME
                environment: {B: 1.5, A: "", C: "true", NOT_SET_ANYWHERE: , SLOT: "{{.Task.Slot}}"}
                labels: [a=b, c]
                hostname: box
                user: "1000:1000"
                working_dir: /tmp
                init: false
                tty: true
                stdin_open: true
                read_only: true
                restart: on-failure:3
                stop_signal: SIGUSR1
                stop_grace_period: 1m30s
                cap_add: [net_admin, CAP_CHOWN]
                cap_drop: [ALL]
                dns: 192.0.2.1
                dns_search: [example.com]
                extra_hosts: {zed: 192.0.2.2, alpha: 192.0.2.3}
                sysctls: [net.core.somaxconn=1024]
                ulimits: {nproc: 100, nofile: {soft: 10, hard: 20}}
                healthcheck: {test: exit 0, interval: 10s, retries: 2, start_period: 1s}
                logging: {driver: json-file, options: {max-file: 3, max-size: 1m}}
                ports: ["9053:53/udp", "9053:53", 81, "9010-9011:10-11", {target: 82, published: 9082, mode: host}]
                networks: {front: {aliases: [www]}, back: }
                secrets: [token, {source: token, target: other, uid: "7", mode: 0400}]
                configs: [{source: page, target: /page}]
                volumes:
                  - data:/data:nocopy
                  - share:/share:ro
                  - kept:/kept
                  - /anonymous
                  - /etc/hosts:/hosts:ro,z
                  - /mnt:/mnt:rslave
                  - {type: tmpfs, target: /run, tmpfs: {size: 1000000}}
                deploy:
                  replicas: 0
                  labels: {team: shop}
                  resources: {limits: {cpus: "0.5", memory: 64M, pids: 50}, reservations: {memory: 8M}}
                  placement: {constraints: [node.role == manager], preferences: [{spread: node.labels.rack}]}
                  update_config: {parallelism: 2, delay: 1s, order: start-first, max_failure_ratio: 0.1}
                  rollback_config: {failure_action: continue}
              outside:
                image: bb:1
                networks: [host]
                healthcheck: {disable: true}
                deploy: {replicas: 0, endpoint_mode: dnsrr, restart_policy: {delay: 1s}}
            networks:
              front: {attachable: true, labels: {zone: a}}
              back: {internal: true, ipam: {config: [{subnet: 10.77.0.0/24}]}}
              host: {external: true}
            volumes:
              data: {labels: {a: b}}
              share: {driver_opts: {type: nfs, device: ":/share", o: addr=192.0.2.4}}
              kept: {external: true, name: kept_elsewhere}
            secrets:
              token: {file: ./token.txt}
            configs:
              page: {file: ./token.txt, template_driver: golang}
            """;

    private final Lab lab = new Lab("comp", "10.93.24");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);

    @BeforeAll
    void form() throws IOException {
        lab.hosts().parallelStream()
                .forEach(host -> host.startWithContainers("--insecure-registry", lab.net() + ".0/24"));
        lab.installBuildx();
        manager.load(lab.image());
        swarm.init(manager);
        swarm.join(worker, "worker");
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void buildsDeploysAndRotates() throws IOException {
        Path file = write("shop/compose.yaml", SHOP);
        write("shop/Dockerfile", "FROM bb:1\nARG GREETING\nRUN echo $GREETING >/www/greeting\n");
        write("shop/.env", "PORT=8024\nGREETING='built here'\n");
        write("shop/page.txt", "first page");
        write("shop/token.txt", "first token");

        assertThat(stack("deploy", file, "--relative-binds=volume").expect())
                .contains("shop_migrate: 1/1 completed", "shop_web: 1/1 running", "Stack shop is deployed.");
        assertThat(manager.docker("stack", "services", "shop", "--format", "{{.Name}} {{.Mode}}")
                        .lines())
                .containsExactly("shop_migrate replicated job", "shop_store replicated", "shop_web replicated");
        assertThat(inspect("{{.Spec.TaskTemplate.ContainerSpec.Image}}", "shop_web"))
                .contains("/shop/web:latest@sha256:");
        assertThat(inWeb("cat /www/greeting /www/page; echo; echo $PATTERN; df -k /cache /dev/shm"))
                .contains("built here", "first page", "{{ name }}", " 1024 ", " 32768 ");
        String store = tasks("shop_store");

        String versions = inspect("{{.Version.Index}}", "shop_web", "shop_store", "shop_migrate");
        assertThat(stack("deploy", file, "--relative-binds=volume").expect()).contains("Stack shop is up to date.");
        assertThat(inspect("{{.Version.Index}}", "shop_web", "shop_store", "shop_migrate"))
                .isEqualTo(versions);

        write("shop/token.txt", "second token");
        write("shop/page.txt", "second page");
        assertThat(stack("diff", file, "--relative-binds=volume").expect())
                .contains("update secret shop_token", "update service shop_web", "restarts shop_web.1")
                .doesNotContain("second", "shop_store", "shop_migrate");
        assertThat(inWeb("cat /www/token")).isEqualTo("first token");
        stack("deploy", file, "--relative-binds=volume").expect();
        assertThat(inWeb("cat /www/token /www/page")).isEqualTo("second tokensecond page");
        assertThat(tasks("shop_store")).isEqualTo(store);
        // The job ran once, on the volume that the store serves under its container name.
        String fetch = "printf 'GET /runs HTTP/1.0\\r\\n\\r\\n'"
                + " | nc -w 2 $(nslookup shop-store | awk '/^Address: / { print $2 }') 80 | grep '^ran' || true";
        Await.untilEquals("the store responds", LabSwarm.SOON, "ran", () -> inWeb(fetch));
    }

    @Test
    void switchingBetweenDockerAndSkepRestartsNothing() throws IOException, InterruptedException {
        try (LabRegistry registry = LabRegistry.withPassword(lab)) {
            Await.until(
                    "the login succeeds",
                    LabSwarm.SOON,
                    () -> manager.docker("login", "-u", "bee", "-p", "honey", registry.address())
                                    .status()
                            == 0,
                    () -> "");
            manager.docker("tag", "bb:1", registry.address() + "/private").expect();
            manager.docker("push", registry.address() + "/private").expect();
            Path file = write("plain/compose.yaml", PLAIN.replace("REGISTRY", registry.address()));
            write("plain/token.txt", "token");
            String[] services = {"plain_idle", "plain_full", "plain_outside"};

            stack("deploy", file, "--with-registry-auth").expect();
            String specs = inspect("{{json .Spec}}", services);
            String idle = tasks("plain_idle");
            assertThat(specs).contains("/private:latest@sha256:");

            manager.docker("stack", "deploy", "--detach", "--with-registry-auth", "-c", file.toString(), "plain")
                    .expect();
            assertThat(inspect("{{json .Spec}}", services)).isEqualTo(specs);
            assertThat(stack("diff", file, "--with-registry-auth", "--exit-code")
                            .expect())
                    .isEqualTo("Stack plain is up to date.");
            assertThat(tasks("plain_idle")).isEqualTo(idle);
        }
    }

    @Test
    void explainsAFailureAndChangesNothingAfterARejection() throws IOException {
        Path file = write("broken/compose.yaml", """
                services:
                  migrate:
                    image: bb:1
                    command: sh -c 'echo no such table >&2; exit 3'
                  app:
                    image: bb:1
                    depends_on: {migrate: {condition: service_completed_successfully}}
                """);
        assertThat(stack("deploy", file).expectFailure())
                .contains("Service broken_migrate did not come up", "non-zero exit (3)", "  no such table")
                .contains("broken_app: ", "waiting for service broken_migrate");

        write("broken/compose.yaml", """
                services:
                  first: {image: "bb:1", ports: ["8025:80"], scale: 0}
                  second: {image: "bb:1", ports: ["${SECOND:-8025}:80"], scale: 0}
                """);
        assertThat(stack("deploy", file, "--prune").expectFailure())
                .contains("compose.yaml:3: error: services.second: ", "port '8025' is already in use");
        assertThat(services("broken")).containsExactly("broken_app", "broken_migrate");

        Path variables = write("broken/other.env", "SECOND=8026");
        stack("deploy", file, "--prune", "--detach", "--env-file", variables.toString())
                .expect();
        assertThat(services("broken")).containsExactly("broken_first", "broken_second");
    }

    private Path write(String name, String content) throws IOException {
        Path file = lab.state().resolve(name);
        Files.createDirectories(file.getParent());
        return Files.writeString(file, content);
    }

    private Shell.Result stack(String subcommand, Path file, String... options) {
        List<String> command = new ArrayList<>(
                List.of(System.getProperty("skep.home") + "/bin/skep", "stack", subcommand, "-c", file.toString()));
        command.addAll(List.of(options));
        return Shell.run(
                LabSwarm.SOON.multipliedBy(3),
                Map.of("DOCKER_HOST", manager.socket(), "DOCKER_CONFIG", lab.state() + "/docker-config"),
                command);
    }

    private String inspect(String format, String... services) {
        List<String> command = new ArrayList<>(List.of("service", "inspect", "--format", format));
        command.addAll(List.of(services));
        return manager.docker(command.toArray(String[]::new)).expect();
    }

    private List<String> services(String stack) {
        return manager.docker("stack", "services", stack, "--format", "{{.Name}}")
                .lines();
    }

    private String tasks(String service) {
        return manager.docker("service", "ps", "-q", service).expect();
    }

    private String inWeb(String script) {
        String container = worker.docker("ps", "-q", "-f", "name=shop_web").expect();
        return worker.docker("exec", container, "sh", "-c", script).expect();
    }
}
