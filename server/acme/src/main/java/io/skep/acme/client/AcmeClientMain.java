package io.skep.acme.client;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.x509.Certificates;
import io.skep.linux.HostCertificates;
import io.skep.wire.AcmeRequest;
import io.skep.wire.CertificateOutcome;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.List;
import javax.net.ssl.SSLContext;

/**
 * The child process: reads length-delimited requests from standard input, and writes an outcome for each, in any order.
 * All requests have the same settings and account.
 *
 * <p>It exits as soon as its input closes, and leaves a TXT record in place: the next leader continues the challenge.
 */
public final class AcmeClientMain {
    private AcmeClientMain() {}

    public static void main(String[] arguments) throws IOException, GeneralSecurityException, CredentialException {
        OutputStream output = new FileOutputStream(FileDescriptor.out);
        System.setOut(System.err);
        AcmeRequest first = AcmeRequest.parseDelimitedFrom(System.in);
        if (first == null) {
            return;
        }
        trust(first.getSettings().getCaCertificateBytes());
        AcmeClient client = new AcmeClient(first.getSettings(), first.getAccount());
        for (AcmeRequest next = first; next != null; next = AcmeRequest.parseDelimitedFrom(System.in)) {
            AcmeRequest request = next;
            Thread.ofPlatform().daemon().start(() -> {
                try {
                    CertificateOutcome outcome = client.perform(request).toBuilder()
                            .setName(request.getName())
                            .build();
                    synchronized (output) {
                        outcome.writeDelimitedTo(output);
                    }
                } catch (IOException | InterruptedException | LinkageError e) {
                    System.err.println("acme: client failed: " + e);
                    System.exit(1);
                }
            });
        }
        ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
        System.exit(0);
    }

    private static void trust(ByteString pem) throws IOException, GeneralSecurityException, CredentialException {
        List<X509Certificate> roots = pem.isEmpty() ? List.of() : Certificates.parse(pem, "the CA certificate");
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, new HostCertificates(System.getenv()).trust(roots).getTrustManagers(), null);
        SSLContext.setDefault(context);
    }
}
