package io.skep.control.network.certificate;

import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.Lookups;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.CertificateAttempt;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.PrivateCa;
import io.skep.wire.ProxyCertificate;
import io.skep.wire.ProxyIssuers;
import io.skep.wire.UpdateProxyCertificates;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.Objects;

/** Handles the command {@link UpdateProxyCertificates}. */
public final class ProxyCertificateCommands {
    /** Beyond this, the oldest is removed. */
    private static final int PRIVATE_CAS_MAX = 8;

    private ProxyCertificateCommands() {}

    public static CommandResult update(Transaction transaction, Instant now, UpdateProxyCertificates change) {
        Cluster cluster = Lookups.requireCluster(transaction.state());
        ProxyIssuers issuers = changed(cluster.getProxyIssuers(), change);
        if (change.hasRetry()) {
            retry(transaction, change.getRetry().toLowerCase(Locale.ROOT), now);
        }
        if (!issuers.equals(cluster.getProxyIssuers())) {
            transaction.put(
                    Kind.CLUSTER, cluster.toBuilder().setProxyIssuers(issuers).build());
        }
        for (ProxyCertificate record : change.getPutList()) {
            if (isCurrent(transaction.state(), record)) {
                transaction.put(Kind.PROXY_CERTIFICATE, record);
            }
        }
        for (ProxyCertificate record : change.getRemoveList()) {
            if (isCurrent(transaction.state(), record)) {
                transaction.remove(Kind.PROXY_CERTIFICATE, record.getId());
            }
        }
        return CommandResults.empty();
    }

    /** Fences a former leader, whose commands are forwarded like any other. */
    private static boolean isCurrent(ClusterState state, ProxyCertificate record) {
        ProxyCertificate stored = Objects.requireNonNullElse(
                state.proxyCertificates().get(record.getId()), ProxyCertificate.getDefaultInstance());
        return stored.getMeta().getVersion().equals(record.getMeta().getVersion());
    }

    private static ProxyIssuers changed(ProxyIssuers before, UpdateProxyCertificates change) {
        ProxyIssuers.Builder issuers = before.toBuilder();
        if (change.hasSetAcme()) {
            AcmeSettingsRules.validate(change.getSetAcme());
            issuers.setAcme(change.getSetAcme());
        } else if (change.getUnsetAcme()) {
            issuers.clearAcme();
        }
        if (change.hasAddAccount() && !before.hasAccount()) {
            issuers.setAccount(change.getAddAccount());
        }
        String domain = change.getAddPrivateCa().getDomain();
        if (change.hasAddPrivateCa()
                && before.getPrivateCasList().stream().map(PrivateCa::getDomain).noneMatch(domain::equals)) {
            issuers.addPrivateCas(change.getAddPrivateCa());
        }
        if (issuers.getPrivateCasCount() > PRIVATE_CAS_MAX) {
            issuers.removePrivateCas(0);
        }
        return issuers.build();
    }

    private static void retry(Transaction transaction, String host, Instant now) {
        RouteTable routes = RouteTable.of(transaction.state());
        CertificateSources sources = new CertificateSources(transaction.state(), routes);
        if (!sources.names().contains(host)) {
            throw new CommandException(
                    Code.NOT_FOUND, "no route has the name \"" + host + "\"; see \"skep proxy status\"");
        }

        CertificateNeed need = sources.need(host);
        ProxyCertificate record = sources.record(need.name());
        CertificateAttempt attempt =
                need.attempt(record).toBuilder().clearConfiguration().build();
        if (!attempt.hasFailure()) {
            throw new CommandException(Code.INVALID_ARGUMENT, host + " has no failed order; see \"skep proxy status\"");
        }
        Instant allowed = OrderBackoff.notBefore(need, attempt, now);
        if (allowed.isAfter(now)) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "another order for " + host + " would exceed the CA's rate limit; retry after "
                            + allowed.truncatedTo(ChronoUnit.SECONDS));
        }
        transaction.put(
                Kind.PROXY_CERTIFICATE,
                record.toBuilder()
                        .setAttempt(attempt.toBuilder().clearFailure())
                        .build());
    }
}
