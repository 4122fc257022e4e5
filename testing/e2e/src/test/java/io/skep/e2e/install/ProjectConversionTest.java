package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;

/** The owner of a project that Docker Compose runs on a Skep node turns it into a stack, and back. */
@Tag("privileged")
@Tag("slow")
@ExtendWith(FailureDiagnostics.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class ProjectConversionTest {
    private static final Path COMPOSE =
            Path.of(System.getProperty("skep.newer.docker", "")).resolveSibling("docker-compose/bin/docker-compose");
    private static final String CONVERT = "skep cluster adopt --yes --project shop";
    private static final List<String> MOUNTS = List.of("named", "bound", "anonymous");

    /** Each start adds a row to each mount. While the file {@code broken} exists, a task fails after that. */
    private static final String SHOP = """
            services:
              web:
                image: bb:1
                command:
                  - sh
                  - -c
                  - |
                    for mount in named bound anonymous; do echo row >>/www/$$mount/rows; done
                    if [ -e /www/bound/broken ] && ! grep -qx "$$(hostname)" /www/bound/broken; then exit 3; fi
                    exec httpd -f -p 80 -h /www
                restart: always
                stop_grace_period: 1s
                ports: ["8080:80"]
                volumes: ["data:/www/named", "./files:/www/bound", /www/anonymous]
              peer:
                image: bb:1
                command: sleep 9999
                stop_grace_period: 1s
                depends_on: [web]
            volumes:
              data:
            """;

    private static final String BLOG = """
            services:
              app:
                image: bb:1
                command: sleep 9999
                stop_grace_period: 1s
            """;

    private DebianLab lab;
    private DebianHost host;
    private String blog;

    @BeforeAll
    void start() throws IOException {
        assumeTrue(Files.isExecutable(COMPOSE), "Compose is not installed");
        lab = new DebianLab("conv");
        host = lab.addBare(1).getFirst();
        type("skep cluster init " + host.name() + "; skep cluster apply --yes --package " + DebianLab.packages());
        installCompose();
        host.shell("""
                for project in shop blog; do
                  install -D $project.yaml /srv/$project/compose.yaml
                  env -C /srv/$project docker-compose up -d
                done
                """).expect();
        blog = containers("blog");
        assertRows(1);
    }

    @AfterAll
    void stop() {
        if (lab != null) {
            lab.close();
        }
    }

    @Test
    @Order(1)
    void skepComposeNamesBothWays() {
        String before = containers("shop");
        host.shell("ln -s /srv/shop /srv/link").expect();
        for (String verb : List.of("up -d", "down", "-p shop --project-directory /srv/link ps")) {
            assertThat(host.shell("cd /srv/shop; skep compose " + verb).expectFailure())
                    .contains("keep using docker compose", "skep cluster adopt --project shop");
        }
        assertThat(host.shell("cd /srv/shop; skep compose version; skep compose config")
                        .expect())
                .contains("8080");
        assertThat(host.shell("""
                mkdir /srv/idle; cd /srv/idle; echo 'services: {web: {image: "bb:1"}}' >compose.yaml
                docker-compose create; skep compose ps 2>&1; docker-compose down
                """).expect())
                .as("stopped containers")
                .contains("Warning: project idle belongs to Docker Compose");
        host.shell("mkdir shop; cp /srv/shop/compose.yaml shop; cd shop; skep compose ps")
                .expect();
        assertThat(services()).isEmpty();
        assertThat(containers("shop")).isEqualTo(before);
    }

    @Test
    @Order(2)
    void thePlanChangesNothingAndNamesWhatOthersWouldLose() {
        String before = containers("shop");
        assertThat(type(CONVERT + " --dry-run"))
                .contains("volume shop_data", "./files in place", "the files match the containers", "Nothing blocks")
                .doesNotContain("blog", "warning");
        assertThat(typeFailing("skep cluster adopt --project none")).contains("no container of a Compose project none");

        host.shell("""
                docker create --name guest --network shop_default bb:1 true
                docker create --name rider --network container:shop-web-1 bb:1 true
                """).expect();
        assertThat(typeFailing(CONVERT))
                .contains("network shop_default is shared with guest", "container rider shares a namespace");
        host.shell("docker rm guest rider").expect();
        assertThat(containers("shop")).isEqualTo(before);
    }

    @Test
    @Order(3)
    void aStackThatFailsGivesWayToTheContainers() {
        String before = identities();
        String volumes = host.shell("docker volume ls -q | sort").expect();
        host.shell("docker exec shop-web-1 hostname >/srv/shop/files/broken").expect();

        assertThat(typeFailing(CONVERT + " --timeout 15s"))
                // The task keeps restarting, so the last check finds it in either state.
                .containsPattern("shop-web-1 (is not running|has just started, and may keep restarting)")
                .contains("runs under Docker Compose as before", "failed and was undone");

        host.shell("rm /srv/shop/files/broken").expect();
        // The rows of the failed tasks are kept too.
        assertThat(rows()).isGreaterThan(2);
        assertProjectIsAsBefore(before);
        assertThat(host.shell("docker volume ls -q | sort").expect()).isEqualTo(volumes);
    }

    @Test
    @Order(4)
    void anInterruptedConversionCanBeUndone() {
        String before = identities();
        int rows = rows();
        killAt("waiting for the stack", CONVERT);
        assertRows(rows + 1);
        host.shell("systemctl restart skepd").expect();
        Await.untilSucceeds(() -> host.shell("docker service ls"));

        type(CONVERT + " --undo");

        assertRows(rows + 2);
        assertProjectIsAsBefore(before);
    }

    @Test
    @Order(5)
    void anInterruptedConversionContinuesWithTheDataAndPorts() {
        int rows = rows();
        killAt("starting the stack", CONVERT);
        assertThat(host.shell("docker inspect -f '{{.State.Status}} {{.HostConfig.RestartPolicy.Name}}' shop-web-1")
                        .expect())
                .isEqualTo("exited no");

        type(CONVERT);

        assertStack(rows + 1);
        String tasks = host.shell("docker ps -q | sort").expect();
        host.shell("cd /srv/shop; skep compose up -d").expect();
        assertThat(host.shell("docker ps -q | sort").expect()).isEqualTo(tasks);
    }

    @Test
    @Order(6)
    void leaveIsTheWayBackAndTheProjectCanBeConvertedAgain() {
        int rows = rows();
        assertThat(type("skep cluster leave --yes --stack shop")).contains("it runs from /srv/shop/compose.yaml");
        assertRows(rows + 1);
        assertThat(services()).isEmpty();
        assertThat(containers("shop")).contains("shop-web-1", "shop-peer-1");

        type(CONVERT + " " + host.name());

        assertStack(rows + 2);
    }

    @Test
    @Order(7)
    void theFixForASharedNetworkKeepsTheProjectsConnected() {
        host.shell("""
                docker network create front
                for project in left right; do
                  install -D blog.yaml /srv/$project/compose.yaml
                  printf '%s\\n' "    container_name: $project" 'networks: {default: {name: front, external: true}}' \\
                    >>/srv/$project/compose.yaml
                  env -C /srv/$project docker-compose up -d
                done
                """).expect();
        String fix = "skep net rm front && skep net create front";
        assertThat(typeFailing("skep cluster adopt --yes --project left")).contains("shared with right", fix);

        host.shell("docker stop left right; " + fix + "; docker start left right")
                .expect();
        type("skep cluster adopt --yes --project left");

        assertThat(services()).contains("left_app");
        host.shell("docker exec right nslookup -type=a left.").expect();
        host.shell("cd /srv/left; skep compose exec -T app nslookup -type=a right.")
                .expect();
    }

    @Test
    @Order(8)
    void leaveKeepsFilesWithKeysThatOnlyComposeHas() {
        host.shell("""
                cd /srv
                for project in vpn compose/client; do install -D "$OLDPWD/blog.yaml" $project/compose.yaml; done
                printf '    %s\\n' 'container_name: gluetun' 'mac_address: 02:42:ac:11:00:09' >>vpn/compose.yaml
                mv vpn/compose.yaml vpn/tunnel.yaml
                env -C vpn docker-compose -f tunnel.yaml up -d
                """).expect();
        assertThat(type("skep cluster adopt --yes --project vpn")).contains("runs without mac_address");
        // The stack that the adoption of a whole host makes of such a file.
        host.shell("""
                cd /srv/compose/client
                echo '    deploy: {labels: {io.skep.network-mode: "service:vpn_app"}}' >>compose.yaml
                skep compose up -d
                sed -i '$s/.*/    network_mode: container:gluetun/' compose.yaml
                """).expect();

        assertThat(type("skep cluster leave --dry-run --stack vpn --stack client"))
                .contains("it runs from /srv/vpn/tunnel.yaml", "it runs from /srv/compose/client/compose.yaml");

        host.shell("skep stack rm client").expect();
        type("skep cluster leave --yes --stack vpn");
        assertThat(host.shell("docker exec gluetun cat /sys/class/net/eth0/address")
                        .expect())
                .isEqualTo("02:42:ac:11:00:09");
    }

    @Test
    @Order(9)
    void aStackThatWasUpdatedAfterAnInterruptionStays() {
        String convert = "skep cluster adopt --yes --project blog";
        killAt("waiting for the stack", convert);
        host.shell("cd /srv/blog; sed -i s/bb:1/bb:2/ compose.yaml; skep compose up -d")
                .expect();

        assertThat(typeFailing(convert + " --undo")).contains("it has got another image");
        assertThat(type(convert)).contains("stack blog stays as it is");

        assertThat(host.shell("docker ps -a --format '{{.Names}}'").expect()).doesNotContain("blog-");
        assertThat(host.shell("docker service ls --filter name=blog_app").expect())
                .contains("bb:2", "1/1");
    }

    @Test
    @Order(10)
    void aProjectOnAWorkerKeepsItsDataThere() throws IOException {
        host.shell("skep stack rm shop").expect();
        DebianHost manager = host;
        host = lab.addBare(2).getFirst();
        type("skep cluster add --yes --role worker " + host.name() + " --package " + DebianLab.packages());
        installCompose();
        host.shell("install -D shop.yaml /srv/store/compose.yaml; cd /srv/store; docker-compose up -d")
                .expect();
        assertRows(1);
        assertThat(host.shell("cd /srv/store; skep compose up -d").expectFailure())
                .contains("--project store");

        type("skep cluster adopt --yes --project store");

        assertRows(2);
        assertThat(manager.shell("docker service inspect -f '{{json .Spec}}' store_web")
                        .expect())
                .doesNotContain("node.id==");
        manager.shell("docker service update --force store_web").expect();
        assertRows(3);
    }

    private void installCompose() throws IOException {
        Files.copy(lab.image(), host.directory().resolve("image.tar"));
        Files.writeString(host.directory().resolve("shop.yaml"), SHOP);
        Files.writeString(host.directory().resolve("blog.yaml"), BLOG);
        host.shell("install %s /usr/bin/docker-compose; install %s /usr/sbin/docker; docker load -i image.tar"
                        .formatted(COMPOSE, Path.of(System.getProperty("skep.newer.docker"), "usr/bin/docker")))
                .expect();
    }

    private void assertProjectIsAsBefore(String identities) {
        assertThat(services()).isEmpty();
        host.shell("cd /srv/shop; docker-compose exec -T peer wget -qO- http://web/named/rows; docker-compose up -d")
                .expect();
        assertThat(identities()).isEqualTo(identities);
        assertThat(containers("blog")).isEqualTo(blog);
    }

    private void assertStack(int rows) {
        assertRows(rows);
        assertThat(services()).containsExactlyInAnyOrder("shop_web", "shop_peer");
        assertThat(host.shell("docker ps -a --format '{{.Names}}'").expect()).doesNotContain("shop-");
        assertThat(host.shell("docker volume ls -q").lines())
                .containsExactlyInAnyOrder("shop_data", "shop_web.1.anonymous-www-anonymous");
        assertThat(host.shell("cat /srv/shop/files/rows").lines()).hasSize(rows);
        host.shell("cd /srv/shop; skep compose exec -T peer wget -qO- http://web/named/rows")
                .expect();
        assertThat(containers("blog")).isEqualTo(blog);
    }

    /** Requires the same rows in all mounts, and returns their number. */
    private int rows() {
        int rows = get("bound").lines().size();
        assertRows(rows);
        return rows;
    }

    private void assertRows(int rows) {
        for (String mount : MOUNTS) {
            Await.untilSucceeds(() -> get(mount));
            assertThat(get(mount).lines()).as(mount).hasSize(rows);
        }
    }

    private Shell.Result get(String mount) {
        return Shell.run(
                "curl", "-fsS", "-m", "5", "--noproxy", "*", "http://" + host.address() + ":8080/" + mount + "/rows");
    }

    private List<String> services() {
        return host.shell("docker service ls --format '{{.Name}}'").lines();
    }

    private String identities() {
        return inspect("shop", "{{.Id}} {{.State.Status}} {{.HostConfig.RestartPolicy.Name}}");
    }

    private String containers(String project) {
        return inspect(project, "{{.Id}} {{.State.Status}} {{.State.StartedAt}}");
    }

    private String inspect(String project, String format) {
        return host.shell("cd /srv/%s; docker inspect -f '{{.Name}} %s' $(docker-compose ps -aq | sort)"
                        .formatted(project, format))
                .expect();
    }

    private String type(String lines) {
        return lab.follow(lines, _ -> false).expect();
    }

    private String typeFailing(String lines) {
        Shell.Result result = lab.follow(lines, _ -> false);
        result.expectFailure();
        return result.out();
    }

    private void killAt(String text, String command) {
        assertThat(lab.follow(command, line -> line.contains(text)).out()).contains(text);
    }
}
