package io.skep.config;

import java.nio.file.Path;
import java.util.Map;

/**
 * The properties of the host and process that configuration defaults depend on.
 *
 * @param variables the environment variables
 * @param windows whether to use Windows paths
 * @param home the user's home directory
 * @param inheritedSockets whether the process was started by socket activation
 */
public record HostEnvironment(Map<String, String> variables, boolean windows, Path home, boolean inheritedSockets) {
    public HostEnvironment {
        variables = Map.copyOf(variables);
    }

    public static HostEnvironment ofThisProcess(boolean inheritedSockets) {
        return new HostEnvironment(
                System.getenv(),
                System.getProperty("os.name", "").startsWith("Windows"),
                Path.of(System.getProperty("user.home", "/")),
                inheritedSockets);
    }

    /** Returns the configuration file to use without {@code --config-file}. */
    public Path defaultConfigurationFile() {
        return windows ? programData().resolve("daemon.json") : Path.of("/etc/skep/daemon.json");
    }

    Path defaultSocket() {
        return windows ? programData().resolve("skep.sock") : Path.of("/var/run/docker.sock");
    }

    Path defaultDataRoot() {
        return windows ? programData().resolve("data") : Path.of("/var/lib/skep");
    }

    Path defaultExecRoot() {
        return windows ? programData().resolve("run") : Path.of("/run/skep");
    }

    Path defaultPidFile() {
        return windows ? programData().resolve("skepd.pid") : Path.of("/run/skepd.pid");
    }

    /** Returns the default directory of {@code ca.pem}, {@code cert.pem} and {@code key.pem}. */
    Path defaultCertificates() {
        String directory = variables.getOrDefault("DOCKER_CERT_PATH", "");
        return directory.isEmpty() ? home.resolve(".docker") : Path.of(directory);
    }

    private Path programData() {
        return Path.of(variables.getOrDefault("ProgramData", "C:\\ProgramData"), "skep");
    }
}
