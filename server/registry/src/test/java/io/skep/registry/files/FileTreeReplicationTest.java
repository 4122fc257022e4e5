package io.skep.registry.files;

import static io.skep.registry.InMemoryCluster.response;
import static io.skep.registry.files.SampleTree.STACK;
import static io.skep.registry.files.SampleTree.digest;
import static io.skep.registry.files.SampleTree.stream;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.registry.InMemoryCluster;
import io.skep.store.Kind;
import io.skep.wire.NodeRole;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@link ManagerFileTrees} and {@link FileTreeReplicator} on the manager m0, whose peers are m1 and m2. */
@Timeout(30)
class FileTreeReplicationTest {
    private static final SampleTree TREE = new SampleTree("one", "two");
    private static final SampleTree OTHER = new SampleTree("three");

    private final InMemoryCluster cluster = new InMemoryCluster();
    private final FileTreePeers peers = new FileTreePeers(() -> "m0", () -> cluster);
    private final Path directory;
    private final FileTreeStore store;
    private final ManagerFileTrees trees;
    private final FileTreeReplicator replicator;
    private Instant now = Instant.parse("2026-01-01T00:00:00Z");

    FileTreeReplicationTest(@TempDir Path directory) {
        this.directory = directory;
        store = new FileTreeStore(directory.resolve("files"), () -> now);
        trees = new ManagerFileTrees(store, peers);
        replicator = new FileTreeReplicator(trees, () -> now);
        List.of("m0", "m1", "m2").forEach(id -> cluster.addNode(id, NodeRole.MANAGER));
        List.of("m1", "m2").forEach(id -> cluster.nodes.put(id, _ -> response(404, "")));
    }

    @AfterEach
    void everyCallWasEnded() {
        assertThat(cluster.openCalls).hasValue(0);
    }

    private void passRetention() {
        now = now.plus(FileTreeStore.RETENTION).plusSeconds(1);
    }

    @Test
    void anUploadSucceedsOnlyOnceASecondManagerHasTheTree() throws IOException {
        cluster.nodes.remove("m1");
        cluster.nodes.put("m2", _ -> response(500, "disk full"));
        trees.uploadPart(STACK, digest("one"), stream("one"));
        assertThatIOException()
                .isThrownBy(() -> trees.uploadTree(TREE.id(), TREE.index().newInput()))
                .withMessageEndingWith(digest("two") + " of 3 bytes is not stored; upload the parts first");
        assertThat(trees.isStored(TREE.id())).isFalse();

        trees.uploadPart(STACK, digest("two"), stream("two"));
        assertThatIOException()
                .isThrownBy(() -> trees.uploadTree(TREE.id(), TREE.index().newInput()))
                .withMessageEndingWith("to a second manager: m2: disk full; m1: unreachable");
        assertThatIOException().isThrownBy(() -> trees.isStored(TREE.id()));

        cluster.nodes.put("m2", _ -> response(200, ""));
        cluster.calls.clear();
        assertThat(trees.isStored(TREE.id())).isTrue();
        assertThat(cluster.calls)
                .containsExactly("m2 POST /files/replica/tree/" + TREE.id().digest() + "?stack=app");
    }

    @Test
    void damagedAndTruncatedCopiesAreSkippedForThatOfAFormerManager() throws IOException {
        cluster.nodes.put("m1", _ -> response(200, "damaged"));
        cluster.nodes.put("m2", request -> TREE.serve(request).subList(0, 2));
        cluster.addNode("demoted", NodeRole.WORKER);
        cluster.nodes.put("demoted", TREE::serve);

        trees.fetchTree(TREE.id());

        assertThat(store.useTree(TREE.id())).isTrue();
        assertThat(store.openPart(STACK, digest("one"))).hasContent("one");
    }

    @Test
    void aTreeIsLostOnlyIfEveryManagerSaysSo() {
        cluster.addNode("unreachable", NodeRole.WORKER);
        assertThatThrownBy(() -> trees.fetchTree(TREE.id()))
                .isInstanceOf(FileNotFoundException.class)
                .hasMessageContaining("run \"skep stack deploy\" again");

        cluster.nodes.remove("m2");
        assertThatIOException()
                .isThrownBy(() -> trees.fetchTree(TREE.id()))
                .isNotInstanceOf(FileNotFoundException.class)
                .withMessageEndingWith("from m2: unreachable");
    }

    @Test
    void aNodeReadsOnlyTheTreeOfItsTaskEvenFromALaggingManager() throws IOException {
        OTHER.storeIn(store);
        cluster.nodes.put("m1", TREE::serve);
        cluster.lagging = cluster.read();
        cluster.put(Kind.TASK, TREE.taskOn("worker"));

        assertThat(trees.openPartFor("worker", TREE.id(), digest("two"))).hasContent("two");
        assertThatThrownBy(() -> trees.openPartFor("worker", TREE.id(), digest("three")))
                .isInstanceOf(AccessDeniedException.class);
        assertThatThrownBy(() -> trees.openIndexFor("worker", OTHER.id())).isInstanceOf(AccessDeniedException.class);
        assertThatThrownBy(() -> trees.openIndexFor("another", TREE.id())).isInstanceOf(AccessDeniedException.class);
    }

    @Test
    void aBackupReportsLostTreesAndARestoreDamagedOnes() throws IOException {
        SampleTree lost = new SampleTree("lost");
        OTHER.storeIn(store);
        cluster.nodes.put("m1", TREE::serve);
        Path backup = directory.resolve("backup");
        assertThat(trees.export(List.of(TREE.id(), OTHER.id(), lost.id()), backup))
                .containsExactly(lost.id());
        try (Stream<Path> files = Files.walk(backup)) {
            Path part = files.filter(file -> file.endsWith(digest("three").substring("sha256:".length())))
                    .findFirst()
                    .orElseThrow();
            Files.writeString(part, "tHree");
        }

        FileTreeStore empty = new FileTreeStore(directory.resolve("restored"), () -> now);
        assertThat(new ManagerFileTrees(empty, peers).restore(List.of(OTHER.id(), TREE.id(), lost.id()), backup))
                .containsExactly(OTHER.id(), lost.id());
        assertThat(empty.useTree(TREE.id())).isTrue();
        assertThat(empty.useTree(OTHER.id())).isFalse();
    }

    @Test
    void aMissingTreeIsRetriedWithBackoffUntilItIsReplicated() throws IOException {
        cluster.put(Kind.SERVICE, TREE.service());
        List<Integer> attempts = new ArrayList<>();
        for (int second = 0; second < 30; second++) {
            cluster.calls.clear();
            replicator.reconcileManager(cluster);
            if (!cluster.calls.isEmpty()) {
                attempts.add(second);
            }
            now = now.plusSeconds(1);
        }
        assertThat(attempts).containsExactly(0, 2, 6, 14);

        cluster.nodes.put("m2", TREE::serve);
        replicator.reconcileManager(cluster);
        assertThat(store.useTree(TREE.id())).isTrue();
    }

    @Test
    void aLaggingManagerDeletesNothingWithoutAQuorumAndKeepsWhatATaskUses() throws IOException {
        TREE.storeIn(store);
        OTHER.storeIn(store);
        cluster.lagging = cluster.read();
        cluster.put(Kind.TASK, TREE.taskOn("worker"));

        cluster.hasQuorum = false;
        passRetention();
        replicator.reconcileManager(cluster);
        assertThat(store.missingParts(OTHER.id())).isEmpty();

        cluster.hasQuorum = true;
        passRetention();
        replicator.reconcileManager(cluster);
        assertThat(store.useTree(TREE.id())).isTrue();
        assertThat(store.useTree(OTHER.id())).isFalse();
    }

    @Test
    void aFormerManagersReplicaExpires() throws IOException {
        TREE.storeIn(store);
        now = now.plus(FileTreeStore.RETENTION);
        replicator.reconcileWorker(Set.of());
        assertThat(store.missingParts(TREE.id())).isEmpty();

        passRetention();
        replicator.reconcileWorker(Set.of());
        assertThat(store.useTree(TREE.id())).isFalse();
    }
}
