package io.skep.cli.doctor;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;

/**
 * Detects the built-in and loadable features of the running kernel. It reads both the module lists and the build
 * configuration, because a host may have only one of them.
 */
final class KernelFeatures {
    private static final int CONFIGURATION_BYTES_MAX = 4 << 20;

    private final Path root;
    private final String release;
    private final Set<String> modules;
    private final Set<String> builtIn;

    /** A kernel module and the configuration option that builds it in. */
    record Feature(String module, String option) {}

    /**
     * Reads the kernel's module lists and build configuration.
     *
     * @param root {@code /}, except in tests
     */
    KernelFeatures(Path root) {
        this.root = root;
        this.release = readOrEmpty(root.resolve("proc/sys/kernel/osrelease")).strip();
        Path directory = modulesDirectory();
        // Lines such as "kernel/drivers/net/vxlan/vxlan.ko.xz: kernel/net/ipv4/udp_tunnel.ko.xz".
        this.modules = Stream.of("modules.dep", "modules.builtin")
                .flatMap(name -> readOrEmpty(directory.resolve(name)).lines())
                .map(line -> line.replaceFirst(":.*", "")
                        .replaceFirst(".*/", "")
                        .replaceFirst("\\.ko.*", "")
                        .replace('-', '_'))
                .collect(Collectors.toSet());
        this.builtIn = configuration()
                .lines()
                .filter(line -> line.endsWith("=y"))
                .map(line -> line.substring(0, line.length() - 2))
                .collect(Collectors.toSet());
    }

    String release() {
        return release;
    }

    /** Returns the features that the kernel lacks. */
    List<Feature> missing(List<Feature> wanted) {
        List<Feature> missing = new ArrayList<>(wanted);
        missing.removeIf(each -> modules.contains(each.module())
                || builtIn.contains(each.option())
                || Files.exists(root.resolve("sys/module").resolve(each.module())));
        return missing;
    }

    /**
     * Returns whether a module list or build configuration was found; without one, missing features cannot be detected.
     */
    boolean isKnown() {
        return !modules.isEmpty() || !builtIn.isEmpty();
    }

    /** Returns whether an upgrade removed the running kernel's modules. */
    boolean isReplaced() {
        Path all = modulesDirectory().getParent();
        if (Files.exists(modulesDirectory()) || all == null) {
            return false;
        }
        try (Stream<Path> others = Files.list(all)) {
            return others.findAny().isPresent();
        } catch (IOException _) {
            return false;
        }
    }

    private Path modulesDirectory() {
        return root.resolve("lib/modules").resolve(release.isEmpty() ? "unknown" : release);
    }

    private String configuration() {
        try (InputStream file = Files.newInputStream(root.resolve("proc/config.gz"));
                InputStream in = new GZIPInputStream(file)) {
            return new String(in.readNBytes(CONFIGURATION_BYTES_MAX), StandardCharsets.UTF_8);
        } catch (IOException _) {
            return readOrEmpty(root.resolve("boot/config-" + release));
        }
    }

    /** Returns a file's content, or an empty string if it is missing or unreadable. */
    static String readOrEmpty(Path file) {
        try {
            return new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
        } catch (IOException _) {
            return "";
        }
    }
}
