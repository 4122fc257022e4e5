package io.skep.acme;

import com.google.protobuf.ByteString;
import io.skep.common.ControlCharacters;
import io.skep.control.certificate.CertificateNeed;
import io.skep.control.certificate.CertificateSources;
import io.skep.control.certificate.CertificateStep;
import io.skep.store.ClusterState;
import io.skep.wire.AcmeRequest;
import io.skep.wire.CertificateFailure;
import io.skep.wire.CertificateOutcome;
import io.skep.wire.ProxyIssuers;
import io.skep.wire.Secret;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Performs the steps that need the ACME client, and logs their outcomes. */
final class AcmeIssuer {
    private static final Logger LOG = LoggerFactory.getLogger(AcmeIssuer.class);

    private final AcmeProcess client;

    AcmeIssuer(AcmeProcess client) {
        this.client = client;
    }

    CertificateOutcome perform(ClusterState state, CertificateStep step) throws InterruptedException {
        CertificateOutcome outcome = request(state, step);
        String name = step.need().name();
        if (outcome.hasFailure()) {
            LOG.warn(
                    "acme: request for {} failed: {}",
                    name,
                    ControlCharacters.escape(outcome.getFailure().getDetail()));
        } else if (outcome.hasOrder()) {
            LOG.info("acme: ordered a certificate for {}", name);
        } else if (outcome.hasIssued()) {
            LOG.info("acme: received certificate {} for {}", outcome.getIssued().getSerial(), name);
        }
        return outcome;
    }

    private CertificateOutcome request(ClusterState state, CertificateStep step) throws InterruptedException {
        ProxyIssuers issuers = CertificateSources.issuers(state);
        CertificateNeed need = step.need();
        AcmeRequest.Builder request = AcmeRequest.newBuilder()
                .setSettings(issuers.getAcme())
                .setAccount(issuers.getAccount())
                .setName(need.name())
                .setDnsChallenge(need.dnsChallenge());
        ByteString chain =
                need.isMetBy(step.record()) ? step.record().getIssued().getChain() : ByteString.EMPTY;
        switch (step.action()) {
            case OPEN_ORDER -> request.setOpen(chain);
            case FINISH_ORDER -> request.setFinish(need.attempt(step.record()).getOrder());
            case CHECK_RENEWAL -> request.setCheckRenewal(chain);
            case SIGN, IMPORT -> throw new IllegalArgumentException("not an ACME step: " + step);
        }
        if (request.hasFinish()
                && need.dnsChallenge()
                && !issuers.getAcme().getDnsSecret().isEmpty()) {
            Secret secret = CertificateSources.dnsSecret(state).orElse(null);
            if (secret == null) {
                return CertificateOutcome.newBuilder()
                        .setFailure(CertificateFailure.newBuilder()
                                .setReason(CertificateFailure.Reason.DNS_CHALLENGE)
                                .setDetail("the secret named in dns-secret does not exist"))
                        .build();
            }
            request.setDnsSecret(secret.getSpec().getData());
        }
        return client.perform(request.build());
    }
}
