package io.skep.e2e.install;

import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * A release that tests run beside this build. {@code bin/test} reads the commits here, and expects the last one last.
 */
public enum EarlierRelease {
    /** Its nodes and clients are refused. Those of 0.5.0 would not do: its client sends what that of 0.6.0 does. */
    TOO_OLD("0.4.0", "61094533"),
    /** It mixes with this build, for a rolling upgrade. */
    LAST("0.6.0", "6b8626433");

    private static final Map<EarlierRelease, Path> TREES = new ConcurrentHashMap<>();

    private final String version;
    private final String commit;

    EarlierRelease(String version, String commit) {
        this.version = version;
        this.commit = commit;
    }

    public String version() {
        return version;
    }

    /** Builds the release unless it is built already, and returns its source tree. */
    public Path build() {
        return TREES.computeIfAbsent(this, _ -> {
            Path tree = Path.of(System.getProperty("skep.newer.docker")).resolveSibling("skep-" + commit);
            Shell.run(
                            Duration.ofMinutes(15),
                            Map.of(),
                            List.of(System.getProperty("skep.home") + "/bin/lib/released", commit, tree.toString()))
                    .expect();
            return tree;
        });
    }

    /** Returns the release's daemon, for {@link LabHost#startRelease}. */
    public String skepd() {
        return build() + "/bin/skepd";
    }

    /** Runs the release's client against a host. */
    public Shell.Result skep(LabHost host, String... arguments) {
        List<String> command = Stream.concat(Stream.of(build() + "/bin/skep"), Stream.of(arguments))
                .toList();
        return Shell.run(Shell.COMMAND_TIMEOUT, Map.of("DOCKER_HOST", host.socket()), command);
    }
}
