package io.skep.e2e.lab;

import io.skep.api.TestCertificate;
import io.skep.api.TokenRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;

/**
 * An image registry with TLS and token authentication on this machine, reachable from the hosts of a lab. Anyone may
 * pull the repositories outside {@code private/}; everything else needs a {@link #login}.
 */
public final class LabTlsRegistry implements AutoCloseable {
    private static final String USER = "bee";
    private static final String PASSWORD = "honey";

    private final TestCertificate certificate;
    private final TokenRegistry registry;

    public LabTlsRegistry(Lab lab) throws IOException, InterruptedException, GeneralSecurityException {
        Path directory = Files.createDirectories(lab.state().resolve("tls-registry"));
        certificate = new TestCertificate(directory, "IP:" + lab.gateway());
        registry = TokenRegistry.withTls(directory, lab.gateway(), certificate);
        registry.allowsAnonymousPulls = true;
    }

    /** Returns host:port. */
    public String address() {
        return registry.address;
    }

    /** Makes Skep or Docker on a host trust the registry, without a restart, until the host is powered off. */
    public void trustOn(LabHost host) throws IOException {
        String script = "mkdir -p \"$0\" && printf %s \"$1\" >\"$0/ca.crt\"";
        String pem = Files.readString(certificate.certificateFile());
        host.exec("sh", "-c", script, "/etc/docker/certs.d/" + address(), pem).expect();
    }

    /** Logs the lab's docker CLI in, through a host that trusts the registry. */
    public void login(LabHost host) {
        host.docker("login", "--username", USER, "--password", PASSWORD, address())
                .expect();
    }

    /**
     * Pushes an image archive or an OCI layout from this machine, as REPOSITORY:TAG, without loading it on any host.
     */
    public void push(Path archive, String name) {
        Shell.run(
                        "env",
                        "NO_PROXY=*",
                        "skopeo",
                        "--insecure-policy",
                        "copy",
                        "--quiet",
                        "--dest-tls-verify=false",
                        "--dest-creds=" + USER + ":" + PASSWORD,
                        (Files.isDirectory(archive) ? "oci:" : "docker-archive:") + archive,
                        "docker://" + address() + "/" + name)
                .expect();
    }

    @Override
    public void close() {
        registry.close();
    }
}
