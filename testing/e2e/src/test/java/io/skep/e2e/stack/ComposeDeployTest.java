package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkepCli;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Runs {@code skep stack} against a manager and a worker, which has no image but those that it fetches. */
@Tag("privileged")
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

    /** Ends with its services, so that a test can add more. */
    private static final String BLOG = """
            x-quick: &quick
              image: bb:1
              command: sleep 3600
              stop_grace_period: 100ms
              deploy: {update_config: {monitor: 1s}, placement: {constraints: [node.role == manager]}}
            secrets:
              token: {file: ./token.txt}
            services:
              migrate:
                <<: *quick
                command: sh -c 'echo migrating to ${VERSION}; ${MIGRATION}'
                secrets: [token]
              web:
                <<: *quick
                command: sh -c '${START} && exec sleep 3600'
                environment: [VERSION]
                secrets: [token]
                volumes: ["./site:/site:ro"]
                depends_on:
                  migrate: {condition: service_completed_successfully}
            """;

    private final Lab lab = new Lab("comp");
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

        assertThat(buildAndDeploy(file, "--relative-binds=volume").expect())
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
        assertThat(buildAndDeploy(file, "--relative-binds=volume").expect()).contains("Stack shop is up to date.");
        assertThat(inspect("{{.Version.Index}}", "shop_web", "shop_store", "shop_migrate"))
                .isEqualTo(versions);

        write("shop/token.txt", "second token");
        write("shop/page.txt", "second page");
        assertThat(stack("diff", file, "--relative-binds=volume").expect())
                .contains("update secret shop_token", "update service shop_web", "restarts shop_web.1")
                .doesNotContain("second", "shop_store", "shop_migrate");
        assertThat(inWeb("cat /www/token")).isEqualTo("first token");
        buildAndDeploy(file, "--relative-binds=volume").expect();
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
            manager.docker("login", "-u", "bee", "-p", "honey", registry.address())
                    .expect();
            manager.docker("tag", "bb:1", registry.address() + "/private").expect();
            manager.docker("push", registry.address() + "/private").expect();
            Path file = write("plain/compose.yaml", PLAIN.replace("REGISTRY", registry.address()));
            write("plain/token.txt", "token");
            String[] services = {"plain_idle", "plain_full", "plain_outside"};

            stack("deploy", file, "--with-registry-auth").expect();
            String specs = specs(services);
            String idle = tasks("plain_idle");
            assertThat(specs).contains("/private:latest@sha256:");

            manager.docker("stack", "deploy", "--detach", "--with-registry-auth", "-c", file.toString(), "plain")
                    .expect();
            // Docker drops these labels, which are not part of the task spec.
            assertThat(specs(services))
                    .isEqualTo(specs.replace(
                            "\"io.skep.aliases\":\"unused,box\",\"io.skep.binds\":\"locate\","
                                    + "\"io.skep.binds.create\":\"/mnt\",\"io.skep.container-name\":\"unused\",\"io.skep.volumes\":\"keep\",",
                            ""));
            assertThat(stack("diff", file, "--with-registry-auth").expect().lines())
                    .containsExactly(
                            "update service plain_full",
                            "  + Labels.io.skep.aliases: unused,box",
                            "  + Labels.io.skep.binds: locate",
                            "  + Labels.io.skep.binds.create: /mnt",
                            "  + Labels.io.skep.container-name: unused",
                            "  + Labels.io.skep.volumes: keep",
                            "  + Labels.io.skep.compose: true",
                            "  restarts no running task");
            stack("deploy", file, "--with-registry-auth", "--detach").expect();
            assertThat(specs(services)).isEqualTo(specs);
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
                .contains("Not started, because a dependency did not come up: broken_app")
                .doesNotContain("Service broken_app did not come up")
                .endsWith("broken_migrate did not come up; fix the cause and deploy again");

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

    @Test
    void aFailedUpdateLeavesTheOldVersionServing() throws IOException {
        Path file = write("blog/compose.yaml", BLOG);
        release("blog", "1", "true", "true");
        stack("deploy", file).expect();
        assertThat(skep("stack", "rollback", "blog").expectFailure()).contains("has no previous deploy");
        String web = tasks("blog_web");

        release("blog", "2", "false", "true");
        assertThat(stack("deploy", file, "--detach").expectFailure())
                .contains("Service blog_migrate did not come up", "  migrating to 2", "the stack was rolled back");
        assertThat(tasks("blog_web")).isEqualTo(web);
        assertThat(skep("secret", "versions", "blog_token").expect()).containsPattern("(?m)^1 .* current");

        // The job stays failed, and the version that has run before starts regardless.
        assertThat(stack("deploy", file, "--no-rollback").expectFailure()).contains("the changes so far stay");
        manager.docker("service", "update", "--detach", "--force", "blog_web").expect();
        Await.until(
                "web is restarted",
                LabSwarm.SOON,
                () -> {
                    String now = running("blog_web");
                    return !now.isEmpty() && !now.contains(web);
                },
                () -> "");
        assertThat(version("blog_web")).isEqualTo("1 token-1 page-1");

        release("blog", "3", "true", "false");
        Shell.Result failed = stack("deploy", file);
        assertThat(failed.out()).contains("blog_migrate: 1/1 completed");
        assertThat(failed.expectFailure())
                .contains("Service blog_web did not come up")
                .endsWith(
                        "blog_web did not come up; the stack was rolled back; it runs the previous version; fix the cause and deploy again");
        assertThat(version("blog_web")).isEqualTo("1 token-1 page-1");
        assertThat(skep("stack", "rollback", "blog").expect()).contains("is already as it was");
    }

    @Test
    void aDeploymentNeedsNoClientAndLocksNobodyOut() throws IOException {
        Path file = write("news/compose.yaml", BLOG);
        release("news", "1", "true", "true");
        stack("deploy", file).expect();

        write("news/compose.yaml", BLOG + "  extra: {<<: *quick, networks: [back]}\nnetworks: {back: }\n");
        release("news", "2", "true", "false");
        assertThat(stack("deploy", file, "--detach").expect())
                .containsSubsequence("Creating network news_back", "Waiting for news_migrate", "is submitted");
        Await.until(
                "the leader has undone the deployment and removed its network",
                LabSwarm.SOON,
                () -> !manager.docker("network", "ls").expect().contains("news_back"),
                () -> manager.docker("stack", "ps", "--no-trunc", "news").out());
        assertThat(version("news_web")).isEqualTo("1 token-1 page-1");
        assertThat(services("news")).containsExactly("news_migrate", "news_web");
        assertThat(manager.docker("config", "ls").expect()).doesNotContain("news_");

        release("news", "3", "true", "true");
        stack("deploy", file, "--detach").expect();
        assertThat(stack("deploy", file).expect()).contains("news_web: 1/1 running", "is up to date");
        assertThat(version("news_web")).isEqualTo("3 token-3 page-3");

        release("news", "4", "true", "true");
        stack("deploy", file, "--detach").expect();
        assertThat(skep("stack", "rollback", "news").expect()).contains("Stack news is rolled back.");
        assertThat(version("news_web")).isEqualTo("3 token-3 page-3");

        stack("deploy", file, "--detach").expect();
        manager.docker("service", "scale", "--detach", "news_extra=0").expect();
        stack("deploy", file, "--detach").expect();
        skep("stack", "rm", "news").expect();
    }

    @Test
    void rollsBackListsAndRemovesAStack() throws IOException {
        String cache = "  cache: {<<: *quick, volumes: [\"data:/data\"], ports: [\"127.0.0.1:8027:80\"]}\n";
        String volumes = "volumes: {data: }\n";
        Path file = write("wiki/compose.yaml", BLOG + cache + "  old: {<<: *quick}\n" + volumes);
        release("wiki", "1", "true", "true");
        stack("deploy", file).expect();
        String untouched = inspect("{{.Version.Index}}", "wiki_cache");

        write("wiki/compose.yaml", BLOG + cache + "  new: {<<: *quick}\n" + volumes);
        release("wiki", "2", "true", "true");
        stack("deploy", file, "--prune").expect();
        assertThat(version("wiki_web")).isEqualTo("2 token-2 page-2");
        // Only the record now refers to the first version of the secret and of the files.
        for (String service : List.of("wiki_web", "wiki_migrate")) {
            manager.docker("service", "update", "--detach", "--label-add", "a=b", service)
                    .expect();
        }
        assertThat(skep("stack", "rollback", "wiki").expect()).contains("Stack wiki is rolled back.");
        assertThat(version("wiki_web")).isEqualTo("1 token-1 page-1");
        assertThat(services("wiki")).containsExactly("wiki_cache", "wiki_migrate", "wiki_old", "wiki_web");
        assertThat(inspect("{{.Version.Index}}", "wiki_cache")).isEqualTo(untouched);

        // A record cannot bring in a spec that the cluster never accepted.
        Path forged = write("wiki/record.json", """
                {"Services": [{"Name": "wiki_web", "Spec": {"Name": "wiki_web"}}]}""");
        assertThat(manager.docker("config", "create", "wiki_skep-rollback-2", forged.toString())
                        .expectFailure())
                .contains("is reserved");

        write("wiki/compose.yaml", BLOG + cache + "  old: {<<: *quick}\n" + volumes);
        release("wiki", "1", "true", "true");
        skep("secret", "rotate", "wiki_token", write("wiki/rotated", "rotated ").toString())
                .expect();
        Shell.Result again = stack("deploy", file);
        assertThat(again.expect()).contains("Stack wiki is up to date.");
        assertThat(again.toString()).contains("secret wiki_token was rotated, and keeps that value");
        assertThat(version("wiki_web")).isEqualTo("1 rotated page-1");

        assertThat(skep("stack", "ls").expect()).containsPattern("wiki +4 +3/3 +127.0.0.1:8027->80/tcp");
        assertThat(skep("stack", "ps", "wiki", "--format", "json").expect())
                .contains("\"Name\":\"wiki_cache.1\"", "\"State\":\"complete\"", "127.0.0.1:8027->80/tcp");
        assertThat(skep("stack", "rm", "wiki").expect()).contains("Volumes are kept: wiki_data;");
        for (String kind : List.of("service", "secret", "config", "network")) {
            assertThat(manager.docker(kind, "ls").expect()).doesNotContain("wiki_");
        }
        assertThat(manager.docker("volume", "ls").expect()).contains("wiki_data");
    }

    @Test
    void groupsNotesAndEndsWithTheServiceThatLacksARestartPolicy() throws IOException {
        Path file = write("once/compose.yaml", """
                x-idle: &idle {image: "bb:1", expose: [80], scale: 0}
                services:
                  setup:
                    image: bb:1
                    command: "true"
                    deploy: {labels: {io.skep.compose: "false"}, placement: {constraints: [node.role == manager]}}
                  a: *idle
                  b: *idle
                  c: *idle
                """);
        String errors = stack("deploy", file).expectFailure();
        assertThat(errors)
                .containsOnlyOnce("expose")
                .contains("  likewise b, c")
                .containsOnlyOnce("did not come up: it exited with 0")
                .containsSubsequence(
                        "likewise", "Service once_setup did not come up", "add restart: \"no\" if it should run once")
                .endsWith("once_setup did not come up; fix the cause and deploy again");
        skep("stack", "rm", "once").expect();
    }

    @Test
    void tasksStartAndExitAsWithCompose() throws IOException {
        Path file = write("like/compose.yaml", """
                x-base: &base
                  image: bb:1
                  init: true
                  deploy: {update_config: {monitor: 500ms}, placement: {constraints: [node.role == manager]}}
                services:
                  slow:
                    <<: *base
                    command: httpd -f -h /etc
                    healthcheck: {test: "test -e /migrated || ! echo migrating", interval: 200ms, retries: 1}
                  hen:
                    <<: *base
                    command: httpd -f -h /etc
                    healthcheck: {test: "wget -qO- http://egg/hostname", interval: 200ms, timeout: 2s, retries: 1}
                  egg:
                    <<: *base
                    command: httpd -f -h /etc
                    healthcheck: {test: "wget -qO- http://hen/hostname", interval: 200ms, timeout: 2s, retries: 1}
                    deploy: {update_config: {monitor: 500ms}, placement: {constraints: [node.role == worker]}}
                  bound:
                    <<: *base
                    command:
                      - sh
                      - -c
                      - |
                        echo -n bound >/tmp/name
                        until [ -e /go ]; do sleep 0.1; done
                        # This httpd takes only an address.
                        httpd -f -p "$$(nslookup -type=a bound | sed -n 's/^Address: //p'):80" -h /tmp
                    ports: ["8029:80"]
                  setup: {<<: *base, command: "true"}
                  idle: {<<: *base, command: sh -c 'trap "exit 0" TERM; sleep 3600 & wait'}
                """);
        stack("deploy", file, "--detach").expect();

        swarm.awaitTaskError(manager, "like_slow", "waiting for its health check to pass");
        assertThat(skep("why", "like_slow").out()).contains("waiting for its health check to pass", "migrating");
        manager.docker("exec", container("like_slow"), "touch", "/migrated").expect();
        // By now the task is announced, so that other containers get the virtual IP.
        swarm.awaitRunning(manager, "like_bound", 1);
        manager.docker("exec", container("like_bound"), "touch", "/go").expect();
        worker.awaitPage("8029/name", "bound");
        assertThat(manager.docker("exec", container("like_slow"), "wget", "-qO-", "http://bound/name")
                        .expect())
                .isEqualTo("bound");
        for (String service : List.of("like_slow", "like_hen", "like_egg", "like_idle")) {
            swarm.awaitRunning(manager, service, 1);
        }
        stack("deploy", file).expect();
        for (String service : List.of("like_slow", "like_hen", "like_egg", "like_bound", "like_setup")) {
            assertThat(manager.docker("service", "ps", "-q", service).lines())
                    .as(service)
                    .hasSize(1);
        }
        assertThat(skep("status").out()).doesNotContain("service like_");

        String stopped = container("like_idle");
        manager.docker("stop", stopped).expect();
        Await.untilMatches(
                "a stopped container is replaced",
                LabSwarm.SOON,
                () -> container("like_idle"),
                id -> !id.isEmpty() && !id.equals(stopped));
        skep("stack", "rm", "like").expect();
    }

    private String container(String service) {
        return manager.docker("ps", "-q", "-f", "name=" + service).expect();
    }

    @Test
    void schedulesAndSuspendsJobs() throws IOException {
        Path file = write("cron/compose.yaml", """
                services:
                  often: {image: "bb:1", command: "true", deploy: {labels: {io.skep.schedule: "@every 15m"}}}
                  nightly: {image: "bb:1", command: "true", deploy: {labels: {io.skep.schedule: "0 3 ? * *"}}}
                """);
        assertThat(stack("deploy", file).expect()).contains("cron_often: scheduled", "cron_nightly: scheduled");
        manager.docker(
                        "service",
                        "create",
                        "--no-resolve-image",
                        "--name=idle",
                        "--mode=replicated-job",
                        "--replicas=0",
                        "--label=io.skep.schedule=*/2 * * * * *",
                        "--constraint=node.role==manager",
                        "bb:1",
                        "true")
                .expect();
        assertThat(skep("job", "run", "idle").expectFailure())
                .contains("job idle is suspended", "skep service scale idle=1");
        assertThat(skep("job", "ls").expect())
                .containsPattern("(?m)^cron_often +@every 15m .*[0-9]:[0-9]{2}")
                .containsPattern("(?m)^cron_nightly +0 3 \\? \\* \\* .* 03:00")
                .containsPattern("(?m)^idle .* UTC +- +- +suspended$");
        manager.docker("service", "scale", "--detach", "idle=1", "cron_often=0").expect();
        assertThat(skep("job", "ls").expect()).containsPattern("(?m)^cron_often .* suspended$");
        Await.until(
                "the resumed job has run",
                LabSwarm.SOON,
                () -> manager.docker("service", "ps", "idle").expect().contains("Complete "),
                () -> skep("job", "ls").out());
        manager.docker("service", "rm", "idle", "cron_often", "cron_nightly").expect();
    }

    @Test
    void deploysOneServiceRunsJobsAndDeletesTheData() throws IOException {
        String yaml = """
                x-app: &app
                  image: bb:1
                  command: sh -c 'echo $$VERSION >>/data/rows; exec sleep 3600'
                  environment: {VERSION: "%s"}
                  stop_grace_period: 100ms
                  deploy: {update_config: {monitor: 500ms}, placement: {constraints: [node.role == manager]}}
                services:
                  db: {<<: *app, volumes: ["data:/data", "photos:/photos"]}
                  web: {<<: *app, volumes: ["./uploads:/data", /cache], depends_on: [db]}
                jobs:
                  dump: {image: "bb:1", command: cat /data/rows, volumes: ["data:/data"], triggers: {manual: true}}
                  tidy:
                    image: bb:1
                    triggers: {schedule: [{cron: "0 3 29 2 *", missed_fires: skip}, {cron: "0 4 29 2 *", missed_fires: skip}]}
                volumes: {data: {}, photos: {external: true, name: parts_photos}}
                """;
        Path file = write("parts/compose.yaml", yaml.formatted("1"));
        stack("deploy", file).expect();
        assertThat(skep("job", "ls").expect())
                .containsPattern("(?m)^parts_dump +@manual +UTC +- +- +-$")
                .containsPattern("(?m)^parts_tidy +0 3 29 2 \\*; 0 4 29 2 \\* .* 03:00");

        String web = running("parts_web");
        write("parts/compose.yaml", yaml.formatted("2"));
        assertThat(stack("deploy", file, "db").expectFailure()).contains("skep stack deploy --service db");
        assertThat(services("db")).isEmpty();
        assertThat(stack("diff", file, "--service", "db").expect())
                .contains("restarts parts_db.1")
                .doesNotContain("parts_web");
        assertThat(stack("deploy", file, "--service", "db", "--prune").expect())
                .contains("Service db of stack parts is deployed.");
        assertThat(running("parts_web")).isNotEmpty().isEqualTo(web);
        assertThat(skep("job", "run", "parts_dump").expect()).contains("1\n2");

        skep("stack", "rm", "parts").expect();
        assertThat(skep("stack", "rm", "parts", "--volumes", "--yes").expect())
                .containsPattern("(?m)^parts_data .* current .* /data$")
                .contains("./uploads:/data", "parts_web.1.anonymous-cache", "parts_photos is kept: it is external");
        assertThat(manager.docker("volume", "ls", "-q", "-f", "name=parts_").lines())
                .containsExactly("parts_photos");
        assertThat(skep("status").out()).doesNotContain("parts_data", "parts_web");

        stack("deploy", file, "--service", "db").expect();
        assertThat(services("parts")).containsExactly("parts_db");
        assertThat(manager.docker("exec", "parts_db.1", "cat", "/data/rows").expect())
                .isEqualTo("2");
        skep("stack", "rm", "parts", "--volumes", "--yes").expect();
        assertThat(manager.docker("volume", "ls", "-q", "-f", "name=parts_").lines())
                .containsExactly("parts_photos");
        skep("volume", "rm", "parts_photos").expect();
    }

    @Test
    void aRemovalThatNamesNoStackKeepsTheDataForAWeek() throws IOException {
        Path file = write("unnamed/compose.yaml", """
                x-app: &app {image: "bb:1", command: sh -c 'echo row >>/data/rows; exec sleep 3600', stop_grace_period: 100ms}
                services:
                  db: {<<: *app, volumes: ["data:/data"], deploy: {placement: {constraints: [node.role == manager]}}}
                  agent: {<<: *app, volumes: ["each:/data"], deploy: {mode: global}}
                volumes: {data: {}, each: {}}
                """);
        stack("deploy", file).expect();
        skep("volume", "replicate", "unnamed_data", "--method", "periodic").expect();
        Map<String, String> inProject = new HashMap<>(variables(manager.socket()));
        inProject.put("COMPOSE_FILE", file.toString());
        Supplier<Shell.Result> unnamed =
                () -> SkepCli.run(LabSwarm.SOON.multipliedBy(3), inProject, List.of("stack", "rm", "-v", "--yes"));

        assertThat(skep("stack", "rm", "-v", "--yes", "").expectFailure()).contains("a stack name is empty");
        assertThat(unnamed.get().expect()).contains("The data of unnamed_data is kept for 7 days");
        assertThat(services("unnamed")).isEmpty();
        assertThat(worker.docker("volume", "ls", "-q", "-f", "name=unnamed_").lines())
                .singleElement()
                .asString()
                .startsWith("unnamed_each.replaced-");
        String old =
                manager.docker("volume", "ls", "-q", "-f", "name=unnamed_data").expect();
        assertThat(skep("volume", "inspect", old).expect()).contains("ExpiresAt");
        assertThat(skep("image", "prune", "--force", "--node", "").expectFailure())
                .contains("--node is empty");
        Shell.Result leave = SkepCli.runProcess(LabSwarm.SOON, Map.of(), List.of("cluster", "leave", "--dry-run", ""));
        assertThat(leave.expectFailure()).contains("HOST is empty");

        stack("deploy", file, "--service", "db").expect();
        assertThat(manager.docker("exec", "unnamed_db.1", "cat", "/data/rows").expect())
                .isEqualTo("row");
        assertThat(unnamed.get().expect()).contains(old + " is kept: it is old data");

        skep("volume", "rename", old, "unnamed_data").expect();
        stack("deploy", file, "--service", "db").expect();
        assertThat(manager.docker("exec", "unnamed_db.1", "cat", "/data/rows").expect())
                .isEqualTo("row\nrow");
        skep("stack", "rm", "unnamed", "-v", "--yes").expect();
        assertThat(skep("volume", "ls").expect()).doesNotContain("unnamed_");
    }

    @Test
    void refusesAnotherDeviceForAVolumeThatExists() throws IOException {
        String yaml = """
                services:
                  web:
                    image: bb:1
                    command: sleep 3600
                    stop_grace_period: 100ms
                    volumes: ["films:/films"]
                    deploy: {update_config: {monitor: 500ms}, placement: {constraints: [node.role == manager]}}
                volumes:
                  films: {driver_opts: {type: none, o: bind, device: %s}}
                """;
        Path oldDisk = write("old-disk/name", "old").resolveSibling(".").normalize();
        Path newDisk = write("new-disk/name", "new").resolveSibling(".").normalize();
        Path file = write("cinema/compose.yaml", yaml.formatted(oldDisk));
        stack("deploy", file).expect();
        assertThat(stack("deploy", file).expect()).contains("is up to date");

        write("cinema/compose.yaml", yaml.replaceFirst("\\{driver_opts.*", "{}"));
        assertThat(stack("diff", file).expectFailure()).contains("driver_opts.device, driver_opts.o, driver_opts.type");
        write("cinema/compose.yaml", yaml.formatted(newDisk));
        assertThat(stack("deploy", file).expectFailure()).contains("with another driver_opts.device,");
        skep("compose", "-f", file.toString(), "down").expect();
        String advice = skep("compose", "-f", file.toString(), "up", "-d").expectFailure();

        skep(advice.replaceFirst("(?s).*\"skep (volume rm [^\"]*)\".*", "$1").split(" ", -1))
                .expect();
        skep("compose", "-f", file.toString(), "up", "-d").expect();
        assertThat(manager.docker("exec", "cinema_web.1", "cat", "/films/name").expect())
                .isEqualTo("new");
        assertThat(oldDisk.resolve("name")).hasContent("old");
        skep("stack", "rm", "cinema", "--volumes", "--yes").expect();
    }

    @Test
    void aStackKeepsItsNameAndItsFileAsLongAsItsData() throws IOException {
        String yaml = """
                name: MyApp
                services:
                  web:
                    image: bb:1
                    command: sh -c 'echo %s >>/data/rows; exec sleep 3600'
                    stop_grace_period: 100ms
                    volumes: ["data:/data"]
                    deploy: {update_config: {monitor: 500ms}, placement: {constraints: [node.role == manager]}}
                volumes: {data: {}}
                """;
        Path former = write("capitals/docker-compose.yaml", yaml.formatted("yaml"));
        write("capitals/docker-compose.yml", yaml.formatted("yml"));
        String directory = "--project-directory=" + former.getParent();
        // What release 0.5.0 made of this directory.
        stack("deploy", former, "MyApp").expect();

        assertThat(skep("stack", "deploy", directory).expect()).contains("Stack MyApp is up to date");
        skep("stack", "rm", "MyApp").expect();
        skep("compose", directory, "up", "-d").expect();
        assertThat(manager.docker("exec", "MyApp_web.1", "cat", "/data/rows").expect())
                .isEqualTo("yaml\nyaml");

        skep("stack", "rm", "MyApp", "--volumes", "--yes").expect();
        skep("stack", "deploy", directory).expect();
        assertThat(skep("stack", "deploy", directory).expect()).contains("Stack myapp is up to date");
        assertThat(manager.docker("exec", "myapp_web.1", "cat", "/data/rows").expect())
                .isEqualTo("yml");
        skep("stack", "rm", "myapp", "--volumes", "--yes").expect();
    }

    @Test
    void anOperatorDeploysFailsAndRollsBack() throws IOException {
        skep("access", "socket", "team", "--role", "operator", "--stack", "team")
                .expect();
        Path socket = manager.directory().resolve("data/sockets/team/docker.sock");
        String host = "unix://" + socket;
        String file = write("team/compose.yaml", BLOG).toString();
        release("team", "1", "true", "true");
        assertThat(skepAt(host, "stack", "deploy", "other", "-c", file).expectFailure())
                .contains("access denied");
        skepAt(host, "stack", "deploy", "-c", file).expect();
        release("team", "2", "true", "true");
        skepAt(host, "stack", "deploy", "-c", file).expect();
        assertThat(version("team_web")).isEqualTo("2 token-2 page-2");
        skepAt(host, "stack", "rollback", "team").expect();
        assertThat(version("team_web")).isEqualTo("1 token-1 page-1");

        release("team", "3", "false", "true");
        assertThat(skepAt(host, "stack", "deploy", "-c", file).expectFailure())
                .contains("  migrating to 3", "the stack was rolled back;");
        assertThat(version("team_web")).isEqualTo("1 token-1 page-1");
        assertThat(skep("secret", "versions", "team_token").expect()).containsPattern("(?m)^1 .* current");
        skepAt(host, "stack", "rm", "team").expect();
    }

    /** Writes a version of {@link #BLOG}, with the commands that decide whether its job and its service succeed. */
    private void release(String stack, String version, String migration, String start) throws IOException {
        write(stack + "/.env", "VERSION=" + version + "\nMIGRATION=" + migration + "\nSTART=" + start + "\n");
        write(stack + "/token.txt", "token-" + version + " ");
        write(stack + "/site/page", "page-" + version);
    }

    private String running(String service) {
        return manager.docker("ps", "-f", "name=" + service, "--format", "{{.Label \"com.docker.swarm.task.id\"}}")
                .expect();
    }

    private String version(String service) {
        return manager.docker(
                        "exec",
                        container(service),
                        "sh",
                        "-c",
                        "echo -n $VERSION ''; cat /run/secrets/token /site/page")
                .expect();
    }

    private Path write(String name, String content) throws IOException {
        Path file = lab.state().resolve(name);
        Files.createDirectories(file.getParent());
        return Files.writeString(file, content);
    }

    private Shell.Result stack(String subcommand, Path file, String... options) {
        List<String> arguments = new ArrayList<>(List.of("stack", subcommand, "-c", file.toString()));
        arguments.addAll(List.of(options));
        return skep(arguments.toArray(String[]::new));
    }

    private Shell.Result skep(String... arguments) {
        return skepAt(manager.socket(), arguments);
    }

    private Shell.Result skepAt(String host, String... arguments) {
        return SkepCli.run(LabSwarm.SOON.multipliedBy(3), variables(host), List.of(arguments));
    }

    private Shell.Result buildAndDeploy(Path file, String... options) {
        List<String> arguments = new ArrayList<>(List.of("stack", "deploy", "-c", file.toString()));
        arguments.addAll(List.of(options));
        return SkepCli.runProcess(LabSwarm.SOON.multipliedBy(3), variables(manager.socket()), arguments);
    }

    private Map<String, String> variables(String host) {
        return Map.of("DOCKER_HOST", host, "DOCKER_CONFIG", lab.state() + "/docker-config");
    }

    private String inspect(String format, String... services) {
        List<String> command = new ArrayList<>(List.of("service", "inspect", "--format", format));
        command.addAll(List.of(services));
        return manager.docker(command.toArray(String[]::new)).expect();
    }

    /** The docker CLI sends the two references to one secret in random order. */
    private String specs(String... services) {
        return inspect("{{json .Spec}}", services)
                // Docker drops this label, and Skep adds it again only to a service that changes.
                .replace(",\"io.skep.compose\":\"true\"", "")
                .replaceAll(
                        "(\\{\"File\":\\{\"Name\":\"other\"[^}]*}[^}]*}),(\\{\"File\":\\{\"Name\":\"token\"[^}]*}[^}]*})",
                        "$2,$1");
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
