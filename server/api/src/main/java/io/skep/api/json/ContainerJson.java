package io.skep.api.json;

import com.google.protobuf.Timestamp;
import io.skep.api.http.JsonOut;
import io.skep.common.ApiVersion;
import io.skep.common.Times;
import io.skep.engine.container.Container;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HealthProbe;
import io.skep.engine.record.HealthRecord;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.PortBinding;
import io.skep.engine.record.PortBindings;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Writes containers as JSON for the list and inspect endpoints. */
public final class ContainerJson {
    private ContainerJson() {}

    /** A container port, with its host address and port if it is published. */
    public record Port(String address, int privatePort, int publicPort, String protocol) {}

    // ---- list

    /** Writes an entry of the container list. The disk usage {@code size} is null unless it was requested. */
    public static void summary(
            JsonOut out, ContainerRecord record, Container.@Nullable Size size, Instant now, ApiVersion version) {
        Config config = record.getConfig();
        out.text("Id", record.getId());
        out.texts("Names", List.of("/" + record.getName()));
        out.text("Image", config.getImage());
        out.text("ImageID", record.getImageId());
        out.text("Command", command(config));
        out.number("Created", record.getCreated().getSeconds());
        out.array("Ports", ports(record), (item, port) -> {
            item.textOrOmit("IP", port.address());
            item.number("PrivatePort", port.privatePort());
            item.numberOrOmit("PublicPort", port.publicPort());
            item.text("Type", port.protocol());
        });
        if (size != null) {
            out.numberOrOmit("SizeRw", size.writableBytes());
            out.numberOrOmit("SizeRootFs", size.totalBytes());
        }
        out.map("Labels", config.getLabelsMap());
        out.text("State", Container.statusName(record.getState().getStatus()));
        out.text("Status", status(record.getState(), now));
        if (!version.before(1, 52)) {
            HealthRecord health = record.getState().getHealth();
            out.object("Health", part -> {
                part.text("Status", health.getStatus().isEmpty() ? "none" : health.getStatus());
                part.number("FailingStreak", health.getFailingStreak());
            });
        }
        out.object("HostConfig", host -> {
            host.text("NetworkMode", record.getHostConfig().getNetworkMode());
            host.mapOrOmit("Annotations", record.getHostConfig().getAnnotationsMap());
        });
        out.object("NetworkSettings", settings -> settings.tree("Networks", networks(record)));
        out.tree(
                "Mounts",
                record.getMountsList().stream().map(RecordJson::fields).toList());
    }

    private static String command(Config config) {
        List<String> words = new ArrayList<>(config.getEntrypointList());
        words.addAll(config.getCmdList());
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < words.size(); i++) {
            String word = words.get(i);
            text.append(i == 0 ? "" : " ").append(i > 0 && word.contains(" ") ? "'" + word + "'" : word);
        }
        return text.toString();
    }

    /** Returns the STATUS column of {@code docker ps}, such as "Up 5 minutes". */
    static String status(ContainerState state, Instant now) {
        return switch (state.getStatus()) {
            case CREATED, UNRECOGNIZED -> "Created";
            case RUNNING -> "Up " + since(state.getStartedAt(), now) + health(state);
            case PAUSED -> "Up " + since(state.getStartedAt(), now) + " (Paused)";
            case RESTARTING -> "Restarting (" + state.getExitCode() + ") " + since(state.getFinishedAt(), now) + " ago";
            case REMOVING -> "Removal In Progress";
            case EXITED -> "Exited (" + state.getExitCode() + ") " + since(state.getFinishedAt(), now) + " ago";
            case DEAD -> "Dead";
        };
    }

    private static String health(ContainerState state) {
        return switch (state.getHealth().getStatus()) {
            case "", "none" -> "";
            case "starting" -> " (health: starting)";
            case String status -> " (" + status + ")";
        };
    }

    private static String since(Timestamp time, Instant now) {
        return humanDuration(Duration.between(Times.of(time), now));
    }

    /** Formats a duration in Docker's human-readable form. */
    static String humanDuration(Duration duration) {
        long seconds = duration.toSeconds();
        long minutes = duration.toMinutes();
        long hours = (duration.toMillis() + 1_800_000) / 3_600_000;
        if (seconds < 1) {
            return "Less than a second";
        } else if (seconds == 1) {
            return "1 second";
        } else if (seconds < 60) {
            return seconds + " seconds";
        } else if (minutes == 1) {
            return "About a minute";
        } else if (minutes < 60) {
            return minutes + " minutes";
        } else if (hours == 1) {
            return "About an hour";
        } else if (hours < 48) {
            return hours + " hours";
        } else if (hours < 24 * 7 * 2) {
            return hours / 24 + " days";
        } else if (hours < 24 * 30 * 2) {
            return hours / 24 / 7 + " weeks";
        } else if (hours < 24 * 365 * 2) {
            return hours / 24 / 30 + " months";
        }
        return hours / 24 / 365 + " years";
    }

    // ---- ports and networks

    private static boolean isUp(ContainerRecord record) {
        ContainerStatus status = record.getState().getStatus();
        return status == ContainerStatus.RUNNING || status == ContainerStatus.PAUSED;
    }

    /** Returns a container's exposed and published ports; empty unless it is running or paused. */
    public static List<Port> ports(ContainerRecord record) {
        List<Port> ports = new ArrayList<>();
        if (!isUp(record)) {
            return ports;
        }
        portMap(record).forEach((name, bindings) -> {
            int slash = name.indexOf('/');
            int number = number(slash < 0 ? name : name.substring(0, slash));
            String protocol = slash < 0 ? "tcp" : name.substring(slash + 1);
            if (bindings.isEmpty()) {
                ports.add(new Port("", number, 0, protocol));
            }
            for (PortBinding binding : bindings) {
                String address = binding.getHostIp().isEmpty() ? "0.0.0.0" : binding.getHostIp();
                ports.add(new Port(address, number, number(binding.getHostPort()), protocol));
            }
        });
        return ports;
    }

    private static int number(String text) {
        try {
            return Integer.parseInt(text);
        } catch (NumberFormatException e) {
            return 0;
        }
    }

    private static Map<String, List<PortBinding>> portMap(ContainerRecord record) {
        Map<String, PortBindings> bound = record.getPortsMap();
        Set<String> names = new LinkedHashSet<>(record.getConfig().getExposedPortsList());
        names.addAll(bound.keySet());
        Map<String, List<PortBinding>> ports = new TreeMap<>();
        for (String name : names) {
            PortBindings bindings = bound.get(name);
            ports.put(name, bindings == null ? List.of() : bindings.getBindingsList());
        }
        return ports;
    }

    private static Map<String, @Nullable Object> networks(ContainerRecord record) {
        Map<String, @Nullable Object> networks = new TreeMap<>();
        record.getEndpointsMap().forEach((name, endpoint) -> {
            if (!endpoint.getUnlisted()) {
                networks.put(name, RecordJson.fields(endpoint));
            }
        });
        if (networks.isEmpty()) {
            String mode = record.getHostConfig().getNetworkMode();
            if (mode.equals("host") || mode.equals("none")) {
                networks.put(mode, RecordJson.fields(EndpointSettings.getDefaultInstance()));
            }
        }
        return networks;
    }

    // ---- inspect

    /**
     * Inspect data that is not part of the container's record.
     *
     * @param log the log file, or null if the log driver writes none
     * @param networkFiles the directory of its hosts, hostname and resolv.conf files, or null before its first start
     * @param size null if not requested
     */
    public record InspectDetails(
            @Nullable Path log,
            @Nullable Path networkFiles,
            String appArmorProfile,
            List<String> execs,
            Map<String, String> layerDirectories,
            Container.@Nullable Size size) {}

    public static void inspect(JsonOut out, ContainerRecord record, InspectDetails more, ApiVersion version) {
        Config config = record.getConfig();
        List<String> words = new ArrayList<>(config.getEntrypointList());
        words.addAll(config.getCmdList());
        ContainerState state = record.getState();
        out.text("Id", record.getId());
        out.time("Created", record.getCreated());
        out.text("Path", words.isEmpty() ? "" : words.getFirst());
        out.texts("Args", words.isEmpty() ? List.of() : words.subList(1, words.size()));
        out.object("State", part -> state(part, state));
        out.text("Image", record.getImageId());
        out.text("ResolvConfPath", networkFile(more, "resolv.conf"));
        out.text("HostnamePath", networkFile(more, "hostname"));
        out.text("HostsPath", networkFile(more, "hosts"));
        out.text("LogPath", more.log() == null ? "" : more.log().toString());
        out.text("Name", "/" + record.getName());
        out.number("RestartCount", state.getRestartCount());
        out.text("Driver", record.getSnapshotter());
        out.text("Platform", "linux");
        out.text("MountLabel", "");
        out.text("ProcessLabel", "");
        out.text("AppArmorProfile", more.appArmorProfile());
        out.textsOrNull("ExecIDs", more.execs());
        Map<String, @Nullable Object> hostFields = RecordJson.fields(withDefaultSwap(record.getHostConfig()));
        Map<String, @Nullable Object> configFields = RecordJson.fields(config);
        if (!version.hasLegacyFields()) {
            hostFields.remove("KernelMemoryTCP");
            configFields.remove("MacAddress");
            configFields.remove("OnBuild", null);
        }
        out.tree("HostConfig", hostFields);
        // Optional from API 1.52 on, but monitoring agents find a container's files by it.
        out.object("GraphDriver", driver -> {
            driver.tree("Data", more.layerDirectories());
            driver.text("Name", record.getSnapshotter());
        });
        if (!version.before(1, 52)) {
            out.tree("Storage", Map.of("RootFS", Map.of("Snapshot", Map.of("Name", record.getSnapshotter()))));
        }
        if (more.size() != null) {
            out.number("SizeRw", more.size().writableBytes());
            out.number("SizeRootFs", more.size().totalBytes());
        }
        out.tree(
                "Mounts",
                record.getMountsList().stream().map(RecordJson::fields).toList());
        out.tree("Config", configFields);
        out.object("NetworkSettings", settings -> settings(settings, record, version));
    }

    private static String networkFile(InspectDetails more, String name) {
        Path directory = more.networkFiles();
        return directory == null ? "" : directory.resolve(name).toString();
    }

    /**
     * With only a memory limit, swap defaults to the same amount. The default is not stored, so that it follows updates
     * of the limit.
     */
    private static HostConfig withDefaultSwap(HostConfig host) {
        long memory = host.getResources().getMemory();
        if (memory <= 0 || host.getResources().getMemorySwap() != 0) {
            return host;
        }
        HostConfig.Builder shown = host.toBuilder();
        shown.getResourcesBuilder().setMemorySwap(2 * memory);
        return shown.build();
    }

    private static void state(JsonOut out, ContainerState state) {
        ContainerStatus status = state.getStatus();
        out.text("Status", Container.statusName(status));
        out.flag(
                "Running",
                status == ContainerStatus.RUNNING
                        || status == ContainerStatus.PAUSED
                        || status == ContainerStatus.RESTARTING);
        out.flag("Paused", status == ContainerStatus.PAUSED);
        out.flag("Restarting", status == ContainerStatus.RESTARTING);
        out.flag("OOMKilled", state.getOomKilled());
        out.flag("Dead", status == ContainerStatus.DEAD);
        out.number("Pid", state.getPid());
        out.number("ExitCode", state.getExitCode());
        out.text("Error", state.getError());
        out.time("StartedAt", state.getStartedAt());
        out.time("FinishedAt", state.getFinishedAt());
        if (state.hasHealth()) {
            HealthRecord health = state.getHealth();
            out.object("Health", part -> {
                part.text("Status", health.getStatus());
                part.number("FailingStreak", health.getFailingStreak());
                part.array("Log", health.getProbesList(), ContainerJson::probe);
            });
        }
    }

    private static void probe(JsonOut out, HealthProbe probe) {
        out.time("Start", probe.getStart());
        out.time("End", probe.getEnd());
        out.number("ExitCode", probe.getExitCode());
        out.text("Output", probe.getOutput());
    }

    private static void settings(JsonOut out, ContainerRecord record, ApiVersion version) {
        boolean own = isUp(record) && !record.getHostConfig().getNetworkMode().startsWith("container:");
        out.text("SandboxID", own ? record.getId() : "");
        out.text("SandboxKey", record.getSandboxKey());
        Map<String, @Nullable Object> ports = new LinkedHashMap<>();
        if (isUp(record)) {
            portMap(record)
                    .forEach((name, bindings) -> ports.put(
                            name,
                            bindings.isEmpty()
                                    ? null
                                    : bindings.stream().map(RecordJson::fields).toList()));
        }
        out.tree("Ports", ports);
        if (version.hasLegacyFields()) {
            defaultBridge(out, record.getEndpointsMap().getOrDefault("bridge", EndpointSettings.getDefaultInstance()));
        }
        out.tree("Networks", networks(record));
    }

    private static void defaultBridge(JsonOut out, EndpointSettings bridge) {
        out.text("Bridge", "");
        out.flag("HairpinMode", false);
        out.text("LinkLocalIPv6Address", "");
        out.number("LinkLocalIPv6PrefixLen", 0);
        out.nullField("SecondaryIPAddresses");
        out.nullField("SecondaryIPv6Addresses");
        out.text("EndpointID", bridge.getEndpointId());
        out.text("Gateway", bridge.getGateway());
        out.text("GlobalIPv6Address", bridge.getGlobalIpv6Address());
        out.number("GlobalIPv6PrefixLen", bridge.getGlobalIpv6PrefixLen());
        out.text("IPAddress", bridge.getIpAddress());
        out.number("IPPrefixLen", bridge.getIpPrefixLen());
        out.text("IPv6Gateway", bridge.getIpv6Gateway());
        out.text("MacAddress", bridge.getMacAddress());
    }
}
