package io.skep.proxy;

import static io.skep.proxy.ProbeLab.HANG;
import static io.skep.proxy.ProbeLab.OK;
import static io.skep.proxy.ProbeLab.response;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.ProbePlan;
import io.skep.wire.ProxyRoute;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Probes through real HAProxy, in virtual time. */
@Timeout(120)
@Tag("privileged")
class BackendMonitorTest {
    private static final String BUG = response("500 Internal Server Error", "bug");

    private final ProbeLab lab;
    private final AtomicInteger reports = new AtomicInteger();

    BackendMonitorTest(@TempDir Path root) throws IOException {
        lab = new ProbeLab(root);
        lab.monitor.setListener(reports::incrementAndGet);
    }

    @AfterEach
    void stop() throws Exception {
        lab.stop();
    }

    @Test
    void anySaneResponsePasses() throws Exception {
        for (int status : List.of(200, 302, 400, 404, 426, 501)) {
            lab.route("s" + status, response(status + " Any", "text"));
        }
        lab.route("large", response("200 OK", "x".repeat(200_000)));
        lab.route("hints", "HTTP/1.1 103 Early Hints\r\n\r\n" + OK);
        lab.route("old", "HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\npage");
        lab.route("stream", "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n" + HANG);
        lab.route("sticky", OK).getOptionsBuilder().setSticky(true);
        lab.start();
        assertThat(lab.after(60)).isEmpty();
        assertThat(reports).hasValue(0);
        assertThat(lab.requests).hasSize(3 * lab.config.getRoutesCount());

        HaproxyApi api = new HaproxyApi(lab.directory.resolve(HaproxyProcess.SOCKET));
        assertThat(api.tableText("routes") + api.tableText("requests")).doesNotContain("key=");
    }

    @Test
    void classifiesFailuresWithoutAnyClient() throws Exception {
        lab.route("alert", "\u0015\u0003\u0003\u0000\u0002\u0002P");
        lab.route("buggy", BUG);
        lab.route("chosen", BUG).getProbeBuilder().setChosen(true);
        lab.route("closing", "");
        lab.route("go", "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n");
        lab.route("nginx", response("400 Bad Request", "The plain HTTP request was sent to HTTPS port"));
        lab.route("refusing", "").setAddresses(0, "127.0.0.2");
        lab.route("starting", response("503 Service Unavailable", "starting"));
        lab.start();
        assertThat(lab.after(30)).isEmpty();
        assertThat(lab.after(5))
                .containsExactly(
                        "alert ROUTE INVALID_RESPONSE NEVER_PASSED",
                        "buggy ROUTE ERROR_STATUS NEVER_PASSED",
                        "chosen ROUTE ERROR_STATUS NONE",
                        "closing ROUTE INVALID_RESPONSE NEVER_PASSED",
                        "go ROUTE TLS NONE",
                        "nginx ROUTE TLS NONE",
                        "refusing ROUTE REFUSED NONE",
                        "starting ROUTE ERROR_STATUS NONE");
        reports.set(0);
        assertThat(lab.after(60)).hasSize(8);
        assertThat(reports).hasValue(0);
        lab.responses.replaceAll((_, _) -> OK);
        assertThat(lab.after(10)).containsExactly("refusing ROUTE REFUSED NONE");
    }

    private static String redirect(String location) {
        return response("302 Found\r\nLocation: " + location, "moved");
    }

    private void declarePort() {
        ProbePlan.Builder withPort = lab.plan.toBuilder();
        withPort.addPortsBuilder()
                .setServiceId("port")
                .setAddress("127.0.0.1")
                .setPort(lab.application.getLocalPort())
                .getProbeBuilder()
                .setPath("/");
        lab.plan = withPort.build();
    }

    @Test
    void aPageBehindAnotherProxyCountsOnceItHasPassed() throws Exception {
        ProbePlan.Builder plan = lab.plan.toBuilder();
        plan.addPortsBuilder()
                .setServiceId("page")
                .setAddress("127.0.0.1")
                .setPort(lab.application.getLocalPort())
                .setHost("wiki.test")
                .getProbeBuilder()
                .setPath("/")
                .setAutomatic(true);
        lab.plan = plan.build();
        lab.responses.put("/", redirect("https://wiki.test/"));
        assertThat(lab.after(35)).containsExactly("page PORT TLS NEVER_PASSED");
        assertThat(lab.requests.getFirst()).contains("Host: wiki.test");
        var _ = lab.after(90);
        lab.requests.clear();
        assertThat(lab.after(600)).hasSize(1);
        assertThat(lab.requests).hasSize(2);

        lab.responses.put("/", OK);
        assertThat(lab.after(305)).isEmpty();

        lab.responses.put("/", response("404 Not Found", "no such router"));
        assertThat(lab.after(55)).containsExactly("page PORT ERROR_STATUS NONE");
    }

    @Test
    void findsAnEndlessRedirectAndAResponseThatEndsEarly() throws Exception {
        String cut = "HTTP/1.1 200 OK\r\nContent-Length: 5000\r\n\r\nonly nineteen bytes";
        lab.route("cut", cut);
        lab.route("insecure", redirect("http://insecure.lab.home/"));
        lab.route("insisting", redirect("https://insisting.lab.home/"));
        lab.route("relative", redirect("/")).getOptionsBuilder().setSticky(true);
        lab.route("stripped", redirect("/app/"))
                .setPath("/app")
                .getOptionsBuilder()
                .setStripPath(true);
        lab.route("cookie", redirect("/\r\nSet-Cookie: seen=1"));
        lab.route("elsewhere", redirect("https://other.lab.home/"));
        lab.route("login", redirect("/login"));
        lab.route("empty", response("200 OK", ""));
        lab.route("chunked", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n");
        lab.responses.put("/", cut);
        declarePort();
        lab.start();

        long before = Instant.now().getEpochSecond();
        assertThat(lab.after(35))
                .containsExactly(
                        "port PORT TRUNCATED NONE",
                        "cut ROUTE TRUNCATED NONE",
                        "insecure ROUTE REDIRECT_LOOP NEVER_PASSED",
                        "insisting ROUTE REDIRECT_LOOP NEVER_PASSED",
                        "relative ROUTE REDIRECT_LOOP NEVER_PASSED",
                        "stripped ROUTE REDIRECT_LOOP NEVER_PASSED");
        assertThat(lab.monitor.failures()).allMatch(each -> each.getSinceEpochSecond() >= before);

        lab.responses.put("/", response("200 OK", "x".repeat(200_000)));
        assertThat(lab.after(10)).noneMatch(failure -> failure.startsWith("port"));
        lab.responses.put("/", redirect("/"));
        assertThat(lab.after(55)).contains("port PORT REDIRECT_LOOP NONE");
    }

    @Test
    void clientsInAnEndlessRedirectDoNotCountAsServed() throws Exception {
        lab.route("app", OK);
        lab.start();
        assertThat(lab.after(5)).isEmpty();
        lab.responses.put("app", redirect("/"));
        for (int i = 0; i < 8; i++) {
            assertThat(lab.curl("app", "/")).startsWith("HTTP/1.1 302");
            var _ = lab.after(10);
        }
        assertThat(lab.after(0)).containsExactly("app ROUTE REDIRECT_LOOP NONE");
    }

    @Test
    void reportsEachNewTaskThatHasPassed() throws Exception {
        lab.route("app", OK);
        lab.plan = lab.plan.toBuilder().putOldestTasks("app", "first").build();
        lab.start();
        var _ = lab.after(65);
        assertThat(lab.monitor.probedTasks()).containsExactly("first");
        assertThat(reports).hasValue(1);

        lab.responses.put("app", BUG);
        lab.plan = lab.plan.toBuilder().putOldestTasks("app", "second").build();
        var _ = lab.after(5);
        assertThat(lab.monitor.probedTasks()).isEmpty();
        lab.responses.put("app", OK);
        var _ = lab.after(5);
        assertThat(lab.monitor.probedTasks()).containsExactly("second");
    }

    private long requestsTo(String name) {
        return lab.requests.stream()
                .filter(head -> head.contains("host: " + name + "."))
                .count();
    }

    @Test
    void anIdleStartPageIsRequestedOftenEnoughForAReportWithin90Seconds() throws Exception {
        lab.route("idle", OK);
        lab.start();
        lab.config.getRoutesBuilder(0).setDirect(false);
        lab.monitor.watch(lab.config.build(), Map.of());
        assertThat(lab.after(AppProber.CALM_SECONDS)).isEmpty();
        lab.requests.clear();

        assertThat(lab.after(300)).isEmpty();
        assertThat(requestsTo("idle")).isEqualTo(10);
        lab.responses.put("idle", BUG);
        assertThat(lab.after(60)).containsExactly("idle ROUTE ERROR_STATUS NONE");
    }

    @Test
    void aStartPageWithRareProbesIsRequestedRarelyAndAClientsErrorEndsThat() throws Exception {
        // Without a backend in the mesh, it gets plain connections between the requests.
        lab.route("meshed", OK).getProbeBuilder().setRare(true);
        lab.route("direct", OK).getProbeBuilder().setRare(true);
        lab.route("monitored", OK)
                .getProbeBuilder()
                .setPath("/health")
                .setChosen(true)
                .setRare(true);
        lab.start();
        lab.config.getRoutesBuilder(0).setDirect(false);
        lab.monitor.watch(lab.config.build(), Map.of());
        assertThat(lab.after(AppProber.CALM_SECONDS)).isEmpty();
        lab.requests.clear();

        assertThat(lab.after(1200)).isEmpty();
        assertThat(List.of(requestsTo("meshed"), requestsTo("direct"), requestsTo("monitored")))
                .containsExactly(4L, 20L, 60L);

        var _ = lab.after(20);
        lab.responses.put("meshed", BUG);
        assertThat(lab.curl("meshed", "/")).endsWith("bug");
        assertThat(lab.after(55)).containsExactly("meshed ROUTE ERROR_STATUS NONE");
    }

    @Test
    void findsAHangAndAStalledBody() throws Exception {
        lab.route("hung", HANG);
        lab.route("stalled", "HTTP/1.1 200 OK\r\nContent-Length: 9000\r\n\r\nstart" + HANG);
        lab.start(Duration.ofMillis(300));
        assertThat(lab.after(15))
                .containsExactly("hung ROUTE NO_RESPONSE NEVER_PASSED", "stalled ROUTE NO_RESPONSE NEVER_PASSED");
    }

    @Test
    void reachesAnAppBehindALoginAndOpensNothing() throws Exception {
        ProxyRoute.Builder route = lab.route("app", OK).setLanOnly(true);
        route.getOptionsBuilder().getLoginBuilder().addUsers("carla");
        route.getProbeBuilder().setPath("/health?full=1");
        lab.start();
        String header = "Skep-Probe: " + ProbeLab.KEY + "|always|app.lab.home/";
        assertThat(lab.curl("app", "/", "-H", "Skep-Probe: wrong|always|app.lab.home/"))
                .startsWith("HTTP/1.1 403");
        assertThat(lab.curl("app", "/", "-H", "Skep-Probe: |always|app.lab.home/"))
                .startsWith("HTTP/1.1 403");
        assertThat(lab.curl("app", "/", "-H", header, "-XDELETE")).startsWith("HTTP/1.1 400");
        assertThat(lab.curl("app", "/", "-H", header, "-XGET", "-dbody")).startsWith("HTTP/1.1 400");
        assertThat(lab.curl("app", "/", "-H", header + "admin/")).startsWith("HTTP/1.1 204");
        assertThat(lab.curl("app", "/", "-H", header.replace("app.lab.home/", "")))
                .startsWith("HTTP/1.1 204");
        assertThat(lab.requests).isEmpty();

        assertThat(lab.curl("app", "/admin?delete", "-H", header, "-H", "Remote-User: carla", "-bsession=1"))
                .contains("skep-probe: 200")
                .doesNotContain("private");
        assertThat(lab.requests.remove().lines())
                .containsExactlyInAnyOrder(
                        "GET /health?full=1 HTTP/1.1",
                        "host: app.lab.home",
                        "user-agent: Skep-Probe",
                        "accept: */*",
                        "x-forwarded-for: 127.0.0.1",
                        "x-real-ip: 127.0.0.1",
                        "x-forwarded-host: app.lab.home",
                        "x-forwarded-proto: https",
                        "connection: close");
        assertThat(lab.after(5)).isEmpty();
        lab.responses.put("app", BUG);
        assertThat(lab.after(50)).containsExactly("app ROUTE ERROR_STATUS NONE");
    }

    @Test
    void goodResponsesSkipProbesAndErrorsStartThem() throws Exception {
        lab.route("busy", OK);
        lab.route("odd", OK);
        lab.route("picky", OK);
        lab.responses.putAll(Map.of("picky/broken", BUG, "odd/api", OK));
        lab.start();
        assertThat(lab.after(5)).isEmpty();
        lab.responses.put("odd", BUG);
        assertThat(lab.after(20)).isEmpty();
        lab.requests.clear();
        for (int i = 0; i < 4; i++) {
            assertThat(lab.curl("busy", "/page") + lab.curl("odd", "/api")).doesNotContain("bug");
            assertThat(lab.curl("picky", "/broken")).endsWith("bug");
            var _ = lab.after(10);
        }
        assertThat(lab.after(0)).containsExactly("odd ROUTE ERROR_STATUS CLIENTS_SERVED", "picky CLIENTS UNKNOWN NONE");
        assertThat(lab.requests)
                .filteredOn(head -> head.contains("Skep-Probe"))
                .noneMatch(head -> head.contains("busy"))
                .anyMatch(head -> head.contains("picky"));
        assertThat(lab.after(75)).containsExactly("odd ROUTE ERROR_STATUS CLIENTS_SERVED");
    }

    @Test
    void aProxyThatIsNotCoveredIsProbedAfterAClientsError() throws Exception {
        ProbePlan.Proxy uncovered = ProbeLab.SELF.toBuilder().setCovered(false).build();
        lab.plan = ProbePlan.newBuilder().setSelf(uncovered).setPeer(uncovered).build();
        lab.route("app", response("502 Bad Gateway", "down"));
        lab.start();
        assertThat(lab.after(60)).isEmpty();
        assertThat(lab.curl("app", "/")).endsWith("down");
        assertThat(lab.after(35)).containsExactly("app ROUTE ERROR_STATUS NONE");
    }

    @Test
    void oneBadTaskOfTwoIsIntermittent() throws Exception {
        lab.route("app", OK);
        lab.start();
        for (int i = 0; i < 20; i++) {
            lab.responses.put("app", i % 2 == 0 ? BUG : OK);
            var _ = lab.after(5);
        }
        assertThat(lab.after(0)).containsExactly("app ROUTE ERROR_STATUS INTERMITTENT");
        assertThat(reports).hasValue(1);
        assertThat(lab.after(50)).isEmpty();
    }

    @Test
    void aDeviceGetsOnlyAConnection() throws Exception {
        lab.route("nas", OK)
                .setServiceId("")
                .setUrl("http://127.0.0.1")
                .getProbeBuilder()
                .clearPath();
        lab.start();
        assertThat(lab.after(5)).isEmpty();
        assertThat(lab.requests.take()).isEmpty();
        lab.application.close();
        assertThat(lab.after(70)).containsExactly("ROUTE REFUSED NONE");
    }

    @Test
    void anUnreachablePeerIsReportedAndHidesNothing() throws Exception {
        // HAProxy rejects connections to the backends' range.
        lab.plan = lab.plan.toBuilder()
                .setPeer(ProbeLab.proxy("elm", "127.128.0.1"))
                .build();
        lab.route("app", response("502 Bad Gateway", "down"));
        lab.start();
        var _ = lab.after(75);
        assertThat(lab.monitor.failures())
                .extracting(each -> each.getSource() + " " + each.getViaNodeId())
                .containsOnly("LISTENER elm", "ROUTE oak");
    }

    @Test
    void aProxyWithoutCertificatesIsProbedToo() throws Exception {
        lab.config.clearCertificates();
        lab.route("app", response("502 Bad Gateway", "down"));
        lab.start();
        assertThat(lab.after(35)).containsExactly("app ROUTE ERROR_STATUS NONE");
    }

    @Test
    void aDeclaredPortThatDeniesGetsOnlyConnections() throws Exception {
        ProbePlan.Builder withPort = lab.plan.toBuilder();
        withPort.addPortsBuilder()
                .setServiceId("app")
                .setAddress("127.0.0.1")
                .setPort(lab.application.getLocalPort())
                .getProbeBuilder()
                .setPath("/");
        lab.plan = withPort.build();
        lab.responses.put("/", OK);
        assertThat(lab.after(5)).isEmpty();
        lab.responses.put("/", BUG);
        assertThat(lab.after(50)).containsExactly("app PORT ERROR_STATUS NONE");
        lab.responses.put("/", response("401 Unauthorized", ""));
        lab.requests.clear();
        assertThat(lab.after(660)).isEmpty();
        assertThat(requestLines()).containsExactly("GET / HTTP/1.1", "OPTIONS / HTTP/1.1");
    }

    private List<String> requestLines() {
        return lab.requests.stream().flatMap(head -> head.lines().limit(1)).toList();
    }

    @Test
    void aRouteThatHasAlwaysDeniedPassesAndGetsOnlyConnections() throws Exception {
        for (int status : List.of(401, 403, 429)) {
            lab.route("s" + status, response(status + " Denied", ""));
        }
        lab.start();
        assertThat(lab.after(120)).isEmpty();
        assertThat(reports).hasValue(0);
        assertThat(requestLines()).hasSize(2 * 3);
        lab.application.close();
        assertThat(lab.after(55)).hasSize(3).allMatch(failure -> failure.endsWith("ROUTE REFUSED NONE"));
    }

    @Test
    void onlyALastingChangeToARejectionIsReported() throws Exception {
        lab.route("app", OK);
        lab.start();
        assertThat(lab.after(20)).isEmpty();
        lab.responses.put("app", response("429 Too Many Requests", ""));
        assertThat(lab.after(25)).isEmpty();
        lab.responses.put("app", OK);
        assertThat(lab.after(120)).isEmpty();
        assertThat(reports).hasValue(0);

        lab.responses.put("app", response("403 Forbidden", ""));
        lab.requests.clear();
        assertThat(lab.after(60)).containsExactly("app ROUTE ERROR_STATUS ONLY_PROBES");
        assertThat(requestLines()).hasSize(2);
        assertThat(lab.curl("app", "/")).startsWith("HTTP/1.1 403");
        assertThat(lab.after(5)).containsExactly("app ROUTE ERROR_STATUS NONE");
    }

    @Test
    void anAppWithoutAStartPageDiffersFromOneThatHasBroken() throws Exception {
        lab.route("broken", OK);
        lab.route("hooks", BUG);
        lab.responses.put("hooks/event", OK);
        lab.start();
        assertThat(lab.after(5)).isEmpty();
        lab.responses.put("broken", BUG);
        lab.restartMonitor();
        for (int i = 0; i < 4; i++) {
            assertThat(lab.curl("hooks", "/event", "-dpush")).startsWith("HTTP/1.1 200");
            var _ = lab.after(10);
        }
        List<String> usual = List.of("broken ROUTE ERROR_STATUS NONE", "hooks ROUTE ERROR_STATUS NEVER_PASSED");
        assertThat(lab.after(0)).isEqualTo(usual);

        lab.responses.put("hooks/event", BUG);
        for (int i = 0; i < 4; i++) {
            assertThat(lab.curl("hooks", "/event", "-dpush")).startsWith("HTTP/1.1 500");
            var _ = lab.after(10);
        }
        assertThat(lab.after(0)).contains("hooks ROUTE ERROR_STATUS CLIENTS_SERVED");
        lab.responses.put("hooks/event", OK);
        assertThat(lab.curl("hooks", "/event", "-dpush")).startsWith("HTTP/1.1 200");
        assertThat(lab.after(5)).isEqualTo(usual);
    }
}
