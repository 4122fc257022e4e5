package io.skep.operations.project;

import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.backup.restic.ResticDirectories;
import io.skep.certs.PrivateFiles;
import io.skep.engine.copy.ObservedTree;
import io.skep.engine.copy.TreeCapture;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.task.data.path.HostPathStaging;
import io.skep.task.data.path.PathSwap;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The encrypted tar archives of one app's files. Their key reaches the repository only inside the recipe, which the
 * nodes' key does not open. An archive stays on the node while its files do not change, so that it is uploaded once.
 */
final class SealedArchives {
    /** Unlike the engine's archives, these have all extended attributes, and exact times. */
    private static final List<String> TAR =
            List.of("tar", "--numeric-owner", "--xattrs", "--xattrs-include=*", "--acls");

    private final Path directory;
    private final Path scratch;
    private final AgePrivateKey key;

    SealedArchives(ResticDirectories directories, String app) throws IOException {
        Path home = directories.sealed().resolve(HostPathStaging.fileName(app));
        Path keyFile = home.resolve("key");
        if (!Files.exists(keyFile)) {
            AtomicFiles.deleteTree(home);
            PrivateFiles.createDirectory(home);
            PrivateFiles.write(
                    keyFile,
                    AgePrivateKey.generate().fileText().getBytes(StandardCharsets.US_ASCII),
                    PrivateFiles.Readers.OWNER);
        }
        this.key = AgePrivateKey.parseFile(Files.readString(keyFile)).getFirst();
        this.directory = Files.createDirectories(home.resolve("archives")).toRealPath();
        this.scratch = home.resolve("scratch");
    }

    /** Deletes the archives of all other apps. */
    static void retain(ResticDirectories directories, List<String> apps) throws IOException {
        Set<String> kept = apps.stream().map(HostPathStaging::fileName).collect(Collectors.toSet());
        for (Path home : PathSwap.entries(directories.sealed(), name -> !kept.contains(name))) {
            AtomicFiles.deleteTree(home);
        }
    }

    Path directory() {
        return directory;
    }

    String keyText() {
        return key.fileText();
    }

    /** Returns the path of the archive that has a tree as it was observed. */
    Path archiveOf(ObservedTree observed) {
        return directory.resolve(
                HostPathStaging.fileName(observed.tree().root() + "/" + observed.fingerprint()) + ".tar.age");
    }

    /** Archives a tree, unless that has been done. One that has just been written waits for its capture. */
    void provide(ObservedTree tree) throws IOException, InterruptedException {
        if (tree.isSettled() && !Files.exists(archiveOf(tree))) {
            add(tree);
        }
    }

    /** Deletes the archives of all other trees, and of earlier versions. */
    void retain(Collection<ObservedTree> trees) throws IOException {
        Set<Path> wanted = trees.stream().map(this::archiveOf).collect(Collectors.toSet());
        for (Path archive : PathSwap.entries(directory, _ -> true)) {
            if (!wanted.contains(archive)) {
                Files.delete(archive);
            }
        }
    }

    /** Through a copy, because a container could lead tar out of the tree with a symbolic link. */
    private void add(ObservedTree tree) throws IOException, InterruptedException {
        AtomicFiles.deleteTree(scratch);
        TreeCapture.Source source = new TreeCapture.Source(tree, false);
        try (TreeCapture capture = new TreeCapture(List.of(source), scratch)) {
            capture.catchUp();
            var _ = capture.finish();
            Path archive = scratch.resolve("archive");
            write(capture.copyOf(source), archive);
            DiskSync.fileSystem(scratch);
            Files.move(archive, archiveOf(tree));
        } finally {
            AtomicFiles.deleteTree(scratch);
        }
    }

    /** Archives a copy that nothing writes to. */
    void write(Path copy, Path archive) throws IOException, InterruptedException {
        try (OutputStream out = Files.newOutputStream(archive)) {
            HostProgram.run(
                    tar(
                            "--create",
                            "--format=posix",
                            "--sparse",
                            "--file=-",
                            "--directory=" + copy.getParent(),
                            "./" + copy.getFileName()),
                    process -> AgeFile.encrypt(process.getInputStream(), List.of(key.publicKey()), out));
        }
    }

    /** Unpacks an archive in an empty directory. */
    static void extract(Path archive, String keyText, Path into) throws IOException, InterruptedException {
        try (InputStream in = Files.newInputStream(archive)) {
            HostProgram.run(
                    tar("--extract", "--same-permissions", "--ignore-zeros", "--file=-", "--directory=" + into),
                    process -> AgeFile.decrypt(
                            in, AgePrivateKey.parseFile(keyText).getFirst(), process.getOutputStream()));
        }
    }

    private static List<String> tar(String... arguments) {
        return Stream.concat(TAR.stream(), Stream.of(arguments)).toList();
    }
}
