package io.skep.e2e.cluster;

/** Runs {@link OperationsTest} with the Docker CLI of Debian 12, which may be much older than the one on the PATH. */
class DebianCliOperationsTest extends OperationsTest {
    @Override
    String cli() {
        return "/usr/bin/docker";
    }
}
