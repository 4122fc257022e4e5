package io.skep.daemon;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.prometheus.metrics.core.metrics.GaugeWithCallback;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.skep.backup.run.BackupStatus;
import io.skep.backup.run.BackupStatus.Step;
import io.skep.common.HostAndPort;
import io.skep.common.NodeCondition;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Serves {@code /metrics} on {@code metrics-addr} in the Prometheus text format. Values are read from this manager's
 * state at scrape time; other nodes report only their own version. Metric names match dockerd's where it has them, so
 * existing dashboards work.
 */
final class MetricsServer implements AutoCloseable {
    private static final String PATH = "/metrics";
    private static final int HTTP_OK = 200;

    private final HttpServer server;
    private final PrometheusRegistry registry = new PrometheusRegistry();
    private final PrometheusTextFormatWriter writer =
            PrometheusTextFormatWriter.builder().build();

    private MetricsServer(HttpServer server) {
        this.server = server;
    }

    static MetricsServer serve(HostAndPort address, BuildVersion version, SwarmNode node) throws StartException {
        HttpServer server;
        try {
            server = HttpServer.create(new InetSocketAddress(address.host(), address.port()), 0);
        } catch (IOException | IllegalArgumentException e) {
            throw new StartException("failed to listen on metrics-addr " + address + ": " + e.getMessage(), e);
        }
        MetricsServer metrics = new MetricsServer(server);
        metrics.register(version, node);
        server.createContext(PATH, metrics::handle);
        server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
        server.start();
        return metrics;
    }

    @Override
    public void close() {
        server.stop(0);
    }

    private void register(BuildVersion version, SwarmNode node) {
        GaugeWithCallback.builder()
                .name("engine_daemon_engine")
                .help("Engine version information, always 1")
                .labelNames("version", "commit")
                .callback(gauge -> gauge.call(1, version.version(), version.commit()))
                .register(registry);
        gauge(node, "swarm_manager_leader", "Whether this manager is the leader (1) or not (0)", cluster -> {
            String self = node.status().nodeId();
            return cluster.members().stream()
                            .anyMatch(m -> m.leader() && m.nodeId().equals(self))
                    ? 1
                    : 0;
        });
        registerBackups(node);
        gauge(
                node,
                "swarm_manager_quorum_members",
                "Number of managers in the Raft cluster",
                cluster -> cluster.members().size());
        gauge(
                node,
                "swarm_manager_quorum_reachable",
                "Number of managers that the leader can reach",
                cluster -> cluster.members().stream().filter(Member::reachable).count());
        gauge(
                node,
                "swarm_manager_state_version",
                "Version of the cluster state that this manager has applied",
                cluster -> cluster.localState().version());
        gauge(
                node,
                "swarm_manager_services",
                "Number of services",
                cluster -> cluster.localState().services().size());
        states(
                node,
                "swarm_manager_nodes",
                "Number of nodes by state",
                state -> state.nodes().values().stream()
                        .map(value -> value.getStatus().getState()));
        states(
                node,
                "swarm_manager_tasks",
                "Number of tasks by state",
                state -> state.tasks().values().stream()
                        .map(value -> value.getStatus().getState()));
    }

    private void registerBackups(SwarmNode node) {
        backups(
                node,
                "skep_backups_failed",
                "Number of backup steps whose last attempt failed",
                steps -> steps.stream().filter(Step::failed).count());
        backups(
                node,
                "skep_backups_overdue",
                "Number of backup steps that are overdue",
                steps -> steps.stream().filter(Step::overdue).count());
        backups(
                node,
                "skep_backups_last_success_timestamp_seconds",
                "The oldest of the steps' last successes, in Unix time; 0 if one has never succeeded",
                steps -> steps.stream()
                        .map(Step::lastSuccess)
                        .mapToLong(time -> time == null ? 0 : time.getEpochSecond())
                        .min()
                        .orElse(0));
        gauge(
                node,
                "skep_local_backup_failed",
                "Whether this manager fails to write its local backups (1) or not (0)",
                _ -> node.conditions().stream()
                        .filter(active -> active.condition().type() == NodeCondition.Type.LOCAL_BACKUP)
                        .count());
    }

    private void backups(SwarmNode node, String name, String help, ToDoubleFunction<List<Step>> value) {
        GaugeWithCallback.builder()
                .name(name)
                .help(help)
                .labelNames("kind")
                .callback(gauge -> {
                    ClusterAccess cluster = node.cluster();
                    if (cluster != null) {
                        new BackupStatus(cluster.localState(), Instant.now())
                                .steps().stream()
                                        .collect(Collectors.groupingBy(Step::kind))
                                        .forEach((kind, steps) -> gauge.call(value.applyAsDouble(steps), kind));
                    }
                })
                .register(registry);
    }

    private void gauge(SwarmNode node, String name, String help, ToDoubleFunction<ClusterAccess> value) {
        GaugeWithCallback.builder()
                .name(name)
                .help(help)
                .callback(gauge -> {
                    ClusterAccess cluster = node.cluster();
                    if (cluster != null) {
                        gauge.call(value.applyAsDouble(cluster));
                    }
                })
                .register(registry);
    }

    private void states(
            SwarmNode node, String name, String help, Function<ClusterState, Stream<? extends Enum<?>>> states) {
        GaugeWithCallback.builder()
                .name(name)
                .help(help)
                .labelNames("state")
                .callback(gauge -> {
                    ClusterAccess cluster = node.cluster();
                    if (cluster != null) {
                        Map<String, Long> counts = states.apply(cluster.localState())
                                .collect(Collectors.groupingBy(
                                        state -> state.name().toLowerCase(Locale.ROOT), Collectors.counting()));
                        counts.forEach((state, count) -> gauge.call(count, state));
                    }
                })
                .register(registry);
    }

    private void handle(HttpExchange exchange) throws IOException {
        try (exchange) {
            ByteArrayOutputStream page = new ByteArrayOutputStream();
            writer.write(page, registry.scrape());
            exchange.getResponseHeaders().set("Content-Type", writer.getContentType());
            exchange.sendResponseHeaders(HTTP_OK, page.size());
            page.writeTo(exchange.getResponseBody());
        }
    }
}
