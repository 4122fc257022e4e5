package io.skep.daemon.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.common.network.Subnet;
import io.skep.config.Configuration;
import io.skep.config.ConfigurationException;
import io.skep.config.DaemonArguments;
import io.skep.config.HostEnvironment;
import io.skep.config.LoadedConfiguration;
import io.skep.http.BridgeNetworks;
import io.skep.http.DockerSnapshot;
import io.skep.image.oci.OciJson;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Skep's {@code daemon.json}, extended by those of Docker's settings that it lacks and supports. */
final class DockerSettings {
    static final Path DOCKER_FILE = Path.of("/etc/docker/daemon.json");
    static final Path SKEP_FILE = Path.of("/etc/skep/daemon.json");
    static final Path DEFAULT_DATA_ROOT = Path.of("/var/lib/skep");

    /** These name Docker's own files and processes. */
    private static final Set<String> NOT_COPIED =
            Set.of("data-root", "graph", "exec-root", "pidfile", "containerd", "storage-driver", "storage-opts");

    private final Path skepFile;
    private final Map<String, @Nullable Object> merged;
    private final List<Finding> findings = new ArrayList<>();
    private Configuration configuration;

    /** Merges the files without writing anything. Docker's info supplies the settings that may have come from flags. */
    DockerSettings(Path dockerFile, JsonView info, Path skepFile) throws IOException {
        this.skepFile = skepFile;
        this.merged = new TreeMap<>(read(skepFile));
        this.configuration = Files.exists(skepFile) ? load(skepFile) : resolve(merged);
        Map<String, @Nullable Object> pending = read(dockerFile);
        putUnlessEmpty(pending, "labels", info.at("Labels"));
        putUnlessEmpty(pending, "registry-mirrors", info.at("RegistryConfig", "Mirrors"));
        putUnlessEmpty(pending, "http-proxy", info.at("HttpProxy"));
        putUnlessEmpty(pending, "https-proxy", info.at("HttpsProxy"));
        putUnlessEmpty(pending, "no-proxy", info.at("NoProxy"));
        // systemd provides the socket.
        List<String> tcp = new JsonView(pending.remove("hosts"))
                .list().stream()
                        .map(JsonView::text)
                        .filter(host -> host.startsWith("tcp://"))
                        .toList();
        putUnlessEmpty(pending, "hosts", new JsonView(tcp));
        pending.keySet().removeAll(NOT_COPIED);
        pending.keySet().removeAll(merged.keySet());
        addSupported(pending)
                .forEach((key, reason) -> findings.add(AdoptionFindings.warning(
                        FindingCode.ADOPTION_SETTING_IGNORED,
                        "Docker's setting " + key + " is not taken over: " + reason)));
    }

    /** Also chooses a data root to which volumes can be renamed, and keeps the address by which apps reach the host. */
    static DockerSettings ofComposeHost(DockerSnapshot docker) throws IOException {
        DockerSettings settings = new DockerSettings(DOCKER_FILE, docker.info(), SKEP_FILE);
        Path dataRoot = dataRootFor(Path.of(docker.root()), DEFAULT_DATA_ROOT);
        if (!dataRoot.equals(DEFAULT_DATA_ROOT) && !DataMove.hasEntries(DEFAULT_DATA_ROOT.resolve("engine/volumes"))) {
            settings.addDefault("data-root", dataRoot.toString());
        }
        for (Map<String, @Nullable Object> fields : BridgeNetworks.pools(docker.network("bridge"))) {
            JsonView pool = new JsonView(fields);
            Subnet subnet = Subnet.parse(pool.text("Subnet"));
            if (subnet.isIpv4()) {
                if (!settings.merged.containsKey("bridge") && !settings.merged.containsKey("fixed-cidr")) {
                    settings.addDefault("bip", pool.text("Gateway") + "/" + subnet.length());
                }
                if (!settings.merged.containsKey("host-gateway-ip")) {
                    settings.addDefault("host-gateway-ips", List.of(pool.text("Gateway")));
                }
            }
        }
        return settings;
    }

    /** Prefers a directory outside Docker's, which the owner may delete one day. */
    static Path dataRootFor(Path dockerRoot, Path usual) throws IOException {
        Path volumes = DataMove.existing(dockerRoot.resolve("volumes"));
        for (Path candidate :
                List.of(usual, DataMove.existing(dockerRoot).resolveSibling("skep"), volumes.resolveSibling("skep"))) {
            boolean isFree = candidate.equals(usual)
                    || Files.notExists(candidate)
                    || Files.exists(candidate.resolve("skepd.lock"));
            if (isFree && DataMove.canRename(volumes, candidate)) {
                return candidate;
            }
        }
        return usual;
    }

    private void addDefault(String key, Object value) throws IOException {
        if (!merged.containsKey(key)) {
            Map<String, @Nullable Object> setting = new TreeMap<>();
            setting.put(key, value);
            String error = tryAdd(setting);
            if (error != null) {
                findings.add(AdoptionFindings.warning(
                        FindingCode.ADOPTION_SETTING_IGNORED, "failed to set " + key + ": " + error));
            }
        }
    }

    /** Reads a configuration as the systemd unit's daemon does. */
    static Configuration load(Path file) {
        return LoadedConfiguration.load(
                        DaemonArguments.parse(List.of("-H", "fd://", "--config-file", file.toString())),
                        HostEnvironment.ofThisProcess(true))
                .configuration();
    }

    Configuration configuration() {
        return configuration;
    }

    List<Finding> findings() {
        return findings;
    }

    void write() throws IOException {
        List<String> lines = new ArrayList<>();
        merged.forEach((key, value) -> lines.add("  " + json(key) + ": " + (value == null ? "null" : json(value))));
        Files.createDirectories(skepFile.getParent());
        AtomicFiles.write(skepFile, ("{\n" + String.join(",\n", lines) + "\n}\n").getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Adds the supported keys, and returns the others with their errors. A key may depend on another, so rejected keys
     * are retried until a pass adds none.
     */
    private Map<String, String> addSupported(Map<String, @Nullable Object> pending) throws IOException {
        if (tryAdd(pending) == null) {
            return Map.of();
        }
        Map<String, String> rejected = new TreeMap<>();
        for (int before = -1; before != pending.size(); ) {
            before = pending.size();
            rejected.clear();
            for (String key : List.copyOf(pending.keySet())) {
                // The TLS settings are valid only together.
                Map<String, @Nullable Object> group = new LinkedHashMap<>(pending);
                group.keySet().removeIf(other -> !other.equals(key) && !(isTls(key) && isTls(other)));
                String error = tryAdd(group);
                if (error == null) {
                    pending.keySet().removeAll(group.keySet());
                } else {
                    rejected.put(key, error);
                }
            }
        }
        return rejected;
    }

    private static boolean isTls(String key) {
        return key.startsWith("tls");
    }

    private @Nullable String tryAdd(Map<String, @Nullable Object> settings) throws IOException {
        Map<String, @Nullable Object> candidate = new TreeMap<>(merged);
        candidate.putAll(settings);
        try {
            configuration = resolve(candidate);
        } catch (ConfigurationException e) {
            return String.valueOf(e.getMessage()).replaceAll("\\S+\\.json(:\\d+)*:? ?", "");
        }
        merged.putAll(settings);
        return null;
    }

    private static Configuration resolve(Map<String, @Nullable Object> settings) throws IOException {
        Path file = Files.createTempFile("skep-daemon", ".json");
        try {
            Files.write(file, OciJson.write(settings));
            return load(file);
        } finally {
            Files.delete(file);
        }
    }

    /** Skips empty and redacted values; Docker replaces a proxy's password with xxxxx. */
    private static void putUnlessEmpty(Map<String, @Nullable Object> settings, String key, JsonView value) {
        if (!value.list().isEmpty() || (!value.text().isEmpty() && !value.text().contains("xxxxx"))) {
            settings.putIfAbsent(key, value.value());
        }
    }

    static Map<String, @Nullable Object> read(Path file) throws IOException {
        try {
            return (Files.exists(file) ? JsonView.readEdited(Files.readAllBytes(file)) : JsonView.EMPTY).fields();
        } catch (IOException e) {
            throw new IOException("failed to read " + file + ": " + e.getMessage(), e);
        }
    }

    private static String json(Object value) {
        return new String(OciJson.write(value), StandardCharsets.UTF_8);
    }
}
