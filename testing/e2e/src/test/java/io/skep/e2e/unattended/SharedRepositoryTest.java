package io.skep.e2e.unattended;

import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.proxy.ProxyLab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Three stacks follow one repository: {@code orders} with PostgreSQL, and {@code blog} and {@code wiki} through a git
 * server in the cluster.
 */
class SharedRepositoryTest {
    private static final String RUNS = "sleep 10000";

    private final Lab lab = new Lab("shared");

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void aPushDisturbsOnlyItsOwnStackAndARevertLosesNoCopy() throws Exception {
        ProxyLab cluster = new ProxyLab(lab, 1);
        try (OrdersStack orders = new OrdersStack(cluster, cluster.manager())) {
            orders.follow();
            serveRepository(cluster, orders);
            followTwoMore(orders);
            aReadmeChangesNothing(orders);
            anImageMayFollowItsCommit(orders);
            theRowsReturnAfterARevert(orders);
        }
    }

    private void serveRepository(ProxyLab cluster, OrdersStack orders) throws IOException {
        Path site = lab.state().resolve("forge");
        Path programs = Files.createDirectories(site.resolve("cgi-bin"));
        Files.copy(
                Path.of(Shell.run("git", "--exec-path").expect(), "git-http-backend"),
                programs.resolve("git"),
                COPY_ATTRIBUTES);
        List<String> command = new ArrayList<>(List.of(
                "service",
                "create",
                "--detach",
                "--no-resolve-image",
                "--name=forge",
                "--publish=3000:3000",
                "--stop-signal=SIGKILL",
                "--label=io.skep.proxy.host=git.home",
                "--label=io.skep.proxy.port=3000",
                "--env=GIT_PROJECT_ROOT=" + lab.state(),
                "--env=PATH=/bin:/usr/bin",
                "--env=GIT_HTTP_EXPORT_ALL=1"));
        Stream.of("/usr", "/lib", "/lib64", site.toString(), orders.repository().toString())
                .filter(path -> Files.exists(Path.of(path)))
                .forEach(path -> command.add("--mount=type=bind,readonly,src=" + path + ",dst=" + path));
        command.addAll(List.of("bb:1", "/bin/busybox", "httpd", "-f", "-p3000", "-h" + site));
        manager().docker(command.toArray(String[]::new)).expect();
        cluster.awaitResponse(manager().address(), "https://git.home/cgi-bin/git/orders.git/HEAD", "refs/heads/main");
    }

    private void followTwoMore(OrdersStack orders) throws IOException {
        orders.registry().push(lab.image("app:1", List.of()), "blog:latest");
        orders.registry().push(lab.image("app:1", List.of()), "wiki:1");
        pushApp(orders, "blog", "blog:latest", RUNS);
        pushApp(orders, "wiki", "wiki:1", RUNS);
        follow("blog", "https://git.home");
        follow("wiki", "http://git.home:3000");
        assertThat(orders.updatePhases()).containsExactly("succeeded");
    }

    private void follow(String stack, String server) {
        manager()
                .skep("stack", "follow", "--interval=1h", "--path=" + stack, stack, server + "/cgi-bin/git/orders.git")
                .expect();
    }

    private void aReadmeChangesNothing(OrdersStack orders) throws IOException {
        String failed = pushApp(orders, "wiki", "wiki:1", "sh -c 'touch /data/migrated; exit 1'");
        assertThat(sync("wiki").expectFailure()).contains("restored");
        orders.registry().push(lab.image("blog:2", List.of("/usr/bin/tac")), "blog:latest");
        List<String> before = activity();
        String image = image("blog_app");

        String readme = orders.pushFile("README.md", "Three stacks");
        orders.awaitDeployment(readme, "succeeded");
        assertThat(sync("blog").expect()).contains("changes none of the stack's files");
        assertThat(sync("wiki").expectFailure()).contains("still those of commit " + failed.substring(0, 7));
        assertThat(activity()).containsExactlyInAnyOrderElementsOf(before);
        assertThat(followed("blog").text("AppliedCommit")).isEqualTo(readme);

        manager().skep("stack", "sync", "--force", "blog").expect();
        assertThat(image("blog_app")).isNotEqualTo(image);
    }

    private void anImageMayFollowItsCommit(OrdersStack orders) throws IOException {
        String commit = pushApp(orders, "wiki", "wiki:2", RUNS);
        assertThat(sync("wiki").expectFailure()).contains("wiki:2", "the cluster retries");
        int updates = updates().size();
        assertThat(sync("wiki").expectFailure()).contains("wiki:2", "the cluster retries");
        assertThat(updates()).hasSize(updates);

        orders.registry().push(lab.image("app:1", List.of()), "wiki:2");
        Await.untilEquals(
                "the retry", OrdersStack.TIMEOUT, commit, () -> followed("wiki").text("AppliedCommit"));
        assertThat(image("wiki_app")).contains("wiki:2@sha256:");
    }

    private void theRowsReturnAfterARevert(OrdersStack orders) throws IOException {
        IntStream.rangeClosed(1, 20).forEach(id -> assertThat(orders.order(id)).startsWith("HTTP/2 200"));
        List<String> rows = orders.awaitVersion(1);
        assertThat(rows).hasSize(21);
        String bad = orders.pushCleanup(2);
        orders.awaitDeployment(bad, "succeeded");
        orders.awaitDeployment(orders.pushRevert(), "succeeded");
        orders.awaitDeployment(orders.push(3, false), "succeeded");
        assertThat(orders.awaitVersion(3)).containsExactly("id", "1", "2", "3");

        String history = manager().skep("stack", "history", "orders").expect();
        System.out.println(history);
        assertThat(history).contains(bad.substring(0, 7));
        manager().skep("stack", "rollback", "--to=1", "--data", "orders").expect();
        assertThat(orders.awaitVersion(1)).isEqualTo(rows);

        List<String> before = activity();
        orders.awaitDeployment(orders.pushFile("README.md", "Rolled back"), "succeeded");
        sync("orders").expect();
        assertThat(activity()).containsExactlyInAnyOrderElementsOf(before);
        assertThat(orders.awaitVersion(1)).isEqualTo(rows);
        assertThat(followed("orders").strings("Drift")).containsExactly("service orders_web: environment changed");

        manager().skep("stack", "sync", "--force", "orders").expect();
        assertThat(orders.awaitVersion(3)).isEqualTo(rows);
    }

    private static String pushApp(OrdersStack orders, String stack, String image, String command) throws IOException {
        return orders.pushFile(
                stack + "/compose.yaml", """
            services:
              app:
                image: %s
                command: %s
                stop_signal: SIGKILL
                volumes: ["data:/data"]
                healthcheck: {test: "true", interval: 500ms}
            volumes:
              data:
            """.formatted(orders.registry().address() + "/" + image, command));
    }

    /** Returns the running containers, the volumes and the updates of all stacks. */
    private List<String> activity() {
        return Stream.of(
                        manager().docker("ps", "-q").lines(),
                        manager().docker("volume", "ls", "-q").lines(),
                        updates())
                .flatMap(List::stream)
                .toList();
    }

    private List<String> updates() {
        return OrdersStack.get(manager(), "/skep/stack-updates").list().stream()
                .map(update -> update.text("ID"))
                .toList();
    }

    private String image(String service) {
        return manager()
                .docker("service", "inspect", "-f{{.Spec.TaskTemplate.ContainerSpec.Image}}", service)
                .expect();
    }

    private JsonView followed(String stack) {
        return OrdersStack.get(manager(), "/skep/followed-stacks/" + stack);
    }

    private Shell.Result sync(String stack) {
        return manager().skep("stack", "sync", stack);
    }

    private LabHost manager() {
        return lab.host(1);
    }
}
