package io.skep.node;

import static io.skep.node.TestNodes.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.backup.state.RehearsalState;
import io.skep.backup.state.RestoredCluster;
import io.skep.certs.swarm.UnlockKey;
import io.skep.node.SwarmNode.LocalState;
import io.skep.wire.Annotations;
import io.skep.wire.Command;
import io.skep.wire.CreateSecretRequest;
import io.skep.wire.KeyRotation;
import io.skep.wire.NodeRole;
import io.skep.wire.SecretSpec;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class RestoreTest {
    @TempDir
    Path root;

    private TestNodes hosts;

    @BeforeEach
    void createHosts() throws IOException {
        hosts = new TestNodes(root);
    }

    @AfterEach
    void stopHosts() {
        hosts.close();
    }

    private void createSecret(int host, String name) {
        hosts.execute(
                host,
                Command.newBuilder()
                        .setCreateSecret(CreateSecretRequest.newBuilder()
                                .setSpec(SecretSpec.newBuilder()
                                        .setAnnotations(Annotations.newBuilder().setName(name))
                                        .setData(ByteString.copyFromUtf8("value")))));
    }

    private String restore(int host, StateBackup backup, boolean dryRun) {
        return hosts.node(host)
                .restore(new SwarmNode.RestoreRequest(
                        hosts.address(host),
                        hosts.address(host),
                        "",
                        backup.createdAt(),
                        now -> RestoredCluster.prepare(backup, Duration.ZERO, now),
                        dryRun));
    }

    @Test
    void aManagerThatRestartedWithoutAQuorumBacksUpItsWholeLog() throws Exception {
        hosts.formManagers(2);
        createSecret(1, "kept");
        assertThat(hosts.node(1).backUp().header().getWithoutQuorum()).isFalse();
        hosts.stop(2);
        hosts.stop(1);
        hosts.start(1);
        assertThat(hosts.cluster(1).localState().secrets().values()).isEmpty();

        StateBackup backup = hosts.node(1).backUp();

        assertThat(backup.header().getWithoutQuorum()).isTrue();
        assertThat(backup.state().secrets().byName("kept")).isNotNull();
        hosts.start(2);
        createSecret(1, "after");
    }

    @Test
    void aRestoredClusterSurvivesRestartsAndGrows() throws Exception {
        hosts.start(1);
        hosts.init(1, true);
        createSecret(1, "kept");
        StateBackup backup = hosts.node(1).backUp();
        assertThatThrownBy(() -> restore(1, backup, false)).hasMessageContaining("already part of a swarm");
        hosts.stop(1);

        hosts.start(2);
        restore(2, backup, true);
        assertThat(hosts.swarmDirectory(2)).doesNotExist();
        restore(2, backup, false);
        createSecret(2, "added");
        hosts.stop(2);
        assertThat(hosts.start(2).status().state()).isEqualTo(LocalState.LOCKED);
        hosts.node(2).unlock(unlockKey(backup).text());

        hosts.start(3);
        hosts.join(3, 2, backup.cluster().getRootCa().getJoinTokens().getManager());
        await("the new manager votes", () -> hosts.voters(3) == 2);
        assertThat(hosts.cluster(3).read().secrets().values())
                .extracting(secret -> secret.getSpec().getAnnotations().getName())
                .containsExactlyInAnyOrder("kept", "added");
    }

    @Test
    void aRehearsalAdmitsOnlyItsOwnNodes() throws Exception {
        hosts.formManagers(1);
        StateBackup backup = hosts.node(1).backUp();
        hosts.start(2);
        hosts.node(2)
                .restore(new SwarmNode.RestoreRequest(
                        hosts.address(2),
                        hosts.address(2),
                        "",
                        backup.createdAt(),
                        now -> RehearsalState.isolate(
                                RestoredCluster.prepare(backup, Duration.ZERO, now), now, new SecureRandom()),
                        false));

        hosts.start(3);
        String realToken = backup.cluster().getRootCa().getJoinTokens().getManager();
        assertThatThrownBy(() -> hosts.join(3, 2, realToken)).hasMessageContaining("CA");
        hosts.join(3, 2, hosts.clusterObject(2).getRootCa().getJoinTokens().getManager());
        await("the new manager votes", () -> hosts.voters(3) == 2);
        assertThat(hosts.voters(1)).isEqualTo(1);
    }

    private static UnlockKey unlockKey(StateBackup backup) {
        return Objects.requireNonNull(ClusterBootstrap.unlockKeyOf(backup.cluster()));
    }

    @Test
    void localBackupsFollowAutolockAndEndWithTheRole() throws Exception {
        hosts.setBackupInterval(Duration.ofMillis(200));
        hosts.formManagers(2);
        Path keyFile = root.resolve("host2/backups/" + hosts.clusterObject(1).getId() + ".key");
        await("a local backup exists", () -> hasBackups(2));
        assertThat(keyFile).exists();

        hosts.updateCluster(1, true, KeyRotation.getDefaultInstance());
        await("the key file is gone", () -> Files.notExists(keyFile));
        AgePassphrase key = new AgePassphrase(unlockKey(hosts.node(1).backUp()).text(), 1);
        byte[] newest =
                Files.readAllBytes(hosts.node(2).localBackups().getFirst().file());
        assertThat(new AgeFile(newest).decrypt(List.of(key))).isNotNull();

        hosts.setRole(1, 2, NodeRole.WORKER);
        await("the worker has no backups", () -> !hasBackups(2));
        assertThat(hasBackups(1)).isTrue();
    }

    private boolean hasBackups(int host) {
        try {
            return !hosts.node(host).localBackups().isEmpty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
