package io.skep.api.proxy;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.control.certificate.CertificateSources;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.proxy.RouteTable;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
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
    private static final String ACME_PATH = "/skep/proxy/acme";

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
        router.add("GET", "/skep/proxy/ca", _ -> root());
        router.add("GET", ACME_PATH, _ -> settings());
        router.add(
                "POST",
                ACME_PATH,
                call -> update(UpdateProxyCertificates.newBuilder().setSetAcme(read(call.json()))));
        router.add(
                "DELETE",
                ACME_PATH,
                _ -> update(UpdateProxyCertificates.newBuilder().setUnsetAcme(true)));
        router.add(
                "POST",
                "/skep/proxy/retry",
                call -> update(UpdateProxyCertificates.newBuilder()
                        .setRetry(call.json().text("Name"))));
    }

    private Reply root() throws InterruptedException {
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
        return Reply.json(JsonOut.object(out -> {
            out.text("Domain", authority.getDomain());
            out.text("Certificate", authority.getCertificate().toStringUtf8());
        }));
    }

    private Reply update(UpdateProxyCertificates.Builder change) {
        clusterProvider.execute(command -> command.setUpdateProxyCertificates(change));
        return settings();
    }

    private static AcmeSettings read(JsonIn in) {
        return AcmeSettings.newBuilder()
                .setEmail(in.text("Email"))
                .setDirectory(in.text("Directory"))
                .setCaCertificate(in.text("CACertificate"))
                .setDnsProvider(in.text("DNSProvider"))
                .setDnsSecret(in.text("DNSSecret"))
                .setDnsServer(in.text("DNSServer"))
                .setDnsCommand(in.text("DNSCommand"))
                .setDnsResolver(in.text("DNSResolver"))
                .addAllWildcards(in.texts("Wildcards"))
                .build();
    }

    private Reply settings() {
        ProxyIssuers issuers =
                CertificateSources.issuers(clusterProvider.cluster().read());
        AcmeSettings acme = issuers.getAcme();
        return Reply.json(JsonOut.object(out -> {
            out.flag("Enabled", issuers.hasAcme());
            out.text("Email", acme.getEmail());
            out.text("Directory", acme.getDirectory());
            out.text("CACertificate", acme.getCaCertificate());
            out.text("DNSProvider", acme.getDnsProvider());
            out.text("DNSSecret", acme.getDnsSecret());
            out.text("DNSServer", acme.getDnsServer());
            out.text("DNSCommand", acme.getDnsCommand());
            out.text("DNSResolver", acme.getDnsResolver());
            out.texts("Wildcards", acme.getWildcardsList());
        }));
    }
}
