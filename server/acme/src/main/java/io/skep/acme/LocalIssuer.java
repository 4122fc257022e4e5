package io.skep.acme;

import com.google.protobuf.ByteString;
import io.skep.acme.x509.AcmeAccounts;
import io.skep.acme.x509.CheckedCertificates;
import io.skep.acme.x509.LanCertificateAuthority;
import io.skep.certs.CredentialException;
import io.skep.control.network.certificate.CertificatePlan;
import io.skep.control.network.certificate.CertificateSources;
import io.skep.control.network.certificate.CertificateStep;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.CertificateFailure;
import io.skep.wire.CertificateFailure.Reason;
import io.skep.wire.CertificateOutcome;
import io.skep.wire.UpdateProxyCertificates;
import java.time.Instant;
import java.util.Objects;

/** Performs the part of a plan that needs no network: generates keys, signs LAN names and reads users' secrets. */
final class LocalIssuer {
    /** Limits the size of a command. The next plan contains the rest. */
    private static final int BATCH_MAX = 25;

    private final ClusterState state;
    private final Instant now;

    LocalIssuer(ClusterState state, Instant now) {
        this.state = state;
        this.now = now;
    }

    /** Returns the changes to store, which are empty if nothing is due. */
    UpdateProxyCertificates perform(CertificatePlan plan) {
        UpdateProxyCertificates.Builder change = UpdateProxyCertificates.newBuilder();
        if (plan.lacksPrivateCa()) {
            change.setAddPrivateCa(
                    LanCertificateAuthority.create(RouteTable.settings(state).getLanDomain(), now));
        }
        if (plan.lacksAccount()) {
            change.setAddAccount(AcmeAccounts.generate());
        }
        plan.due()
                .filter(step -> !step.usesAcme())
                .limit(BATCH_MAX)
                .forEach(step -> change.addPut(step.completed(outcome(step), now)));
        plan.obsolete()
                .limit(BATCH_MAX)
                .forEach(record -> change.addRemove(record.toBuilder().clearIssued()));
        return change.build();
    }

    private CertificateOutcome outcome(CertificateStep step) {
        CertificateOutcome.Builder outcome = CertificateOutcome.newBuilder();
        boolean sign = step.action() == CertificateStep.Action.SIGN;
        String name = step.need().name();
        try {
            outcome.setIssued(
                    sign
                            ? LanCertificateAuthority.issue(
                                    CertificateSources.privateCa(state).orElseThrow(), name, now)
                            : CheckedCertificates.parse(name, secretData(step), now));
        } catch (CredentialException | RuntimeException e) {
            // One malformed secret must not hold up other names.
            outcome.setFailure(CertificateFailure.newBuilder()
                    .setReason(sign ? Reason.INTERNAL : Reason.INVALID_SECRET)
                    .setDetail(String.valueOf(e.getMessage())));
        }
        return outcome.build();
    }

    private ByteString secretData(CertificateStep step) {
        return Objects.requireNonNull(state.secrets().get(step.need().source().getId()))
                .getSpec()
                .getData();
    }
}
