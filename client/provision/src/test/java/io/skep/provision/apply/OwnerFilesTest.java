package io.skep.provision.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.certs.api.CertificateDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class OwnerFilesTest {
    @Test
    void leavesOutTheKeysOfUsersAndOfAnExternalCa(@TempDir Path home) throws Exception {
        ClusterDirectory directory = withCa(home.resolve("one"));
        Files.createFile(Files.createDirectories(directory.certificates().resolve("clients/bea"))
                .resolve("key.pem"));
        Path file = Files.writeString(home.resolve("cluster.yaml"), "name: home");

        assertThat(OwnerFiles.collect(file, directory, directory.certificates()).files())
                .containsOnlyKeys("cluster.yaml", "certs/ca.pem", "certs/ca-key.pem");
        assertThat(OwnerFiles.collect(file, new ClusterDirectory(home), directory.certificates())
                        .files())
                .containsOnlyKeys("cluster.yaml", "certs/ca.pem");
    }

    @Test
    void keepsTheCaOfAnotherCluster(@TempDir Path home) throws Exception {
        ClusterDirectory one = withCa(home.resolve("one"));
        ClusterDirectory other = withCa(home.resolve("other"));
        OwnerFiles files = OwnerFiles.collect(
                Files.writeString(home.resolve("cluster.yaml"), "name: home"), one, one.certificates());

        files.writeTo(one);
        assertThatThrownBy(() -> files.writeTo(other)).hasMessageContaining("the CA of another cluster");
    }

    @Test
    void writesOnlyKnownNamesAndKeepsABackupPassword(@TempDir Path home) throws IOException {
        Path directory = Files.createDirectory(home.resolve("one"));
        Path password = Files.writeString(directory.resolve("restic-password"), "mine");

        new OwnerFiles(Map.of("../outside", "x", "restic-password", "theirs")).writeTo(new ClusterDirectory(directory));

        assertThat(home.resolve("outside")).doesNotExist();
        assertThat(password).hasContent("mine");
    }

    private static ClusterDirectory withCa(Path path) throws Exception {
        ClusterDirectory directory = new ClusterDirectory(path);
        var _ = CertificateDirectory.create(
                directory.certificates(), false, CertificateDirectory.CA_VALIDITY, null, Instant.now());
        return directory;
    }
}
