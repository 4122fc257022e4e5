package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A server with Docker Compose, whose owner has sudo but no ssh key for it. {@code data/server/start-apps} describes
 * its apps, to which clients write throughout. The library is larger than the free space, so it cannot be copied.
 */
final class ComposeServer implements AutoCloseable {
    static final String ADOPT = "skep cluster adopt --yes";
    static final String LEAVE = "skep cluster leave --yes";

    private static final String PACK = System.getProperty("skep.home") + "/testing/e2e/src/test/data/server/pack";
    private static final int TRAEFIK_PORT = 8000;
    private static final String LIBRARY = """
            cd "$(docker volume inspect --format '{{.Mountpoint}}' library)"
            find video pictures -printf '%p %i %s %U:%G %m %T@\\n' | sort | sha256sum
            """;

    final DebianLab lab;
    final DebianHost host;

    private final List<ServerApp> apps = new ArrayList<>();
    private String library = "";

    /** Boots the host, without apps. */
    ComposeServer(String prefix) throws IOException {
        lab = new DebianLab(prefix);
        try {
            lab.useDisks("16G");
            host = lab.addWithDocker(1).getFirst();
        } catch (RuntimeException e) {
            lab.close();
            throw e;
        }
    }

    /** Starts the apps that need only BusyBox, on a Docker version of {@code data/server/use-docker}. */
    void startLightApps(String docker) {
        add("notes", 8002, "built none");
        add("counter", 8007, "1 plain");
        start(docker, "light", 100);
    }

    /** Also starts PostgreSQL, and Traefik, through which two clients write. */
    void startAllApps(String docker) {
        assumeTrue(
                Shell.run("sh", "-c", "command -v micromamba").status() == 0,
                "Traefik comes from conda-forge; put micromamba on the PATH");
        add("ledger", 8001, "built file");
        add("notes", TRAEFIK_PORT, "built none");
        add("counter", TRAEFIK_PORT, "1 plain");
        start(docker, "full", 20_000);
    }

    private void add(String name, int port, String about) {
        apps.add(new ServerApp(name, host.address(), port, about));
    }

    private void start(String docker, String selection, int pictures) {
        add("photos", 8003, "1 none");
        add("wiki", 8004, "2 shell");
        add("paste", 8005, "1 none");
        Shell.run(Duration.ofMinutes(10), Map.of(), List.of(PACK, host.directory() + "/server", selection))
                .expect();
        host.shell("""
                server/use-docker %s %s
                server/set-up 9G %d
                """.formatted(System.getProperty("skep.newer.docker"), docker, pictures))
                .expect();
        library = host.shell(LIBRARY).expect();
        apps.forEach(ServerApp::startWriting);
        assertOnDocker();
    }

    /** Runs the installer of a release as the owner. */
    void installClient() {
        installClient(host);
    }

    /** The same with an earlier release, whose client then installs that release's package. */
    void installClient(EarlierRelease earlier) {
        String release = host.directory() + "/earlier-release";
        Shell.run(
                        Duration.ofMinutes(10),
                        Map.of(),
                        List.of(
                                earlier.build() + "/bin/package",
                                "--fast",
                                "--with-java",
                                "--deb",
                                "--client",
                                release + "/skep.tar.gz"))
                .expect();
        type("sh " + release + "/install.sh");
    }

    static void installClient(DebianHost host) {
        String release = host.directory() + "/release";
        Shell.run("cp", "-r", DebianLab.packages().toString(), release).expect();
        host.followAsUser("sh " + release + "/install.sh; sync -f .", _ -> false)
                .expect();
    }

    /** Boots empty hosts, for which the owner has an ssh key. */
    List<DebianHost> addHosts(int... numbers) {
        List<DebianHost> added = lab.addBare(numbers);
        added.forEach(other -> configureSsh(host, other));
        return added;
    }

    static void configureSsh(DebianHost from, DebianHost to) {
        from.shell("""
                install -m 600 key ~pi/.ssh/key
                echo "* $(cat key.pub)" >~pi/.ssh/known_hosts
                printf 'Host %1$s %2$s\\n HostName %2$s\\n IdentityFile ~/.ssh/key\\n' >>~pi/.ssh/config
                chown -R pi: ~pi/.ssh
                """.formatted(to.name(), to.address())).expect();
    }

    ServerApp app(String name) {
        return apps.stream().filter(app -> app.name().equals(name)).findFirst().orElseThrow();
    }

    /** Runs lines as the owner, which must succeed, and returns their output and errors. */
    String type(String lines) {
        return host.followAsUser(lines, _ -> false).expect();
    }

    String typeFailing(String lines) {
        Shell.Result result = host.followAsUser(lines, _ -> false);
        result.expectFailure();
        return result.out();
    }

    /** Kills a command and all its processes as soon as a line of its output has the text. */
    void killAt(String text, String command) {
        assertThat(host.followAsUser(command, line -> line.contains(text)).out())
                .contains(text);
    }

    /** Cuts the power once a command has printed the text and a shell condition holds, and boots the host again. */
    void cutPowerAt(String text, String condition, String command) {
        Shell.Result result = host.followAsUser(command, line -> {
            if (!line.contains(text)) {
                return false;
            }
            Await.untilSucceeds(() -> host.shell(condition));
            host.losePower();
            return true;
        });
        assertThat(result.out()).contains(text);
        result.expectFailure();
    }

    /** Returns the IDs and start times of the running containers. */
    String containers() {
        return host.shell("docker inspect --format '{{.Name}} {{.Id}} {{.State.StartedAt}}' $(docker ps -q) | sort")
                .expect();
    }

    /** Turns projects into stacks. They can share only a network of the cluster. */
    void convert(String... projects) {
        type("skep net create proxy");
        for (String project : projects) {
            type(ADOPT + " --project " + project);
        }
    }

    /** For a host on which the adoption of an earlier release has turned all projects into stacks. */
    void assertOnSkepWithoutCompose() {
        assertWhole("skepd");
    }

    /** After an adoption, {@code docker.service} stands for the containers. */
    void assertOnSkep() {
        assertWhole("docker", "skepd");
        assertThat(host.shell("pgrep -cx dockerd").out().strip()).isEqualTo("0");
    }

    void assertOnDocker() {
        assertWhole("docker");
    }

    private void assertWhole(String... units) {
        apps.forEach(ServerApp::assertWhole);
        assertThat(host.shell("for unit in docker skepd; do ! systemctl -q is-active $unit || echo $unit; done")
                        .lines())
                .containsExactly(units);
        List<String> notes = app("notes").get("rows").lines().toList();
        assertThat(host.shell("cat ~pi/apps/notes/data/rows").lines())
                .as("./data is in place")
                .containsAll(notes);
        assertThat(host.shell(LIBRARY).expect())
                .as("the library's files and inodes")
                .isEqualTo(library);
        assertThat(host.shell("docker ps --format '{{.Names}}'").lines())
                .contains("counter")
                .noneMatch(name -> name.startsWith("archive"));
    }

    /** Requires that Compose can replace the containers without a loss, and that the stopped project has its row. */
    void assertComposeOwnsTheProjects() {
        type("""
                for project in ledger notes photos archive; do
                  [ ! -e apps/$project ] || env -C apps/$project docker compose up -d --force-recreate
                done""");
        ServerApp archive = new ServerApp("archive", host.address(), 8006, "1 none");
        Await.untilEquals("the archive has its row", Shell.COMMAND_TIMEOUT, "1", () -> archive.get("rows"));
        type("cd apps/archive; docker compose stop");
        assertOnDocker();
    }

    /** Returns each app's longest outage during an action. */
    Map<String, Duration> downtimes(Runnable action) {
        apps.forEach(ServerApp::takeDowntime);
        action.run();
        Map<String, Duration> downtimes = new TreeMap<>();
        apps.forEach(app -> downtimes.put(app.name(), app.takeDowntime()));
        return downtimes;
    }

    @Override
    public void close() {
        apps.forEach(ServerApp::stopWriting);
        lab.close();
    }
}
