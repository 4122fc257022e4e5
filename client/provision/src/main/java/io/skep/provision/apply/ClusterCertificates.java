package io.skep.provision.apply;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.api.CertificateDirectory;
import io.skep.certs.api.CertificateDirectory.Entry;
import io.skep.certs.api.CertificateDirectory.Kind;
import io.skep.certs.api.CertificateOptions;
import io.skep.certs.api.HostAddress;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.ChainVerifier;
import io.skep.common.Digests;
import io.skep.provision.host.DaemonFiles;
import io.skep.provision.plan.DaemonSettings;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.plan.LocalState.ClientTrust;
import io.skep.provision.plan.LocalState.ServerCertificate;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A cluster's API certificates, in a directory that {@code skep certs} can use too.
 *
 * <p>Docker gives every client that it trusts full control, and knows no revocation. So Docker hosts do not trust the
 * CA, but only an intermediate that has signed nothing but the owner's certificate.
 */
public final class ClusterCertificates {
    /** The user in the owner's certificate. */
    public static final String OWNER = "cluster-admin";

    private static final Duration RENEW_WITHIN = Duration.ofDays(90);

    private static final CertificateOptions OPTIONS = new CertificateOptions(
            false, CertificateOptions.DEFAULT_VALIDITY, DaemonSettings.API_PORT, "/etc/skep/certs", true);

    private final Path directory;
    private final CertificateDirectory.PassphraseSource passphrases;
    private final InstantSource clock;
    private boolean renewAll;

    /** Creates the store. With {@code renewAll}, every certificate is due until {@link #issue} has run. */
    public ClusterCertificates(
            Path directory, CertificateDirectory.PassphraseSource passphrases, InstantSource clock, boolean renewAll) {
        this.directory = directory;
        this.passphrases = passphrases;
        this.clock = clock;
        this.renewAll = renewAll;
    }

    Path directory() {
        return directory;
    }

    private boolean exists() {
        return Files.exists(directory.resolve("ca.pem"));
    }

    private List<Entry> entries() throws IOException {
        try {
            return exists() ? CertificateDirectory.open(directory, passphrases).list() : List.of();
        } catch (CredentialException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private boolean isDue(Entry entry) {
        return (renewAll && entry.kind() != Kind.AUTHORITY) || expiresSoon(entry.notAfter());
    }

    private boolean expiresSoon(Instant notAfter) {
        return notAfter.isBefore(clock.instant().plus(RENEW_WITHIN));
    }

    /** Classifies a daemon's {@code tlscacert}. Compares the CA's public key, which does not change on renewal. */
    ClientTrust trustOf(String pem) {
        return trustOf(directory, pem);
    }

    static ClientTrust trustOf(Path directory, String pem) {
        try {
            X509Certificate own = parse(read(directory, "ca.pem"), "ca.pem").getFirst();
            List<X509Certificate> trusted = parse(pem, "tlscacert");
            if (trusted.stream().anyMatch(ca -> ca.getPublicKey().equals(own.getPublicKey()))) {
                return ClientTrust.CLUSTER_CA;
            }
            return trusted.stream().anyMatch(ca -> ChainVerifier.isSignedBy(ca, own))
                    ? ClientTrust.OWNER
                    : ClientTrust.FOREIGN;
        } catch (IOException e) {
            return ClientTrust.FOREIGN;
        }
    }

    private static List<X509Certificate> parse(String pem, String what) throws IOException {
        try {
            return Certificates.parse(ByteString.copyFromUtf8(pem), what);
        } catch (CredentialException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Returns the owner's certificate, followed by its own issuer if it has one; empty if it needs renewal. */
    List<X509Certificate> ownerChain() throws IOException {
        Path file = client().resolve("cert.pem");
        if (renewAll || !exists() || Files.notExists(file)) {
            return List.of();
        }
        List<X509Certificate> chain = parse(Files.readString(file), file.toString());
        return expiresSoon(chain.getFirst().getNotAfter().toInstant()) ? List.of() : chain;
    }

    /** Returns the CA that a daemon should trust; empty for Docker until the owner's certificate has its own issuer. */
    private String clientCa(Path machine, boolean docker) throws IOException {
        return docker
                ? Certificates.encode(ownerChain().stream().skip(1).toList()).toStringUtf8()
                : read(machine, "ca.pem");
    }

    /** Returns the server certificates that need no renewal. {@code dockerHosts} has safe names. */
    Map<String, ServerCertificate> current(Set<String> dockerHosts) throws IOException {
        Map<String, ServerCertificate> current = new HashMap<>();
        for (Entry entry : entries()) {
            if (entry.kind() == Kind.SERVER && !isDue(entry)) {
                Path machine = machine(entry.name());
                String files = clientCa(machine, dockerHosts.contains(entry.name()))
                        + read(machine, "server-cert.pem")
                        + read(machine, "server-key.pem");
                String digest =
                        HexFormat.of().formatHex(Digests.sha256().digest(files.getBytes(StandardCharsets.UTF_8)));
                current.put(entry.name(), new ServerCertificate(Set.copyOf(entry.addresses()), digest));
            }
        }
        return current;
    }

    /** Returns the directory of the administrator's client certificate, with Docker's file names. */
    Path client() {
        return directory.resolve("clients").resolve(OWNER);
    }

    /** Generates the owner's {@code env.sh} and the like, so that no script needs to come from a host. */
    void completeClient(String address) throws IOException {
        try {
            CertificateDirectory.open(directory, passphrases).completeClient(OWNER, address, OPTIONS.port());
        } catch (CredentialException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Creates or renews the CA, the client certificate and the server certificates, as needed. */
    void issue(List<HostPlan> hosts) throws IOException {
        Instant now = clock.instant();
        try {
            Path key = directory.resolve("ca-key.pem");
            if (!exists() && Files.exists(key) && !Files.exists(directory.resolve("machines"))) {
                // An interrupted run wrote the key, and nothing was signed with it.
                Files.move(key, directory.resolve("ca-key.unused-" + now.getEpochSecond() + ".pem"));
            }
            CertificateDirectory authority = exists()
                    ? CertificateDirectory.open(directory, passphrases)
                    : CertificateDirectory.create(directory, false, CertificateDirectory.CA_VALIDITY, null, now);
            List<Entry> entries = authority.list();
            if (isDue(entries.getFirst())) {
                authority.renew(List.of(CertificateDirectory.CA_NAME), Duration.ZERO, false, null, now);
            }
            Map<String, ServerCertificate> current = current(Set.of());
            for (HostPlan host : hosts) {
                String name = host.facts().machine().safeName();
                ServerCertificate certificate = current.get(name);
                if (certificate == null || !certificate.addresses().containsAll(host.certificateNames())) {
                    authority.addServer(name, addresses(host, entries), OPTIONS, now);
                }
            }
            if (hosts.stream().anyMatch(host -> !host.host().runsSkep())
                    && ownerChain().size() < 2) {
                authority.addClientWithOwnIssuer(OWNER, List.of(hosts.getFirst().address()), OPTIONS, now);
            } else if (ownerChain().isEmpty() && !hosts.isEmpty()) {
                authority.addClient(OWNER, List.of(hosts.getFirst().address()), OPTIONS, now);
            }
            renewAll = false;
        } catch (CredentialException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Preserves the DNS names that {@code skep certs} added to the previous certificate. */
    private static List<HostAddress> addresses(HostPlan host, List<Entry> entries) throws CredentialException {
        Set<String> names = new LinkedHashSet<>(host.certificateNames());
        entries.stream()
                .filter(entry -> entry.kind() == Kind.SERVER
                        && entry.name().equals(host.facts().machine().safeName()))
                .flatMap(entry -> entry.addresses().stream())
                .filter(name -> !name.matches("[0-9.]+|.*:.*"))
                .forEach(names::add);
        List<HostAddress> addresses = new ArrayList<>();
        for (String name : names) {
            addresses.add(HostAddress.parse(name));
        }
        return addresses;
    }

    /** Returns the files of a host whose certificate has been issued. */
    DaemonFiles files(HostPlan host) throws IOException {
        Path machine = machine(host.facts().machine().safeName());
        return new DaemonFiles(
                host.settings().values(),
                host.settings().managed(),
                clientCa(machine, !host.host().runsSkep()),
                read(machine, "server-cert.pem"),
                read(machine, "server-key.pem"));
    }

    private Path machine(String name) {
        return directory.resolve("machines").resolve(name);
    }

    private static String read(Path parent, String name) throws IOException {
        return Files.readString(parent.resolve(name));
    }
}
