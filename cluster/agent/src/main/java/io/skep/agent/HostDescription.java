package io.skep.agent;

import io.skep.linux.CpuFlags;
import io.skep.linux.HostMachine;
import io.skep.wire.EngineDescription;
import io.skep.wire.GenericResource;
import io.skep.wire.NodeDescription;
import io.skep.wire.Platform;
import io.skep.wire.PluginDescription;
import io.skep.wire.Resources;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Builds the node description for managers: hostname, platform as named by {@code uname}, resources, version, labels
 * and drivers.
 *
 * @param engineVersion reported as the engine version
 * @param labels engine labels, both the user's and Skep's own
 * @param genericResources generic resources declared by the user
 * @param drivers log, network and volume drivers available to tasks
 */
public record HostDescription(
        String engineVersion,
        Map<String, String> labels,
        List<GenericResource> genericResources,
        List<PluginDescription> drivers)
        implements Supplier<NodeDescription> {

    private static final long NANO_CPUS = 1_000_000_000L;

    public HostDescription {
        labels = Map.copyOf(labels);
        genericResources = List.copyOf(genericResources);
        drivers = List.copyOf(drivers);
    }

    /** Describes the host in its current state. */
    @Override
    public NodeDescription get() {
        NodeDescription.Builder description = NodeDescription.newBuilder();
        CpuFlags.OF_HOST.ifPresent(names -> description.getCpuFeaturesBuilder().addAllNames(names));
        return description
                .setHostname(HostMachine.hostname())
                .setPlatform(platform())
                .setResources(Resources.newBuilder()
                        .setNanoCpus(Runtime.getRuntime().availableProcessors() * NANO_CPUS)
                        .setMemoryBytes(HostMachine.memoryBytes())
                        .addAllGeneric(genericResources))
                .setEngine(EngineDescription.newBuilder()
                        .setEngineVersion(engineVersion)
                        .putAllLabels(labels)
                        .addAllPlugins(drivers))
                .build();
    }

    /** Returns the platform of this host, as named by {@code uname}. */
    public static Platform platform() {
        return Platform.newBuilder()
                .setArchitecture(architecture())
                .setOs(operatingSystem())
                .build();
    }

    private static String operatingSystem() {
        String name = System.getProperty("os.name", "").toLowerCase(Locale.ROOT);
        return name.startsWith("windows") ? "windows" : name.startsWith("mac") ? "darwin" : name;
    }

    private static String architecture() {
        String name = HostMachine.architecture();
        return switch (name) {
            case "amd64" -> "x86_64";
            case "arm" -> armVariant();
            default -> name;
        };
    }

    /** Reads the ARM variant from the kernel, because a 32-bit JVM does not report it. */
    private static String armVariant() {
        try (var lines = Files.lines(Path.of("/proc/cpuinfo"))) {
            return lines.filter(line -> line.startsWith("CPU architecture"))
                    .map(line -> line.substring(line.indexOf(':') + 1).strip())
                    .findFirst()
                    .map(version -> version.startsWith("6") ? "armv6l" : "armv7l")
                    .orElse("armv7l");
        } catch (IOException e) {
            return "armv7l";
        }
    }
}
