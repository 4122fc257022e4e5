package io.skep.acme.client;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;

/**
 * Waits until the nodes respond to an HTTP-01 challenge. They get its token with their configuration, and the CA tries
 * only once.
 */
final class ChallengeProbe {
    /** After this, the challenge goes ahead: the CA may reach a node that the leader does not. */
    private static final Duration TIMEOUT = Duration.ofSeconds(15);

    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

    private ChallengeProbe() {}

    static void await(HttpClient http, List<String> proxies, String token) throws InterruptedException {
        long endNanos = System.nanoTime() + TIMEOUT.toNanos();
        for (String proxy : proxies) {
            while (System.nanoTime() - endNanos < 0 && !responds(http, proxy, token)) {
                Thread.sleep(POLL_INTERVAL);
            }
        }
    }

    private static boolean responds(HttpClient http, String proxy, String token) throws InterruptedException {
        try {
            HttpRequest request = HttpRequest.newBuilder(
                            URI.create("http://" + proxy + "/.well-known/acme-challenge/" + token))
                    .version(HttpClient.Version.HTTP_1_1)
                    .HEAD()
                    .timeout(TIMEOUT)
                    .build();
            return http.send(request, HttpResponse.BodyHandlers.discarding()).statusCode() == 200;
        } catch (IOException | IllegalArgumentException _) {
            return false;
        }
    }
}
