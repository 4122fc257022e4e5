package io.skep.cli.doctor;

import io.skep.apitypes.log.DaemonLogQuery;
import io.skep.apitypes.log.LogRoutes;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.apitypes.usage.UsageReport;
import io.skep.apitypes.usage.UsageRoutes;
import io.skep.cli.engine.JsonFields;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Supplier;

/**
 * Collects the cluster's part of {@code skep doctor --bundle}. Each request may fail, because bundles are made of
 * broken clusters. Service specs, secrets, configs, labels and containers' logs are left out.
 */
final class SupportBundle {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final int CONCURRENT_REQUESTS_MAX = 8;

    private final Supplier<ApiClient> clients;

    SupportBundle(Supplier<ApiClient> clients) {
        this.clients = clients;
    }

    BundleArchive collect() {
        JsonView version;
        try {
            version = get("/version");
        } catch (IOException e) {
            BundleArchive archive = new BundleArchive(new SecretMasker(List.of()));
            archive.addMissing("all data of the cluster", e);
            return archive;
        }
        BundleArchive archive = newArchive();
        archive.add("version.json", version::fields);
        try (ExecutorService threads = Executors.newFixedThreadPool(
                CONCURRENT_REQUESTS_MAX, Thread.ofVirtual().factory())) {
            threads.execute(() -> archive.add(
                    "status.json", () -> get(StatusRoutes.STATUS.at().uri()).fields()));
            threads.execute(() -> archive.add(
                    "conditions.json",
                    () -> get(StatusRoutes.CONDITIONS.at().uri()).fields()));
            threads.execute(() -> archive.add(
                    "nodes.json",
                    () -> get("/nodes").list().stream()
                            .map(SupportBundle::summary)
                            .toList()));
            try {
                // Unlike /nodes, this lists the nodes without a quorum too.
                JsonView usage = get(UsageRoutes.CURRENT.at().uri());
                archive.add("usage.json", usage::fields);
                for (UsageReport.Node node :
                        UsageRoutes.CURRENT.response().read(usage).nodes()) {
                    String name = (node.name() + "-" + node.id()).replaceAll("[^\\w.-]", "_");

                    threads.execute(() -> archive.add("logs/" + name + ".log", () -> log(node.id())));
                }
            } catch (IOException e) {
                archive.addMissing("the logs of other nodes", e);
                archive.add("logs/daemon.log", () -> log(""));
            }
        }
        return archive;
    }

    /** A task's error may quote the value of a variable. */
    private BundleArchive newArchive() {
        try {
            return new BundleArchive(new SecretMasker(get("/services").list().stream()
                    .flatMap(service -> List.of(service.at("Spec"), service.at("PreviousSpec")).stream())
                    .flatMap(spec -> spec.strings("TaskTemplate", "ContainerSpec", "Env").stream())
                    .toList()));
        } catch (IOException e) {
            BundleArchive archive = new BundleArchive(new SecretMasker(List.of()));
            archive.addMissing("the services' variables, whose values are therefore not masked", e);
            return archive;
        }
    }

    private static Map<String, Object> summary(JsonView node) {
        return JsonFields.object(
                Map.entry("ID", node.text("ID")),
                Map.entry("Hostname", node.text("Description", "Hostname")),
                Map.entry("Role", node.text("Spec", "Role")),
                Map.entry("Availability", node.text("Spec", "Availability")),
                Map.entry("EngineVersion", node.text("Description", "Engine", "EngineVersion")),
                Map.entry("SkepVersion", node.text("Description", "Engine", "Labels", SkepLabel.VERSION.key())),
                Map.entry("Platform", node.fields("Description", "Platform")),
                Map.entry("Status", node.fields("Status")),
                Map.entry("ManagerStatus", node.fields("ManagerStatus")));
    }

    private JsonView get(String path) throws IOException {
        return clients.get().get(path, TIMEOUT);
    }

    private String log(String nodeId) throws IOException {
        return new String(
                clients.get()
                        .download(ApiRequest.of(LogRoutes.DAEMON_LOG.at().withQuery(new DaemonLogQuery(nodeId)))
                                .withTimeout(TIMEOUT)),
                StandardCharsets.UTF_8);
    }
}
