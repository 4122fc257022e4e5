package io.skep.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Command;
import io.skep.wire.UpdateAccess;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("privileged")
class ScopedSocketsTest {
    private static final AccessRule RULE = AccessRule.newBuilder()
            .setSubject("socket:traefik")
            .setRole(Role.VIEWER)
            .build();

    @TempDir
    Path directory;

    @Test
    void socketRuleAppliesWhileAccessControlIsDisabled() throws Exception {
        FakeNode node = new FakeNode();
        try (FakeCluster cluster = FakeCluster.start(
                        RootCertificateAuthority.create(Instant.now()).certificatePem());
                ApiServer server = new ApiServer(ApiServerTest.engine(directory), node, null)) {
            node.manage(cluster, FakeCluster.MANAGER_ID, "10.0.0.1");
            var _ = cluster.execute(Command.newBuilder()
                    .setUpdateAccess(UpdateAccess.newBuilder().setGrant(RULE))
                    .build());
            Path socket = directory.resolve("own/traefik/docker.sock");
            server.listen(new ListenAddress.Scoped(socket, RULE.getSubject()));
            DockerCli docker = new DockerCli(
                    DockerCli.programs().findFirst().orElseThrow(), Map.of("DOCKER_HOST", "unix://" + socket));

            docker.ok("service", "ls");
            docker.ok("node", "ls");
            assertThat(docker.run("node", "rm", "board2").toString())
                    .contains("socket:traefik may not perform this operation");
            assertThat(docker.run("swarm", "join-token", "worker").toString()).contains("it requires the admin role");
        }
    }

    @Test
    void socketExistsWhileARuleNamesIt() throws Exception {
        BlockingQueue<ListenAddress.Scoped> opened = new LinkedBlockingQueue<>();
        EmbeddedChannel channel = new EmbeddedChannel();
        CountDownLatch closed = new CountDownLatch(1);
        channel.closeFuture().addListener(_ -> closed.countDown());
        AtomicReference<Access> access =
                new AtomicReference<>(Access.newBuilder().addRules(RULE).build());
        ScopedSockets sockets = new ScopedSockets(directory, access::get, address -> {
            opened.add(address);
            return channel;
        });

        sockets.reconcile();
        assertThat(opened.poll(20, TimeUnit.SECONDS))
                .isEqualTo(new ListenAddress.Scoped(directory.resolve("traefik/docker.sock"), "socket:traefik"));
        access.set(Access.getDefaultInstance());
        sockets.reconcile();
        assertThat(closed.await(20, TimeUnit.SECONDS)).isTrue();
    }
}
