package io.skep.provision.host;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * How well a Linux host suits replicated volumes, for {@code skep cluster plan} and {@code skep doctor}.
 *
 * @param hasReplicas whether the host stores a replica; only root can see that
 */
public record ReplicationFacts(List<Drawback> drawbacks, boolean hasReplicas) {
    /** Something that prevents or slows replication on a host. */
    public enum Drawback {
        NO_MODULE(
                "no-module",
                "replicated volumes need DRBD 8.4, which the kernel lacks",
                "install a kernel that has it (Ubuntu: the package linux-modules-extra-$(uname -r))"),
        OTHER_MODULE(
                "other-module",
                "replicated volumes need the kernel's own DRBD 8.4, but another version is installed",
                "remove that module (drbd-dkms)"),
        NO_TOOLS(
                "no-tools",
                "replicated volumes need drbd-utils, which is not installed",
                "install it (apt-get update && apt-get install --no-install-recommends drbd-utils)"),
        LARGE_PAGES(
                "large-pages",
                "replicated volumes need DRBD, which does not work with the kernel's page size of 16 KiB or more",
                "boot a kernel with 4 KiB pages (Raspberry Pi 5: add kernel=kernel8.img to /boot/firmware/config.txt), or use periodic copies"),
        NO_DEVICE(
                "no-device",
                "replicated volumes need DRBD, which has failed to create a test device",
                "see the kernel's log (dmesg), or use periodic copies"),
        SD_CARD(
                "sd-card",
                "replicated volumes are slow on the SD card that holds the data directory",
                "set data-root to a directory on an SSD"),
        WIFI(
                "wifi",
                "replicated volumes are slow over Wi-Fi, and stall when it drops out",
                "give the node a wired address");

        private final String key;
        private final String message;
        private final String fix;

        Drawback(String key, String message, String fix) {
            this.key = key;
            this.message = message;
            this.fix = fix;
        }

        public String message() {
            return message;
        }

        public String fix() {
            return fix;
        }
    }

    /**
     * Examines the host of this process. As root, it loads DRBD to try it.
     *
     * @param link the interface between the nodes; empty for that of the default route
     */
    public static ReplicationFacts ofThisHost(Path dataRoot, String link) throws IOException {
        return run(LinuxScript.replicationFacts(dataRoot.toAbsolutePath().toString(), link), Map.of("LOAD", "true"));
    }

    static ReplicationFacts run(LinuxScript script, Map<String, String> overrides) throws IOException {
        ProcessBuilder builder = new ProcessBuilder("/bin/sh", "-euc", script.text()).redirectErrorStream(true);
        builder.environment().putAll(script.variables(LinuxDaemon.SKEP));
        builder.environment().putAll(overrides);
        Process process = builder.start();
        process.getOutputStream().close();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.ISO_8859_1);
        if (process.onExit().join().exitValue() != 0) {
            throw new IOException(output.strip());
        }
        return parse(output);
    }

    /** Parses the output of {@code replication-facts.sh}. */
    static ReplicationFacts parse(String output) {
        FactLines lines = new FactLines(output);
        return new ReplicationFacts(
                Stream.of(Drawback.values())
                        .filter(drawback -> lines.has(drawback.key))
                        .toList(),
                lines.has("replica"));
    }
}
