package io.skep.acme.client;

import io.skep.common.Times;
import io.skep.wire.CertificateFailure;
import io.skep.wire.CertificateFailure.Reason;
import java.util.Objects;
import org.shredzone.acme4j.Problem;
import org.shredzone.acme4j.exception.AcmeLazyLoadingException;
import org.shredzone.acme4j.exception.AcmeRateLimitedException;
import org.shredzone.acme4j.exception.AcmeServerException;

/** Translates the errors of RFC 8555 into reasons that a user can act on. */
final class AcmeProblems {
    private AcmeProblems() {}

    static String type(Problem problem) {
        return problem.getType().toString().replace("urn:ietf:params:acme:error:", "");
    }

    static CertificateFailure.Builder ofValidation(Problem problem, boolean dns) {
        // Some CAs report a failed lookup as a connection error.
        String type = problem.toString().contains("could not resolve") ? "dns" : type(problem);
        Reason reason = switch (type) {
            case "connection" -> dns ? Reason.DNS_CHALLENGE : Reason.PORT_UNREACHABLE;
            // A wrong response comes from another web server.
            case "dns", "unauthorized", "incorrectResponse", "tls" ->
                dns ? Reason.DNS_CHALLENGE : Reason.WRONG_DNS_RECORD;
            default -> Reason.REJECTED;
        };
        return failure(reason, problem.toString());
    }

    static CertificateFailure.Builder of(Throwable error) {
        return switch (error) {
            case AcmeLazyLoadingException lazy -> of(Objects.requireNonNull(lazy.getCause()));
            case AcmeRateLimitedException limited -> {
                CertificateFailure.Builder failure =
                        failure(Reason.RATE_LIMIT, limited.getProblem().toString());
                limited.getRetryAfter().map(Times::of).ifPresent(failure::setRetryAt);
                yield failure;
            }
            case AcmeServerException server
            when !type(server.getProblem()).equals("serverInternal") ->
                failure(Reason.REJECTED, server.getProblem().toString());
            default -> failure(Reason.CA_UNAVAILABLE, describe(error));
        };
    }

    static CertificateFailure.Builder failure(Reason reason, String detail) {
        return CertificateFailure.newBuilder().setReason(reason).setDetail(detail);
    }

    /** The JDK's HTTP client throws exceptions without a message. */
    static String describe(Throwable error) {
        String own =
                Objects.requireNonNullElse(error.getMessage(), error.getClass().getSimpleName());
        Throwable cause = error.getCause();
        String rest = cause == null ? "" : describe(cause);
        return own.contains(rest) ? own : rest.contains(own) ? rest : own + ": " + rest;
    }
}
