package io.skep.provision.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.certs.api.CertificateDirectory;
import io.skep.certs.api.CertificateOptions;
import io.skep.certs.tls.TlsMaterial;
import io.skep.certs.x509.Certificates;
import io.skep.certs.x509.ChainVerifier;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.LocalState.ClientTrust;
import io.skep.provision.plan.PlanScenario;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which clients a Docker host accepts with the files of {@link ClusterCertificates}. */
class DockerTrustTest {
    @TempDir
    private Path directory;

    private ClusterCertificates certificates(boolean renewAll) {
        return new ClusterCertificates(directory.resolve("certs"), _ -> new char[0], InstantSource.system(), renewAll);
    }

    private List<X509Certificate> chain(String user) throws Exception {
        return Certificates.parse(TlsMaterial.read(directory.resolve("certs/clients/" + user + "/cert.pem")), user);
    }

    private static void verify(List<X509Certificate> chain, String ca) throws Exception {
        var _ = ChainVerifier.verify(
                chain,
                Certificates.parse(ByteString.copyFromUtf8(ca), "ca"),
                Instant.now(),
                ChainVerifier.NotBefore.ENFORCED,
                ChainVerifier.Purpose.CLIENT);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void dockerAcceptsOnlyTheCurrentCertificateOfTheOwner(boolean windows) throws Exception {
        ClusterPlan plan = new PlanScenario(directory)
                .host("oak", "role: manager", "node: leader")
                .host(
                        "box",
                        "engine: docker",
                        "node: worker, build: '28.0', clientCa: own, digest: old, windows: " + windows)
                .plan("");
        assertThat(plan.warnings()).singleElement().asString().startsWith("box: every certificate of the cluster's CA");
        assertThat(plan.changes())
                .singleElement()
                .asString()
                .endsWith("accept only the owner's certificate; restart Docker");

        ClusterCertificates certificates = certificates(false);
        // Without the Docker host, the owner's certificate is as that of Skep 0.3.0.
        certificates.issue(plan.hosts().subList(0, 1));
        assertThat(chain("cluster-admin")).hasSize(1);
        certificates.issue(plan.hosts());
        String skep = certificates.files(plan.hosts().get(0)).ca();
        String docker = certificates.files(plan.hosts().get(1)).ca();
        CertificateDirectory.open(directory.resolve("certs"), _ -> new char[0])
                .addClient("fritz", List.of(), CertificateOptions.defaults(), Instant.now());
        List<X509Certificate> owner = chain("cluster-admin");

        verify(owner, skep);
        verify(owner, docker);
        verify(chain("fritz"), skep);
        assertThatThrownBy(() -> verify(chain("fritz"), docker)).hasMessageContaining("unknown CA");
        assertThat(certificates.trustOf(skep)).isEqualTo(ClientTrust.CLUSTER_CA);
        assertThat(certificates.trustOf(docker)).isEqualTo(ClientTrust.OWNER);

        certificates.issue(plan.hosts());
        assertThat(chain("cluster-admin")).isEqualTo(owner);

        ClusterCertificates renewed = certificates(true);
        renewed.issue(plan.hosts());
        assertThatThrownBy(
                        () -> verify(owner, renewed.files(plan.hosts().get(1)).ca()))
                .hasMessageContaining("unknown CA");
    }
}
