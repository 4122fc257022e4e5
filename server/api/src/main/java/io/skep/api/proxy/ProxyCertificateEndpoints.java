package io.skep.api.proxy;

import io.skep.api.http.Router;
import io.skep.apitypes.proxy.AcmeOptions;
import io.skep.apitypes.proxy.AcmeStatus;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.apitypes.proxy.ProxyRootCertificate;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.network.certificate.CertificateSources;
import io.skep.control.network.proxy.RouteTable;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.wire.AcmeSettings;
import io.skep.wire.PrivateCa;
import io.skep.wire.ProxyIssuers;
import io.skep.wire.ProxySettings;
import io.skep.wire.UpdateProxyCertificates;
import java.time.Duration;
import java.util.Objects;

/** The endpoints of the proxy's certificates. None returns a private key. */
public final class ProxyCertificateEndpoints {

    /** The leader creates the CA shortly after the proxy starts. */
    private static final Duration CA_TIMEOUT = Duration.ofSeconds(20);

    private final ClusterProvider clusterProvider;
    private final SwarmNode node;

    /** Creates the endpoints. {@code clusterProvider} acts as the caller; {@code node} is unfiltered. */
    public ProxyCertificateEndpoints(ClusterProvider clusterProvider, SwarmNode node) {
        this.clusterProvider = clusterProvider;
        this.node = node;
    }

    public void addTo(Router router) {
        router.add(HttpsProxyRoutes.CA, _ -> root());
        router.add(HttpsProxyRoutes.ACME, _ -> settings());
        router.add(
                HttpsProxyRoutes.SET_ACME,
                call -> update(UpdateProxyCertificates.newBuilder().setSetAcme(read(call.body()))));
        router.add(
                HttpsProxyRoutes.UNSET_ACME,
                _ -> update(UpdateProxyCertificates.newBuilder().setUnsetAcme(true)));
        router.add(
                HttpsProxyRoutes.RETRY,
                call -> update(UpdateProxyCertificates.newBuilder()
                        .setRetry(call.body().name())));
    }

    private ProxyRootCertificate root() throws InterruptedException {
        // On a worker, the provider throws the usual error.
        ClusterAccess cluster = Objects.requireNonNullElseGet(node.cluster(), clusterProvider::cluster);
        ProxySettings proxy = RouteTable.settings(cluster.read());
        boolean expected = proxy.getEnabled() && !proxy.getLanDomain().isEmpty();
        ClusterState state = cluster.awaitLocalState(
                each -> CertificateSources.privateCa(each).isPresent(), expected ? CA_TIMEOUT : Duration.ZERO);
        PrivateCa authority = CertificateSources.privateCa(state)
                .orElseThrow(() -> expected
                        ? new CommandException(
                                Code.UNAVAILABLE, "the leader has not created the private CA yet; check its log")
                        : new CommandException(
                                Code.NOT_FOUND,
                                "the cluster has no private CA; create it with \"skep proxy up --lan-domain DOMAIN\""));
        return new ProxyRootCertificate(
                authority.getDomain(), authority.getCertificate().toStringUtf8());
    }

    private AcmeStatus update(UpdateProxyCertificates.Builder change) {
        clusterProvider.execute(command -> command.setUpdateProxyCertificates(change));
        return settings();
    }

    private static AcmeSettings read(AcmeOptions in) {
        return AcmeSettings.newBuilder()
                .setEmail(in.email())
                .setDirectory(in.directory())
                .setCaCertificate(in.caCertificate())
                .setDnsProvider(in.dnsProvider())
                .setDnsSecret(in.dnsSecret())
                .setDnsServer(in.dnsServer())
                .setDnsCommand(in.dnsCommand())
                .setDnsResolver(in.dnsResolver())
                .addAllWildcards(in.wildcards())
                .build();
    }

    private AcmeStatus settings() {
        ProxyIssuers issuers =
                CertificateSources.issuers(clusterProvider.cluster().read());
        AcmeSettings acme = issuers.getAcme();
        return new AcmeStatus(
                issuers.hasAcme(),
                acme.getEmail(),
                acme.getDirectory(),
                acme.getCaCertificate(),
                acme.getDnsProvider(),
                acme.getDnsSecret(),
                acme.getDnsServer(),
                acme.getDnsCommand(),
                acme.getDnsResolver(),
                acme.getWildcardsList());
    }
}
