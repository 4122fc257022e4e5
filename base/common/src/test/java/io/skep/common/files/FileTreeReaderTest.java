package io.skep.common.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.Digests;
import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTree.Part;
import io.skep.common.files.FileTreeReader.InvalidIndexException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class FileTreeReaderTest {
    private static final String DIGEST = Digests.of(new byte[3]);
    private static final Entry ROOT = Entry.directory("", 0755);
    private static final List<Entry> TREE =
            List.of(ROOT, Entry.directory("a", 0700), Entry.file("a/é", 0755, 3, DIGEST), Entry.symlink("a-b", "a/é"));
    private static final byte[] INDEX = FileTreeWriter.index(List.of(new Part(DIGEST, 3)), TREE);

    @Test
    void readsWhatWasWritten() throws IOException {
        assertThat(read(INDEX)).isEqualTo(TREE);
    }

    /** Another encoding would give each deployed tree a new name, and restart its services. */
    @Test
    void encodingIsStable() {
        assertThat(Digests.of(INDEX))
                .isEqualTo("sha256:16133d4a038c12609b1c5b26d2d2823f8701656eb3641a79a94f0ff6453923da");
    }

    @Test
    void rejectsEveryTruncation() {
        for (int length = 0; length < INDEX.length; length++) {
            byte[] truncated = Arrays.copyOf(INDEX, length);
            assertThatThrownBy(() -> read(truncated)).isInstanceOf(InvalidIndexException.class);
        }
    }

    @Test
    void rejectsPathsThatLeaveTheTree() {
        for (List<Entry> entries : List.of(
                List.of(Entry.directory("a", 0755)),
                List.of(ROOT, Entry.directory("..", 0755)),
                List.of(ROOT, Entry.directory("/etc", 0755)),
                List.of(ROOT, Entry.directory("a/b", 0755)),
                List.of(ROOT, Entry.directory("a", 0755), Entry.directory("a//b", 0755)),
                List.of(ROOT, Entry.symlink("a", "/"), Entry.directory("a/etc", 0755)),
                List.of(ROOT, Entry.symlink("a", "/"), Entry.directory("a", 0755)),
                List.of(ROOT, Entry.directory("a", 04755)),
                List.of(ROOT, Entry.file("a", 0644, 1, DIGEST)))) {
            assertThatThrownBy(() -> read(FileTreeWriter.index(List.of(), entries)), "%s", entries)
                    .isInstanceOf(InvalidIndexException.class);
        }
    }

    private static List<Entry> read(byte[] index) throws IOException {
        FileTreeReader reader = new FileTreeReader(new ByteArrayInputStream(index));
        List<Entry> entries = new ArrayList<>();
        for (Entry entry = reader.next(); entry != null; entry = reader.next()) {
            entries.add(entry);
        }
        return entries;
    }
}
