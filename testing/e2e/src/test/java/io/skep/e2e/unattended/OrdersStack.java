package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabTlsRegistry;
import io.skep.e2e.lab.PostgresFiles;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** The stack {@code orders}, a web service with PostgreSQL, in a bare repository that the cluster follows. */
final class OrdersStack implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofMinutes(4);

    private static final Path DATA = Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/orders");
    private static final String SITE = "https://orders.home";

    private final ProxyLab cluster;
    private final LabHost node;
    private final LabTlsRegistry registry;
    private final Path clone;
    private String webhookPath = "";

    /** @param node runs the tasks, and gets the clients' requests */
    OrdersStack(ProxyLab cluster, LabHost node) throws Exception {
        this.cluster = cluster;
        this.node = node;
        this.registry = new LabTlsRegistry(cluster.lab());
        this.clone = cluster.lab().state().resolve("orders");
    }

    /** Deploys version 1. After that, only the webhook triggers a poll. */
    void follow() throws IOException {
        Lab lab = cluster.lab();
        registry.push(lab.image("orders:1", PostgresFiles.list()), "orders:1");
        for (LabHost host : lab.hosts()) {
            registry.trustOn(host);
        }
        Shell.run("git", "init", "--bare", "--initial-branch=main", clone + ".git")
                .expect();
        Shell.run("git", "clone", clone + ".git", clone.toString()).expect();
        Shell.run("cp", "-r", DATA + "/app", clone.toString()).expect();
        String commit = commit(1, "");
        LabHost manager = cluster.manager();
        manager.skep("stack", "follow", "-d", "--interval=1h", "orders", "file://" + clone + ".git")
                .expect();
        awaitDeployment(commit, "succeeded");
        webhookPath = get(manager, "/skep/followed-stacks/orders").text("WebhookPath");
        awaitVersion(1);
    }

    /** Pushes a version, calls the webhook, and returns the commit. */
    String push(int version, boolean withBadMigration) throws IOException {
        return announce(commit(version, withBadMigration ? "migration.yaml" : ""));
    }

    /** Pushes a version that becomes healthy, and deletes all orders but the first three. */
    String pushCleanup(int version) throws IOException {
        return announce(commit(version, "cleanup.yaml"));
    }

    /** Pushes the revert of the last commit. */
    String pushRevert() {
        git("revert", "--no-commit", "HEAD");
        return announce(commitAll("Revert"));
    }

    /** Pushes another file of the repository. */
    String pushFile(String path, String text) throws IOException {
        Files.createDirectories(clone.resolve(path).getParent());
        Files.writeString(clone.resolve(path), text);
        return announce(commitAll("Change " + path));
    }

    Path repository() {
        return Path.of(clone + ".git");
    }

    LabTlsRegistry registry() {
        return registry;
    }

    private String announce(String commit) {
        cluster.awaitResponse(node.address(), SITE + webhookPath, "202", "-d{}", "-w%{http_code}");
        return commit;
    }

    private String commit(int version, String jobFile) throws IOException {
        String compose = Files.readString(DATA.resolve("compose.yaml"));
        Files.writeString(
                clone.resolve("compose.yaml"),
                jobFile.isEmpty() ? compose : compose.replace("services:\n", Files.readString(DATA.resolve(jobFile))));
        Files.writeString(
                clone.resolve(".env"), "IMAGE=" + registry.address() + "/orders:1\nVERSION=" + version + "\n");
        return commitAll("Version " + version);
    }

    private String commitAll(String message) {
        git("add", "--force", ".");
        git("-c", "user.name=test", "-c", "user.email=test@example.test", "commit", "-m", message);
        git("push", "origin", "HEAD:main");
        return git("rev-parse", "HEAD");
    }

    private String git(String... arguments) {
        return Shell.run(Stream.concat(Stream.of("git", "-C", clone.toString()), Stream.of(arguments))
                        .toArray(String[]::new))
                .expect();
    }

    /** Waits until the bad migration has deleted the orders and used the new web service; returns its container. */
    String awaitMigration(int version) {
        Await.until(
                "the migration has run",
                TIMEOUT,
                () -> migration().stream()
                        .anyMatch(container -> node.docker("exec", container, "cat", "/tmp/migrated")
                                .out()
                                .startsWith("version " + version + "\nINSERT")),
                this::diagnostics);
        return migration().getFirst();
    }

    private List<String> migration() {
        return node.docker("ps", "-q", "--filter=name=orders_migrate").lines();
    }

    void failMigration(String container) {
        // The container may exit before this process does.
        var _ = node.docker("exec", container, "rm", "/tmp/migrated");
    }

    /** Returns the state of a commit's deployment, or the empty string before the cluster has seen the commit. */
    String deploymentState(String commit) {
        return get(cluster.manager(), "/skep/followed-stacks/orders").list("Deployments").stream()
                .filter(deployment -> deployment.text("Commit").equals(commit))
                .map(deployment -> deployment.text("State"))
                .findFirst()
                .orElse("");
    }

    void awaitDeployment(String commit, String expected) {
        Await.until(
                "the deployment has ended",
                TIMEOUT,
                () -> List.of("succeeded", "failed").contains(deploymentState(commit)),
                this::diagnostics);
        assertThat(deploymentState(commit)).as(this::diagnostics).isEqualTo(expected);
    }

    /** Returns the phases of the stack's updates, newest first. */
    List<String> updatePhases() {
        return get(cluster.manager(), "/skep/stack-updates?stack=orders").list().stream()
                .map(update -> update.text("Phase"))
                .toList();
    }

    String diagnostics() {
        LabHost manager = cluster.manager();
        return get(manager, "/skep/followed-stacks/orders") + "\n" + get(manager, "/skep/stack-updates") + "\n"
                + manager.docker("stack", "ps", "--no-trunc", "orders").out();
    }

    static JsonView get(LabHost manager, String path) {
        try {
            return JsonView.read(
                    manager.api().send("GET", path, "", TIMEOUT).body().getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Sends an order over HTTPS, and returns the response with its headers. */
    String order(int id) {
        return cluster.curl(node.address(), SITE + "/cgi-bin/orders?" + id, "-i", "-XPOST")
                .out();
    }

    /** Waits until a version responds over HTTPS, and returns the table as CSV. */
    List<String> awaitVersion(int version) {
        return cluster.awaitResponse(node.address(), SITE + "/cgi-bin/orders", "version " + version + "\n")
                .lines()
                .skip(1)
                .toList();
    }

    @Override
    public void close() {
        registry.close();
    }
}
