package io.skep.e2e.install;

import io.skep.e2e.lab.Shell;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** A release that the upgrade tests start from. */
public enum EarlierRelease {
    V0_1_0_LEVEL_2("dc20863"),
    V0_3_0("aaa6facf");

    private final String commit;

    EarlierRelease(String commit) {
        this.commit = commit;
    }

    /** Builds the release unless it is built already, and returns its source tree. */
    public Path build() {
        Path tree = Path.of(System.getProperty("skep.newer.docker")).resolveSibling("skep-" + commit);
        Shell.run(
                        Duration.ofMinutes(15),
                        Map.of(),
                        List.of(System.getProperty("skep.home") + "/bin/lib/released", commit, tree.toString()))
                .expect();
        return tree;
    }
}
