package io.skep.engine.volume.shipped;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.Digests;
import io.skep.common.EngineException;
import io.skep.common.files.FileTree;
import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTree.Part;
import io.skep.common.files.FileTreeSource;
import io.skep.common.files.FileTreeWriter;
import io.skep.common.files.ShippedFiles;
import io.skep.engine.copy.LocalTreeCopy;
import io.skep.engine.file.ContainerUser;
import io.skep.engine.volume.shipped.ShippedVolume.Isolation;
import io.skep.engine.volume.shipped.VersionView.Bind;
import io.skep.linux.AtomicFiles;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Trees are written as {@code DIRECTORY/}, {@code FILE=CONTENT} and {@code LINK>TARGET}; "key" has mode 0600. */
@Tag("privileged")
class ShippedVolumeTest {
    private static final int PART_BYTES = 4;

    private final Managers managers = new Managers();
    private Path home = Path.of("");
    private Path data = Path.of("");
    private Path kept = Path.of("");

    private static final class Managers implements FileTreeSource {
        final Map<String, byte[]> blobs = new HashMap<>();
        int downloads;
        int downloadsMax = Integer.MAX_VALUE;

        @Override
        public InputStream index(String stack, String tree) throws IOException {
            return open(tree);
        }

        @Override
        public InputStream part(String stack, String tree, Part part) throws IOException {
            if (downloads == downloadsMax) {
                throw new IOException("no manager is reachable");
            }
            downloads++;
            return open(part.digest());
        }

        InputStream open(String digest) throws IOException {
            byte[] blob = blobs.get(digest);
            if (blob == null) {
                throw new FileNotFoundException("no such blob");
            }
            return new ByteArrayInputStream(blob);
        }

        String store(byte[] blob) {
            blobs.put(Digests.of(blob), blob);
            return Digests.of(blob);
        }
    }

    @BeforeEach
    void createVolume(@TempDir Path directory) throws IOException {
        home = directory;
        data = Files.createDirectories(home.resolve("volume/_data"));
        kept = Files.createDirectories(home.resolve("kept"));
    }

    @Test
    void fillsAnEmptyVolumeForTheUser() throws IOException {
        String seed = tree("conf=1", "db/", "db/rows=many rows", "empty=", "key=secret", "link>/etc");
        apply(new ShippedVersion(tree("conf=2", "new=n"), seed, 0), 70, Isolation.NONE);

        assertThat(list(data))
                .containsExactly("conf=2", "db/", "db/rows=many rows", "empty=", "key=secret", "link>/etc", "new=n");
        assertThat(Stream.of("", "db", "db/rows", "key", "link", "new").map(path -> status(data.resolve(path))))
                .containsExactly("70 755", "70 755", "70 644", "70 600", "70 777", "70 644");
    }

    @Test
    void leavesAVolumeEmptyForAnEmptyTree() throws IOException {
        String seed = tree();
        apply(new ShippedVersion(tree(), seed, 0), 70, Isolation.NONE);
        assertThat(data).isEmptyDirectory();
        assertThat(status(data)).isEqualTo("70 755");
    }

    @Test
    void aLostSeedStopsOnlyTheFirstFill() throws IOException {
        ShippedVersion lost = new ShippedVersion(tree(), Digests.of(new byte[1]), 0);
        assertThatThrownBy(() -> apply(lost, 0, Isolation.NONE)).hasMessage("no such blob");
        apply(tree());
        apply(lost, 0, Isolation.NONE);
    }

    @Test
    void updatesAndRollsBackOnlyWhatTheApplicationHasNotChanged() throws IOException {
        String first = tree("deleted=1", "dropped=1", "edited=1", "plain=1", "retyped=1", "rewritten=1");
        String second = tree("added=2", "deleted=2", "edited=2", "plain=2", "retyped/", "retyped/x=2", "rewritten=2");
        apply(first);
        Files.delete(data.resolve("deleted"));
        Files.writeString(data.resolve("edited"), "X");
        Files.setAttribute(data.resolve("plain"), "unix:mode", 0600);
        Files.move(
                Files.writeString(data.resolve("tmp"), "1"), data.resolve("rewritten"), StandardCopyOption.ATOMIC_MOVE);

        assertThat(differences(second))
                .containsExactly(
                        "deleted missing",
                        "edited changed",
                        "added missing updatable",
                        "plain changed updatable",
                        "retyped/x missing updatable",
                        "rewritten changed updatable");
        apply(second);
        assertThat(list(data))
                .containsExactly(
                        "added=2", "dropped=1", "edited=X", "plain=2", "retyped/", "retyped/x=2", "rewritten=2");
        assertThat(status(data.resolve("plain"))).isEqualTo("0 600");

        apply(first);
        assertThat(list(data))
                .containsExactly(
                        "added=2", "dropped=1", "edited=X", "plain=1", "retyped/", "retyped/x=2", "rewritten=1");
        apply(tree("added=3"));
        assertThat(list(data)).contains("added=3");
    }

    @Test
    void doesNotSeedAVolumeWithDataButAdoptsEqualFiles() throws IOException {
        Files.writeString(data.resolve("equal"), "1");
        Files.writeString(data.resolve("other"), "mine");
        apply(new ShippedVersion(tree("equal=1", "other=1"), tree("untracked=1"), 0), 70, Isolation.NONE);
        AtomicFiles.deleteTree(ShippedVolume.stateDirectory(data));
        apply(tree("equal=2", "other=2"));
        assertThat(list(data)).containsExactly("equal=2", "other=mine");
    }

    @Test
    void followsNoSymlinkOfTheApplication() throws IOException {
        Path outside = Files.createDirectory(home.resolve("outside"));
        Files.writeString(outside.resolve("file"), "1");
        apply(tree("dir/", "dir/file=1", "file=1"));
        AtomicFiles.deleteTree(data.resolve("dir"));
        Files.createSymbolicLink(data.resolve("dir"), outside);
        Files.delete(data.resolve("file"));
        Files.createSymbolicLink(data.resolve("file"), outside.resolve("file"));

        String next = tree("dir/", "dir/file=2", "dir/new=2", "file=2");
        apply(new ShippedVersion(next, null, 0), 70, Isolation.NONE);
        volume().provideSubpath("dir/sub", "task", user(70));
        assertThat(list(data)).containsExactly("dir>" + outside, "file>" + outside.resolve("file"));
        apply(new ShippedVersion(next, next, 1), 70, Isolation.NONE);
        assertThat(list(data)).containsExactly("dir/", "dir/file=2", "dir/new=2", "file=2");
        assertThat(list(outside)).containsExactly("file=1");
        assertThat(status(outside.resolve("file"))).startsWith("0 ");
    }

    @Test
    void overwritesOncePerCounterAndKeepsTheReplacedFiles() throws IOException {
        String tree = tree("a/", "a/conf=1", "tracked=1");
        apply(tree);
        Files.writeString(data.resolve("a/conf"), "mine");
        Files.writeString(data.resolve("tracked"), "mine");
        ShippedVersion overwrite = new ShippedVersion(tree, tree("a/", "a/conf=1"), 5);
        apply(overwrite, 0, Isolation.NONE);
        assertThat(list(data)).containsExactly("a/", "a/conf=1", "tracked=mine");
        assertThat(list(kept)).containsExactly("a/", "a/conf=mine");

        // An import replaces the data directory.
        AtomicFiles.deleteTree(data);
        Files.writeString(Files.createDirectories(data.resolve("a")).resolve("conf"), "imported");
        apply(overwrite, 0, Isolation.NONE);
        assertThat(list(data)).contains("a/conf=imported");
    }

    @Test
    void aFailedDownloadChangesNothingAndResumes() throws IOException {
        apply(tree("a=old", "b=old", "c=same"));
        String next = tree("a=1111", "b=2222", "c=same");
        managers.downloads = 0;
        managers.downloadsMax = 1;
        assertThatThrownBy(() -> apply(next))
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(EngineException.Kind.UNAVAILABLE));
        assertThat(list(data)).containsExactly("a=old", "b=old", "c=same");
        managers.downloadsMax = 2;
        apply(next);
        assertThat(list(data)).containsExactly("a=1111", "b=2222", "c=same");
    }

    @Test
    void aFillThatWasInterruptedContinuesWithItsSeed() throws IOException {
        ShippedVersion version = new ShippedVersion(tree("tracked=2222"), tree("seeded=1111"), 0);
        managers.downloadsMax = 0;
        assertThatThrownBy(() -> apply(version, 0, Isolation.NONE)).hasMessage("no manager is reachable");
        Files.writeString(data.resolve("early"), "x");
        managers.downloadsMax = 2;
        apply(version, 0, Isolation.NONE);
        assertThat(list(data)).containsExactly("early=x", "seeded=1111", "tracked=2222");
    }

    @Test
    void rejectsCorruptContentAndIndexes() {
        String tree = tree("a=1111");
        managers.blobs.put(Digests.of("1111".getBytes(UTF_8)), "1112".getBytes(UTF_8));
        assertThatThrownBy(() -> apply(tree)).hasMessageContaining("a does not match its digest");
        String other = tree("b=1");
        managers.blobs.put(other, managers.blobs.getOrDefault(tree, new byte[0]));
        assertThatThrownBy(() -> apply(other)).hasMessageContaining("its index does not match its digest");
        assertThat(data).isEmptyDirectory();
    }

    @Test
    void theRecordTravelsWithACopyOfTheData() throws IOException {
        apply(tree("edited=1", "plain=1"));
        Files.writeString(data.resolve("edited"), "X");
        Path target = Files.createDirectory(home.resolve("moved"));
        assertThat(LocalTreeCopy.copy(data, target, "_data", (_, _) -> {})).isTrue();
        data = target.resolve("_data");
        apply(tree("edited=2", "plain=2"));
        assertThat(list(data)).containsExactly("edited=X", "plain=2");
    }

    @Test
    void passesRootsFilesToAWriterThatIsNotRoot() throws IOException {
        ShippedVersion version = new ShippedVersion(tree("d/", "d/f=1"), null, 0);
        apply(version, 0, Isolation.NONE);
        Files.writeString(data.resolve("own"), "x");
        apply(version, 70, Isolation.NONE);
        apply(version, 0, Isolation.NONE);
        assertThat(Stream.of("", "d", "d/f", "own")
                        .map(path -> status(data.resolve(path)).split(" ", -1)[0]))
                .containsExactly("70", "70", "70", "0");
    }

    @Test
    void usersShareAReadOnlyTreeUnlessItHasPrivateFiles() throws IOException {
        ShippedVersion open = new ShippedVersion(tree("f=1"), null, 0);
        volume().provideReadOnly(open, "one", user(70), null);
        volume().provideReadOnly(open, "two", user(71), null);
        assertThat(managers.downloads).isEqualTo(1);

        data = Files.createDirectories(home.resolve("private/_data"));
        ShippedVersion secret = new ShippedVersion(tree("key=1"), null, 0);
        volume().provideReadOnly(secret, "one", user(70), null);
        volume().provideReadOnly(secret, "two", user(71), null);
        VersionView view = new VersionView(data, "two");
        assertThat(view.binds("")).containsExactly(new Bind("", true));
        assertThat(status(data.resolve("key"))).isEqualTo("70 600");
        assertThat(status(view.files().resolve("key"))).isEqualTo("71 600");
        view.close();
        assertThat(list(data)).containsExactly("key=1");
    }

    @Test
    void aReadOnlyTreeSharesTheIntactFilesOfAnEarlierVersion() throws IOException {
        Path earlier = data;
        provideReadOnly(tree("changed=1111", "d/", "d/same=2222", "damaged=3333", "mode=4444", "was=5555"), null);
        Files.writeString(earlier.resolve("damaged"), "oops");
        Files.setAttribute(earlier.resolve("mode"), "unix:mode", 0755);
        managers.downloads = 0;

        data = Files.createDirectories(home.resolve("next/_data"));
        provideReadOnly(
                tree("changed=6666", "d/", "d/same=2222", "damaged=3333", "mode=4444", "was/", "was/f=5555"), earlier);
        assertThat(list(data))
                .containsExactly(
                        "changed=6666", "d/", "d/same=2222", "damaged=3333", "mode=4444", "was/", "was/f=5555");
        assertThat(managers.downloads).isEqualTo(4);
        assertThat(Files.isSameFile(data.resolve("d/same"), earlier.resolve("d/same")))
                .isTrue();
        assertThat(status(earlier.resolve("mode"))).isEqualTo("0 755");
        assertThat(Files.readString(earlier.resolve("changed"))).isEqualTo("1111");

        data = Files.createDirectories(home.resolve("private/_data"));
        provideReadOnly(tree("d/", "d/same=2222", "key=1"), earlier);
        assertThat(status(data.resolve("d/same"))).isEqualTo("70 644");
        assertThat(status(earlier.resolve("d/same"))).isEqualTo("0 644");

        data = Files.createDirectories(home.resolve("last/_data"));
        provideReadOnly(tree("f=1"), home.resolve("removed/_data"));
        assertThat(list(data)).containsExactly("f=1");
    }

    @Test
    void aReadOnlyTreeOutlivesTheVersionsThatItSharesFilesWith() throws IOException {
        Path first = data;
        provideReadOnly(tree("gone=1111", "link>same", "same=2222", "unsealed=3333"), null);
        Files.setLastModifiedTime(first.resolve("unsealed"), FileTime.fromMillis(0));
        data = Files.createDirectories(home.resolve("next/_data"));
        managers.downloadsMax = managers.downloads;
        provideReadOnly(tree("empty=", "link>empty", "same=2222", "unsealed=3333"), first);

        assertThat(list(first)).containsExactly("gone=1111", "link>same", "same=2222", "unsealed=3333");
        AtomicFiles.deleteTree(first);
        assertThat(list(data)).containsExactly("empty=", "link>empty", "same=2222", "unsealed=3333");
    }

    @Test
    void aReadOnlyTreeDownloadsOnlyTheChangedPartsOfAFile() throws IOException {
        Path first = data;
        provideReadOnly(tree("edited=111122223333", "moved=44445555", "truncated=6666"), null);
        Files.writeString(first.resolve("truncated"), "6");
        data = Files.createDirectories(home.resolve("next/_data"));
        managers.downloads = 0;
        provideReadOnly(tree("edited=1111xxxx3333", "moved=55554444", "truncated=66667777"), first);

        assertThat(list(data)).containsExactly("edited=1111xxxx3333", "moved=55554444", "truncated=66667777");
        assertThat(managers.downloads).isEqualTo(1 + 2 + 2);
        assertThat(first.resolve("edited")).hasContent("111122223333");
    }

    @Test
    void anInterruptedReadOnlyTreeResumesWithItsIntactFiles() throws IOException {
        String tree = tree("d/", "d/intact=1111", "d/link>x", "lost=2222", "partial=33334444");
        managers.downloadsMax = 3;
        assertThatThrownBy(() -> provideReadOnly(tree, null)).hasMessage("no manager is reachable");
        assertThat(data).isEmptyDirectory();

        // A power loss can keep a file's metadata without its content.
        Path lost = ShippedVolume.stateDirectory(data).resolve("staging-whole-" + tree + "/lost");
        FileTime sealed = Files.getLastModifiedTime(lost);
        Files.setLastModifiedTime(Files.write(lost, new byte[4]), sealed);
        managers.downloadsMax = 6;
        provideReadOnly(tree, null);
        assertThat(list(data)).containsExactly("d/", "d/intact=1111", "d/link>x", "lost=2222", "partial=33334444");
    }

    @Test
    void completesAReadOnlyTreeThatWasPartlyMovedIntoItsVolume() throws IOException {
        String tree = tree("a=1111", "d/", "d/b=2222");
        managers.downloadsMax = 1;
        assertThatThrownBy(() -> provideReadOnly(tree, null)).hasMessage("no manager is reachable");
        Path staged = ShippedVolume.stateDirectory(data).resolve("staging-whole-" + tree);
        Files.move(staged.resolve("a"), data.resolve("a"));
        managers.downloadsMax = 2;
        provideReadOnly(tree, null);
        assertThat(list(data)).containsExactly("a=1111", "d/", "d/b=2222");
        assertThat(staged).doesNotExist();
    }

    private void provideReadOnly(String tree, @Nullable Path earlier) throws IOException {
        volume().provideReadOnly(new ShippedVersion(tree, null, 0), "task", user(70), earlier);
    }

    @Test
    void aJobsViewChangesTheVolumeOnlyByWhatTheJobWrites() throws IOException {
        apply(tree("code=1", "sql/", "sql/1=a", "sql/done/", "sql/gone=g"));
        String next =
                tree("code=2", "sql/", "sql/1=a", "sql/2=b", "sql/done/", "sql/gone=g", "sql/more/", "sql/more/3=c");
        apply(new ShippedVersion(next, null, 0), 0, Isolation.ALL_FILES);
        VersionView view = new VersionView(data, "task");
        assertThat(view.binds(""))
                .containsExactly(
                        new Bind("", false),
                        new Bind("code", true),
                        new Bind("sql", true),
                        new Bind("sql/done", false));
        assertThat(view.binds("sql/2")).containsExactly(new Bind("sql/2", true));
        assertThat(list(view.files())).contains("code=2", "sql/1=a", "sql/2=b", "sql/more/3=c");
        assertThat(list(data)).containsExactly("code=1", "sql/", "sql/1=a", "sql/done/", "sql/gone=g");

        Files.writeString(view.files().resolve("sql/log"), "job");
        Files.writeString(view.files().resolve("sql/more/out"), "job");
        Files.delete(view.files().resolve("sql/gone"));
        Files.move(view.files().resolve("sql/1"), view.files().resolve("sql/1.done"));
        Files.writeString(data.resolve("sql/web"), "web");
        view.close();
        assertThat(list(data))
                .containsExactly(
                        "code=1",
                        "sql/",
                        "sql/1.done=a",
                        "sql/done/",
                        "sql/log=job",
                        "sql/more/",
                        "sql/more/out=job",
                        "sql/web=web");
        assertThat(view.exists()).isFalse();

        int downloads = managers.downloads;
        apply(next);
        assertThat(list(data)).contains("code=2", "sql/2=b", "sql/more/3=c").doesNotContain("sql/1=a");
        assertThat(managers.downloads).isEqualTo(downloads);
    }

    @Test
    void aServicesViewHoldsBackChangedFilesOnly() throws IOException {
        apply(tree("code=1"));
        String next = tree("code=2", "new=2");
        apply(new ShippedVersion(next, null, 0), 0, Isolation.CHANGED_FILES);
        assertThat(list(data)).containsExactly("code=1", "new=2");
        Path mounted = new VersionView(data, "task").files().resolve("code");
        Files.writeString(mounted, "edited");
        volume().provide(
                        new ShippedVersion(next, null, 0),
                        new ShippedVolume.Consumer("last", user(0), true, false, Isolation.NONE),
                        () -> kept);
        assertThat(list(data)).containsExactly("code=edited", "new=2");
    }

    @Test
    void updatesSeededFilesAndRollsThemBack() throws IOException {
        String seed = tree("app=1", "db=rows", "deleted=1", "edited=1");
        ShippedVersion seeded = new ShippedVersion(tree(), seed, 0);
        apply(seeded);
        Files.delete(data.resolve("deleted"));
        Files.writeString(data.resolve("edited"), "X");

        ShippedVersion second = edited(seeded, 1, tree("app=2", "d/", "d/new=2", "deleted=2", "edited=2"), "-");
        ShippedVersion third = edited(seeded, 2, tree("app=3", "d/", "d/new=3", "more=3"), "-");
        apply(second);
        assertThat(list(data)).containsExactly("app=2", "d/", "d/new=2", "db=rows", "edited=X");
        apply(third);
        apply(second);
        assertThat(list(data)).containsExactly("app=2", "d/", "d/new=2", "db=rows", "edited=X");
        apply(third);
        Files.writeString(data.resolve("more"), "X");
        apply(seeded);
        assertThat(list(data)).containsExactly("app=1", "db=rows", "edited=X", "more=X");
        assertThat(ShippedVolume.stateDirectory(data)).isDirectoryNotContaining("glob:**/undo-*");
    }

    @Test
    void aVersionWithoutAnUntrackedFileLeavesItAlone() throws IOException {
        ShippedVersion seeded = new ShippedVersion(tree(), tree("app=1"), 0);
        apply(seeded);
        apply(edited(seeded, 1, tree("app=2", "new=2"), "-"));
        ShippedVersion clone = edited(new ShippedVersion(tree("tracked=1"), null, 0), 2, "-", "-");
        apply(clone);
        assertThat(list(data)).containsExactly("app=2", "new=2", "tracked=1");
        apply(edited(clone, 3, tree("app=3"), "-"));
        apply(clone);
        assertThat(list(data)).containsExactly("app=2", "new=2", "tracked=1");
    }

    @Test
    void removesOnlyUnchangedFilesAndBringsThemBack() throws IOException {
        ShippedVersion first = new ShippedVersion(
                tree("edited=1", "old/", "old/conf=1", "used/", "used/conf=1"), tree("link>x", "seeded=1"), 0);
        apply(first);
        Files.writeString(data.resolve("edited"), "X");
        Files.writeString(data.resolve("own"), "X");
        Files.writeString(data.resolve("used/log"), "X");
        List<String> before = list(data);

        apply(edited(
                new ShippedVersion(tree("new/", "new/conf=1"), first.seed(), 0),
                1,
                "-",
                removed("edited", "link", "old/", "old/conf", "own", "seeded", "used/", "used/conf")));
        assertThat(list(data)).containsExactly("edited=X", "new/", "new/conf=1", "own=X", "used/", "used/log=X");
        assertThat(list(kept)).containsExactly("link>x", "old/", "old/conf=1", "seeded=1", "used/", "used/conf=1");
        apply(first);
        assertThat(list(data)).isEqualTo(before);
        assertThat(list(kept)).as("what the rollback removes").contains("new/conf=1");
    }

    @Test
    void aRemovedFileReturnsWithALaterVersion() throws IOException {
        ShippedVersion seeded = new ShippedVersion(tree(), tree("a=1", "b=1"), 0);
        apply(seeded);
        apply(edited(seeded, 1, "-", removed("a")));
        apply(edited(seeded, 2, tree("a=1"), "-"));
        assertThat(list(data)).containsExactly("a=1", "b=1");

        AtomicFiles.deleteTree(data);
        Files.createDirectory(data);
        apply(edited(seeded, 3, tree("b=3"), removed("a")));
        assertThat(list(data)).as("a new volume").containsExactly("b=3");
        assertThat(list(kept)).containsExactly("a=1");
    }

    @Test
    void aRollbackAfterAFailedDownloadRestoresRemovedFiles() throws IOException {
        ShippedVersion first = new ShippedVersion(tree("old=1", "other=1"), null, 0);
        apply(first);
        managers.downloadsMax = managers.downloads;
        ShippedVersion moved = edited(new ShippedVersion(tree("new=2", "other=1"), null, 0), 1, "-", removed("old"));
        assertThatThrownBy(() -> apply(moved)).hasMessage("no manager is reachable");
        apply(first);
        assertThat(list(data)).containsExactly("old=1", "other=1");
    }

    @Test
    void runningTasksKeepTheFilesThatANewVersionRemoves() throws IOException {
        ShippedVersion first = edited(new ShippedVersion(tree("old=1"), null, 0), 1, "-", "-");
        ShippedVersion moved = edited(new ShippedVersion(tree("new=1"), null, 0), 2, "-", removed("old"));
        apply(first);
        VersionView view = new VersionView(data, "task");

        apply(moved, 0, Isolation.ALL_FILES);
        assertThat(list(view.files())).containsExactly("new=1");
        view.close();
        assertThat(list(data)).containsExactly("old=1");

        apply(moved, 0, Isolation.CHANGED_FILES);
        assertThat(view.binds("")).containsExactly(new Bind("", false), new Bind("old", true));
        assertThat(list(view.files())).containsExactly("old=");
        view.close();
        assertThat(list(data)).containsExactly("new=1", "old=1");

        // That version has failed, and the next one gets the same revision.
        apply(edited(new ShippedVersion(tree("old=2"), null, 0), 2, "-", "-"));
        assertThat(list(data)).containsExactly("old=2");
    }

    @Test
    void keepsTheUndoRecordsOfTenVersions() throws IOException {
        ShippedVersion seeded = new ShippedVersion(tree("kept=0"), null, 0);
        apply(seeded);
        for (int revision = 1; revision <= 12; revision++) {
            apply(edited(seeded, revision, tree(revision + "=x"), "-"));
        }
        apply(seeded);
        assertThat(list(data)).containsExactly("1=x", "2=x", "kept=0");
    }

    @Test
    void tellsWhichVersionTheApplicationHasChanged() throws IOException {
        apply(tree("both=1", "theirs=1"));
        for (String name : List.of("both", "own", "theirs")) {
            Files.writeString(data.resolve(name), "X");
        }
        assertThat(VolumeDifferences.of(data, managers.open(tree("both=2", "own=2", "theirs=1")))
                        .listed())
                .map(file -> file.path() + " " + file.shipped())
                .containsExactly("both OTHER", "own UNKNOWN", "theirs THIS");
    }

    private static ShippedVersion edited(ShippedVersion base, long revision, String untracked, String removed) {
        return new ShippedVersion(base.tree(), base.seed(), 0, new ShippedVersion.Edits(revision, untracked, removed));
    }

    private String removed(String... paths) {
        List<Entry> entries = new ArrayList<>(List.of(Entry.directory("", 0755)));
        for (String path : paths) {
            entries.add(
                    path.endsWith("/")
                            ? Entry.directory(path.substring(0, path.length() - 1), ShippedFiles.REMOVED_MODE)
                            : Entry.file(path, ShippedFiles.REMOVED_MODE, 0, Digests.of(new byte[0])));
        }
        return managers.store(FileTreeWriter.index(List.of(), entries));
    }

    private void apply(ShippedVersion version) throws IOException {
        apply(version, 0, Isolation.NONE);
    }

    private ShippedVolume volume() {
        return new ShippedVolume(data, managers, "shop");
    }

    private static ContainerUser user(long id) {
        return new ContainerUser(id, id, List.of(), "/");
    }

    private void apply(String tree) throws IOException {
        apply(new ShippedVersion(tree, null, 0), 0, Isolation.NONE);
    }

    private void apply(ShippedVersion version, long uid, Isolation isolation) throws IOException {
        volume().provide(version, new ShippedVolume.Consumer("task", user(uid), true, false, isolation), () -> kept);
    }

    private List<String> differences(String tree) throws IOException {
        return VolumeDifferences.of(data, managers.open(tree)).listed().stream()
                .map(file -> file.path()
                        + (file.missing() ? " missing" : " changed")
                        + (file.updatable() ? " updatable" : ""))
                .toList();
    }

    private String tree(String... descriptions) {
        List<Entry> entries = new ArrayList<>(List.of(Entry.directory("", 0755)));
        ByteArrayOutputStream content = new ByteArrayOutputStream();
        for (String description : descriptions) {
            String[] fields = description.split("[=>]", -1);
            if (fields.length == 1) {
                entries.add(Entry.directory(description.substring(0, description.length() - 1), 0755));
            } else if (description.contains(">")) {
                entries.add(Entry.symlink(fields[0], fields[1]));
            } else {
                byte[] bytes = fields[1].getBytes(UTF_8);
                entries.add(
                        Entry.file(fields[0], fields[0].equals("key") ? 0600 : 0644, bytes.length, Digests.of(bytes)));
                content.writeBytes(bytes);
            }
        }
        byte[] all = content.toByteArray();
        List<Part> parts = new ArrayList<>();
        for (int from = 0; from < all.length; from += PART_BYTES) {
            byte[] part = Arrays.copyOfRange(all, from, Math.min(all.length, from + PART_BYTES));
            parts.add(new Part(managers.store(part), part.length));
        }
        return managers.store(FileTreeWriter.index(parts, entries));
    }

    private static List<String> list(Path root) throws IOException {
        Map<String, String> found = new TreeMap<>(FileTree::compare);
        try (Stream<Path> paths = Files.walk(root)) {
            for (Path path : paths.skip(1).toList()) {
                String name = root.relativize(path).toString();
                found.put(
                        name,
                        Files.isSymbolicLink(path)
                                ? name + ">" + Files.readSymbolicLink(path)
                                : Files.isDirectory(path) ? name + "/" : name + "=" + Files.readString(path));
            }
        }
        return List.copyOf(found.values());
    }

    private static String status(Path path) {
        try {
            int mode = (int) Files.getAttribute(path, "unix:mode", LinkOption.NOFOLLOW_LINKS);
            return Files.getAttribute(path, "unix:uid", LinkOption.NOFOLLOW_LINKS) + " "
                    + Integer.toOctalString(mode & 07777);
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }
}
