package io.skep.proxy;

import io.skep.certs.PrivateFiles;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.linux.AtomicFiles;
import io.skep.proxy.HaproxySetup.Certificate;
import io.skep.wire.ProxyTunnel;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reconciles HAProxy with a {@link HaproxySetup}. It queries the process for its state, so it also adopts the process
 * of a previous daemon, and completes an interrupted change.
 *
 * <p>Maps and certificates change through the runtime API, which affects no connection. HAProxy reads a certificate
 * from a file only after it has accepted it there, so a bad one cannot keep it from starting.
 *
 * <p>Not thread-safe.
 */
final class Haproxy {
    static final String CHROOT = "empty";

    private static final Logger LOG = LoggerFactory.getLogger(Haproxy.class);
    private static final String LIST = "certificates.list";
    private static final String CERTIFICATES = "certificates/";

    /** The first certificate of a list cannot be removed at run time. This one is never served. */
    private static final String PLACEHOLDER = CERTIFICATES + "placeholder.pem";

    private final Path directory;
    private final HaproxyProcess process;
    private final HaproxyApi api;
    private final LoginMonitor logins;

    Haproxy(Path directory, HaproxyProcess process) {
        this.directory = directory;
        this.process = process;
        this.api = new HaproxyApi(directory.resolve(HaproxyProcess.SOCKET));
        this.logins = new LoginMonitor(directory);
    }

    LoginMonitor logins() {
        return logins;
    }

    /** Starts, reloads or updates HAProxy, and returns the reason for each certificate that it has rejected. */
    Map<Certificate, String> apply(String binary, HaproxySetup setup) throws IOException, InterruptedException {
        Map<String, Certificate> wanted = new LinkedHashMap<>();
        setup.certificates().forEach(each -> wanted.put(CERTIFICATES + each.fileName(), each));
        String revision =
                setup.revision(Files.getLastModifiedTime(Path.of(binary)).toString());
        if (process.pid().isEmpty()) {
            start(binary, setup, revision, Map.of());
            LOG.info("proxy: started HAProxy");
        }
        Set<String> loaded = api.maps();
        for (Map.Entry<String, Map<String, String>> map : setup.maps().entrySet()) {
            // A map that only a newer configuration has is loaded by the reload below.
            if (loaded.contains(map.getKey())) {
                api.setMap(map.getKey(), map.getValue());
            }
        }
        Map<Certificate, String> rejected = setCertificates(wanted);
        if (!api.description().equals(revision)) {
            wanted.values().removeIf(rejected::containsKey);
            logins.beforeReload();
            start(binary, setup, revision, wanted);
            LOG.info("proxy: reloaded HAProxy");
        }
        return rejected;
    }

    boolean listensFor(ProxyTunnel tunnel) throws IOException {
        return process.pid().isPresent() && api.maps().contains(TunnelRenderer.sourcesMap(tunnel));
    }

    private Map<Certificate, String> setCertificates(Map<String, Certificate> wanted) throws IOException {
        Set<String> loaded = api.certificates(LIST);
        Map<Certificate, String> rejected = new LinkedHashMap<>();
        // Additions come first, so that a name has a certificate throughout its renewal.
        for (Map.Entry<String, Certificate> each : wanted.entrySet()) {
            if (!loaded.contains(each.getKey())) {
                try {
                    api.addCertificate(LIST, each.getKey(), each.getValue());
                } catch (HaproxyApi.RejectedException e) {
                    rejected.put(each.getValue(), String.valueOf(e.getMessage()));
                }
            }
        }
        for (String file : loaded) {
            if (!wanted.containsKey(file) && !file.equals(PLACEHOLDER)) {
                api.removeCertificate(LIST, file);
            }
        }
        return rejected;
    }

    private void start(String binary, HaproxySetup setup, String revision, Map<String, Certificate> certificates)
            throws IOException, InterruptedException {
        PrivateFiles.createDirectory(directory);
        PrivateFiles.createDirectory(directory.resolve(CERTIFICATES));
        // Whatever the umask, HAProxy's user must reach the socket in it.
        Files.setPosixFilePermissions(
                Files.createDirectories(directory.resolve(CHROOT)), PosixFilePermissions.fromString("rwxr-xr-x"));
        try (DirectoryStream<Path> earlier = Files.newDirectoryStream(directory, "*.{map,ca}")) {
            for (Path file : earlier) {
                Files.delete(file);
            }
        }
        for (Map.Entry<String, String> file : setup.files().entrySet()) {
            boolean main = file.getKey().equals(HaproxySetup.CONFIGURATION);
            write(file.getKey(), file.getValue() + (main ? "\nglobal\n  description " + revision + "\n" : ""));
        }
        for (Map.Entry<String, Map<String, String>> map : setup.maps().entrySet()) {
            write(
                    map.getKey(),
                    map.getValue().entrySet().stream()
                            .map(entry -> entry.getKey() + " " + entry.getValue() + "\n")
                            .collect(Collectors.joining()));
        }
        RootCertificateAuthority placeholder = RootCertificateAuthority.create(Instant.now());
        write(
                PLACEHOLDER,
                placeholder.certificatePem().concat(placeholder.keyPem()).toStringUtf8());
        StringBuilder list = new StringBuilder(PLACEHOLDER + " !*\n");
        for (Map.Entry<String, Certificate> each : certificates.entrySet()) {
            write(each.getKey(), each.getValue().pem());
            list.append(each.getKey() + " " + String.join(" ", each.getValue().names()) + "\n");
        }
        write(LIST, list.toString());
        process.start(binary);
        AtomicFiles.deleteTree(directory.resolve(CERTIFICATES));
        // The process responds once it has entered its chroot, by which it is recognized.
        var _ = api.description();
    }

    private void write(String name, String text) throws IOException {
        PrivateFiles.write(directory.resolve(name), text.getBytes(StandardCharsets.UTF_8), PrivateFiles.Readers.OWNER);
    }
}
