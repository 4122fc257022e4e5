package io.skep.provision.apply;

import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.StateBackupRequest;
import io.skep.apitypes.backup.StateBackupRoutes;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.certs.PrivateFiles;
import io.skep.common.text.TextDecoder;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.provision.host.SkepHost;
import java.io.Closeable;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The directory on this computer with a cluster's secrets, which {@code cluster.yaml} must not hold. */
public record ClusterDirectory(Path path) {
    static final String REPOSITORY_PASSWORD = "restic-password";
    static final String BACKUP_KEY = "backup-key.txt";
    private static final String CLUSTER_ID = "cluster-id";
    private static final String FILE = "cluster-file";
    private static final String REPOSITORY = "backup-repository";

    public Path certificates() {
        return path.resolve("certs");
    }

    /** Returns the directory with the copies of the files that the cluster file names. */
    public Path namedFiles() {
        return path.resolve("files");
    }

    /** Records the cluster's ID and its backup repository, which a restore needs when no manager is left to ask. */
    public void remember(ApiClient manager) throws IOException {
        Files.writeString(path.resolve(CLUSTER_ID), manager.get("/swarm").text("ID"));
        Files.writeString(
                path.resolve(REPOSITORY), manager.call(BackupRoutes.STATUS.at()).location());
    }

    /** Returns the recorded ID of the cluster, or an empty string. */
    public String clusterId() throws IOException {
        return recorded(CLUSTER_ID);
    }

    public void rememberFile(Path clusterFile) throws IOException {
        PrivateFiles.createDirectory(path);
        Files.writeString(path.resolve(FILE), clusterFile.toAbsolutePath().toString());
    }

    /** Returns the cluster file that was last applied, if it still exists. */
    public Optional<Path> file() throws IOException {
        return Optional.of(Path.of(recorded(FILE))).filter(Files::isRegularFile);
    }

    String repository() throws IOException {
        return recorded(REPOSITORY);
    }

    private String recorded(String name) throws IOException {
        return Files.exists(path.resolve(name))
                ? Files.readString(path.resolve(name)).strip()
                : "";
    }

    /** Keeps other commands from changing the cluster until the result is closed. */
    public Closeable lock() throws IOException {
        PrivateFiles.createDirectory(path);
        FileChannel channel =
                FileChannel.open(path.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        if (channel.tryLock() == null) {
            channel.close();
            throw new IOException("another skep cluster command is changing this cluster; wait until it ends");
        }
        return channel;
    }

    /** Returns the file with the password of the backup repository, which is generated on first use. */
    Path repositoryPassword() throws IOException {
        byte[] random = new byte[24];
        new SecureRandom().nextBytes(random);
        return secret(REPOSITORY_PASSWORD, HexFormat.of().formatHex(random) + "\n");
    }

    /** Writes an encrypted backup of the cluster state from a manager, and returns its file. */
    Path backUp(SkepHost manager, Instant now) throws IOException {
        Path keyFile = secret(BACKUP_KEY, AgePrivateKey.generate().fileText());
        AgePrivateKey key = AgePrivateKey.parseFile(TextDecoder.read(keyFile)).getFirst();
        String name = "before-upgrade-"
                + now.truncatedTo(ChronoUnit.SECONDS).toString().replaceAll("[-:]", "");
        byte[] encrypted = manager.api()
                .download(ApiRequest.of(StateBackupRoutes.CREATE
                        .at()
                        .withBody(new StateBackupRequest(List.of(key.publicKey().text())))));
        if (new AgeFile(encrypted).decrypt(List.of(key)) == null) {
            throw new IOException("the manager encrypted the backup to another key");
        }
        PrivateFiles.createDirectory(path.resolve("backups"));
        Path file = path.resolve("backups").resolve(name + ".age");
        PrivateFiles.write(file, encrypted, PrivateFiles.Readers.OWNER);
        return file;
    }

    /** Returns the newest file of {@link #backUp} that {@code skep recover} reads, or null. */
    @Nullable
    Path latestBackup() throws IOException {
        if (!Files.isDirectory(path.resolve("backups"))) {
            return null;
        }
        try (Stream<Path> files = Files.list(path.resolve("backups"))) {
            return files.filter(file -> String.valueOf(file.getFileName()).matches("before-upgrade-\\w+\\.age"))
                    .max(Comparator.naturalOrder())
                    .orElse(null);
        }
    }

    private Path secret(String name, String initial) throws IOException {
        Path file = path.resolve(name);
        if (!Files.exists(file)) {
            PrivateFiles.write(file, initial.getBytes(StandardCharsets.UTF_8), PrivateFiles.Readers.OWNER);
        }
        return file;
    }
}
