package io.skep.e2e.cluster;

import io.skep.e2e.lab.Shell;
import org.junit.jupiter.api.condition.DisabledIf;

/** Runs {@link OperationsTest} with the Docker CLI of Debian 12, which may be much older than the one on the PATH. */
@DisabledIf(value = "isOnThePath", disabledReason = "OperationsTest uses the same docker CLI")
class DebianCliOperationsTest extends OperationsTest {
    private static final String CLI = "/usr/bin/docker";

    static boolean isOnThePath() {
        return Shell.run("sh", "-c", "test \"$(command -v docker)\" -ef " + CLI).status() == 0;
    }

    @Override
    String cli() {
        return CLI;
    }
}
