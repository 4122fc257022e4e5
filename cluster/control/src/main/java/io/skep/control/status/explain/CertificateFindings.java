package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.Times;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.HumanDuration;
import io.skep.common.text.ShellWords;
import io.skep.control.model.Rehearsal;
import io.skep.control.network.certificate.CertificateNeed;
import io.skep.control.network.certificate.CertificateSources;
import io.skep.control.network.certificate.KeyHolders;
import io.skep.control.network.certificate.OrderBackoff;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.CertificateAttempt;
import io.skep.wire.CertificateFailure;
import io.skep.wire.CertificateSource;
import io.skep.wire.ProxyCertificate;
import io.skep.wire.Service;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Describes the certificates of the proxy's names. It names no secret, as the caller may not see it. */
public final class CertificateFindings {
    /** Skep cannot renew a user's own certificate. */
    private static final Duration EXPIRY_WARNING = Duration.ofDays(14);

    private static final String RETRY = "skep proxy retry ";
    private static final Hint ROTATE =
            new Hint("put a valid chain and its key into the secret", "skep secret rotate SECRET FILE");

    /**
     * The certificate of one name.
     *
     * @param summary its issuer and expiry, or the progress of its order
     * @param finding why it needs attention, or null
     */
    public record Report(String summary, @Nullable Finding finding) {
        /** Returns the message of the finding, or an empty string. */
        public String problem() {
            return finding == null ? "" : finding.message();
        }

        /** Returns the problem as one of a subject that uses the name. */
        Optional<Finding> findingFor(Finding.Subject subject, String host) {
            return Optional.ofNullable(finding)
                    .map(found -> new Finding(
                                    found.code(),
                                    Finding.Severity.WARNING,
                                    subject,
                                    host + ": " + found.message(),
                                    List.of(),
                                    found.hints())
                            .withKey(host));
        }

        /** Returns whether a retry would start another order. */
        public boolean isRetryable() {
            return finding != null
                    && finding.hints().stream().anyMatch(hint -> hint.command().startsWith(RETRY));
        }
    }

    private record Cause(String text, String fix) {}

    private final CertificateSources sources;
    private final RouteTable routes;
    private final boolean rehearsal;
    private final Instant now;

    public CertificateFindings(ClusterState state, Instant now) {
        this.routes = RouteTable.of(state);
        this.sources = new CertificateSources(state, routes);
        this.rehearsal = Rehearsal.isActive(state);
        this.now = now;
    }

    /** Returns the problems of the names that services only get as files. */
    List<Finding> withoutRoutes(ClusterState visible) {
        List<Finding> findings = new ArrayList<>();
        KeyHolders.byName(visible).forEach((name, services) -> {
            Report report = of(name);
            if (!routes.hosts().contains(name)) {
                for (Service service : services) {
                    report.findingFor(FindingSubjects.of(service), name).ifPresent(findings::add);
                }
            }
        });
        return findings;
    }

    public Report of(String host) {
        CertificateNeed need = sources.need(host);
        ProxyCertificate record = sources.record(need.name());
        CertificateAttempt attempt = need.attempt(record);
        Optional<String> served = sources.served(host).map(this::summary);
        if (need.source().getType() == CertificateSource.Type.NONE) {
            if (rehearsal) {
                return new Report(served.orElse("none"), null);
            }
            return new Report(
                    served.orElse("none"),
                    Finding.of(
                            FindingCode.PROXY_CERTIFICATE_NO_SOURCE,
                            (served.isPresent() ? "its certificate will not be renewed" : "it has no certificate")
                                    + (host.startsWith("*")
                                            ? ": a wildcard outside the LAN domain needs ACME with a DNS provider"
                                            : ": the name is outside the LAN domain, and ACME is off"),
                            List.of(
                                    new Hint("get certificates from Let's Encrypt", "skep proxy acme set"),
                                    new Hint(
                                            "or supply your own chain and key",
                                            "skep secret create --label " + SkepLabel.PROXY_CERTIFICATE.key() + "="
                                                    + host + " SECRET FILE"))));
        }
        if (attempt.hasFailure()) {
            return failure(host, served.orElse("failed"), need, attempt);
        }
        boolean own = need.source().getType() == CertificateSource.Type.SECRET;
        if (need.isMetBy(record)
                && Times.of(record.getIssued().getNotAfter()).isBefore(own ? now.plus(EXPIRY_WARNING) : now)) {
            return new Report(
                    summary(record),
                    Finding.of(
                            FindingCode.PROXY_CERTIFICATE_EXPIRY,
                            "its certificate " + expiry(record),
                            own ? List.of(ROTATE) : List.of()));
        }
        return new Report(served.orElse(attempt.hasOrder() ? "ordered" : "pending"), null);
    }

    private Report failure(String host, String summary, CertificateNeed need, CertificateAttempt attempt) {
        CertificateFailure failure = attempt.getFailure();
        Cause cause = cause(host, failure.getReason());
        String problem = "failed to get a certificate: " + cause.text() + " (" + failure.getDetail() + ")";
        if (failure.getReason() == CertificateFailure.Reason.INVALID_SECRET) {
            return new Report(summary, Finding.of(FindingCode.PROXY_CERTIFICATE_INVALID_SECRET, problem, ROTATE));
        }
        Instant next = OrderBackoff.notBefore(need, attempt, now);
        String command =
                failure.getReason() == CertificateFailure.Reason.RATE_LIMIT ? "" : RETRY + ShellWords.quote(host);
        return new Report(
                summary,
                Finding.of(
                        FindingCode.PROXY_CERTIFICATE_ORDER_FAILED,
                        problem + (next.isAfter(now) ? "; next attempt in " + distance(next) : "; retrying"),
                        List.of(new Hint(cause.fix(), command))));
    }

    private static Cause cause(String host, CertificateFailure.Reason reason) {
        return switch (reason) {
            case WRONG_DNS_RECORD ->
                new Cause(
                        "wrong DNS record",
                        "point the public A and AAAA records of " + host
                                + " at the proxy, or at a router that forwards port 80 to it");
            case PORT_UNREACHABLE ->
                new Cause(
                        "port 80 unreachable",
                        "forward port 80 to the proxy, and check that " + host + " resolves to your public address");
            case RATE_LIMIT -> new Cause("rate limit of the CA", "wait; a wildcard certificate needs fewer orders");
            case DNS_CHALLENGE -> new Cause("DNS challenge failed", "check the DNS provider's settings and secret");
            case CA_UNAVAILABLE ->
                new Cause("CA unavailable", "check that the managers can reach and trust the ACME directory");
            case REJECTED -> new Cause("rejected by the CA", "check the name, its CAA records and the ACME settings");
            case INVALID_SECRET -> new Cause("invalid secret", ROTATE.text());
            case INTERNAL, UNRECOGNIZED -> new Cause("internal error", "check the leader's log");
        };
    }

    private String summary(ProxyCertificate record) {
        String issuer = switch (record.getIssuedBy().getType()) {
            case PRIVATE_CA -> "private CA";
            case ACME -> "ACME";
            default -> "secret";
        };
        return issuer + (record.getId().startsWith("*") ? " wildcard, " : ", ") + expiry(record);
    }

    private String expiry(ProxyCertificate record) {
        Instant end = Times.of(record.getIssued().getNotAfter());
        return end.isAfter(now) ? "expires in " + distance(end) : "expired " + distance(end) + " ago";
    }

    private String distance(Instant time) {
        return HumanDuration.format(Duration.between(now, time).abs()).toLowerCase(Locale.ROOT);
    }
}
