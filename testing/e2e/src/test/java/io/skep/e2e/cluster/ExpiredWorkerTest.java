package io.skep.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.NodeCredentialStore;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/**
 * Tests a Skep worker whose certificate expired while it was offline, under a Docker manager, which does not renew
 * expired certificates.
 */
@Order(Integer.MAX_VALUE)
class ExpiredWorkerTest {
    private final Lab lab = new Lab("expir");
    private final Instant issued = Instant.now().minus(Duration.ofDays(400));
    private final RootCertificateAuthority authority = RootCertificateAuthority.create(issued);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void reportsWorkingRecoverySteps() throws Exception {
        LabSwarm swarm = new LabSwarm(lab);
        LabHost manager = lab.addNewerDocker(1);
        manager.start(EngineKind.DOCKER);
        swarm.init(manager);
        Path root = Files.write(
                lab.state().resolve("root.pem"), authority.certificatePem().toByteArray());
        Path key =
                Files.write(lab.state().resolve("key.pem"), authority.keyPem().toByteArray());
        manager.docker("swarm", "ca", "--rotate", "--quiet", "--ca-cert=" + root, "--ca-key=" + key)
                .expect();
        LabHost worker = lab.add(2);
        worker.start(EngineKind.SKEP);
        swarm.join(worker, "worker");

        worker.stop();
        expireCertificate(worker);
        worker.restart();

        Await.until("the worker tells", LabSwarm.SOON, () -> state(worker).startsWith("error"), () -> state(worker));
        assertThat(state(worker)).contains("expired on", "skep swarm leave", "skep swarm join");
        worker.docker("swarm", "leave").expect();
        swarm.join(worker, "worker");
        assertThat(state(worker)).isEqualTo("active");
    }

    private void expireCertificate(LabHost host) throws Exception {
        NodeCredentialStore store = new NodeCredentialStore(host.directory().resolve("data/swarm/certificates"));
        NodeCredentials before = ((NodeCredentialStore.Stored.Ready) store.load(null)).credentials();
        CertificateRequest request = CertificateRequest.generate();
        ByteString chain =
                authority.sign(request.pem(), before.identity(), RootCertificateAuthority.DEFAULT_VALIDITY, issued);
        store.save(before.renewed(chain, request, issued), null);
    }

    private static String state(LabHost host) {
        return host.docker("info", "--format", "{{.Swarm.LocalNodeState}} {{.Swarm.Error}}")
                .expect();
    }
}
