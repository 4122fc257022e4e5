package io.skep.proxy;

import io.skep.common.network.ProxySyntax;
import io.skep.wire.BackendTls;
import io.skep.wire.ProxyRoute;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Finds out why requests to a device fail, by trying other settings until some work. */
final class DeviceDiagnosis {
    /** How servers respond to a {@code Host} that they do not know. */
    private static final String REJECTIONS = "400,403,404,421";

    private static final String ALL_BUT_MISDIRECTED = "100-420,422-599";

    /**
     * Why a route fails.
     *
     * @param fix the change to the route
     * @param inHandshake whether a TLS handshake shows it, without a request
     */
    record Cause(String problem, String fix, boolean inHandshake) {}

    private final DeviceTrial trial;
    private final DeviceUrl url;
    private final ProxyRoute route;

    DeviceDiagnosis(DeviceTrial trial, DeviceUrl url) {
        this.trial = trial;
        this.url = url;
        this.route = trial.route();
    }

    /** Returns null if the settings work, or if the device is down. */
    @Nullable
    Cause find(boolean mayRequest) throws IOException, InterruptedException {
        BackendTls tls = route.getOptions().hasTls() ? route.getOptions().getTls() : null;
        // Each failure is confirmed afterwards, because the device may have been starting.
        if (!trial.connects(tls)) {
            Cause cause = tls != null && trial.connects(null) ? ofHandshake(tls, mayRequest) : null;
            return cause == null || trial.connects(tls) ? null : cause;
        }
        Cause cause = mayRequest && !responds(tls, host()) ? ofRequest(tls) : null;
        return cause == null || responds(tls, host()) ? null : cause;
    }

    private Cause ofHandshake(BackendTls tls, boolean mayRequest) throws IOException, InterruptedException {
        BackendTls unverified =
                tls.toBuilder().setUnverified(true).clearTrustedPem().build();
        List<BackendTls> candidates = Stream.of(tls, unverified)
                .flatMap(
                        each -> Stream.of(each, each.toBuilder().setLegacy(true).build()))
                .flatMap(this::withNames)
                .distinct()
                .skip(1)
                .toList();
        for (BackendTls candidate : candidates) {
            if (trial.connects(candidate)) {
                return difference(tls, candidate, host(), true);
            }
        }
        return mayRequest && responds(null, url.authority())
                ? new Cause("speaks plain HTTP on this port", "an http:// URL", true)
                : new Cause(
                        "accepts connections, but no TLS handshake: it may need its own name as SNI, or speak plain HTTP",
                        "--tls-name NAME, or an http:// URL",
                        true);
    }

    private @Nullable Cause ofRequest(@Nullable BackendTls tls) throws IOException, InterruptedException {
        BackendTls given = route.getOptions().getTls();
        for (BackendTls candidate :
                tls == null ? List.of(given) : withNames(given).toList()) {
            for (String host : new LinkedHashSet<>(List.of(host(), url.authority(), candidate.getName()))) {
                boolean differs = !candidate.equals(given) || !host.equals(host());
                if (differs && !host.isEmpty() && responds(tls == null ? null : candidate, host)) {
                    return difference(given, candidate, host, false);
                }
            }
        }
        if (tls == null
                && trial.connects(
                        given.toBuilder().setUnverified(true).setLegacy(true).build())) {
            return new Cause("expects TLS on this port", "an https:// URL and --tls", false);
        }
        return trial.responds(tls, host(), ALL_BUT_MISDIRECTED)
                ? new Cause("does not know the Host " + host(), "--host-header and the device's own name", false)
                : null;
    }

    private Cause difference(BackendTls given, BackendTls working, String host, boolean inHandshake) {
        Map<String, String> fixes = new LinkedHashMap<>();
        if (working.getLegacy() != given.getLegacy()) {
            fixes.put("speaks only TLS 1.0 or 1.1, or has weak ciphers or keys", "--tls-legacy");
        }
        if (!working.getName().equals(given.getName())) {
            fixes.put("needs the name " + working.getName() + " as SNI", "--tls-name " + working.getName());
        }
        if (working.getUnverified() != given.getUnverified()) {
            fixes.put(
                    "has a certificate that has expired, or does not match the settings tls and tls-name",
                    "--tls FILE for a valid certificate");
        }
        if (!host.equals(host())) {
            fixes.put("rejects the Host " + host(), "--host-header " + host);
        }
        return new Cause(String.join(", and ", fixes.keySet()), String.join(" and ", fixes.values()), inHandshake);
    }

    private Stream<BackendTls> withNames(BackendTls tls) {
        return Stream.concat(
                        Stream.of(tls.getName()),
                        Stream.of(url.host(), route.getHost()).filter(ProxySyntax::isDomain))
                .distinct()
                .map(name -> tls.toBuilder().setName(name).build());
    }

    private boolean responds(@Nullable BackendTls tls, String host) throws IOException, InterruptedException {
        return trial.responds(tls, host, REJECTIONS);
    }

    private String host() {
        String header = route.getOptions().getHostHeader();
        return header.isEmpty() ? route.getHost().replace("*", "www") : header;
    }
}
