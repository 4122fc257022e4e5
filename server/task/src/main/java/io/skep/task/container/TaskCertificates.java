package io.skep.task.container;

import io.skep.agent.exec.TaskFailure;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.certs.CredentialException;
import io.skep.certs.x509.Certificates;
import io.skep.common.Digests;
import io.skep.common.EngineException;
import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.engine.container.Container;
import io.skep.engine.record.CreateContainer;
import io.skep.linux.AtomicFiles;
import io.skep.linux.HostCertificates;
import io.skep.wire.HostOptions;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ServedCertificate;
import io.skep.wire.Task;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.GeneralSecurityException;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Provides certificates, keys and the private root in {@code /run/tls}, from the proxy's configuration, on the tmpfs of
 * {@link TaskFiles}. Each entry is a link to a directory, so that a certificate and its key change together. A running
 * task keeps its files while there are no newer ones. Thread-safe.
 */
public final class TaskCertificates {
    private static final Logger LOG = LoggerFactory.getLogger(TaskCertificates.class);
    private static final String TARGET = "/run/tls";
    private static final String KEY = "privkey.pem";

    /** Has no dot, unlike the entries of names. */
    private static final String CA_ENTRY = "ca";

    private static final List<String> TRUST_VARIABLES = List.of(
            "SSL_CERT_FILE=/run/tls/ca/bundle.pem",
            "CURL_CA_BUNDLE=/run/tls/ca/bundle.pem",
            "REQUESTS_CA_BUNDLE=/run/tls/ca/bundle.pem",
            "GIT_SSL_CAINFO=/run/tls/ca/bundle.pem",
            "NODE_EXTRA_CA_CERTS=/run/tls/ca/root.pem");

    private record Update(ProxyConfig config, List<Task> tasks) {}

    private final TaskFiles files;
    private final HostCertificates host;
    private final Function<String, @Nullable Container> containers;
    private final AtomicBoolean updating = new AtomicBoolean();
    private volatile ProxyConfig config = ProxyConfig.getDefaultInstance();
    private volatile @Nullable Update applied;
    private volatile boolean failing;

    public TaskCertificates(TaskFiles files, HostCertificates host, Function<String, @Nullable Container> containers) {
        this.files = files;
        this.host = host;
        this.containers = containers;
    }

    private static HostOptions options(Task task) {
        return task.getSpec().getContainer().getHostOptions();
    }

    private static List<String> entries(Task task) {
        HostOptions options = options(task);
        return options.getTlsTrust()
                ? Stream.concat(Stream.of(CA_ENTRY), options.getTlsNamesList().stream())
                        .toList()
                : options.getTlsNamesList();
    }

    private Path directory(Task task) {
        return files.directoryOf(task.getId()).resolve("tls");
    }

    /** Adds the mount, and the variables that the service does not set itself. */
    public CreateContainer addTo(CreateContainer create, Task task) {
        if (entries(task).isEmpty()) {
            return create;
        }
        CreateContainer.Builder more = create.toBuilder();
        more.getHostConfigBuilder().addMounts(TaskFiles.mount(directory(task), TARGET));
        for (String variable : options(task).getTlsTrust() ? TRUST_VARIABLES : List.<String>of()) {
            String prefix = variable.substring(0, variable.indexOf('=') + 1);
            if (create.getConfig().getEnvList().stream().noneMatch(own -> own.startsWith(prefix))) {
                more.getConfigBuilder().addEnv(variable);
            }
        }
        return more.build();
    }

    /** Writes the files of a task that is about to start, or makes it wait for them. */
    public void write(Task task) throws IOException, TaskFailure {
        List<Long> readers = keyReaders(task);
        for (String entry : entries(task)) {
            synchronized (files) {
                Map<String, String> content = content(task, entry);
                files.createDirectory(files.directoryOf(task.getId()));
                var _ = replace(directory(task), entry, content, readers);
            }
        }
    }

    /** The files are written again once the container exists, before it starts. */
    private List<Long> keyReaders(Task task) throws IOException {
        Container container = options(task).getTlsNamesCount() == 0 ? null : containers.apply(task.getId());
        return container == null ? List.of() : KeyReaders.of(container);
    }

    /** Updates the tasks' files in the background, unless they are up to date or an update is running. */
    public void update(ProxyConfig next, Stream<Task> tasks) {
        config = next;
        if (!next.getSettings().getEnabled()) {
            return;
        }
        Update update =
                new Update(next, tasks.filter(task -> !entries(task).isEmpty()).toList());
        if (!update.tasks().isEmpty() && !update.equals(applied) && updating.compareAndSet(false, true)) {
            Thread.ofVirtual().name("task-certificates").start(() -> {
                try {
                    apply(update);
                } catch (InterruptedException _) {
                    // The daemon is stopping.
                } finally {
                    updating.set(false);
                }
            });
        }
    }

    private void apply(Update update) throws InterruptedException {
        boolean failed = false;
        for (Task task : update.tasks()) {
            try {
                renew(task);
            } catch (IOException | EngineException e) {
                if (!failing) {
                    LOG.warn(
                            "failed to update the certificates of a task, will retry: task.id={}: {}",
                            task.getId(),
                            e.toString());
                }
                failed = true;
            }
        }
        failing = failed;
        applied = failed ? null : update;
    }

    private void renew(Task task) throws IOException, InterruptedException {
        // Outlasts a restart of the daemon.
        Path signalDue = directory(task).resolveSibling("tls-changed");
        List<Long> readers = keyReaders(task);
        for (String entry : entries(task)) {
            // The lock keeps a removed task's directory from being created again.
            synchronized (files) {
                try {
                    if (Files.exists(link(directory(task), entry))
                            && replace(directory(task), entry, content(task, entry), readers)) {
                        Files.writeString(signalDue, "");
                    }
                } catch (TaskFailure e) {
                    LOG.info("keeping the certificate of a task: task.id={}: {}", task.getId(), e.getMessage());
                }
            }
        }
        String signal = options(task).getTlsSignal();
        if (Files.exists(signalDue) && !signal.isEmpty()) {
            Container container = containers.apply(task.getId());
            if (container != null
                    && ContainerStates.isRunning(container.record().getState())) {
                container.kill(signal);
            }
        }
        Files.deleteIfExists(signalDue);
    }

    /** Returns the files of an entry, by name. */
    private Map<String, String> content(Task task, String entry) throws IOException, TaskFailure {
        ProxyConfig current = config;
        if (!current.getSettings().getEnabled()) {
            throw TaskFailure.waiting(
                    WaitingReason.CERTIFICATE,
                    "waits: its certificates come from the proxy, which is off; run \"skep proxy up\"");
        }
        if (entry.equals(CA_ENTRY)) {
            String root = current.getRootPem();
            if (root.isEmpty()) {
                throw TaskFailure.waiting(
                        WaitingReason.CERTIFICATE,
                        "waits: the cluster has no private CA; run \"skep proxy up --lan-domain DOMAIN\"");
            }
            return Map.of(
                    "root.pem",
                    root,
                    "bundle.pem",
                    root + Certificates.encode(host.roots()).toStringUtf8());
        }
        ServedCertificate served = current.getCertificatesList().stream()
                .filter(each -> each.getNamesList().contains(entry))
                .findFirst()
                .orElseThrow(() -> TaskFailure.waiting(
                        WaitingReason.CERTIFICATE,
                        "waits: " + entry + " has no certificate yet; see \"skep proxy status\""));
        // Access control has checked only the names in the label.
        for (String name : validNames(served)) {
            if (!options(task).getTlsNamesList().contains(name)) {
                throw TaskFailure.waiting(
                        WaitingReason.CERTIFICATE,
                        "waits: the current key of " + entry + " is also valid for " + name + "; add that to the label "
                                + SkepLabel.TLS_NAMES.key() + ", unless a certificate is being ordered");
            }
        }
        return Map.of("fullchain.pem", served.getChainPem(), KEY, served.getKeyPem());
    }

    /** Returns the names in a certificate that a route can have. */
    private static List<String> validNames(ServedCertificate served) throws IOException {
        try {
            return Certificates.parse(served.getChainPemBytes(), "the certificate")
                    .getFirst()
                    .getSubjectAlternativeNames()
                    .stream()
                    .map(name -> name.get(1).toString().toLowerCase(Locale.ROOT))
                    .filter(name -> ProxySyntax.isHost(name.replace('*', 'x')))
                    .toList();
        } catch (CredentialException | GeneralSecurityException e) {
            throw new IOException("failed to read the certificate " + served.getId() + ": " + e.getMessage(), e);
        }
    }

    private static Path link(Path directory, String entry) {
        return directory.resolve(entry.replace('*', '_'));
    }

    /** Returns whether the entry has changed. A change of only its readers does not count. */
    private static boolean replace(Path directory, String entry, Map<String, String> content, List<Long> readers)
            throws IOException {
        Path link = link(directory, entry);
        byte[] digest = Digests.sha256().digest((entry + new TreeMap<>(content)).getBytes(StandardCharsets.UTF_8));
        Path version = Path.of("." + HexFormat.of().formatHex(digest, 0, 8));
        Path former = Files.isSymbolicLink(link) ? Files.readSymbolicLink(link) : null;
        if (version.equals(former)) {
            restrict(link.resolve(KEY), readers);
            return false;
        }
        Path written = Files.createDirectories(directory.resolve(version));
        Files.setAttribute(directory, "unix:mode", 0755);
        Files.setAttribute(written, "unix:mode", 0755);
        for (Map.Entry<String, String> file : content.entrySet()) {
            Files.setAttribute(Files.writeString(written.resolve(file.getKey()), file.getValue()), "unix:mode", 0444);
        }
        restrict(written.resolve(KEY), readers);
        Path next = directory.resolve(".next");
        Files.deleteIfExists(next);
        Files.move(Files.createSymbolicLink(next, version), link, StandardCopyOption.ATOMIC_MOVE);
        if (former != null) {
            AtomicFiles.deleteTree(directory.resolve(former));
        }
        return true;
    }

    private static void restrict(Path key, List<Long> readers) {
        try {
            if (!readers.isEmpty() && Files.exists(key)) {
                KeyReaders.restrict(key, readers);
            }
        } catch (IOException e) {
            LOG.warn(
                    "failed to set the ACL of {}, so PostgreSQL will reject this key; the kernel needs CONFIG_TMPFS_POSIX_ACL: {}",
                    key,
                    e.getMessage());
        }
    }
}
