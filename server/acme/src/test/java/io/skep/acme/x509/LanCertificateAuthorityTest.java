package io.skep.acme.x509;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.PrivateCa;
import io.skep.wire.ServerCertificate;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LanCertificateAuthorityTest {
    @ParameterizedTest
    @CsvSource({
        "photos.home, OK",
        "a.b.home, OK",
        "photos.myhome, permitted subtree violation",
        "home.example.org, permitted subtree violation"
    })
    void opensslAcceptsOnlyNamesUnderTheDomain(String name, String verdict, @TempDir Path directory) throws Exception {
        PrivateCa authority = LanCertificateAuthority.create("home", Instant.now());
        ServerCertificate leaf = LanCertificateAuthority.issue(authority, name, Instant.now());
        Files.write(directory.resolve("root"), authority.getCertificate().toByteArray());
        Files.write(directory.resolve("leaf"), leaf.getChain().toByteArray());

        Process openssl = new ProcessBuilder(
                        "openssl", "verify", "-x509_strict", "-purpose=sslserver", "-CAfile=root", "leaf")
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();

        assertThat(openssl.getInputStream()).asString(StandardCharsets.UTF_8).contains(verdict);
    }
}
