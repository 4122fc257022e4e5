package io.skep.certs.api;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.PrivateFiles;
import io.skep.certs.tls.TlsMaterial;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.PrivateKeys;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The directory in which {@code skep certs} stores the API's CA and every certificate it has issued.
 *
 * <pre>
 * ca.pem                    the CA certificate (public)
 * ca-key.pem                the CA key, which grants full control of every daemon
 * machines/NAME/            ca.pem, server-cert.pem, server-key.pem, daemon.json: the files for one host
 * machines/NAME/client/     a client bundle for that host, if it was created as part of a fleet
 * clients/NAME/             a client bundle: ca.pem, cert.pem, key.pem, env.sh, env.ps1, *.dockercontext
 * </pre>
 *
 * <p>A host or client directory is created atomically, and existing ones are replaced only on request. On renewal a new
 * key is written just before its certificate. A daemon that reads the pair in between keeps its current one
 * ({@link TlsMaterial#load} detects the mismatch); after a crash in between, renewing again with new keys repairs it.
 * Keys have mode 0600. For one process at a time; not thread-safe.
 */
public final class CertificateDirectory {
    /** The name that selects the CA in {@link #renew}. */
    public static final String CA_NAME = "ca";

    /** The default validity of a CA. */
    public static final Duration CA_VALIDITY = Duration.ofDays(3650);

    private static final String CA_FILE = "ca.pem";
    private static final String CA_KEY_FILE = "ca-key.pem";
    private static final String MACHINES = "machines";
    private static final String CLIENTS = "clients";
    private static final String CLIENT_OF_MACHINE = "client";
    private static final String SERVER_CERTIFICATE = "server-cert.pem";
    private static final String SERVER_KEY = "server-key.pem";
    private static final List<String> LOCAL_ADDRESSES = List.of("localhost", "127.0.0.1", "::1");

    /** Supplies the passphrase of the CA key on demand. */
    @FunctionalInterface
    public interface PassphraseSource {
        /**
         * Prompts for the passphrase, or reads it from the source that the user specified.
         *
         * @param keyFile the encrypted key, to name in the prompt
         */
        char[] passphrase(Path keyFile) throws CredentialException;
    }

    /** The purpose of a certificate. */
    public enum Kind {
        AUTHORITY,
        SERVER,
        CLIENT
    }

    /**
     * A certificate in the directory.
     *
     * @param addresses its subject alternative names; empty except for server certificates
     */
    public record Entry(Kind kind, String name, List<String> addresses, X509Certificate certificate, Path file) {
        public Instant notAfter() {
            return certificate.getNotAfter().toInstant();
        }
    }

    private final Path directory;
    private final PassphraseSource passphrases;
    private final SecureRandom random = new SecureRandom();
    private @Nullable ApiCertificateAuthority authority;

    private CertificateDirectory(Path directory, PassphraseSource passphrases) {
        this.directory = directory;
        this.passphrases = passphrases;
    }

    /**
     * Creates a new CA.
     *
     * @param rsa use RSA 3072 instead of ECDSA P-256
     * @param passphrase encrypts the CA key; if null, only file permissions protect it
     */
    public static CertificateDirectory create(
            Path directory, boolean rsa, Duration validity, char @Nullable [] passphrase, Instant now)
            throws CredentialException, IOException {
        for (String file : List.of(CA_FILE, CA_KEY_FILE)) {
            if (Files.exists(directory.resolve(file))) {
                throw new CredentialException(directory.resolve(file) + " already exists; to start over, move "
                        + directory + " away, or choose another directory with --dir");
            }
        }
        PrivateFiles.createDirectory(directory);
        CertificateDirectory created = new CertificateDirectory(directory, keyFile -> {
            throw new CredentialException("a passphrase is required for " + keyFile);
        });
        ApiCertificateAuthority made = ApiCertificateAuthority.create(keyType(rsa), validity, now);
        String key = passphrase == null
                ? PrivateKeys.encode(made.key())
                : PrivateKeys.encode(made.key(), passphrase, created.random);
        writeKey(directory.resolve(CA_KEY_FILE), key);
        writePublic(directory.resolve(CA_FILE), made.certificatePem());
        created.authority = made;
        return created;
    }

    /** Opens a directory from {@link #create}, or one with an external CA under Docker's file names. */
    public static CertificateDirectory open(Path directory, PassphraseSource passphrases) throws CredentialException {
        if (!Files.isRegularFile(directory.resolve(CA_FILE))) {
            throw new CredentialException("no CA found in " + directory
                    + "; create one with \"skep certs init\", or specify its directory with --dir");
        }
        return new CertificateDirectory(directory, passphrases);
    }

    private static ApiCertificateAuthority.KeyType keyType(boolean rsa) {
        return rsa ? ApiCertificateAuthority.KeyType.RSA : ApiCertificateAuthority.KeyType.ECDSA;
    }

    /** Loads the CA and its key. Call it before writing anything, because it fails on a wrong passphrase. */
    private ApiCertificateAuthority authority() throws CredentialException {
        ApiCertificateAuthority known = authority;
        if (known == null) {
            Path keyFile = directory.resolve(CA_KEY_FILE);
            ByteString text = TlsMaterial.read(keyFile);
            PrivateKey key = PrivateKeys.isEncrypted(text, keyFile.toString())
                    ? PrivateKeys.parse(text, keyFile.toString(), passphrases.passphrase(keyFile))
                    : PrivateKeys.parse(text, keyFile.toString(), null);
            known = ApiCertificateAuthority.of(
                    readCertificate(directory.resolve(CA_FILE)),
                    key,
                    directory.resolve(CA_FILE).toString());
            authority = known;
        }
        return known;
    }

    /**
     * Issues a host's server certificate.
     *
     * @param addresses the addresses that clients connect to; the host's name and loopback addresses are added
     * @return the host's directory
     */
    public Path addServer(String name, List<HostAddress> addresses, CertificateOptions options, Instant now)
            throws CredentialException, IOException {
        HostsFile.validateName(name);
        Path target = machine(name);
        requireAbsent(target, name, options);
        authority();
        Path staged = stage(target);
        writeServer(staged, name, addresses, options, now);
        publish(staged, target);
        return target;
    }

    /** Issues a client certificate without groups. */
    public Path addClient(String name, List<String> hosts, CertificateOptions options, Instant now)
            throws CredentialException, IOException {
        return addClient(name, List.of(), hosts, options, now);
    }

    /**
     * Issues a client certificate and writes its bundle.
     *
     * @param groups the user's groups
     * @param hosts names of hosts in this directory, or addresses; empty for all hosts in this directory
     * @return the client's directory
     */
    public Path addClient(String name, List<String> groups, List<String> hosts, CertificateOptions options, Instant now)
            throws CredentialException, IOException {
        return addClient(name, groups, false, hosts, options, now);
    }

    /**
     * Issues a client certificate through an intermediate CA, which follows it in {@code cert.pem}. The key of that CA
     * is discarded, so a daemon that trusts only the intermediate accepts no other client.
     */
    public Path addClientWithOwnIssuer(String name, List<String> hosts, CertificateOptions options, Instant now)
            throws CredentialException, IOException {
        return addClient(name, List.of(), true, hosts, options, now);
    }

    private Path addClient(
            String name,
            List<String> groups,
            boolean ownIssuer,
            List<String> hosts,
            CertificateOptions options,
            Instant now)
            throws CredentialException, IOException {
        HostsFile.validateName(name);
        for (String group : groups) {
            HostsFile.validateName(group);
        }
        Path target = directory.resolve(CLIENTS).resolve(name);
        requireAbsent(target, name, options);
        List<ClientBundle.Target> targets = targets(hosts, options.port());
        authority();
        Path staged = stage(target);
        writeClient(staged, name, groups, ownIssuer, targets, options, now);
        publish(staged, target);
        return target;
    }

    /**
     * Issues a client certificate for a cluster, and keeps no copy of it.
     *
     * @param endpoint such as {@code tcp://10.0.0.1:2376}
     */
    public ContextFile issueContext(String user, String cluster, String endpoint, Instant now)
            throws CredentialException {
        CertificateOptions options = CertificateOptions.defaults();
        KeyPair keyPair = newKey(options);
        X509Certificate certificate =
                authority().issueClient(user, List.of(), keyPair.getPublic(), options.validity(), now);
        return new ContextFile(DockerContext.encode(
                cluster,
                "Skep cluster " + cluster,
                endpoint,
                authority().certificatePem(),
                Certificates.encode(List.of(certificate)),
                ByteString.copyFromUtf8(PrivateKeys.encode(keyPair.getPrivate()))));
    }

    /**
     * Issues a server and a client certificate for each host. Hosts that already have certificates for the same
     * addresses are skipped. Nothing is written if any host is rejected.
     *
     * @return the directories that were written
     */
    public List<Path> addFleet(List<HostsFile.HostEntry> machines, CertificateOptions options, Instant now)
            throws CredentialException, IOException {
        List<HostsFile.HostEntry> wanted = new ArrayList<>();
        for (HostsFile.HostEntry machine : machines) {
            Path target = machine(machine.name());
            if (Files.notExists(target)) {
                wanted.add(machine);
            } else if (!isComplete(target, machine)) {
                if (!options.replace()) {
                    throw new CredentialException(
                            target + " already exists with different addresses or without a client;"
                                    + " use --replace to overwrite it");
                }
                wanted.add(machine);
            }
        }
        List<Path> made = new ArrayList<>();
        if (!wanted.isEmpty()) {
            authority();
        }
        for (HostsFile.HostEntry machine : wanted) {
            Path target = machine(machine.name());
            Path staged = stage(target);
            writeServer(staged, machine.name(), machine.addresses(), options, now);
            writeClient(
                    staged.resolve(CLIENT_OF_MACHINE),
                    machine.name(),
                    List.of(),
                    false,
                    List.of(new ClientBundle.Target(
                            machine.name(), firstReachable(machine.addresses()), options.port())),
                    options,
                    now);
            publish(staged, target);
            made.add(target);
        }
        return made;
    }

    private boolean isComplete(Path target, HostsFile.HostEntry machine) throws CredentialException {
        Path certificate = target.resolve(SERVER_CERTIFICATE);
        return Files.exists(certificate)
                && Files.exists(target.resolve(CLIENT_OF_MACHINE).resolve(ClientBundle.CERTIFICATE))
                && addresses(readCertificate(certificate))
                        .equals(withLocalAddresses(machine.name(), machine.addresses()));
    }

    private List<ClientBundle.Target> targets(List<String> hosts, int port) throws CredentialException, IOException {
        List<String> wanted = hosts.isEmpty() ? namesIn(MACHINES) : hosts;
        if (wanted.isEmpty()) {
            throw new CredentialException("no hosts found in " + directory
                    + "; specify --host ADDRESS, or create a server certificate first");
        }
        List<ClientBundle.Target> targets = new ArrayList<>();
        for (String host : wanted) {
            Path certificate =
                    directory.resolve(MACHINES).resolve(fileName(host)).resolve(SERVER_CERTIFICATE);
            HostAddress address = Files.exists(certificate)
                    ? firstReachable(addresses(readCertificate(certificate)))
                    : HostAddress.parse(host);
            targets.add(new ClientBundle.Target(fileName(host), address, port));
        }
        return targets;
    }

    /** Returns the first non-wildcard address. A server certificate always has one: its name, or localhost. */
    private static HostAddress firstReachable(List<HostAddress> addresses) {
        return addresses.stream()
                .filter(address -> !address.isWildcard())
                .findFirst()
                .orElseThrow();
    }

    /** IPv6 addresses contain colons, which Windows does not allow in file names. */
    private static String fileName(String host) {
        return host.replaceAll("[^A-Za-z0-9.-]", "-");
    }

    /** Writes the scripts and the context of a client whose certificates and key were copied here. */
    public void completeClient(String name, String host, int port) throws CredentialException, IOException {
        Path client = directory.resolve(CLIENTS).resolve(name);
        ClientBundle.write(
                client,
                targets(List.of(host), port),
                TlsMaterial.read(client.resolve(ClientBundle.CA)),
                TlsMaterial.read(client.resolve(ClientBundle.CERTIFICATE)),
                TlsMaterial.read(client.resolve(ClientBundle.KEY)));
    }

    /** Lists all certificates: the CA first, then hosts, then clients, each sorted by name. */
    public List<Entry> list() throws CredentialException, IOException {
        List<Entry> entries = new ArrayList<>();
        addEntry(entries, Kind.AUTHORITY, CA_NAME, directory.resolve(CA_FILE));
        for (String name : namesIn(MACHINES)) {
            Path machine = machine(name);
            addEntry(entries, Kind.SERVER, name, machine.resolve(SERVER_CERTIFICATE));
            addEntry(
                    entries,
                    Kind.CLIENT,
                    name,
                    machine.resolve(CLIENT_OF_MACHINE).resolve(ClientBundle.CERTIFICATE));
        }
        for (String name : namesIn(CLIENTS)) {
            addEntry(
                    entries,
                    Kind.CLIENT,
                    name,
                    directory.resolve(CLIENTS).resolve(name).resolve(ClientBundle.CERTIFICATE));
        }
        return entries;
    }

    private static void addEntry(List<Entry> entries, Kind kind, String name, Path file) throws CredentialException {
        if (Files.exists(file)) {
            X509Certificate certificate = readCertificate(file);
            List<String> addresses = kind == Kind.SERVER
                    ? addresses(certificate).stream().map(HostAddress::text).toList()
                    : List.of();
            entries.add(new Entry(kind, name, addresses, certificate, file));
        }
    }

    /**
     * Reissues certificates for the same names and addresses.
     *
     * @param names hosts, clients or {@link #CA_NAME}; empty for all certificates that expire soon, except the CA's
     * @param within the remaining validity that counts as soon
     * @param newKeys whether to replace the keys too
     * @param validity counted from now; null means ten years for the CA and two for all others
     * @return the new entries
     */
    public List<Entry> renew(
            Collection<String> names, Duration within, boolean newKeys, @Nullable Duration validity, Instant now)
            throws CredentialException, IOException {
        List<Entry> due = new ArrayList<>();
        Set<String> unknown = new HashSet<>(names);
        for (Entry entry : list()) {
            unknown.remove(entry.name());
            boolean soon = entry.kind() != Kind.AUTHORITY && entry.notAfter().isBefore(now.plus(within));
            if (names.isEmpty() ? soon : names.contains(entry.name())) {
                due.add(entry);
            }
        }
        if (!unknown.isEmpty()) {
            throw new CredentialException("no certificate named "
                    + String.join(" or ", unknown.stream().sorted().toList()) + " in " + directory
                    + "; see: skep certs show");
        }
        List<Entry> renewed = new ArrayList<>();
        for (Entry entry : due) {
            if (entry.kind() == Kind.AUTHORITY) {
                if (newKeys) {
                    throw new CredentialException("the CA key cannot be replaced; create a new CA in another directory:"
                            + " skep certs init --dir DIR");
                }
                renewed.add(renewAuthority(entry, validity == null ? CA_VALIDITY : validity, now));
            } else {
                renewed.add(renewLeaf(
                        entry, newKeys, validity == null ? CertificateOptions.DEFAULT_VALIDITY : validity, now));
            }
        }
        return renewed;
    }

    private Entry renewAuthority(Entry entry, Duration validity, Instant now) throws CredentialException, IOException {
        ApiCertificateAuthority next = authority().renewed(validity, now);
        authority = next;
        writePublic(entry.file(), next.certificatePem());
        for (Entry leaf : list()) {
            if (leaf.kind() != Kind.AUTHORITY) {
                Path place = leaf.file().resolveSibling(CA_FILE);
                writePublic(place, next.certificatePem());
                refresh(leaf);
            }
        }
        return new Entry(entry.kind(), entry.name(), List.of(), next.certificate(), entry.file());
    }

    private Entry renewLeaf(Entry entry, boolean newKeys, Duration validity, Instant now)
            throws CredentialException, IOException {
        X509Certificate old = entry.certificate();
        KeyPair keyPair =
                newKeys ? ApiCertificateAuthority.KeyType.of(old.getPublicKey()).generate() : null;
        PublicKey publicKey = keyPair == null ? old.getPublicKey() : keyPair.getPublic();
        String name = ApiCertificateAuthority.commonName(old);
        X509Certificate next = entry.kind() == Kind.SERVER
                ? authority().issueServer(name, addresses(old), publicKey, validity, now)
                : authority().issueClient(name, ClientIdentity.groups(old), publicKey, validity, now);
        if (keyPair != null) {
            writeKey(
                    entry.file().resolveSibling(entry.kind() == Kind.SERVER ? SERVER_KEY : ClientBundle.KEY),
                    PrivateKeys.encode(keyPair.getPrivate()));
        }
        writePublic(entry.file(), Certificates.encode(List.of(next)));
        refresh(entry);
        return new Entry(entry.kind(), entry.name(), entry.addresses(), next, entry.file());
    }

    /** Updates a client's docker contexts. Skipped if the client's key has been moved away. */
    private static void refresh(Entry entry) throws CredentialException, IOException {
        if (entry.kind() == Kind.CLIENT && Files.exists(entry.file().resolveSibling(ClientBundle.KEY))) {
            ClientBundle.refreshContexts(entry.file().resolveSibling(""));
        }
    }

    private void writeServer(
            Path target, String name, List<HostAddress> addresses, CertificateOptions options, Instant now)
            throws CredentialException, IOException {
        KeyPair keyPair = newKey(options);
        X509Certificate certificate = authority()
                .issueServer(name, withLocalAddresses(name, addresses), keyPair.getPublic(), options.validity(), now);
        writePublic(target.resolve(CA_FILE), authority().certificatePem());
        writePublic(target.resolve(SERVER_CERTIFICATE), Certificates.encode(List.of(certificate)));
        writeKey(target.resolve(SERVER_KEY), PrivateKeys.encode(keyPair.getPrivate()));
        writePublic(target.resolve("daemon.json"), ByteString.copyFromUtf8(daemonJson(options)));
    }

    private void writeClient(
            Path target,
            String name,
            List<String> groups,
            boolean ownIssuer,
            List<ClientBundle.Target> targets,
            CertificateOptions options,
            Instant now)
            throws CredentialException, IOException {
        KeyPair keyPair = newKey(options);
        ApiCertificateAuthority issuer =
                ownIssuer ? authority().intermediate("skep owner authority", now) : authority();
        X509Certificate certificate = issuer.issueClient(name, groups, keyPair.getPublic(), options.validity(), now);
        ClientBundle.write(
                target,
                targets,
                authority().certificatePem(),
                Certificates.encode(ownIssuer ? List.of(certificate, issuer.certificate()) : List.of(certificate)),
                ByteString.copyFromUtf8(PrivateKeys.encode(keyPair.getPrivate())));
    }

    private KeyPair newKey(CertificateOptions options) throws CredentialException {
        boolean rsa = options.rsa()
                || ApiCertificateAuthority.KeyType.of(authority().certificate().getPublicKey())
                        == ApiCertificateAuthority.KeyType.RSA;
        return keyType(rsa).generate();
    }

    /** Returns the given addresses, the host's name and the loopback addresses, without duplicates. */
    private static List<HostAddress> withLocalAddresses(String name, List<HostAddress> addresses)
            throws CredentialException {
        List<HostAddress> all = new ArrayList<>(addresses);
        try {
            all.add(HostAddress.parse(name));
        } catch (CredentialException e) {
            // A name such as "7" is a valid directory name but not a valid address, so it is omitted.
            if (addresses.isEmpty()) {
                throw e;
            }
        }
        for (String local : LOCAL_ADDRESSES) {
            all.add(HostAddress.parse(local));
        }
        return all.stream().distinct().toList();
    }

    private static String daemonJson(CertificateOptions options) {
        String place = options.installDirectory().replace("\\", "\\\\").replace("\"", "\\\"");
        return """
                {
                  "hosts": ["tcp://0.0.0.0:%1$d", "fd://"],
                  "tlsverify": true,
                  "tlscacert": "%2$s/ca.pem",
                  "tlscert": "%2$s/server-cert.pem",
                  "tlskey": "%2$s/server-key.pem"
                }
                """.formatted(options.port(), place);
    }

    private Path machine(String name) {
        return directory.resolve(MACHINES).resolve(name);
    }

    private List<String> namesIn(String kind) throws IOException {
        List<String> names = new ArrayList<>();
        try (DirectoryStream<Path> directories = Files.newDirectoryStream(directory.resolve(kind))) {
            for (Path path : directories) {
                String name = path.getFileName().toString();
                if (!name.startsWith(".") && Files.isDirectory(path)) {
                    names.add(name);
                }
            }
        } catch (NoSuchFileException e) {
            return List.of();
        }
        names.sort(null);
        return names;
    }

    private static void requireAbsent(Path target, String name, CertificateOptions options) throws CredentialException {
        if (Files.exists(target) && !options.replace()) {
            throw new CredentialException(target + " already exists; renew it with \"skep certs renew " + name
                    + "\", or use --replace to overwrite it");
        }
    }

    private static Path stage(Path target) throws IOException {
        Path staged = target.resolveSibling("." + target.getFileName() + ".new");
        AtomicFiles.deleteTree(staged);
        PrivateFiles.createDirectory(target.resolveSibling(""));
        PrivateFiles.createDirectory(staged);
        return staged;
    }

    private static void publish(Path staged, Path target) throws IOException {
        Path old = target.resolveSibling("." + target.getFileName() + ".old");
        AtomicFiles.deleteTree(old);
        if (Files.exists(target)) {
            Files.move(target, old);
            Path client = old.resolve(CLIENT_OF_MACHINE);
            if (Files.exists(client) && Files.notExists(staged.resolve(CLIENT_OF_MACHINE))) {
                Files.move(client, staged.resolve(CLIENT_OF_MACHINE));
            }
        }
        Files.move(staged, target);
        AtomicFiles.deleteTree(old);
    }

    /** Returns the client identity in a certificate file. */
    public static ClientIdentity identity(Path file) throws CredentialException {
        return ClientIdentity.of(readCertificate(file));
    }

    private static X509Certificate readCertificate(Path file) throws CredentialException {
        return Certificates.parse(TlsMaterial.read(file), file.toString()).getFirst();
    }

    private static List<HostAddress> addresses(X509Certificate certificate) throws CredentialException {
        List<HostAddress> addresses = new ArrayList<>();
        try {
            Collection<List<?>> names = certificate.getSubjectAlternativeNames();
            if (names != null) {
                for (List<?> name : names) {
                    if (name.get(1) instanceof String text) {
                        addresses.add(HostAddress.parse(text));
                    }
                }
            }
        } catch (CertificateParsingException e) {
            throw new CredentialException("certificate " + Certificates.name(certificate) + " is malformed", e);
        }
        return addresses;
    }

    private static void writePublic(Path file, ByteString content) throws IOException {
        PrivateFiles.write(file, content.toByteArray(), PrivateFiles.Readers.EVERYONE);
    }

    private static void writeKey(Path file, String text) throws IOException {
        PrivateFiles.write(file, text.getBytes(StandardCharsets.US_ASCII), PrivateFiles.Readers.OWNER);
    }
}
