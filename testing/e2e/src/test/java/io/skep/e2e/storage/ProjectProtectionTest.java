package io.skep.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.FailureDiagnostics;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A project that the real Docker Compose runs survives its machine, and comes back to it. */
@Tag("privileged")
@ExtendWith(FailureDiagnostics.class)
final class ProjectProtectionTest {
    private static final String CONTAINERS =
            "docker ps --all --no-trunc --format '{{.Names}} {{.ID}} {{.State}}' | sort";
    private static final String RECOVER = "skep recover --yes --node-is-off --password-file ../password";
    private static final String NOTES = """
            x-common: &common {image: "bb:1", stop_signal: SIGKILL, restart: unless-stopped}
            services:
              web:
                <<: *common
                command: httpd -f -h /data
                ports: ["8081:80"]
                volumes: ["data:/data", "./files:/files", "./title:/title:ro", "/anonymous"]
                labels: {io.skep.proxy.host: notes.lab.internal, io.skep.proxy.port: "80"}
              sidecar: {<<: *common, command: sleep 1d, network_mode: "service:web"}
            volumes: {data: {}}
            """;

    private final ProjectMachines machines = new ProjectMachines("pprot");

    @AfterEach
    void close() {
        machines.close();
    }

    private String sh(LabHost host, String script) {
        return machines.sh(host, script);
    }

    private String refusal(LabHost host, String script) {
        Shell.Result result = machines.attempt(host, script);
        assertThat(result.status()).as(result.out()).isNotZero();
        return result.out();
    }

    @Test
    void aWorkerTakesOverADatabaseAndABuiltImageAndTheOldManagerYields() throws IOException {
        List<LabHost> hosts = machines.start(2);
        LabHost home = hosts.get(0);
        LabHost standby = hosts.get(1);
        machines.swarm.init(home);
        machines.swarm.join(standby, "worker");
        home.load(ShopServer.image(machines.lab));
        ShopServer.writeSources(machines.lab.state().resolve("shop"));
        sh(home, "cp -a ../shop .; cd shop; chown -R 1234:56 .; chmod 600 .env; compose up -d");
        ShopServer.page(home, "hush-4711");
        Await.untilPrints(() -> home.skep("app", "ls"), "shop");
        String describe = "cd shop; stat -c '%n %u:%g %a' . .env compose.yaml; cat .env compose.yaml database.sh";
        String files = sh(home, describe);
        String containers = sh(home, CONTAINERS);
        int before = Integer.parseInt(sh(home, "ls shop/uploads | wc -l"));

        assertThat(sh(home, "skep app protect shop -y --share-state --password-file ../password"))
                .contains("shop_pg", "the files in " + machines.apps + "/shop", "The protection of project shop is on")
                .contains("survives after a command", "skep recover");
        assertThat(sh(standby, "docker image prune --all --force >/dev/null; ls; docker ps --all --quiet"))
                .doesNotContain("compose.yaml");
        assertThat(sh(home, "docker volume ls; skep volume ls; skep status --all || true"))
                .doesNotContain("project.shop ", "no service uses");
        sh(home, "touch shop/uploads/late; sync");
        machines.powerOff(home);

        assertThat(sh(standby, RECOVER))
                .containsPattern("shop +shop_pg +copy on " + standby.name())
                .contains("The recovered apps answer");
        assertThat(ShopServer.rowsAtStart(standby)).isGreaterThanOrEqualTo(before);
        assertThat(sh(standby, describe)).isEqualTo(files);
        assertThat(sh(standby, "cd shop; compose up -d")).doesNotContain("Recreate", "Build", "WARN", "warning");
        assertThat(sh(standby, CONTAINERS)).isEqualTo(containers);
        sh(standby, "cd shop; echo '# edited' >>compose.yaml");

        machines.powerOn(home);
        Await.untilPrints(() -> standby.skep("status", "--all"), "newer than the copy that took over");
        assertThat(sh(home, "docker ps --all --quiet")).isEmpty();
        assertThat(refusal(home, "cd shop; compose up -d"))
                .contains("is on node " + standby.name(), "skep app failback shop");

        int away = Integer.parseInt(sh(standby, "ls shop/uploads | wc -l"));
        assertThat(sh(standby, "skep app failback shop")).contains("Project shop is back home");
        assertThat(ShopServer.rowsAtStart(home)).isGreaterThanOrEqualTo(away);
        assertThat(sh(home, "cd shop; tail -1 compose.yaml; ls uploads.replaced-*/late; compose up -d"))
                .contains("# edited", "/late")
                .doesNotContain("Recreate");
        // The next copy follows at once, and pauses the writers for a moment.
        Await.untilPrintsOnly(() -> machines.attempt(home, CONTAINERS), containers);
        Await.untilPrintsOnly(() -> standby.docker("ps", "--all", "--quiet"), "");
    }

    @Test
    void aTakeoverRestoresAProjectFromItsBackupAndTheOldManagerStopsMakingBackups() throws IOException {
        List<LabHost> hosts = machines.start(2);
        LabHost home = hosts.get(0);
        LabHost standby = hosts.get(1);
        machines.swarm.init(home);
        machines.swarm.join(standby, "worker");
        deployNotes(home, home);
        String repository = " --repository $PWD/../repository --password-file ../password";
        sh(home, """
                mkdir settings; printf saved >settings/index.html
                docker service create --quiet --name wiki --publish 8083:80 --constraint node.role==manager --stop-signal KILL \\
                  --mount type=bind,source=$PWD/settings,target=/www --no-resolve-image bb:1 httpd -f -h /www""");
        sh(
                home,
                "skep app policy " + home.name() + " approved; skep backup configure" + repository
                        + "; skep backup run");
        write(home, "unsaved");
        home.disconnect();

        assertThat(sh(standby, "skep recover --yes --node-is-off" + repository))
                .containsPattern("notes +all of it +backup")
                .containsPattern("wiki +\\S+/settings +backup");
        assertHas(standby, "first");
        standby.awaitPage("8083", "saved");
        assertThat(sh(standby, "skep backup run 2>&1")).contains("so its last backup stays");
        assertThat(refusal(home, "skep backup run")).contains("another machine took over from this manager");

        home.reconnect();
        Await.untilPrintsOnly(() -> home.docker("ps", "--all", "--quiet", "--filter=name=notes"), "");
        Await.untilPrintsOnly(() -> home.docker("ps", "--quiet"), "");
        assertThat(refusal(home, "cd notes; compose up -d")).contains("is on node " + standby.name());
        sh(home, "skep app restore --release notes; cd notes; compose up -d");
        home.awaitPage("8081", "unsaved");
    }

    @Test
    void aTakeoverWithAStateFromBeforeAMoveLeavesTheProjectWhereItRuns() throws IOException {
        List<LabHost> hosts = machines.start(2);
        LabHost home = hosts.get(0);
        LabHost standby = hosts.get(1);
        machines.swarm.init(home);
        machines.swarm.join(standby, "worker");
        deployNotes(home, home);
        String repository = " --repository $PWD/../repository --password-file ../password";
        sh(
                home,
                "skep app policy " + home.name() + " approved; skep backup configure" + repository
                        + "; skep app protect notes -y; skep backup run");
        sh(home, "skep app move notes --to " + standby.name());
        write(standby, "moved");
        machines.powerOff(home);

        assertThat(sh(standby, "skep recover --yes --node-is-off" + repository))
                .contains("Project notes has moved here")
                .doesNotContain("the writes since");
        assertHas(standby, "moved");

        machines.powerOn(home);
        machines.swarm.assertAllReady(standby);
        sh(standby, "skep app move notes --to " + home.name());
        assertHas(home, "moved");
    }

    @Test
    void twoJoinedProjectsFailOverTogetherAndGoHomeToAReinstalledMachine() throws IOException {
        List<LabHost> hosts = machines.start(2);
        LabHost standby = hosts.get(0);
        LabHost home = hosts.get(1);
        machines.swarm.init(standby);
        machines.swarm.join(home, "worker");
        deployNotes(standby, home);
        sh(home, """
                docker run --detach --name helper --restart always --stop-signal KILL --network container:notes-web-1 \\
                  --volume $PWD/notes/files/sync:/sync bb:1 sleep 1d
                docker exec helper sh -c 'echo synced >/sync/file; sync'""");
        Await.untilPrints(() -> standby.skep("app", "ls"), "helper");
        sh(standby, "skep app protect notes -y; skep app protect helper -y");
        copyNow(standby);

        machines.powerOff(home);
        Await.untilContains(() -> machines.swarm.node(standby, home), "Down");
        sh(standby, "skep recover --yes --node-is-off");
        assertHas(standby, "first");
        assertThat(sh(standby, "docker exec helper cat /sync/file")).isEqualTo("synced");
        assertThat(sh(standby, "docker exec helper wget -qO- 127.0.0.1")).isEqualTo("first");
        write(standby, "away");

        machines.lab.remove(home);
        LabHost reinstalled = machines.lab.add(home.number(), "--disk", "4G");
        machines.boot(reinstalled);
        standby.docker("node", "rm", home.name()).expect();
        machines.swarm.join(reinstalled, "worker");
        Await.untilSucceeds(() -> standby.skep("app", "failback", "notes", "--dry-run"));
        assertThat(sh(standby, "skep app failback notes")).contains("back home");
        assertHas(reinstalled, "away");
        Await.untilPrintsOnly(() -> reinstalled.docker("exec", "helper", "wget", "-qO-", "127.0.0.1"), "away");
        assertThat(sh(reinstalled, "cd notes; compose up -d")).doesNotContain("Recreate");
    }

    @Test
    void anEmptyHostRecoversAProtectedProjectAndOneThatServesItsPort() throws IOException {
        List<LabHost> hosts = machines.start(3);
        LabHost home = hosts.get(0);
        LabHost standby = hosts.get(1);
        LabHost empty = hosts.get(2);
        machines.swarm.init(home);
        machines.swarm.join(standby, "worker");
        deployNotes(home, home);
        String run = "docker run --detach --restart always --stop-signal KILL --name ";
        sh(home, run + "vpn --publish 8082:82 bb:1 sleep 1d");
        sh(home, "mkdir torrent; printf queue >torrent/index.html");
        sh(home, run + "torrent --network container:vpn --volume $PWD/torrent:/www bb:1 httpd -f -p 82 -h /www");
        home.awaitPage("8082", "queue");
        String repository = " --repository $PWD/../repository --password-file ../password";
        sh(home, "skep backup configure" + repository + "; skep app protect notes -y; skep backup run");

        machines.powerOff(home);
        machines.powerOff(standby);
        assertThat(sh(empty, "skep recover --yes --wait-for-workers 0s" + repository))
                .contains("All apps in the backup answer")
                .doesNotContain("WARNING", "project.notes");
        assertHas(empty, "first");
        empty.awaitPage("8082", "queue");
    }

    /** Returns a manager without containers, the project's node, and a third one. */
    private List<LabHost> startNotes() throws IOException {
        List<LabHost> hosts = machines.start(3);
        LabHost manager = hosts.get(0);
        machines.swarm.init(manager);
        hosts.stream().skip(1).forEach(host -> machines.swarm.join(host, "worker"));
        manager.docker("node", "update", "--availability=drain", manager.name()).expect();
        deployNotes(manager, hosts.get(1));
        return hosts;
    }

    private void deployNotes(LabHost manager, LabHost home) throws IOException {
        home.load(machines.lab.image());
        Files.writeString(machines.lab.state().resolve("notes.yaml"), NOTES);
        sh(home, "mkdir notes; cd notes; cp ../../notes.yaml compose.yaml; echo diary >title; compose up -d");
        write(home, "first");
        Await.untilPrints(() -> manager.skep("app", "ls"), "notes");
    }

    private void write(LabHost host, String text) {
        sh(
                host,
                "docker exec notes-web-1 sh -c 'for file in /data/index.html /files/page /anonymous/page; do printf %s >$file; done; sync'"
                        .formatted(text));
    }

    private void assertHas(LabHost host, String text) {
        host.awaitPage("8081", text);
        assertThat(sh(host, "docker exec notes-web-1 cat /files/page /anonymous/page /title"))
                .isEqualTo(text + text + "diary");
    }

    private static void copyNow(LabHost manager) {
        Await.untilSucceeds(() -> manager.skep("volume", "replicate", "notes_data", "--now"));
    }

    @Test
    void movesWithoutAProtectionAndLeavesNoneBehind() throws IOException {
        List<LabHost> hosts = startNotes();
        LabHost manager = hosts.get(0);
        LabHost home = hosts.get(1);
        LabHost other = hosts.get(2);
        String move = "skep app move notes --yes --to ";

        other.load(machines.lab.image());
        sh(
                other,
                "docker run --detach --name squatter --restart always --stop-signal KILL --publish 8081:80 bb:1 sleep 1d");
        Await.untilPrints(() -> manager.skep("app", "ls"), "squatter");
        assertThat(refusal(manager, move + other.name())).contains("its project squatter publishes port 8081");
        sh(other, "docker rm --force squatter");
        Await.untilMatches(
                "the squatter to go",
                LabSwarm.SOON,
                () -> manager.skep("app", "ls").out(),
                out -> !out.contains("squatter"));

        assertThat(sh(manager, move + other.name())).contains("Project notes is on node " + other.name() + " now");
        assertHas(other, "first");
        Await.untilPrintsOnly(() -> home.docker("ps", "--all", "--quiet"), "");
        assertThat(refusal(home, "cd notes; compose up -d")).contains("is on node " + other.name());
        assertThat(sh(
                        home,
                        "cat notes/files/page; docker run --rm --volume notes_data:/data bb:1 cat /data/index.html"))
                .isEqualTo("firstfirst");
        assertThat(refusal(manager, "skep app failover notes -y")).contains("notes");

        write(other, "second");
        sh(manager, move + home.name());
        assertHas(home, "second");
        assertThat(sh(home, "cd notes; compose up -d; compose down; compose up -d"))
                .doesNotContain("Recreate");
    }

    @Test
    void followsComposeAndTakesNothingThatIsNotApproved() throws IOException {
        List<LabHost> hosts = startNotes();
        LabHost manager = hosts.get(0);
        LabHost home = hosts.get(1);
        LabHost standby = hosts.get(2);
        sh(
                manager,
                "skep proxy up --lan-domain lab.internal; skep app policy " + home.name()
                        + " approved; skep app protect notes -y");
        assertThat(refusal(manager, "skep volume release notes_data"))
                .contains("belongs to the protected project notes");

        // A new volume and a new image need no approval.
        sh(home, """
                cd notes; docker build --quiet --tag bb:2 - <<<$'FROM bb:1\\nENV VERSION=2'
                sed -i 's/bb:1/bb:2/; s|"/anonymous"|&, "extra:/extra"|; s/{data: {}}/{data: {}, extra: {}}/' compose.yaml
                compose up -d; docker exec notes-web-1 touch /extra/new; cp compose.yaml ../approved.yaml""");
        write(home, "second");
        copyNow(manager);

        Path outside = machines.apps.resolve("outside");
        for (String change : List.of(
                "s/    command: httpd/    privileged: true\\n&/",
                "s|\"/anonymous\"|&, \"" + outside + ":/outside\"|")) {
            sh(home, "cd notes; sed '" + change + "' ../approved.yaml >compose.yaml; compose up -d");
            write(home, "unapproved");
            Await.untilPrints(
                    () -> machines.attempt(manager, "skep status || true"),
                    "no administrator has approved: "
                            + (change.contains("privileged") ? "privileged" : "the files in " + outside));
        }

        machines.powerOff(home);
        Await.untilContains(() -> machines.swarm.node(manager, home), "Down");
        assertThat(refusal(manager, "skep app failover notes -y")).contains("--node-is-off");
        assertThat(sh(manager, "skep app failover notes -y --node-is-off")).contains("Project notes has failed over");
        assertHas(standby, "second");
        assertThat(
                        sh(
                                standby,
                                "ls; docker exec notes-web-1 sh -c 'echo $VERSION; ls /extra'; docker inspect --format '{{.HostConfig.Privileged}}' notes-web-1"))
                .isEqualTo("notes\n2\nnew\nfalse");
        Await.untilPrintsOnly(
                () -> manager.exec(
                        "curl",
                        "-fsSk",
                        "--noproxy",
                        "*",
                        "--max-time",
                        "5",
                        "--resolve",
                        "notes.lab.internal:443:" + manager.address(),
                        "https://notes.lab.internal"),
                "second");

        // A project that is down stays down, and its data still moves.
        machines.powerOn(home);
        Await.untilPrints(() -> manager.skep("status", "--all"), "newer than the copy that took over");
        sh(standby, "cd notes; compose down");
        assertThat(sh(manager, "skep app failback notes")).contains("was not running", "back home");
        assertThat(sh(home, "docker ps --all --quiet")).isEmpty();
        sh(home, "cd notes; compose up -d");
        home.awaitPage("8081", "second");
    }

    @Test
    void failsOverUnattendedAndTheOldHomeNeverRunsBesideIt() throws IOException {
        List<LabHost> hosts = startNotes();
        LabHost manager = hosts.get(0);
        LabHost home = hosts.get(1);
        LabHost standby = hosts.get(2);
        assertThat(sh(manager, "skep app protect notes -y --accept-loss 1h"))
                .contains("If a node is lost: survives, loses");

        home.disconnect();
        Await.untilMatches(
                "the failover",
                Duration.ofMinutes(3),
                () -> standby.docker("ps", "--format={{.Names}}").out(),
                out -> out.contains("notes-web-1"));
        assertThat(sh(home, "docker ps --all --format '{{.State}}'")).isEqualTo("paused\npaused");
        assertHas(standby, "first");

        machines.lab.losePower(List.of(home));
        home.powerOn();
        machines.boot(home);
        assertThat(refusal(home, "docker start notes-web-1")).contains("may have taken over");
        assertThat(sh(home, "docker ps --quiet --filter status=running")).isEmpty();
        home.reconnect();
        Await.untilPrintsOnly(() -> home.docker("ps", "--all", "--quiet"), "");
    }
}
