package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.LabTlsRegistry;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Deploys applications of real programs with {@code skep stack deploy} and no flags, from a registry with TLS and token
 * authentication. Each starts on the worker, is used and updated, and must keep its data when the worker is drained.
 * {@code skep status} must never call one unreachable. {@code -Dskep.apps=all} adds the two with databases, and watches
 * all three for ten minutes.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RealApplicationsTest {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));
    private static final Path APPS = HOME.resolve("testing/e2e/src/test/data/apps");

    /** Covers downloading packages on a new machine, or pulling images and initializing a database. */
    private static final Duration SETUP_TIMEOUT = Duration.ofMinutes(10);

    private static final Duration DRAIN_TIMEOUT = Duration.ofMinutes(3);

    private static final Duration WATCH = Duration.ofMinutes(10);

    private final Lab lab = new Lab("apps");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final Set<String> falseAlarms = new LinkedHashSet<>();
    private final Set<String> pushed = new HashSet<>();
    private LabTlsRegistry registry;

    @BeforeAll
    void form() throws Exception {
        registry = new LabTlsRegistry(lab);
        for (LabHost host : lab.hosts()) {
            host.startWithContainers();
            registry.trustOn(host);
        }
        swarm.init(manager);
        swarm.join(worker, "worker");
    }

    @AfterAll
    void close() {
        try (lab) {
            registry.close();
        }
    }

    @BeforeEach
    void useOnlyTheWorker() {
        setAvailability(manager, "pause");
        setAvailability(worker, "active");
        falseAlarms.clear();
    }

    @AfterEach
    void removeStacks() {
        checkStatus();
        for (String stack : manager.docker("stack", "ls", "--format={{.Name}}").lines()) {
            manager.docker("stack", "rm", stack).expect();
        }
        assertThat(falseAlarms).isEmpty();
    }

    /** Keeps the output of {@code skep status} if it calls a running task unreachable. */
    private void checkStatus() {
        String status = manager.skep("status").out();
        assertThat(status).contains("Apps  ");
        if (status.contains("none is reachable") || status.contains("not fully reachable")) {
            falseAlarms.add(status);
        }
    }

    private void setAvailability(LabHost host, String availability) {
        manager.docker("node", "update", "--availability", availability, host.name())
                .expect();
    }

    /** A git clone of an application. */
    private final class Project {
        private final String name;
        private final Path directory;

        Project(String name, String... images) throws IOException {
            this(name, name, images);
        }

        /** @param name of the directory, and so of the stack */
        Project(String application, String name, String[] images) throws IOException {
            this.name = name;
            this.directory = lab.state().resolve(name);
            for (String image : images) {
                if (!pushed.add(image)) {
                    continue;
                }
                Path archive = lab.state().resolve(image + ".tar");
                Shell.run(SETUP_TIMEOUT, Map.of(), List.of(APPS + "/make-image", image, archive.toString()))
                        .expect();
                registry.push(archive, image + ":latest");
            }
            Shell.run("cp", "-r", APPS.resolve(application).toString(), directory.toString())
                    .expect();
            run("git", "init", "--quiet").expect();
            run("git", "add", ".").expect();
            Files.writeString(directory.resolve(".env"), "REGISTRY=" + registry.address() + "\n");
        }

        private Shell.Result run(String... command) {
            List<String> inDirectory = new ArrayList<>(List.of("env", "--chdir", directory.toString()));
            inDirectory.addAll(List.of(command));
            return Shell.run(SETUP_TIMEOUT, Map.of("DOCKER_HOST", manager.socket()), inDirectory);
        }

        Shell.Result stack(String... arguments) {
            checkStatus();
            Shell.Result result = run(Stream.concat(Stream.of(HOME + "/bin/skep", "stack"), Stream.of(arguments))
                    .toArray(String[]::new));
            checkStatus();
            return result;
        }

        void edit(String file, String from, String to) throws IOException {
            String content = Files.readString(directory.resolve(file));
            assertThat(content).contains(from);
            write(file, content.replace(from, to));
        }

        void write(String file, String content) throws IOException {
            Files.writeString(directory.resolve(file), content);
            run("git", "add", file).expect();
        }

        List<String> containers(LabHost host) {
            return host.docker("ps", "-q", "--filter=label=com.docker.stack.namespace=" + name)
                    .lines();
        }

        void drainTheWorker() {
            int count = containers(worker).size();
            assertThat(containers(manager)).isEmpty();
            setAvailability(manager, "active");
            setAvailability(worker, "drain");
            Await.until(
                    "all tasks run on the manager",
                    DRAIN_TIMEOUT,
                    () -> {
                        checkStatus();
                        return containers(worker).isEmpty()
                                && containers(manager).size() == count;
                    },
                    () -> manager.docker("stack", "ps", "--no-trunc", name).out()
                            + manager.skep("volume", "ls").out());
        }
    }

    private static String[] curl(String... arguments) {
        List<String> command = new ArrayList<>(List.of("curl", "-s", "--max-time", "30", "--noproxy", "*"));
        command.addAll(List.of(arguments));
        return command.toArray(String[]::new);
    }

    private static String http(String... arguments) {
        return Shell.run(curl(arguments)).out().strip();
    }

    @Test
    void nginxWithASettingsDirectoryAndASidecar() throws IOException {
        Project site = new Project("site", "nginx");
        String url = "http://" + manager.address() + ":8080";

        site.stack("deploy").expect();
        Await.untilContains(() -> http("-i", url), "X-Release: one");
        assertThat(http(url + "/home.html")).contains("Release one");
        assertThat(http("-i", "-X", "PUT", "-d", "kept", url + "/uploads/note")).contains("201 Created");
        awaitSidecar(worker);

        site.edit("nginx/conf.d/snippets/headers.conf", "one", "two");
        site.edit("html/index.html", "one", "two");
        site.stack("deploy").expect();
        Await.untilContains(() -> http("-i", url), "X-Release: two");
        awaitSidecar(worker);

        site.drainTheWorker();
        Await.untilContains(() -> http(url), "Release two");
        assertThat(http(url + "/uploads/note")).isEqualTo("kept");
        awaitSidecar(manager);
    }

    /** The sidecar reaches nginx over loopback, and its own port is published only on the host's loopback. */
    private static void awaitSidecar(LabHost host) {
        Await.untilContains(() -> host.exec(curl("http://127.0.0.1:9113")).out(), "Active connections");
        assertThat(http("--connect-timeout", "1", "http://" + host.address() + ":9113"))
                .isEmpty();
    }

    @Test
    @EnabledIfSystemProperty(named = "skep.apps", matches = "all", disabledReason = "bin/test --long apps runs it")
    void wordPressWithMariaDb() throws IOException {
        Project blog = new Project("blog", "wordpress", "mariadb");
        String url = "http://" + manager.address() + ":8081/";
        String cookies = lab.state().resolve("cookies").toString();

        blog.stack("deploy").expect();
        Await.untilContains(() -> http(url + "wp-admin/install.php"), "weblog_title");
        assertThat(http(
                        "-d",
                        "weblog_title=Apiary&user_name=anna&admin_password=example&admin_password2=example"
                                + "&pw_weak=1&admin_email=anna@example.com",
                        url + "wp-admin/install.php?step=2"))
                .contains("Success!");
        var _ = http("-c", cookies, "-d", "log=anna&pwd=example", url + "wp-login.php");
        var _ = http("-b", cookies, "-d", "comment_post_ID=1&comment=Forty+jars", url + "wp-comments-post.php");
        Supplier<String> post = () -> http("-iL", "-b", cookies, url + "?p=1");
        assertThat(post.get()).contains("X-Release: one, 64M", "Apiary", "Forty jars", "Logged in as anna");

        blog.edit("mu-plugins/release.php", "one", "two");
        blog.edit("uploads.ini", "64M", "128M");
        blog.stack("deploy").expect();
        Await.untilContains(post, "X-Release: two, 128M");
        assertThat(post.get()).contains("Forty jars", "Logged in as anna");

        blog.drainTheWorker();
        Await.untilContains(post, "Forty jars");
        assertThat(post.get()).contains("X-Release: two, 128M", "Logged in as anna");
    }

    @Test
    @EnabledIfSystemProperty(named = "skep.apps", matches = "all", disabledReason = "bin/test --long apps runs it")
    void postgresRedisAMigrationAndAWorker() throws IOException {
        Project notes = new Project("notes", "postgres", "redis", "python");
        String url = "http://" + manager.address() + ":8082/";

        notes.stack("deploy").expect();
        Await.untilContains(() -> http(url), "None:");
        assertThat(http("-d", "body=first", url)).isEqualTo("queued 1");
        Await.untilContains(() -> http(url), "1: FIRST");

        List<String> before = notes.containers(worker);
        notes.edit("app/web.py", "SELECT body", "SELECT body || mark");
        notes.write("app/migrations/002.sql", "ALTER TABLE absent ADD mark text DEFAULT '!';");
        assertThat(notes.stack("deploy").status()).as("a failed migration").isNotZero();
        assertThat(notes.containers(worker)).isEqualTo(before);
        assertThat(http(url)).isEqualTo("1: FIRST");

        notes.edit("app/migrations/002.sql", "absent", "notes");
        notes.stack("deploy").expect();
        Await.untilContains(() -> http(url), "1: FIRST!");

        notes.drainTheWorker();
        Await.untilContains(() -> http(url), "1: FIRST!");
        assertThat(http("-d", "body=second", url)).isEqualTo("queued 2");
        Await.untilContains(() -> http(url), "2: FIRST!, SECOND!");

        notes.stack("rollback", "--yes").expect();
        Await.untilContains(() -> http(url), "2: FIRST, SECOND");
    }

    @Test
    @EnabledIfSystemProperty(named = "skep.apps", matches = "all", disabledReason = "bin/test --long apps runs it")
    void noApplicationIsCalledUnreachableInTenMinutes() throws IOException {
        new Project("site", "watched-site", new String[] {"nginx"})
                .stack("deploy")
                .expect();
        new Project("blog", "watched-blog", new String[] {"wordpress", "mariadb"})
                .stack("deploy")
                .expect();
        new Project("notes", "watched-notes", new String[] {"postgres", "redis", "python"})
                .stack("deploy")
                .expect();
        String url = "http://" + manager.address();
        Map<String, String> pages = Map.of(
                url + ":8080/",
                "Release one",
                url + ":8081/wp-admin/install.php",
                "weblog_title",
                url + ":8082/",
                "None:");
        pages.forEach((page, text) -> Await.untilContains(() -> http(page), text));

        long start = System.nanoTime();
        Await.until(
                "the watch ends",
                WATCH.multipliedBy(2),
                () -> {
                    pages.forEach((page, text) -> assertThat(http(page)).contains(text));
                    checkStatus();
                    return !falseAlarms.isEmpty() || System.nanoTime() - start >= WATCH.toNanos();
                },
                falseAlarms::toString);
    }
}
