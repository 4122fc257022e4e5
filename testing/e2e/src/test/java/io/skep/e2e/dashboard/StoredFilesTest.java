package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.SkepCli;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** The owner's Compose files: stored by a deployment, edited in Chromium, and fetched again. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class StoredFilesTest {
    private static final String COMPOSE = """
            # Our own comment
            services:
              web:
                image: bb:1
                command: sleep 1d
                stop_grace_period: 0s
                environment:
                  TITLE: first
                  PASSWORD: ${PASSWORD}
                secrets: [key]
                volumes:
                  - ./data:/data
                  - ./site:/site:ro
                  - ./web.conf:/web.conf:ro
                deploy: {update_config: {monitor: 200ms}}
            secrets:
              key: {file: key.txt}
            """;
    private static final String VARIABLES = "# Keep this private\nPASSWORD=hunter2\n";

    private final Lab lab = new Lab("sfiles");
    private final LabHost manager = lab.add(1);
    private final LabHost laptop = lab.add(2);
    private @Nullable Process server;
    private @Nullable Browser browser;

    @BeforeAll
    void start() throws IOException {
        manager.startWithContainers();
        manager.load(lab.image());
        new LabSwarm(lab).init(manager);
        Process started = new ProcessBuilder(
                        "nsenter",
                        "--net=/run/netns/" + laptop.name(),
                        System.getProperty("skep.home") + "/bin/skep",
                        "dashboard",
                        "-H",
                        manager.socket())
                .redirectErrorStream(true)
                .start();
        server = started;
        browser = new Browser(laptop, Files.createDirectories(lab.state().resolve("browser")));
        page().open(Objects.requireNonNull(started.inputReader().readLine()));
        page().awaitText("Deploy an app");
    }

    @AfterAll
    void stop() throws Exception {
        try (lab) {
            if (browser != null) {
                browser.close();
            }
            if (server != null) {
                server.destroy();
                server.waitFor();
            }
        }
    }

    @Test
    void anEditChangesNothingElseAndALaterDeployNamesIt() throws IOException {
        Path project = project("shop");
        stack("deploy", project).expect();
        manager.skep("service", "update", "-d", "--label-add=team=a", "shop_web")
                .expect();
        assertThat(manager.docker("secret", "ls", "--filter=name=shop", "--format={{.Name}}")
                        .lines())
                .containsExactly("shop_key");

        assertThat(openUnchanged("shop")).contains(COMPOSE, "listen 80").doesNotContain("hunter2");
        page().awaitText(
                        "The source of this stack is the directory " + project,
                        "Changed outside these files",
                        "key.txt, site/");
        page().press("Show variables");
        assertThat(texts()).contains(VARIABLES);
        String edited = COMPOSE.replace("first", "second");
        page().fill("Compose file", edited);
        preview("+ Variable TITLE: second");
        assertThat(page().text(".diff")).isEqualTo("- Variable TITLE: first + Variable TITLE: second");
        PageAudit audit = new PageAudit(page());
        audit.check("stored-files");
        deploy("shop");
        assertThat(exec("shop", "echo $TITLE $(cat /site/index.html /data/rows /run/secrets/key)"))
                .isEqualTo("second hello row secret");

        assertThat(stack("diff", project).err())
                .contains("undoes the dashboard edit", "Env.TITLE of service shop_web", "undoes the change");
        Files.writeString(project.resolve("compose.yaml"), edited);
        Shell.Result copied = stack("diff", project);
        assertThat(copied.err()).doesNotContain("dashboard edit");
        assertThat(copied.expect()).contains("- Labels.team", "restarts no running task");

        assertThat(fetch("shop").resolve("compose.yaml")).hasContent(edited);
        manager.skep("stack", "rollback", "shop").expect();
        Path fetched = fetch("shop");
        assertThat(fetched.toFile().list()).containsExactlyInAnyOrder("compose.yaml", ".env", "web.conf");
        assertThat(fetched.resolve("compose.yaml")).hasContent(COMPOSE);
        assertThat(fetched.resolve(".env")).hasContent(VARIABLES);

        openUnchanged("shop");
        page().focus("Make the whole stack match the files");
        page().type(" ");
        preview("- Label team: a");
        assertThat(page().text(".diff")).isEqualTo("- Label team: a");
        assertThat(audit.takeProblems()).isEmpty();
    }

    @Test
    void aPastedAppKeepsItsData() throws IOException {
        show("deploy");
        page().fill("Stack name", "wiki");
        page().fill("Compose file", COMPOSE);
        page().fill("Variables (.env)", VARIABLES);
        for (String path : List.of("key.txt", "web.conf", "site/index.html")) {
            page().fill("Path of another file", path);
            page().press("Add file");
            page().fill(path, "one\n");
        }
        preview("create service wiki_web");
        deploy("wiki");
        exec("wiki", "echo $PASSWORD >/data/rows");

        openUnchanged("wiki");
        page().fill("web.conf", "two\n");
        page().fill("site/index.html", "two\n");
        preview("update service wiki_web");
        deploy("wiki");
        assertThat(exec("wiki", "echo $(cat /data/rows /web.conf /site/index.html /run/secrets/key)"))
                .isEqualTo("hunter2 two two one");

        String tasks = manager.docker("service", "ps", "-q", "wiki_web").expect();
        openUnchanged("wiki");
        page().fill("Compose file", COMPOSE + "# The end\n");
        preview("Only the stored files change.");
        deploy("wiki");
        assertThat(manager.docker("service", "ps", "-q", "wiki_web").expect()).isEqualTo(tasks);

        Path fetched = fetch("wiki");
        assertThat(fetched.resolve("compose.yaml")).hasContent(COMPOSE + "# The end\n");
        Files.writeString(fetched.resolve("key.txt"), "one\n", StandardOpenOption.CREATE_NEW);
        assertThat(stack("diff", fetched).expect()).contains("is up to date");
    }

    @Test
    void aRemovedAppIsDeployedAgainFromItsFiles() throws IOException {
        String compose = """
                services:
                  web: {image: "bb:1", command: sleep 1d, stop_grace_period: 0s, env_file: .env, volumes: ["data:/data"]}
                volumes: {data: {}}
                """;
        show("deploy");
        page().fill("Stack name", "diary");
        page().fill("Compose file", compose);
        page().fill("Variables (.env)", VARIABLES);
        preview("create service diary_web");
        deploy("diary");
        exec("diary", "echo row >/data/rows");
        manager.skep("access", "grant", "socket:before", "operator", "--stack=diary")
                .expect();

        assertThat(manager.skep("stack", "rm", "diary").expect()).contains("skep stack fetch diary");
        assertThat(fetch("diary").resolve(".env")).hasContent(VARIABLES);
        manager.skep("access", "grant", "socket:after", "operator", "--stack=diary")
                .expect();
        assertThat(request("before", "removed-stacks")).contains("diary");
        assertThat(request("before", "stacks/diary/source")).contains("compose.yaml");
        assertThat(request("after", "removed-stacks")).isEqualTo("[]");
        assertThat(request("after", "stacks/diary/source?deployment=1"))
                .contains("Deployment")
                .doesNotContain("compose.yaml");

        show("deploy");
        page().press("Removed apps");
        page().press("Deploy again");
        page().awaitText("Deploy diary again", "Preview changes");
        preview("create service diary_web");
        deploy("diary");
        assertThat(exec("diary", "echo $PASSWORD $(cat /data/rows)")).isEqualTo("hunter2 row");

        manager.skep("stack", "rm", "diary", "--volumes", "--yes").expect();
        assertThat(request("before", "stacks/diary/source")).doesNotContain("compose.yaml");
    }

    @Test
    void aProjectOnANodeKeepsItsDirectory() throws IOException {
        Path project = project("notes");
        Shell.run(
                        "nsenter",
                        "--net=/run/netns/" + manager.name(),
                        "env",
                        "DOCKER_HOST=" + manager.socket(),
                        System.getProperty("skep.home") + "/bin/skep",
                        "compose",
                        "-f",
                        project + "/compose.yaml",
                        "up",
                        "-d")
                .expect();

        openUnchanged("notes");
        page().awaitText(project + " on node ");
        page().fill("Compose file", COMPOSE.replace("- ./data:/data", "- ./data:/data\n      - ./uploads:/uploads"));
        preview("update service notes_web");
        deploy("notes");
        exec("notes", "cp /data/rows /uploads");
        assertThat(project.resolve("uploads/rows")).hasContent("row");
    }

    @Test
    void aStackOfTheDockerCliGetsGeneratedFiles() throws IOException {
        Path file = Files.writeString(lab.state().resolve("blog.yaml"), """
                version: "3.8"
                services:
                  web: {image: "bb:1", environment: {PASSWORD: hunter2}, deploy: {replicas: 0}}
                """);
        manager.docker("stack", "deploy", "--detach", "--resolve-image=never", "-c", file.toString(), "blog")
                .expect();

        assertThat(openUnchanged("blog")).contains("${PASSWORD}").doesNotContain("hunter2");
        page().awaitText("these are generated from its services");
        assertThat(fetch("blog").resolve(".env")).hasContent("PASSWORD=hunter2");

        assertThat(manager.skep("stack", "deploy", "blog", "--resolve-image=never", "-c", file.toString())
                        .expect())
                .contains("is up to date");
        assertThat(fetch("blog").resolve("blog.yaml")).hasSameBinaryContentAs(file);
    }

    @Test
    void onlyTheOperatorsOfTheStackGetItsFiles() throws IOException {
        stack("deploy", project("mail")).expect();

        assertThat(source("owner", "operator", "--stack=mail")).contains("compose.yaml");
        assertThat(source("wall", "viewer", "--allow=environment"))
                .contains("access denied")
                .doesNotContain("compose.yaml");
        assertThat(source("other", "operator", "--stack=shop"))
                .contains("access denied")
                .doesNotContain("compose.yaml");
        assertThat(request("other", "stacks/mail/source", "-X", "PUT", "--json", "{}"))
                .contains("access denied");
    }

    @Test
    void anOperatorGetsOnlyTheVariablesInUse() throws IOException {
        Path project = Files.createDirectory(lab.state().resolve("team"));
        String compose = "services: {web: {image: 'bb:1', scale: 0, environment: {TITLE: '${TITLE}'}}}\n";
        Files.writeString(project.resolve("compose.yaml"), compose);
        Files.writeString(project.resolve(".env"), "TITLE=one\nOTHER=hunter2\n");
        stack("deploy", project).expect();
        manager.skep("access", "grant", "socket:team", "operator", "--stack=team")
                .expect();

        Path copy = fetchAsOperator();
        assertThat(copy.resolve(".env")).hasContent("TITLE=one");
        Files.writeString(copy.resolve(".env"), "TITLE=two\n");
        asOperator("stack", "deploy", "--resolve-image=never", "-c", copy + "/compose.yaml");
        assertThat(fetch("team").resolve(".env")).hasContent("TITLE=two\nOTHER=hunter2");

        // This changes no service, so only the files are stored.
        Files.writeString(copy.resolve("compose.yaml"), compose.replace("${TITLE}", "${TITLE}${OTHER}"));
        asOperator("stack", "deploy", "--resolve-image=never", "-c", copy + "/compose.yaml");
        Path again = fetchAsOperator();
        assertThat(again.toFile().list()).containsExactlyInAnyOrder("compose.yaml", ".env");
        assertThat(again.resolve("compose.yaml")).content().contains("${OTHER}");
        assertThat(again.resolve(".env")).hasContent("TITLE=two");
        assertThat(fetch("team").resolve("unused.env")).hasContent("OTHER=hunter2");
    }

    private Path fetchAsOperator() throws IOException {
        Path directory = Files.createTempDirectory(lab.state(), "fetched").resolve("team");
        asOperator("stack", "fetch", "team", "--output", directory.toString());
        return directory;
    }

    private void asOperator(String... arguments) {
        String host = "unix://" + manager.directory() + "/data/sockets/team/docker.sock";
        SkepCli.run(LabSwarm.SOON, Map.of("DOCKER_HOST", host), List.of(arguments))
                .expect();
    }

    private String source(String socket, String role, String option) {
        manager.skep("access", "grant", "socket:" + socket, role, option).expect();
        return request(socket, "stacks/mail/source");
    }

    private String request(String socket, String path, String... options) {
        List<String> command = new ArrayList<>(List.of(
                "curl",
                "-sS",
                "--unix-socket",
                manager.directory() + "/data/sockets/" + socket + "/docker.sock",
                "http://localhost/skep/" + path));
        command.addAll(List.of(options));
        return Shell.run(command.toArray(String[]::new)).expect();
    }

    private Path project(String name) throws IOException {
        Path project = Files.createDirectory(lab.state().resolve(name));
        Files.writeString(project.resolve("compose.yaml"), COMPOSE);
        Files.writeString(project.resolve(".env"), VARIABLES);
        Files.writeString(project.resolve("key.txt"), "secret\n");
        Files.writeString(project.resolve("web.conf"), "listen 80\n");
        Files.writeString(Files.createDirectory(project.resolve("site")).resolve("index.html"), "hello\n");
        Files.writeString(Files.createDirectory(project.resolve("data")).resolve("rows"), "row\n");
        return project;
    }

    private Shell.Result stack(String command, Path project) {
        return manager.skep("stack", command, "--resolve-image=never", "-c", project + "/compose.yaml");
    }

    private Path fetch(String stack) throws IOException {
        Path directory = Files.createTempDirectory(lab.state(), "fetched").resolve(stack);
        manager.skep("stack", "fetch", stack, "--output", directory.toString()).expect();
        return directory;
    }

    private String exec(String stack, String script) {
        return manager.docker("exec", stack + "_web.1", "sh", "-c", script).expect();
    }

    private Browser page() {
        return Objects.requireNonNull(browser);
    }

    private void show(String route) {
        page().run("location.hash = arguments[0]", "#/" + route);
    }

    /** Opens the editor, checks that saving would change nothing, and returns the texts that it shows. */
    private String openUnchanged(String stack) {
        show("deploy/" + stack);
        page().awaitText("Edit " + stack);
        preview("No changes");
        return texts();
    }

    private String texts() {
        return String.valueOf(
                page().run("return [...document.querySelectorAll('textarea')].map((area) => area.value).join()"));
    }

    private void preview(String expected) {
        page().press("Preview changes");
        page().awaitText(expected);
    }

    private void deploy(String stack) {
        page().press("Deploy");
        Await.until(
                "the editor closes",
                Shell.COMMAND_TIMEOUT,
                () -> page().text("h1").equals(stack),
                () -> page().text("body"));
        Await.until(
                "the deployment finishes",
                Shell.COMMAND_TIMEOUT,
                () -> !manager.skep("stack", "history", stack, "--format=json")
                        .expect()
                        .contains("\"Finished\":false"),
                () -> manager.skep("stack", "history", stack).out());
    }
}
