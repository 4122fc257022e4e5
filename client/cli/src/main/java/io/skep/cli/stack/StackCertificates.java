package io.skep.cli.stack;

import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.apitypes.proxy.ProxyDetails;
import io.skep.cli.engine.JsonFields;
import io.skep.http.ApiClient;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Tells of the names of a deployed stack that have no certificate yet. */
final class StackCertificates {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

    /** Ten seconds, in which the leader issues a certificate of the private CA or places an order. */
    private static final int ATTEMPTS_MAX = 40;

    private StackCertificates() {}

    /** Waits for the certificates that are quick to get, and warns of the others. */
    static void awaitOrWarn(ApiClient api, String stack, PrintWriter err) throws InterruptedException {
        try {
            List<String> names = PollLoop.every(POLL_INTERVAL).until(attempt -> {
                List<ProxyDetails.Route> routes = api.call(HttpsProxyRoutes.STATUS.at()).routes().stream()
                        .filter(route -> route.service().startsWith(stack + "_"))
                        .toList();
                return attempt < ATTEMPTS_MAX && !names(routes, "pending").isEmpty()
                        ? Optional.empty()
                        : Optional.of(names(routes, "pending|ordered|failed"));
            });
            if (!names.isEmpty()) {
                err.println("WARNING: a certificate is pending for " + JsonFields.printable(String.join(", ", names))
                        + "; see \"skep proxy status\"");
            }
        } catch (IOException e) {
            err.println("WARNING: failed to check the stack's certificates: " + JsonFields.printable(e.getMessage()));
        }
    }

    private static List<String> names(List<ProxyDetails.Route> routes, String states) {
        return routes.stream()
                .filter(route -> route.certificate().matches(states))
                .map(route -> route.host())
                .distinct()
                .toList();
    }
}
