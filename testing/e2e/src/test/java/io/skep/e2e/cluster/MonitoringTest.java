package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabPrometheus;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Metrics, the shipped Prometheus and Grafana files, {@code skep status} and {@code skep top}, on a manager with
 * {@code metrics-containers}, a Skep worker without it and a Docker Engine.
 */
@Tag("privileged")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class MonitoringTest {
    /** Metrics of dockerd's internals, which Skep does not have. */
    private static final Set<String> DOCKER_ONLY = Set.of(
            "engine_daemon_health_check_start_duration_seconds",
            "engine_daemon_host_info_functions_seconds",
            "swarm_store_batch_latency_seconds",
            "swarm_store_lookup_latency_seconds",
            "swarm_store_memory_store_lock_duration_seconds");

    private final Lab lab = new Lab("mon");
    private final LabSwarm swarm = new LabSwarm(lab);
    private final LabHost manager = lab.add(1);
    private final LabHost worker = lab.add(2);
    private final LabHost docker = lab.addNewerDocker(3);
    private LabPrometheus prometheus;
    private String dockerMetrics;

    @BeforeAll
    void start() throws IOException {
        // Virtual machines have no sensor.
        manager.exec("sh", "-ec", """
                        mount -t tmpfs none /sys/class/thermal
                        mkdir /sys/class/thermal/thermal_zone0
                        echo 47500 >/sys/class/thermal/thermal_zone0/temp""").expect();
        manager.startWithContainers(metricsFlag(manager), "--metrics-containers", "--state-backup-interval=1");
        worker.startWithContainers(metricsFlag(worker));
        docker.start(EngineKind.DOCKER, metricsFlag(docker));
        prometheus = new LabPrometheus(lab, List.of(manager, worker));

        docker.docker("swarm", "init", "--advertise-addr", docker.address()).expect();
        dockerMetrics = metrics(docker);
        docker.docker("swarm", "leave", "--force").expect();

        swarm.init(manager);
        swarm.join(worker, "worker");
        swarm.join(docker, "worker");
        manager.load(lab.image());
        worker.load(lab.image());
        // Counters start at the first scrape.
        metrics(manager);
        swarm.createService(
                manager,
                "shop_web",
                on(manager),
                "--limit-memory=64m",
                "--restart-delay=0s",
                "--health-cmd=true",
                "--health-interval=1s",
                "--label=com.docker.stack.namespace=shop",
                "--container-label=com.docker.stack.namespace=shop",
                "--container-label=password=private");
        swarm.createService(manager, "shop_db", on(worker));
        swarm.awaitRunning(manager, "shop_web", 1);
        swarm.awaitRunning(manager, "shop_db", 1);
    }

    @AfterAll
    void stop() {
        try (lab) {
            if (prometheus != null) {
                prometheus.close();
            }
        }
    }

    private static String metricsFlag(LabHost host) {
        return "--metrics-addr=" + host.address() + ":9323";
    }

    private static String on(LabHost host) {
        return "--constraint=node.hostname==" + host.name();
    }

    private static String metrics(LabHost host) {
        return Shell.run("curl", "-fsS", "--noproxy", "*", host.address() + ":9323/metrics")
                        .expect() + "\n";
    }

    private static Set<String> matches(String regex, String text) {
        return Pattern.compile(regex, Pattern.MULTILINE)
                .matcher(text)
                .results()
                .map(match -> match.group(1))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    private void awaitSeries(String expression) {
        Await.until(
                expression, LabSwarm.SOON, () -> !prometheus.query(expression).isEmpty(), () -> metrics(manager));
    }

    @Test
    @Order(1)
    void promtoolAcceptsTheConfigurationTheRulesAndTheMetrics() throws IOException {
        assertThat(Shell.run(
                                "promtool",
                                "check",
                                "config",
                                LabPrometheus.SHIPPED.resolve("prometheus.yml").toString())
                        .expect())
                .contains("alerts.yml", "rules found");
        Shell.run(
                        "promtool",
                        "test",
                        "rules",
                        System.getProperty("skep.home") + "/testing/e2e/src/test/data/alerts-test.yml")
                .expect();
        for (LabHost host : List.of(manager, worker)) {
            Path page = Files.writeString(lab.state().resolve("metrics.txt"), metrics(host));
            Shell.run("sh", "-c", "promtool check metrics <\"$0\"", page.toString())
                    .expect();
        }
    }

    @Test
    @Order(2)
    void hasDockersNamesAndLabelsAndThoseOfTheRulesAndTheManual() throws IOException {
        String page = metrics(manager);
        Set<String> names = matches("^# TYPE (\\w+)", page);
        Set<String> dockerNames = matches("^# TYPE ((?:engine_daemon|swarm)_\\w+)", dockerMetrics);
        dockerNames.removeAll(DOCKER_ONLY);
        assertThat(dockerNames).hasSizeGreaterThan(20).isSubsetOf(names);
        for (String series : List.of(
                "^(\\w+\\{state=\"\\w+\"})",
                "^(swarm_raft_transaction_latency_seconds_bucket\\S+)",
                "(?:^engine_daemon_engine_info\\{|^swarm_node_info\\{|\\G)(\\w+)=\"[^\"]*\",?")) {
            assertThat(matches(series, dockerMetrics)).isNotEmpty().isSubsetOf(matches(series, page));
        }

        String rules =
                Files.readString(LabPrometheus.SHIPPED.resolve("alerts.yml")).replace("_bucket", "");
        assertThat(matches("\\b((?:skep|swarm)_\\w+)", rules)).isSubsetOf(names);
        String reference = Files.readString(Path.of(System.getProperty("skep.home"), "docs/reference/metrics.md"));
        assertThat(matches("`((?:engine_daemon|swarm|skep|container|process)_\\w+)`", reference))
                .filteredOn(name -> !name.startsWith("container_label_") && !name.equals("swarm_id"))
                .containsExactlyInAnyOrderElementsOf(names);
    }

    @Test
    @Order(3)
    void countsRestartsAndMeasuresContainers() {
        String web = "{id=~\"/docker/.*\", container_label_com_docker_swarm_service_name=\"shop_web\","
                + " container_label_com_docker_stack_namespace=\"shop\"}";
        awaitSeries("container_spec_memory_limit_bytes" + web + " == 64 * 2^20");
        awaitSeries("0 < container_memory_working_set_bytes" + web + " < 64 * 2^20");
        awaitSeries("container_cpu_usage_seconds_total" + web + " > 0");
        awaitSeries("container_tasks_state{state=\"sleeping\"} >= 2");
        awaitSeries("engine_daemon_health_checks_total > engine_daemon_health_checks_failed_total");
        awaitSeries("skep_service_restarts_total{service=\"shop_web\", stack=\"shop\"} == 0");
        assertThat(metrics(manager)).doesNotContain("private");

        manager.docker("kill", manager.docker("ps", "--quiet").expect()).expect();

        awaitSeries("skep_service_restarts_total{service=\"shop_web\"} == 1");
        awaitSeries("engine_daemon_container_actions_seconds_count{action=\"start\"} == 2");
        awaitSeries("swarm_dispatcher_scheduling_delay_seconds_count == 3");
    }

    @Test
    @Order(4)
    void everyQueryOfTheGrafanaDashboardReturnsData() throws IOException {
        Path password = Files.writeString(lab.state().resolve("password"), "four random words here");
        manager.skep(
                        "backup",
                        "configure",
                        "--repository",
                        lab.state() + "/repository",
                        "--password-file",
                        password.toString())
                .expect();
        manager.skep("backup", "run").expect();

        Map<?, ?> dashboard =
                LabPrometheus.parse(Files.readString(LabPrometheus.SHIPPED.resolve("grafana-dashboard.json")));
        List<String> queries = new JsonView(dashboard)
                .list("panels").stream()
                        .flatMap(panel -> panel.list("targets").stream())
                        .map(target -> target.text("expr")
                                .replace("$job", "skep")
                                .replace("$instance", ".*")
                                .replace("$__rate_interval", "5m"))
                        .toList();
        assertThat(queries).hasSizeGreaterThan(20);
        // Latencies need requests after the first scrape that Prometheus stored.
        manager.docker("node", "update", "--label-add", "rack=1", worker.name()).expect();
        queries.forEach(this::awaitSeries);
    }

    @Test
    @Order(5)
    void topShowsHostsAndServices() {
        String measured = "(?s).*" + manager.name() + " +\\d+% +[\\d.]+ / \\d+ +\\d+% .*? 48°C.*";
        String top = Await.untilMatches(
                "all nodes are measured",
                LabSwarm.SOON,
                () -> manager.skep("top").out(),
                out -> out.matches(measured) && !out.contains("not "));

        assertThat(top)
                .containsPattern(docker.name() + " .* runs Docker Engine")
                .containsPattern("shop_db +1 +[\\d.]+ +[\\d.]+ [KM]iB");
    }

    @Test
    @Order(6)
    void alertsFireAndStatusExplainsWhenANodeIsCutOff() {
        List<String> expected = List.of("SkepNodeDown", "SkepServiceDown", "SkepTargetDown");
        Await.until(
                "no alert fires",
                LabSwarm.SOON,
                () -> prometheus.firingAlerts().stream().noneMatch(expected::contains),
                () -> prometheus.firingAlerts().toString());

        worker.disconnect();
        try {
            awaitAlerts(expected);
            Shell.Result status = manager.skep("status");
            assertThat(status.status()).isEqualTo(1);
            assertThat(status.out())
                    .contains("Quorum     ok, 1/1 managers reachable", "Nodes      2/3 ready")
                    .contains("CRITICAL  service shop_db: 0/1 tasks running")
                    .contains("WARNING   node " + worker.name() + ": node is down", "skep node rm " + worker.name());
        } finally {
            worker.reconnect();
        }
    }

    private void awaitAlerts(List<String> alerts) {
        Await.until(
                alerts + " fire",
                LabSwarm.SOON,
                () -> prometheus.firingAlerts().containsAll(alerts),
                () -> prometheus.firingAlerts().toString());
    }

    @Test
    @Order(7)
    void withoutTheOptInAManagerExposesNoNames() {
        swarm.awaitRunning(manager, "shop_db", 1);
        manager.docker("node", "promote", worker.name()).expect();
        Await.untilPrints(() -> manager.skep("status"), "ok, 2/2 managers reachable");
        String id = manager.docker("service", "inspect", "--format={{.ID}}", "shop_db")
                .expect();
        awaitSeries("skep_service_running_replicas{service=\"\", service_id=\"" + id + "\"} == 1");
        awaitSeries("skep_app_verdict{app=\"\", service_id=\"" + id + "\"} == 1");
        awaitSeries("skep_app_verdict{app=\"shop_db\", service_id=\"" + id + "\"} == 1");

        assertThat(metrics(worker))
                .doesNotContain("shop_", "bb:1", "container_cpu", '"' + manager.name(), '"' + worker.name());
    }

    @Test
    @Order(8)
    void statusAndMetricsWorkWithoutAQuorum() {
        worker.disconnect();
        try {
            awaitAlerts(List.of("SkepNoQuorum"));
            Shell.Result status = manager.skep("status", "--format", "json");
            assertThat(status.status()).isEqualTo(1);
            assertThat(new JsonView(LabPrometheus.parse(status.out()))
                            .list("Findings")
                            .getFirst()
                            .fields()
                            .toString())
                    .contains("Kind=quorum", worker.name() + " is unreachable", "--force-new-cluster");
            assertThat(manager.skep("top").expect()).containsPattern(worker.name() + " .* without a quorum");
        } finally {
            worker.reconnect();
        }
        awaitSeries("count(skep_quorum_available == 1) == 2");
    }
}
