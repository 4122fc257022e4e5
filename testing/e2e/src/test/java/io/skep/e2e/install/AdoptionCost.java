package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Map;
import java.util.Objects;

/**
 * The downtime and disk space that the adoption of a {@link ComposeServer} has cost.
 *
 * @param extraMegabytes beyond Skep and the images
 */
record AdoptionCost(long extraMegabytes) {
    private static final Duration EXTRA_DOWNTIME_TARGET = Duration.ofSeconds(30);
    private static final String RESTART = """
            for project in proxy ledger notes photos wiki paste; do docker compose -p $project restart; done
            docker restart counter""";

    /** Restarts the apps, adopts the server, and prints the figures. */
    static AdoptionCost measure(ComposeServer server) {
        Map<String, Duration> restarts = server.downtimes(() -> server.type(RESTART));
        long before = usedMegabytes(server);
        Map<String, Duration> adoption = server.downtimes(() -> server.type(ComposeServer.ADOPT));
        server.assertOnSkep();

        adoption.forEach((app, downtime) -> {
            Duration restart = Objects.requireNonNull(restarts.get(app));
            System.out.printf(
                    "downtime of %-8s %5.1f s; of its restart under Docker %5.1f s%s%n",
                    app,
                    downtime.toMillis() / 1e3,
                    restart.toMillis() / 1e3,
                    downtime.minus(restart).compareTo(EXTRA_DOWNTIME_TARGET) > 0 ? "; MISSES the target" : "");
        });
        long skep = megabytes(server, "/usr/lib/skep ~pi/.local/share/skep-client/release");
        long images = megabytes(server, "/var/lib/skep/containerd");
        long other = usedMegabytes(server) - before - skep - images;
        System.out.printf(
                "extra disk: %d MB for Skep and its package, %d MB for images, %d MB for the rest%n",
                skep, images, other);
        return new AdoptionCost(other);
    }

    private static long usedMegabytes(ComposeServer server) {
        return Long.parseLong(
                server.host.shell("df -BMB --output=used /var/lib | tr -dc 0-9").expect());
    }

    private static long megabytes(ComposeServer server, String paths) {
        return Long.parseLong(server.host
                .shell("set -o pipefail; du -BMB -sc " + paths + " | tail -n 1 | tr -dc 0-9")
                .expect());
    }

    void assertNoDataWasCopied() {
        assertThat(extraMegabytes).as("MB beyond Skep and the images").isLessThanOrEqualTo(100);
    }
}
