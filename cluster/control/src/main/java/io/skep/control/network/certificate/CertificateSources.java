package io.skep.control.network.certificate;

import io.skep.common.Digests;
import io.skep.control.network.certificate.CertificateNeed.Challenge;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.AcmeSettings;
import io.skep.wire.CertificateAttempt;
import io.skep.wire.CertificateSource;
import io.skep.wire.Cluster;
import io.skep.wire.PrivateCa;
import io.skep.wire.ProxyCertificate;
import io.skep.wire.ProxyIssuers;
import io.skep.wire.ProxyRoute;
import io.skep.wire.Secret;
import io.skep.wire.Service;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Chooses the source of each name's certificate: a secret, else the private CA for a LAN name, else ACME. */
public final class CertificateSources {
    private final ClusterState state;
    private final RouteTable routes;
    private final CertificateSecrets secrets;
    private final Map<String, List<Service>> keyHolders;
    private final String rootDigest;
    private final String acmeConfiguration;

    public CertificateSources(ClusterState state, RouteTable routes) {
        this.state = state;
        this.routes = routes;
        this.keyHolders = RouteTable.settings(state).getEnabled() ? KeyHolders.byName(state) : Map.of();
        this.secrets = new CertificateSecrets(state);
        this.rootDigest = privateCa(state)
                .map(authority -> Digests.of(authority.getCertificate().toByteArray()))
                .orElse("");
        this.acmeConfiguration = Digests.of(issuers(state).getAcme().toByteArray())
                + dnsSecret(state).map(Secret::getId).orElse("");
    }

    public static ProxyIssuers issuers(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? ProxyIssuers.getDefaultInstance() : cluster.getProxyIssuers();
    }

    /** Returns the CA of the current LAN domain. */
    public static Optional<PrivateCa> privateCa(ClusterState state) {
        String domain = RouteTable.settings(state).getLanDomain();
        return issuers(state).getPrivateCasList().stream()
                .filter(authority -> authority.getDomain().equals(domain))
                .findFirst();
    }

    /** Returns the current version of the DNS provider's credentials. */
    public static Optional<Secret> dnsSecret(ClusterState state) {
        String name = issuers(state).getAcme().getDnsSecret();
        return name.isEmpty()
                ? Optional.empty()
                : Optional.ofNullable(state.secrets().byName(name));
    }

    /** Returns the names that need a certificate, sorted: those of routes, and those that services get as files. */
    public Set<String> names() {
        Set<String> names = new TreeSet<>(routes.hosts());
        names.addAll(keyHolders.keySet());
        return names;
    }

    public CertificateNeed need(String host) {
        String wildcard = CertificateNames.wildcardOf(host);
        List<ProxyRoute> ofHost = routes.routesOf(host);
        List<Service> holders = keyHolders.getOrDefault(host, List.of());
        List<String> serviceIds = Stream.concat(
                        ofHost.stream().map(ProxyRoute::getServiceId),
                        holders.stream().map(Service::getId))
                .toList();
        // A key that a service gets must not be valid for the name's siblings.
        String shared = holders.isEmpty() ? wildcard : host;
        for (String name : List.of(host, shared)) {
            Secret secret = secrets.find(name, serviceIds).orElse(null);
            if (secret != null) {
                // A wildcard's record is shared with other stacks.
                return local(
                        CertificateSecrets.scope(secret).isEmpty() ? name : host,
                        CertificateSource.Type.SECRET,
                        secret.getId());
            }
        }
        AcmeSettings acme = issuers(state).getAcme();
        boolean underWildcard = acme.getWildcardsList().contains(wildcard);
        if (routes.isLanName(host) && !underWildcard) {
            return local(host, CertificateSource.Type.PRIVATE_CA, rootDigest);
        }
        boolean hasProvider = !acme.getDnsProvider().isEmpty();
        if (!issuers(state).hasAcme() || (host.equals(wildcard) && !hasProvider)) {
            return local(host, CertificateSource.Type.NONE, "");
        }
        boolean dns = hasProvider
                && (underWildcard
                        || host.equals(wildcard)
                        || acme.getWildcardsList().contains("*." + host)
                        || (!ofHost.isEmpty() && ofHost.stream().allMatch(ProxyRoute::getLanOnly)));
        String name = underWildcard ? shared : host;
        CertificateSource source = source(CertificateSource.Type.ACME, AcmeSettingsRules.directory(acme));
        Challenge challenge = dns ? Challenge.DNS : Challenge.HTTP;
        if (hasProvider && !dns) {
            CertificateAttempt attempt = record(name).getAttempt();
            challenge = attempt.getDnsFallback() && attempt.getSource().equals(source)
                    ? Challenge.DNS_FALLBACK
                    : Challenge.HTTP_FIRST;
        }
        return new CertificateNeed(name, source, challenge, acmeConfiguration + dns);
    }

    private static CertificateNeed local(String name, CertificateSource.Type type, String id) {
        return new CertificateNeed(name, source(type, id), Challenge.HTTP, type.name());
    }

    private static CertificateSource source(CertificateSource.Type type, String id) {
        return CertificateSource.newBuilder().setType(type).setId(id).build();
    }

    /** Returns the stored record, or a new one. */
    public ProxyCertificate record(String name) {
        ProxyCertificate stored = state.proxyCertificates().get(name);
        return stored != null
                ? stored
                : ProxyCertificate.newBuilder().setId(name).build();
    }

    /** Returns the record that is served for a name. A former certificate stays until its replacement exists. */
    public Optional<ProxyCertificate> served(String host) {
        return Stream.of(need(host).name(), host, CertificateNames.wildcardOf(host))
                .map(this::record)
                .filter(ProxyCertificate::hasIssued)
                .findFirst();
    }
}
