package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Tests the verbs of {@code skep compose} that stop, remove, start and list containers, for tasks on a worker. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ComposeLifecycleTest {
    private static final String HEAD = """
    x-app: &app
      image: bb:1
      init: true
      command: httpd -f -p 80
      deploy: {placement: {constraints: [node.role==worker]}, update_config: {monitor: 100ms}}
    services:
    """;

    private final Lab lab = new Lab("downs");
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);

    @BeforeAll
    void start() {
        for (LabHost host : lab.hosts()) {
            host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            host.load(lab.image());
        }
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager);
        swarm.join(worker, "worker");
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void downFreesPortsAndKeepsDataAndHistory() throws IOException {
        Project shop = new Project("shop", """
      db: {<<: *app, ports: ['8080:80'], volumes: ['db:/data']}
    volumes: {db: {}}
    """);
        shop.compose("down -v -t 60 --remove-orphans").expect();
        shop.deploy();
        shop.exec("db", "touch /data/row");
        String history = skep("stack history shop --format json").expect();
        assertThat(skep("volume rm shop_db").expectFailure()).contains("in use");

        assertThat(shop.compose("down").expect()).isEmpty();
        assertThat(shop.compose("ps -aq").expect()).isEmpty();
        assertThat(skep("compose ls -aq").lines()).doesNotContain("shop");
        assertThat(shop.compose("start").expectFailure()).contains("no container to start");
        Project other = new Project("other", "  web: {<<: *app, ports: ['8080:80']}");
        other.deploy();
        assertThat(shop.compose("up -d").expectFailure()).contains("already in use by service 'other_web'");
        assertThat(other.compose("kill").err()).contains("the stop signal precedes SIGKILL for web");
        assertThat(shop.compose("up -d").expectFailure()).contains("a stopped service keeps its ports");
        assertThat(other.compose("start").err()).contains("a new container replaces other-web-1");
        skep("compose -p other down").expect();
        shop.deploy();
        assertThat(shop.exec("db", "ls /data")).isEqualTo("row");
        assertThat(skep("stack history shop --format json").expect()).isEqualTo(history);

        shop.compose("rm -fs db").expect();
        skep("volume rm shop_db").expect();
        assertThat(skep("volume ls").expect()).doesNotContain("shop_db");
        assertThat(skep("status").out()).doesNotContain("shop_db");
        shop.edit("ports:", "environment: [MAJOR=2], ports:");
        shop.compose("up --wait").expect();
        assertThat(shop.exec("db", "ls /data; echo $MAJOR")).isEqualTo("2");
        assertThat(skep("volume ls").expect()).containsPattern("shop_db .*pinned");
    }

    @Test
    void downNamesOldDataAndARemovalStillFindsIt() throws IOException {
        Project relic = new Project("relic", "  db: {<<: *app, volumes: ['db:/data']}\nvolumes: {db: {}}\n");
        relic.compose("up -d").expect();
        relic.exec("db", "touch /data/row");
        relic.compose("stop").expect();
        relic.write("newer/row", "imported");
        skep("volume import relic_db " + relic.directory.resolve("newer")).expect();

        assertThat(relic.compose("down -v").err()).containsPattern("relic_db.replaced-\\w+ is kept: it is old data");
        assertThat(skep("stack rm relic --volumes --dry-run").expect())
                .contains("relic_db.replaced-", "Would remove service relic_db");
        assertThat(skep("volume ls").expect()).contains("relic_db.replaced-");

        skep("stack rm relic --volumes --yes").expect();
        assertThat(skep("volume ls").expect()).doesNotContain("relic_db");
    }

    @Test
    void theLeaderFinishesAStopWithoutItsClient() throws IOException {
        Project relay = new Project("relay", """
                  db: {<<: *app}
                  web: {<<: *app, depends_on: [db], init: false, stop_grace_period: 1h}
                """);
        relay.compose("up -d").expect();
        String web = relay.compose("ps -q web").expect();

        skep("stop -p relay --detach").expect();

        assertThat(relay.exec("db", "echo running")).isEqualTo("running");
        worker.docker("kill", web).expect();
        Await.untilPrintsOnly(() -> relay.compose("ps -q"), "");
    }

    @Test
    void auditsEachServiceOfAStopAndAStartAsTheCommandNamesIt() throws IOException {
        Project diary = new Project("diary", """
                  db: {<<: *app}
                  web: {<<: *app, depends_on: [db]}
                """);
        diary.compose("up -d").expect();
        skep("access grant alice admin").expect();
        skep("access enable").expect();
        try {
            skep("stop diary_db diary_web").expect();
            skep("start diary_web").expect();
            diary.compose("stop web").expect();
        } finally {
            skep("access disable").expect();
        }

        String id = manager.docker("service", "inspect", "diary_web", "--format={{.ID}}")
                .expect();
        assertThat(skep("access log").lines())
                .filteredOn(line -> line.contains("diary"))
                .map(line -> line.replaceAll(".*/(\\w+)\",\"object\":\"(.*?)\".*", "$1 $2"))
                .containsExactly(
                        "stop diary_web",
                        "stop diary_db",
                        "start diary_db",
                        "start diary_web",
                        "stop diary_web (" + id + ")");
    }

    @Test
    void aServiceThatCrashesAfterAMoveOrAStartFailsTheCommand() throws IOException {
        Project frail = new Project("frail", """
                  db:
                    <<: *app
                    command: sh -c 'if test -e /data/bad; then sleep 1; exit 3; fi; exec httpd -f'
                    volumes: ['db:/data']
                    deploy: {restart_policy: {delay: 100ms}}
                volumes: {db: {}}
                """);
        frail.compose("up -d").expect();
        frail.compose("exec -T db touch /data/bad").expect();
        skep("stop frail_db").expect();
        assertThat(skep("start frail_db").expectFailure()).contains("service frail_db failed", "exit (3)");

        frail.compose("down -v").expect();
        frail.compose("up -d").expect();
        frail.compose("exec -T db touch /data/bad").expect();
        LabHost other =
                worker.docker("ps", "-q", "-f", "name=frail_db").expect().isEmpty() ? worker : manager;
        assertThat(skep("volume move frail_db --to " + other.name()).expectFailure())
                .contains("the data is in place, but service frail_db failed", "exit (3)");
        skep("stack rm frail").expect();
    }

    @Test
    void anUpdateOfOneServiceFollowsThePolicyOfItsStack() throws IOException {
        String services = """
                  web: {<<: *app, deploy: {}, ports: ['8099:80']}
                """;
        Project strict = new Project("strict", services);
        strict.deploy();
        String breaking = "service update --deploy --force --label-add io.skep.listen-ports=81 --wait-timeout 3 ";
        assertThat(skep(breaking + "strict_web").expectFailure()).contains("the stack was rolled back");
        skep("service update --deploy --publish-rm 80 strict_web").expect();
        assertThat(skep("service ls").expect()).doesNotContain("8099");

        Project composed = new Project("composed", services);
        composed.compose("up -d").expect();
        assertThat(skep(breaking + "composed_web").expectFailure()).contains("the stack was rolled back");
        assertThat(manager.docker("service", "inspect", "-f", "{{.Spec.Labels}}", "composed_web")
                        .expect())
                .doesNotContain("io.skep.listen-ports");
        skep("stack rm strict composed").expect();
    }

    @Test
    void downDeletesOnlyTheVolumesThatComposeWould() throws IOException {
        worker.docker("volume", "create", "photos_outside").expect();
        Project photos = new Project("photos", """
      web: {<<: *app, volumes: ['db:/v/db', 'photos_outside:/v/external', './library:/v/library', /v/anonymous]}
      side: {<<: *app, volumes: ['db:/db:ro']}
    volumes: {db: {}, photos_outside: {external: true}}
    """);
        photos.deploy();
        photos.exec("web", "for each in /v/*; do touch $each/file; done");
        assertThat(photos.compose("down -v side").err()).contains("photos_db is kept: service photos_web uses it");
        assertThat(photos.compose("--dry-run down").err()).contains("reuses the anonymous volumes of web;");
        assertThat(photos.compose("run -T web true").err())
                .contains("is removed when the command ends", "uses the service's anonymous volumes");
        assertThat(photos.compose("--dry-run down -v").err()).contains("Would delete volume photos_db");
        assertThat(photos.exec("web", "ls /v/*/file")).hasLineCount(4);
        assertThat(photos.inDirectory("stack rm -v </dev/null").out()).contains("has the data of ./library");

        assertThat(photos.compose("down -v").err()).contains("it has the data of ./library");
        skep("compose -p photos down -v").expect();
        photos.compose("up --wait").expect();
        assertThat(photos.exec("web", "echo /v/*/file")).isEqualTo("/v/external/file /v/library/file");
    }

    @Test
    void restartBringsMountedFilesButNoOtherEdit() throws IOException {
        Project site = new Project("site", """
      web:
        <<: *app
        environment: [COLOUR=red]
        volumes: ['./a.conf:/a:ro', './pages:/pages:ro', './state:/state']
        secrets: [token]
        configs: [inline]
    secrets: {token: {file: token}}
    configs: {inline: {content: red}}
    """);
        List<String> files = List.of("a.conf", "pages/b", "state/c", "token");
        for (String file : files) {
            site.write(file, "1");
        }
        site.deploy();
        String history = skep("stack history site --format json").expect();
        String id = site.compose("ps -q").expect();
        site.compose("restart").expect();
        assertThat(site.compose("ps -q").expect()).isNotEqualTo(id);
        assertThat(skep("stack history site --format json").expect()).isEqualTo(history);

        for (String file : files) {
            site.write(file, "2");
        }
        site.edit("red", "blue");
        assertThat(skep("-f " + site.file + " restart").err()).contains("differ", "skep compose restart");
        site.compose("restart").expect();
        assertThat(site.exec("web", "echo $(cat /a /pages/b /state/c /run/secrets/token) $(cat /inline) $COLOUR"))
                .isEqualTo("2222 red red");
        site.compose("stop").expect();
        site.write("pages/b", "3");
        site.compose("start").expect();
        assertThat(site.exec("web", "echo $(cat /pages/b) $COLOUR")).isEqualTo("3 red");
        site.edit("blue", "red");
        assertThat(site.compose("--dry-run up -d").err()).doesNotContain("Would");
    }

    @Test
    void listsStopsAndStartsContainers() throws IOException {
        Project blog = new Project("blog", """
      db: {<<: *app, container_name: store, healthcheck: {test: 'true', interval: 200ms}}
      setup: {<<: *app, command: 'sh -c "echo >>/runs/log"', volumes: ['runs:/runs']}
      web:
        <<: *app
        command: sh -c 'trap "touch /hup" HUP; while :; do sleep 1000 & wait; done'
        ports: ['8081:80', '127.0.0.1:8082:81']
        volumes: ['runs:/runs:ro']
        depends_on: {db: {condition: service_healthy}, setup: {condition: service_completed_successfully}}
    volumes: {runs: {}}
    """);
        blog.deploy();
        assertThat(blog.compose("ps").expect())
                .containsPattern(
                        "NAME +IMAGE +COMMAND +SERVICE +CREATED +STATUS +PORTS\nblog-web-1 +bb:1 .* web .* Up .*0.0.0.0:8081->80/tcp");
        assertThat(blog.compose("ps db --format json").expect()).contains("\"Health\":\"healthy\"");
        assertThat(manager.skep(
                                "ps",
                                "-f",
                                "name=blog-web",
                                "--format",
                                "{{.Label \"com.docker.compose.service\"}}\\t{{range .Publishers}}{{.PublishedPort}};{{end}}")
                        .expect())
                .isEqualTo("web\t8081;8082;");
        assertThat(blog.compose("ps -q db").expect())
                .startsWith(skep("ps -qf name=^store$").lines().getFirst());
        assertThat(blog.compose("port web 81").expect()).isEqualTo("127.0.0.1:8082");
        assertThat(blog.compose("top db").expect()).containsPattern("db +1 .*httpd");
        blog.compose("kill -s SIGHUP web").expect();
        blog.exec("web", "until test -e /hup; do sleep 0.1; done");

        blog.compose("kill web").expect();
        assertThat(blog.compose("ps --status exited --services").lines()).containsExactly("setup", "web");
        assertThat(skep("compose ls -a --filter name=blog").expect()).endsWith("exited(2), running(1)");
        blog.compose("stop").expect();
        assertThat(blog.compose("ps -q").expect()).isEmpty();
        blog.compose("start web").expect();
        assertThat(blog.exec("web", "wc -l </runs/log")).isEqualTo("2");
        blog.compose("rm -f").expect();
        blog.compose("restart").expect();
        assertThat(blog.compose("ps -a --format {{.Name}}:{{.State}}").lines())
                .containsExactly("blog-web-1:running", "store:running");
    }

    @Test
    void startsCreatedAndExitedContainersAndEndsDetachedRuns() throws IOException {
        Project wiki = new Project("wiki", """
      db: {<<: *app, container_name: wiki_postgres, volumes: ['db:/data']}
      once: {<<: *app, command: 'sh -c "echo >>/data/log; exit 3"', restart: 'no', volumes: ['db:/data']}
    volumes: {db: {}}
    """);
        wiki.compose("create").expect();
        assertThat(wiki.compose("ps -a --format {{.State}}").lines()).containsExactly("created", "created");
        skep("start wiki_postgres").expect();
        for (int runs = 1; runs <= 2; runs++) {
            wiki.compose("start once").expect();
            Await.untilPrintsOnly(() -> wiki.compose("ps -a --format {{.State}}:{{.ExitCode}} once"), "exited:3");
            assertThat(wiki.exec("db", "wc -l </data/log")).isEqualTo(String.valueOf(runs));
        }
        wiki.compose("run -d --name wiki_task db").expect();
        assertThat(skep("ps --format {{.Names}}").lines()).contains("wiki_task");
        assertThat(wiki.compose("rm -fs db").err()).contains("while wiki_task runs");
        Shell.Result down = wiki.compose("down");
        down.expect();
        assertThat(down.err()).contains("also removes wiki_task");
        assertThat(worker.docker("ps", "-qf", "name=wiki").expect()).isEmpty();

        wiki.compose("down -v").expect();
        wiki.compose("run --rm -T db touch /data/restored").expect();
        wiki.compose("up -d db").expect();
        assertThat(wiki.exec("db", "ls /data")).isEqualTo("restored");
    }

    @Test
    void startFailsIfARequiredDependencyWasRemoved() throws IOException {
        Project mail = new Project("mail", """
      db: {<<: *app, healthcheck: {test: 'true'}}
      web: {<<: *app, depends_on: {db: {condition: service_healthy}}}
    """);
        mail.compose("create").expect();
        mail.compose("rm -f db").expect();

        assertThat(mail.compose("start").expectFailure()).contains("its dependency db has no container");
        assertThat(mail.compose("ps -a --format {{.State}}").lines()).containsExactly("created");
    }

    @Test
    void aBareDownBesideAComposeFileAsksFirst() throws IOException {
        Project bare = new Project("bare", "");
        Path state = Files.createDirectory(lab.state().resolve("local"));
        Shell.Result result = Shell.run(
                "env",
                "-C",
                bare.directory.toString(),
                "SKEP_LOCAL_STATE=" + state,
                "SKEP_LOCAL_PREFIX=bare",
                "sh",
                "-c",
                "echo n | script -qec \"$0 down\" /dev/null",
                program());
        assertThat(result.out()).contains("use: skep compose down", "[y/N]", "nothing was changed");
        assertThat(state).exists();
    }

    private static String program() {
        return System.getProperty("skep.home") + "/bin/skep";
    }

    private Shell.Result skep(String line) {
        return manager.skep(line.split(" ", -1));
    }

    private final class Project {
        final Path directory;
        final Path file;

        Project(String name, String services) throws IOException {
            directory = lab.state().resolve(name);
            file = directory.resolve("compose.yaml");
            write("compose.yaml", HEAD + services);
        }

        void write(String name, String content) throws IOException {
            Path path = directory.resolve(name);
            Files.createDirectories(path.getParent());
            Files.writeString(path, content);
        }

        void edit(String from, String to) throws IOException {
            Files.writeString(file, Files.readString(file).replace(from, to));
        }

        void deploy() {
            skep("stack deploy --resolve-image never -c " + file).expect();
        }

        Shell.Result compose(String line) {
            return skep("compose -f " + file + " " + line);
        }

        Shell.Result inDirectory(String line) {
            return Shell.run(
                    "env",
                    "-C",
                    directory.toString(),
                    "DOCKER_HOST=" + manager.socket(),
                    "sh",
                    "-c",
                    "\"$0\" " + line,
                    program());
        }

        String exec(String service, String script) {
            return worker.docker("exec", compose("ps -q " + service).expect(), "sh", "-c", script)
                    .expect();
        }
    }
}
