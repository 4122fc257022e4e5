package io.skep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.BackendFailure.Kind;
import io.skep.wire.ProbePlan;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Real Transmission with a password, which rejects everybody after 100 requests in a row without it. */
@Timeout(300)
@Tag("privileged")
class TransmissionProbesTest {
    private static final int FAILED_LOGINS_MAX = 100;
    private static final String PASSWORD = "-uanna:secret";

    private final ProbeLab lab;
    private final Path settings;
    private final int port;
    private Process transmission;

    TransmissionProbesTest(@TempDir Path root) throws Exception {
        lab = new ProbeLab(root);
        settings = root.resolve("transmission");
        try (ServerSocket free = new ServerSocket(0)) {
            port = free.getLocalPort();
        }
        transmission = start();
        lab.route("torrents", "").setPort(port);
        lab.plan = lab.plan.toBuilder().putOldestTasks("torrents", "first").build();
        lab.start();
    }

    private Process start() throws IOException, InterruptedException {
        Process started = new ProcessBuilder(
                        "transmission-daemon",
                        "--foreground",
                        "--config-dir=" + settings,
                        "--auth",
                        "--username=anna",
                        "--password=secret",
                        "--port=" + port,
                        "--rpc-bind-address=127.0.0.1",
                        "--bind-address-ipv4=127.0.0.1",
                        "--bind-address-ipv6=::1",
                        "--no-portmap",
                        "--no-dht",
                        "--no-lpd",
                        "--no-utp")
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start();
        while (ProbeConnection.knock("127.0.0.1", port).failure() != null) {
            assertThat(started.waitFor(Duration.ofMillis(50))).as("has exited").isFalse();
        }
        return started;
    }

    @AfterEach
    void stop() throws Exception {
        transmission.destroyForcibly().waitFor();
        lab.stop();
    }

    /** Fails to log in until Transmission rejects everybody, and returns the number of attempts that this took. */
    private int lockOut() {
        int attempts = 0;
        while (ProbeConnection.send(ProbeMethod.GET, "127.0.0.1", port, "/").status() == 401) {
            attempts++;
        }
        return attempts;
    }

    @Test
    void aRouteAndAPortCostOneFailedLoginEach() throws Exception {
        ProbePlan.Builder withPort = lab.plan.toBuilder();
        withPort.addPortsBuilder()
                .setServiceId("torrents")
                .setAddress("127.0.0.1")
                .setPort(port)
                .getProbeBuilder()
                .setPath("/");
        lab.plan = withPort.build();
        assertThat(lab.after(40 * 60)).isEmpty();
        for (int day = 0; day < 5; day++) {
            lab.now += Duration.ofDays(1).toSeconds();
            lab.restartMonitor();
            assertThat(lab.after(20)).isEmpty();
        }
        assertThat(lockOut()).isEqualTo(FAILED_LOGINS_MAX - 2);
    }

    @Test
    void aLockoutIsReportedUntilTheTaskIsReplaced() throws Exception {
        assertThat(lab.after(20)).isEmpty();
        var _ = lockOut();
        assertThat(lab.curl("torrents", "/", PASSWORD)).startsWith("HTTP/1.1 403");
        assertThat(lab.after(60)).containsExactly("torrents ROUTE ERROR_STATUS NONE");
        assertThat(lab.monitor.failures().getFirst().getStatus()).isEqualTo(403);
        lab.restartMonitor();
        assertThat(lab.after(40)).containsExactly("torrents ROUTE ERROR_STATUS ONLY_PROBES");

        transmission.destroyForcibly().waitFor();
        transmission = start();
        lab.plan = lab.plan.toBuilder().putOldestTasks("torrents", "second").build();
        assertThat(lab.after(10)).isEmpty();
        assertThat(lab.curl("torrents", "/", PASSWORD)).startsWith("HTTP/1.1 301");
    }

    @Test
    void aHangIsFoundWithoutAFailedLogin() throws Exception {
        assertThat(lab.after(20)).isEmpty();
        assertThat(ProbeConnection.halfClose("127.0.0.1", port, ProbeConnection.RESPONSE_TIMEOUT))
                .isEqualTo(ProbeResult.PASSED);
        signal("STOP");
        lab.start(Duration.ofMillis(300));
        assertThat(lab.after(30)).containsExactly("torrents ROUTE NO_RESPONSE NONE");
        assertThat(ProbeConnection.halfClose("127.0.0.1", port, Duration.ofMillis(300))
                        .failure())
                .isEqualTo(Kind.NO_RESPONSE);
        signal("CONT");
        assertThat(lockOut()).isEqualTo(FAILED_LOGINS_MAX - 1);
    }

    private void signal(String name) throws IOException, InterruptedException {
        assertThat(new ProcessBuilder("sh", "-c", "kill -" + name + " " + transmission.pid())
                        .start()
                        .waitFor())
                .isZero();
    }
}
