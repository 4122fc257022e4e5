package io.skep.e2e.lab;

import io.skep.common.json.JsonTree;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/**
 * A real Prometheus that scrapes lab hosts with the shipped configuration and rules, but once a second and without the
 * alerts' delays, which alerts-test.yml checks.
 */
public final class LabPrometheus implements AutoCloseable {
    public static final Path SHIPPED = Path.of(System.getProperty("skep.home"), "packaging/monitoring");

    private final Process process;
    private final String address;

    public LabPrometheus(Lab lab, List<LabHost> targets) throws IOException {
        Path directory = Files.createDirectories(lab.state().resolve("prometheus"));
        String addresses =
                targets.stream().map(host -> '"' + host.address() + ":9323\"").collect(Collectors.joining(", "));
        Files.writeString(
                directory.resolve("prometheus.yml"),
                Files.readString(SHIPPED.resolve("prometheus.yml"))
                        .replace("15s", "1s")
                        .replaceFirst("targets: .*", "targets: [" + addresses + "]"));
        String rules = Files.readString(SHIPPED.resolve("alerts.yml"));
        Files.writeString(directory.resolve("alerts.yml"), rules.replaceAll("for: .*", "for: 0s"));
        address = lab.gateway() + ":" + LabAddresses.allocatePort();
        process = new ProcessBuilder(
                        "prometheus",
                        "--config.file=" + directory.resolve("prometheus.yml"),
                        "--storage.tsdb.path=" + directory.resolve("data"),
                        "--web.listen-address=" + address)
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("log").toFile())
                .start();
    }

    /** Returns the labels of the series that have a number; none while Prometheus starts. */
    public List<Map<?, ?>> query(String expression) {
        Shell.Result result = Shell.run(
                "curl", "-s", "--noproxy", "*", "--data-urlencode", "query=" + expression, address + "/api/v1/query");
        if (!result.out().startsWith("{")) {
            return List.of();
        }
        if (!(parse(result.out()).get("data") instanceof Map<?, ?> data
                && data.get("result") instanceof List<?> series)) {
            throw new AssertionError("failed to query " + expression + ": " + result.out());
        }
        return series.stream()
                .<Map<?, ?>>map(each -> (Map<?, ?>) each)
                .filter(each -> each.get("value") instanceof List<?> value && !"NaN".equals(value.getLast()))
                .<Map<?, ?>>map(each -> (Map<?, ?>) Objects.requireNonNull(each.get("metric")))
                .toList();
    }

    public List<String> firingAlerts() {
        return query("ALERTS{alertstate=\"firing\"}").stream()
                .map(labels -> String.valueOf(labels.get("alertname")))
                .toList();
    }

    public static Map<?, ?> parse(String json) {
        try {
            return (Map<?, ?>) Objects.requireNonNull(JsonTree.read(json.getBytes(StandardCharsets.UTF_8)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
