package io.skep.task.data.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.engine.copy.ObservedTree;
import io.skep.engine.copy.PartialTree;
import io.skep.engine.copy.TreeCapture;
import io.skep.wire.BackupRepository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Both passes of a backup, with the real restic. */
@Tag("slow")
@Tag("privileged")
final class CapturedDataTest {
    @TempDir
    private Path root;

    private Path data;
    private Restic restic;

    @BeforeEach
    void create() throws Exception {
        data = Files.createDirectories(root.toRealPath().resolve("data"));
        for (String file : List.of("kept", "same-size", "deleted", "moved/inner", "cache/junk", "cache/wanted/file")) {
            Files.createDirectories(data.resolve(file).getParent());
            Files.writeString(data.resolve(file), "old " + file);
        }
        Files.createLink(data.resolve("link"), data.resolve("kept"));
        restic = new Restic(
                BackupRepository.newBuilder()
                        .setLocation(root + "/repository")
                        .setPassword("password")
                        .build(),
                ResticDirectories.of(root, root.resolve("exec")));
        restic.init();
    }

    @AfterEach
    void close() throws IOException {
        restic.close();
    }

    private static ObservedTree observe(PartialTree tree) throws IOException {
        return new ObservedTree(tree, (_, _) -> false, (_, _) -> true);
    }

    private String firstPass(PartialTree... trees) throws Exception {
        return restic.backUp(Path.of("/"), List.of(trees), "cluster", "first", Duration.ofMinutes(1))
                .snapshot();
    }

    private String secondPass(CapturedData captured, String first) throws Exception {
        return captured.finish()
                .orElseThrow()
                .upload(
                        restic,
                        Path.of("/"),
                        List.of(data),
                        new CapturedData.SecondPass(first, "cluster", "second", Duration.ofMinutes(1)));
    }

    private Map<String, String> restore(String snapshot, PartialTree... trees) throws Exception {
        Path target = Files.createTempDirectory(root, "restored");
        restic.restoreTrees(snapshot, List.of(trees), target);
        Path top = Path.of(target + data.toString());
        Map<String, String> contents = new TreeMap<>();
        try (Stream<Path> files = Files.walk(top)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                contents.put(top.relativize(file).toString(), Files.readString(file));
            }
        }
        return contents;
    }

    @Test
    void theSnapshotHasTheMomentOfTheFreezeWhateverHappensAfterwards() throws Exception {
        PartialTree tree = new PartialTree(data, Set.of("cache"));
        ObservedTree observed = observe(tree);
        String first = firstPass(tree);
        FileTime time = Files.getLastModifiedTime(data.resolve("same-size"));
        Files.setLastModifiedTime(Files.writeString(data.resolve("same-size"), "NEW same-size"), time);
        Files.delete(data.resolve("deleted"));
        Files.move(data.resolve("moved"), data.resolve("renamed"));
        try (CapturedData captured =
                new CapturedData(List.of(new TreeCapture.Source(observed, true)), Map.of(), root.resolve("captures"))) {
            assertThat(captured.addChanged()).isTrue();
            Files.writeString(data.resolve("added"), "new");
            captured.freeze();
            Files.writeString(data.resolve("kept"), "too late");
            Files.writeString(data.resolve("later"), "too late");

            assertThat(restore(secondPass(captured, first), tree))
                    .isEqualTo(Map.of(
                            "kept",
                            "old kept",
                            "link",
                            "old kept",
                            "same-size",
                            "NEW same-size",
                            "renamed/inner",
                            "old moved/inner",
                            "added",
                            "new"));
        }
    }

    @Test
    void aHollowFileThatTheFirstPassLacksLeavesNoSnapshot() throws Exception {
        ObservedTree observed = observe(new PartialTree(data, Set.of()));
        String first = firstPass(new PartialTree(data, Set.of("cache")));
        try (CapturedData captured =
                new CapturedData(List.of(new TreeCapture.Source(observed, true)), Map.of(), root.resolve("captures"))) {
            captured.addAll();
            captured.freeze();

            assertThatIOException()
                    .isThrownBy(() -> secondPass(captured, first))
                    .withMessageContaining("has reused");
        }
        assertThat(restic.snapshots()).extracting(ResticSnapshot::tag).containsExactly("first");
    }

    @Test
    void aTreeIsIdleUntilItIsWrittenOutsideItsHoles() throws Exception {
        PartialTree tree = new PartialTree(data, Set.of("cache"));
        PartialTree wanted = new PartialTree(data.resolve("cache/wanted"), Set.of());
        ObservedTree observed = observe(tree);
        String first = firstPass(tree, wanted);
        Files.writeString(data.resolve("cache/junk"), "more");

        assertThat(observed.isUnchanged()).isTrue();
        assertThat(observe(tree).fingerprint()).isEqualTo(observed.fingerprint());
        assertThat(restore(first, wanted)).containsOnlyKeys("cache/wanted/file");
        assertThat(restore(first, new PartialTree(data, Set.of("moved"))))
                .containsOnlyKeys("kept", "link", "same-size", "deleted", "cache/wanted/file");
        Files.delete(data.resolve("moved/inner"));
        assertThat(observed.isUnchanged()).isFalse();
    }
}
