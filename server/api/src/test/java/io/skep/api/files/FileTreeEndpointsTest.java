package io.skep.api.files;

import static io.skep.api.files.TestTree.digest;
import static io.skep.api.files.TestTree.send;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.api.ApiServerTest;
import io.skep.api.FakeCluster;
import io.skep.api.FakeNode;
import io.skep.api.Routes;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.system.EventBuffer;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.common.Digests;
import io.skep.common.files.FileTree;
import io.skep.control.model.CommandException;
import io.skep.registry.files.FileTreeReplicator;
import io.skep.registry.files.FileTreeStore;
import io.skep.registry.files.RemoteFileTrees;
import io.skep.store.Kind;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateAccess;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the file trees of a single manager: uploads, access, expiry and backups. */
class FileTreeEndpointsTest {
    @TempDir
    Path directory;

    private final FakeNode node = new FakeNode();
    private final TestTree tree = new TestTree("shop", "one", "two");
    private volatile Instant now = Instant.now();
    private FakeCluster cluster;
    private Router router;

    @BeforeEach
    void start() throws Exception {
        cluster = FakeCluster.start(RootCertificateAuthority.create(now).certificatePem());
        node.manage(cluster, FakeCluster.MANAGER_ID, "127.0.0.1");
        node.fileTreeStore = new FileTreeStore(directory.resolve("files"), () -> now);
        router = Routes.of(ApiServerTest.engine(directory), node, new EventBuffer(), null);
    }

    @AfterEach
    void stop() throws Exception {
        cluster.close();
    }

    private static String text(Reply reply) {
        return reply.status() + " "
                + ((Reply.Buffered) reply).body().toStringUtf8().strip();
    }

    private static String missing(Router via, String stack, String... parts) {
        String digests =
                Arrays.stream(parts).map(part -> '"' + digest(part) + '"').collect(Collectors.joining(","));
        return text(send(
                via,
                "POST",
                "/skep/files/missing?stack=" + stack,
                ByteString.copyFromUtf8("{\"Digests\":[" + digests + "]}")));
    }

    private List<Path> storedFiles() throws IOException {
        try (Stream<Path> all = Files.walk(directory.resolve("files"))) {
            return all.filter(Files::isRegularFile).toList();
        }
    }

    @Test
    void aTreeExistsOnceAllItsPartsAreStored() throws IOException {
        assertThat(tree.putPart(router, "one").status()).isEqualTo(200);
        assertThat(missing(router, "shop", "one", "two")).isEqualTo("200 {\"Missing\":[\"" + digest("two") + "\"]}");
        assertThat(text(tree.putIndex(router))).startsWith("400").contains(digest("two"), "upload the parts first");
        assertThat(tree.head(router)).isEqualTo(404);

        assertThat(tree.upload(router)).isEqualTo(200);
        assertThat(tree.upload(router)).isEqualTo(200);
        assertThat(tree.head(router)).isEqualTo(200);
        try (InputStream index = node.fileTrees().openIndex(tree.id())) {
            assertThat(ByteString.readFrom(index)).isEqualTo(tree.index());
        }

        for (Path file : storedFiles()) {
            if (digest("two").endsWith(file.getFileName().toString())) {
                Files.delete(file);
            }
        }
        assertThat(tree.head(router)).isEqualTo(404);
    }

    @Test
    void invalidUploadsLeaveNothingBehind() throws IOException {
        ByteString other = ByteString.copyFromUtf8("other");
        assertThat(text(send(router, "PUT", "/skep/files/parts/" + digest("one") + "?stack=shop", other)))
                .startsWith("400")
                .contains("its content has the digest " + digest("other"));
        assertThat(text(send(router, "PUT", "/skep/files/trees/" + digest("other") + "?stack=shop", other)))
                .startsWith("400")
                .contains("invalid file tree index");
        assertThat(text(send(router, "PUT", "/skep/files/parts/sha256:..?stack=shop", other)))
                .startsWith("400")
                .contains("invalid digest");
        assertThat(text(send(router, "PUT", "/skep/files/parts/" + digest("other"), other)))
                .startsWith("400")
                .contains("missing parameter stack");
        byte[] large = new byte[FileTree.PART_BYTES_MAX + 1];
        assertThat(text(send(
                        router,
                        "PUT",
                        "/skep/files/parts/" + Digests.of(large) + "?stack=shop",
                        ByteString.copyFrom(large))))
                .startsWith("400")
                .contains("larger than 16 MiB");
        assertThat(missing(router, "shop", Collections.nCopies(1001, "one").toArray(String[]::new)))
                .startsWith("400")
                .contains("at most 1000");
        assertThat(storedFiles()).isEmpty();
    }

    @Test
    void anOperatorReachesOnlyTheContentOfTheirStack() {
        TestTree bank = new TestTree("bank", "one", "two");
        assertThat(bank.upload(router)).isEqualTo(200);
        for (UpdateAccess.Builder change : List.of(
                grant("root", AccessRule.Role.ADMIN),
                grant("otto", AccessRule.Role.OPERATOR, "shop"),
                grant("otto", AccessRule.Role.VIEWER, "bank"),
                UpdateAccess.newBuilder().setEnabled(true))) {
            var _ = cluster.execute(Command.newBuilder().setUpdateAccess(change).build());
        }
        Router otto = Routes.of(
                ApiServerTest.engine(directory),
                node,
                new EventBuffer(),
                null,
                ApiCaller.newBuilder().setName("otto").build());

        assertThat(bank.head(otto)).isEqualTo(403);
        assertThat(bank.putPart(otto, "three").status()).isEqualTo(403);
        assertThat(bank.putIndex(otto).status()).isEqualTo(403);
        assertThat(missing(otto, "bank", "one")).startsWith("403");

        assertThat(missing(otto, "shop", "one")).contains(digest("one"));
        assertThat(tree.putIndex(otto).status()).isEqualTo(400);
        assertThat(tree.head(otto)).isEqualTo(404);
        assertThat(tree.upload(otto)).isEqualTo(200);
    }

    private static UpdateAccess.Builder grant(String subject, AccessRule.Role role, String... stacks) {
        return UpdateAccess.newBuilder()
                .setGrant(AccessRule.newBuilder()
                        .setSubject(subject)
                        .setRole(role)
                        .addAllStacks(List.of(stacks)));
    }

    private void assign(TestTree used, String nodeId) {
        Task.Builder task = Task.newBuilder()
                .setId("task-" + used.parts().getLast())
                .setNodeId(nodeId)
                .setServiceAnnotations(used.annotations("web"))
                .setDesiredState(TaskState.RUNNING)
                .setSpec(used.mounted());
        task.getStatusBuilder().setState(TaskState.RUNNING);
        cluster.submit(transaction -> transaction.put(Kind.TASK, task.build()));
    }

    private Reply readAs(String nodeId, TestTree wanted, String path) {
        Router forNode = new Router();
        new FileTreeNodeEndpoints(node).addForNode(forNode, nodeId);
        return send(
                forNode,
                "GET",
                RemoteFileTrees.PATH + wanted.id().digest() + path + "?stack=" + wanted.stack(),
                ByteString.EMPTY);
    }

    @Test
    void aNodeReadsOnlyTheTreesOfItsTasks() {
        TestTree unused = new TestTree("shop", "three");
        TestTree bank = new TestTree("bank", "one", "two");
        TestTree lost = new TestTree("shop", "four");
        List.of(tree, unused, bank).forEach(each -> each.upload(router));
        String self = FakeCluster.MANAGER_ID;
        assign(tree, self);
        assign(lost, self);

        assertThat(readAs(self, tree, "").status()).isEqualTo(200);
        assertThat(readAs(self, tree, "/parts/" + digest("two")).status()).isEqualTo(200);
        assertThat(readAs(self, tree, "/parts/" + digest("three")).status()).isEqualTo(403);
        assertThat(readAs(self, unused, "").status()).isEqualTo(403);
        assertThat(readAs(self, bank, "").status()).isEqualTo(403);
        assertThat(readAs("other", tree, "").status()).isEqualTo(403);
        assertThat(text(readAs(self, lost, "")))
                .isEqualTo("410 no manager has the shipped files " + lost.id().digest()
                        + " of stack shop; run \"skep stack deploy\" again to upload them");
    }

    @Test
    void unreferencedContentIsRemovedAfterAWhile() throws IOException {
        TestTree current = new TestTree("shop", "one", "current");
        TestTree previous = new TestTree("shop", "previous");
        TestTree running = new TestTree("shop", "running");
        TestTree kept = new TestTree("shop", "kept");
        TestTree bank = new TestTree("bank", "kept");
        List.of(tree, current, previous, running, kept, bank).forEach(each -> each.upload(router));
        tree.putPart(router, "abandoned");
        tree.putPart(router, "resumed");
        Service.Builder service = Service.newBuilder().setId("service");
        service.getSpecBuilder()
                .setAnnotations(tree.annotations("web"))
                .setTask(current.mounted())
                .getReplicatedBuilder();
        service.setPreviousSpec(service.getSpec().toBuilder().setTask(previous.mounted()));
        cluster.submit(transaction -> transaction.put(Kind.SERVICE, service.build()));
        assign(running, FakeCluster.MANAGER_ID);
        var _ = cluster.execute(kept.keep());
        FileTreeReplicator replicator = new FileTreeReplicator(node.fileTrees(), () -> now);
        List<Path> all = storedFiles();

        now = now.plus(Duration.ofHours(2));
        replicator.reconcileManager(cluster);
        assertThat(storedFiles()).hasSameElementsAs(all);
        assertThat(missing(router, "shop", "resumed")).endsWith("[]}");

        now = now.plus(Duration.ofHours(2));
        cluster.failure = new CommandException(CommandException.Code.UNAVAILABLE, "no leader");
        replicator.reconcileManager(cluster);
        assertThat(storedFiles()).as("without a quorum").hasSameElementsAs(all);

        cluster.failure = null;
        now = now.plus(Duration.ofMinutes(11));
        replicator.reconcileManager(cluster);
        assertThat(Stream.of(tree, current, previous, running, kept, bank).map(each -> each.head(router)))
                .containsExactly(404, 200, 200, 200, 200, 404);
        assertThat(missing(router, "shop", "one", "two", "abandoned", "resumed"))
                .isEqualTo("200 {\"Missing\":[\"" + digest("two") + "\",\"" + digest("abandoned") + "\"]}");

        now = now.plus(Duration.ofHours(4));
        replicator.reconcileWorker(Set.of());
        assertThat(storedFiles()).isEmpty();
    }

    @Test
    void aBackupRestoresTheTreesThatItHas() throws IOException {
        TestTree lost = new TestTree("shop", "three");
        tree.upload(router);
        Path backup = directory.resolve("backup");
        assertThat(node.fileTrees().export(List.of(tree.id(), lost.id()), backup))
                .containsExactly(lost.id());

        node.fileTreeStore = new FileTreeStore(directory.resolve("new"), () -> now);
        assertThat(tree.head(router)).isEqualTo(404);
        assertThat(node.fileTrees().restore(List.of(tree.id(), lost.id()), backup))
                .containsExactly(lost.id());
        assertThat(tree.head(router)).isEqualTo(200);
    }

    @Test
    void theClientOfThePreviousReleaseFindsItsLevel() {
        assertThat(text(send(router, "GET", "/skep/features", ByteString.EMPTY)))
                .isEqualTo("200 {\"Level\":9}");
    }
}
