package io.skep.registry.files;

import static io.skep.registry.files.SampleTree.STACK;
import static io.skep.registry.files.SampleTree.digest;
import static io.skep.registry.files.SampleTree.stream;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.Digests;
import io.skep.common.files.FileTree;
import io.skep.registry.files.FileTreeStore.InvalidContentException;
import io.skep.store.view.StackFileTree;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileTreeStoreTest {
    private static final SampleTree TREE = new SampleTree("one", "two");

    private final Path directory;
    private final FileTreeStore store;
    private Instant now = Instant.parse("2026-01-01T00:00:00Z");

    FileTreeStoreTest(@TempDir Path directory) {
        this.directory = directory;
        store = new FileTreeStore(directory.resolve("files"), () -> now);
    }

    private List<Path> files() throws IOException {
        try (Stream<Path> all = Files.walk(directory)) {
            return all.filter(Files::isRegularFile).toList();
        }
    }

    @Test
    void aTreeIsCompleteWithItsLastPartAndSurvivesARestart() throws IOException {
        store.putIndex(TREE.id(), TREE.index().newInput());
        store.putPart(STACK, digest("one"), stream("one"));
        assertThat(store.useTree(TREE.id())).isFalse();
        assertThat(store.missingParts(TREE.id())).containsExactly(new FileTree.Part(digest("two"), 3));

        store.putPart(STACK, digest("two"), stream("two"));

        FileTreeStore reopened = new FileTreeStore(directory.resolve("files"), () -> now);
        assertThat(reopened.useTree(TREE.id())).isTrue();
        assertThat(reopened.openIndex(TREE.id())).hasBinaryContent(TREE.index().toByteArray());
        assertThat(reopened.openPart(STACK, digest("two"))).hasContent("two");
    }

    @Test
    void namesReachNothingOutsideTheirStack() throws IOException {
        store.putPart("../outside", digest("one"), stream("one"));

        assertThat(files()).singleElement().matches(file -> file.startsWith(directory.resolve("files")));
        assertThat(store.usePart(STACK, digest("one"))).isFalse();
        assertThatThrownBy(() -> store.openPart(STACK, digest("one"))).isInstanceOf(NoSuchFileException.class);
        assertThatIllegalArgumentException().isThrownBy(() -> store.openPart(STACK, "sha256:../../outside"));
    }

    @Test
    void contentWithAnotherDigestDoesNotReplaceAPart() throws IOException {
        store.putPart(STACK, digest("one"), stream("one"));

        assertThatThrownBy(() -> store.putPart(STACK, digest("one"), stream("two")))
                .isInstanceOf(InvalidContentException.class)
                .hasMessageEndingWith("its content has the digest " + digest("two"));
        assertThat(files()).singleElement().satisfies(file -> assertThat(file).hasContent("one"));
    }

    @Test
    void rejectedAndBrokenUploadsLeaveNothingBehind() throws IOException {
        byte[] large = new byte[FileTree.PART_BYTES_MAX + 1];
        assertThatThrownBy(() -> store.putPart(STACK, digest("any"), new ByteArrayInputStream(large)))
                .isInstanceOf(InvalidContentException.class)
                .hasMessageEndingWith("larger than 16 MiB");

        for (int length : List.of(0, 20, TREE.index().size() - 1)) {
            byte[] cut = TREE.index().substring(0, length).toByteArray();
            assertThatThrownBy(() ->
                            store.putIndex(new StackFileTree(STACK, Digests.of(cut)), new ByteArrayInputStream(cut)))
                    .isInstanceOf(InvalidContentException.class);
        }

        InputStream closed = InputStream.nullInputStream();
        closed.close();
        assertThatIOException()
                .isThrownBy(() -> store.putPart(STACK, digest("one"), new SequenceInputStream(stream("one"), closed)));

        assertThat(files()).isEmpty();
    }

    @Test
    void aPartThatWasTruncatedOnDiskMakesItsTreeIncomplete() throws IOException {
        TREE.storeIn(store);
        for (Path file : files()) {
            if (digest("two").endsWith(file.getFileName().toString())) {
                Files.writeString(file, "t");
            }
        }

        assertThat(store.useTree(TREE.id())).isFalse();
    }

    @Test
    void unreferencedContentExpiresButNotThePartsThatAnotherTreeShares() throws IOException {
        SampleTree unused = new SampleTree("two", "three");
        TREE.storeIn(store);
        unused.storeIn(store);

        now = now.plus(FileTreeStore.RETENTION);
        store.retain(Set.of(TREE.id()));
        assertThat(store.missingParts(unused.id())).isEmpty();

        now = now.plusSeconds(1);
        store.retain(Set.of(TREE.id()));
        assertThat(store.useTree(TREE.id())).isTrue();
        assertThat(store.useIndex(unused.id())).isFalse();
        assertThat(store.usePart(STACK, digest("three"))).isFalse();
    }

    @Test
    void useKeepsAnUploadedPartUntilItsTreeArrives() throws IOException {
        store.putPart(STACK, digest("one"), stream("one"));
        now = now.plus(FileTreeStore.RETENTION);
        assertThat(store.usePart(STACK, digest("one"))).isTrue();

        now = now.plus(FileTreeStore.RETENTION);
        store.retain(Set.of());

        assertThat(files()).hasSize(1);
    }

    @Test
    void anUnusedStackAndTheUploadsOfACrashedDaemonAreRemoved() throws IOException {
        TREE.storeIn(store);
        Path left = Files.writeString(directory.resolve("files/incoming/left"), "half");
        Files.setLastModifiedTime(left, FileTime.from(now));

        now = now.plus(FileTreeStore.RETENTION).plusSeconds(1);
        store.retain(Set.of());

        assertThat(files()).isEmpty();
        assertThat(directory.resolve("files")).isDirectoryNotContaining(each -> !each.endsWith("incoming"));
    }
}
