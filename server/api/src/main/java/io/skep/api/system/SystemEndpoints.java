package io.skep.api.system;

import io.skep.api.backend.EngineInfo;
import io.skep.api.backend.HostPlatform;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.ClusterJson;
import io.skep.common.ApiVersion;
import io.skep.common.Times;
import io.skep.common.image.RegistrySettings;
import io.skep.engine.Engine;
import io.skep.engine.EngineDescription;
import io.skep.engine.container.Container;
import io.skep.engine.runtime.CgroupControllers;
import io.skep.linux.HostMachine;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.operations.EngineProvider;
import io.skep.store.ClusterState;
import io.skep.wire.Cluster;
import io.skep.wire.Peer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** {@code /_ping}, {@code /version}, {@code /info} and {@code /system/df}. */
public final class SystemEndpoints {
    /** Reported in place of Docker's Go version, which clients expect to be non-empty. */
    private static final String LANGUAGE = "java" + Runtime.version().feature();

    private final EngineInfo engine;
    private final SwarmNode node;
    private final EventBuffer events;
    private final EngineProvider engineProvider;

    public SystemEndpoints(EngineInfo engine, SwarmNode node, EventBuffer events, EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
        this.events = events;
        this.engine = engine;
        this.node = node;
    }

    public void addTo(Router router) {
        router.requireAtLeast(ApiVersion.parse(engine.minApiVersion()));
        router.add("GET", "/_ping", call -> ping("OK"));
        router.add("HEAD", "/_ping", call -> ping(""));
        router.add("GET", "/version", call -> Reply.json(JsonOut.object(this::version)));
        router.add("GET", "/system/df", call -> DiskUsage.report(engineProvider.engine(), call));
        router.add("GET", "/info", call -> Reply.json(JsonOut.object(out -> info(out, call.version()))));
    }

    private Reply ping(String body) {
        Map<String, String> headers = new LinkedHashMap<>();
        headers.put("Builder-Version", "1");
        headers.put("Swarm", swarmHeader(node.status()));
        headers.put("Cache-Control", "no-cache, no-store, must-revalidate");
        headers.put("Pragma", "no-cache");
        return Reply.text(body, headers);
    }

    private static String swarmHeader(SwarmNode.Status status) {
        String state = status.state().name().toLowerCase(Locale.ROOT);
        return status.state() != SwarmNode.LocalState.ACTIVE
                ? state
                : state + (status.controlAvailable() ? "/manager" : "/worker");
    }

    private void version(JsonOut out) {
        Map<String, String> details = new LinkedHashMap<>();
        details.put("ApiVersion", ApiVersion.NEWEST.toString());
        details.put("Arch", HostPlatform.goArchitecture());
        details.put("BuildTime", engine.buildTime());
        details.put("Experimental", "false");
        details.put("GitCommit", engine.commit());
        details.put("GoVersion", LANGUAGE);
        details.put("JavaVersion", Runtime.version().toString());
        details.put("KernelVersion", HostPlatform.kernelVersion());
        details.put("MinAPIVersion", engine.minApiVersion());
        details.put("Os", HostPlatform.osType());
        out.object("Platform", platform -> platform.text("Name", "Skep"));
        List<Component> components = new ArrayList<>();
        components.add(new Component("Engine", engine.version(), details));
        EngineDescription described = description();
        if (described != null && described.ready()) {
            components.add(new Component(
                    "containerd", described.containerdVersion(), Map.of("GitCommit", described.containerdCommit())));
            components.add(new Component(
                    described.defaultRuntime(),
                    described.runtimeVersion(),
                    Map.of("GitCommit", described.runtimeCommit())));
            components.add(
                    new Component("docker-init", described.initVersion(), Map.of("GitCommit", described.initCommit())));
        }
        out.array("Components", components, (item, component) -> {
            item.text("Name", component.name());
            item.text("Version", component.version());
            item.map("Details", component.details());
        });
        out.text("Version", engine.version());
        out.text("ApiVersion", ApiVersion.NEWEST.toString());
        out.text("MinAPIVersion", engine.minApiVersion());
        out.text("GitCommit", engine.commit());
        out.text("GoVersion", LANGUAGE);
        out.text("Os", HostPlatform.osType());
        out.text("Arch", HostPlatform.goArchitecture());
        out.textOrOmit("KernelVersion", HostPlatform.kernelVersion());
        out.textOrOmit("BuildTime", engine.buildTime());
    }

    private void info(JsonOut out, ApiVersion version) {
        Instant now = Instant.now();
        out.text("ID", engine.id());
        EngineDescription described = description();
        counts(out, described);
        boolean ready = described != null && described.ready();
        out.number("Images", ready ? engineProvider.engine().images().queries().count() : 0);
        out.text("Driver", described == null ? "none" : described.snapshotter());
        // Clients detect the containerd image store by this field.
        out.tree(
                "DriverStatus",
                described == null ? List.of() : List.of(List.of("driver-type", "io.containerd.snapshotter.v1")));
        out.object("Plugins", plugins -> {
            plugins.texts(
                    "Volume",
                    described == null ? List.of() : engineProvider.engine().volumeDrivers());
            plugins.texts(
                    "Network",
                    described == null
                            ? List.of("overlay")
                            : List.of("bridge", "host", "ipvlan", "macvlan", "null", "overlay"));
            plugins.nullField("Authorization");
            plugins.texts("Log", described == null ? List.of() : described.logDrivers());
        });
        CgroupControllers limited = described == null ? null : described.controllers();
        out.flag("MemoryLimit", limited == null || limited.memory());
        out.flag("SwapLimit", limited == null || limited.swap());
        for (String ability : List.of("CpuCfsPeriod", "CpuCfsQuota", "CPUShares")) {
            out.flag(ability, limited == null || limited.cpu());
        }
        out.flag("CPUSet", limited == null || limited.cpuset());
        out.flag("PidsLimit", limited == null || limited.pids());
        out.flag("IPv4Forwarding", true);
        if (version.before(1, 50)) {
            out.flag("BridgeNfIptables", true);
            out.flag("BridgeNfIp6tables", true);
        }
        out.flag("Debug", engine.debug().getAsBoolean());
        out.number("NFd", HostMachine.openDescriptorCount());
        out.flag("OomKillDisable", described != null && !described.unifiedCgroups());
        out.number("NGoroutines", HostMachine.threadCount());
        out.time("SystemTime", Times.of(now));
        out.text("LoggingDriver", described == null ? "none" : described.logDriver());
        out.text("CgroupDriver", described == null ? "none" : "cgroupfs");
        if (described != null) {
            out.text("CgroupVersion", described.unifiedCgroups() ? "2" : "1");
        }
        out.number("NEventsListener", events.listenerCount());
        out.text("KernelVersion", HostPlatform.kernelVersion());
        out.text("OperatingSystem", HostPlatform.osRelease("PRETTY_NAME", HostPlatform.osType()));
        out.text("OSVersion", HostPlatform.osRelease("VERSION_ID", ""));
        out.text("OSType", HostPlatform.osType());
        out.text("Architecture", HostPlatform.unameArchitecture());
        out.text("IndexServerAddress", "https://index.docker.io/v1/");
        RegistrySettings registries = described == null ? RegistrySettings.DEFAULT : described.registries();
        out.object("RegistryConfig", part -> registries(part, registries));
        out.number("NCPU", HostPlatform.processors());
        out.number("MemTotal", HostMachine.memoryBytes());
        out.nullField("GenericResources");
        out.text("DockerRootDir", engine.dataRoot().toString());
        Map<String, String> proxies =
                described == null ? Map.of() : described.registries().proxies();
        out.text("HttpProxy", withoutPassword(proxies.getOrDefault("HTTP_PROXY", "")));
        out.text("HttpsProxy", withoutPassword(proxies.getOrDefault("HTTPS_PROXY", "")));
        out.text("NoProxy", proxies.getOrDefault("NO_PROXY", ""));
        out.text("Name", engine.hostname());
        out.texts("Labels", engine.labels().get());
        out.flag("ExperimentalBuild", false);
        out.text("ServerVersion", engine.version());
        out.object("Runtimes", runtimes -> {
            if (described != null) {
                new TreeMap<>(described.runtimes())
                        .forEach((name, path) -> runtimes.object(name, runtime -> runtime.text("path", path)));
            }
        });
        out.text("DefaultRuntime", described == null ? "" : described.defaultRuntime());
        List<String> warnings = new ArrayList<>(engine.warnings().get());
        warnings.addAll(new ConditionEndpoints(node).warnings());
        if (described != null) {
            warnings.addAll(described.warnings());
        }
        out.object("Swarm", this::swarm);
        out.flag("LiveRestoreEnabled", described != null);
        out.text("Isolation", "");
        out.text("InitBinary", described == null ? "" : described.init());
        commit(out, version, "ContainerdCommit", described == null ? "" : described.containerdCommit());
        commit(out, version, "RuncCommit", described == null ? "" : described.runtimeCommit());
        commit(out, version, "InitCommit", described == null ? "" : described.initCommit());
        out.texts("SecurityOptions", described == null ? List.of() : described.securityOptions());
        if (described != null && !version.before(1, 49)) {
            out.object("FirewallBackend", firewall -> firewall.text("Driver", "nftables"));
        }
        cdi(out, version);
        if (described != null) {
            out.object("Containerd", containerd -> {
                containerd.text("Address", described.containerdAddress());
                containerd.object("Namespaces", namespaces -> {
                    namespaces.text("Containers", described.namespace());
                    namespaces.text("Plugins", "");
                });
            });
        }
        out.textsOrNull("Warnings", warnings);
    }

    private void cdi(JsonOut out, ApiVersion version) {
        Engine engine = engineProvider.engineOrNull();
        if (engine == null) {
            out.nullField("CDISpecDirs");
            return;
        }
        out.texts(
                "CDISpecDirs",
                engine.cdi().directories().stream().map(Path::toString).toList());
        if (!version.before(1, 50)) {
            out.arrayOrOmit("DiscoveredDevices", engine.cdi().names(), (device, name) -> {
                device.text("Source", "cdi");
                device.text("ID", name);
            });
        }
    }

    private static void registries(JsonOut out, RegistrySettings settings) {
        List<String> networks = new ArrayList<>(List.of("::1/128", "127.0.0.0/8"));
        settings.insecure().stream().filter(each -> each.contains("/")).forEach(networks::add);
        out.texts("InsecureRegistryCIDRs", networks);
        out.object("IndexConfigs", indexes -> {
            index(indexes, "docker.io", settings.mirrors(), true);
            settings.insecure().stream()
                    .filter(each -> !each.contains("/"))
                    .sorted()
                    .forEach(each -> index(indexes, each, List.of(), false));
        });
        out.texts("Mirrors", settings.mirrors());
    }

    /** @param official whether this is Docker Hub; all other listed registries are insecure */
    private static void index(JsonOut out, String name, List<String> mirrors, boolean official) {
        out.object(name, index -> {
            index.text("Name", name);
            index.texts("Mirrors", mirrors);
            index.flag("Secure", official);
            index.flag("Official", official);
        });
    }

    private record Component(String name, String version, Map<String, String> details) {}

    private @Nullable EngineDescription description() {
        Engine containers = engineProvider.engineOrNull();
        return containers == null ? null : containers.description();
    }

    private static void commit(JsonOut out, ApiVersion version, String name, String id) {
        out.object(name, commit -> {
            commit.text("ID", id);
            if (version.before(1, 49)) {
                commit.text("Expected", id);
            }
        });
    }

    /** Counts the containers by state, without waiting for an engine that is still starting. */
    private void counts(JsonOut out, @Nullable EngineDescription described) {
        int running = 0;
        int paused = 0;
        int stopped = 0;
        if (described != null && described.ready()) {
            for (Container container : engineProvider.containers().listed()) {
                switch (container.record().getState().getStatus()) {
                    case RUNNING, RESTARTING -> running++;
                    case PAUSED -> paused++;
                    default -> stopped++;
                }
            }
        }
        out.number("Containers", running + paused + stopped);
        out.number("ContainersRunning", running);
        out.number("ContainersPaused", paused);
        out.number("ContainersStopped", stopped);
    }

    private void swarm(JsonOut out) {
        SwarmNode.Status status = node.status();
        out.text("NodeID", status.nodeId());
        out.text("NodeAddr", status.nodeAddress());
        out.text("LocalNodeState", status.state().name().toLowerCase(Locale.ROOT));
        ClusterAccess cluster = status.controlAvailable() ? node.cluster() : null;
        out.flag("ControlAvailable", cluster != null);
        out.text("Error", status.error());
        out.arrayOrNull("RemoteManagers", status.remoteManagers(), SystemEndpoints::peer);
        if (cluster != null) {
            // Use the local state, because docker info is needed most when the cluster is unhealthy.
            ClusterState state = cluster.localState();
            out.numberOrOmit("Nodes", state.nodes().size());
            out.numberOrOmit("Managers", cluster.members().size());
            Cluster object = state.cluster();
            if (object != null) {
                out.object("Cluster", part -> ClusterJson.writeInfo(part, object));
            }
        }
    }

    private static void peer(JsonOut out, Peer peer) {
        out.text("NodeID", peer.getNodeId());
        out.text("Addr", peer.getAddr());
    }

    private static String withoutPassword(String url) {
        return url.replaceFirst("//[^/@]*@", "//xxxxx:xxxxx@");
    }
}
