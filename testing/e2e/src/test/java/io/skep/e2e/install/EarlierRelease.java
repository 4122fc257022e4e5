package io.skep.e2e.install;

import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** A release that the upgrade and compatibility tests start from. */
public enum EarlierRelease {
    V0_1_0_LEVEL_2("dc20863"),
    V0_3_0("aaa6facf"),
    V0_4_0("61094533"),
    V0_5_0("84f8a4334");

    private static final Map<EarlierRelease, Path> TREES = new ConcurrentHashMap<>();

    private final String commit;

    EarlierRelease(String commit) {
        this.commit = commit;
    }

    /** Takes a version such as {@code 0.4.0}. */
    public static EarlierRelease of(String version) {
        return valueOf("V" + version.replace('.', '_'));
    }

    public String version() {
        return name().replaceFirst("V(\\d+)_(\\d+)_(\\d+).*", "$1.$2.$3");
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
