package io.skep.backup.restic;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.skep.backup.run.RepositorySetup;
import io.skep.linux.FileStatus;
import io.skep.wire.BackupRepository;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the real restic. Its servers are on the loopback address. */
@Tag("slow")
final class ResticTest {
    private static final String PASSWORD = "the repository's password";
    /** bin/test only downloads sshd, because installing it would give access to this machine. */
    private static final String START_SSHD = """
            for package in "$0"/*.deb; do dpkg-deb --extract "$package" sshd; done
            { cat /etc/passwd; echo sshd:x:65533:65534::/run/sshd:/usr/sbin/nologin; } >passwd
            mount --bind passwd /etc/passwd
            mount -t tmpfs tmpfs /run
            mkdir -m 755 /run/sshd
            export LD_LIBRARY_PATH="$(echo "$PWD"/sshd/usr/lib/*-linux-gnu)"
            exec "$PWD/sshd/usr/sbin/sshd" -De -f "$1"
            """;

    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @TempDir
    Path root;

    private ResticDirectories directories() {
        return ResticDirectories.of(root.resolve("data"), root.resolve("exec root"));
    }

    private static BackupRepository.Builder repository(String location) {
        return BackupRepository.newBuilder().setLocation(location).setPassword(PASSWORD);
    }

    private void generateKey(String name) throws Exception {
        assertThat(new ProcessBuilder(
                                "ssh-keygen",
                                "-qt",
                                "ed25519",
                                "-N",
                                "",
                                "-f",
                                root.resolve(name).toString())
                        .start()
                        .waitFor())
                .isZero();
    }

    @Test
    @Tag("privileged")
    void backsUpAndRestoresOverSftp() throws Exception {
        generateKey("client");
        generateKey("host");
        int port;
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = free.getLocalPort();
        }
        Path config = Files.writeString(root.resolve("sshd_config"), """
                ListenAddress 127.0.0.1:%s
                HostKey %s/host
                AuthorizedKeysFile %s/client.pub
                StrictModes no
                UsePAM yes
                PidFile none
                Subsystem sftp internal-sftp
                """.formatted(port, root, root));
        Path packages = Path.of(System.getProperty("skep.newer.docker")).resolveSibling("sshd");
        Process server = new ProcessBuilder(
                        "unshare", "--mount", "sh", "-ec", START_SSHD, packages.toString(), config.toString())
                .directory(root.toFile())
                .redirectErrorStream(true)
                .start();
        try {
            assertThat(server.inputReader().readLine()).contains("listening");
            BackupRepository.Builder sftp = repository("sftp://root@127.0.0.1:" + port + "/" + root + "/repository")
                    .setSshPrivateKey(Files.readString(root.resolve("client")));
            String host = "[127.0.0.1]:" + port + " ";
            RepositorySetup setup = new RepositorySetup(directories());
            sftp.setSshKnownHosts(host + Files.readString(root.resolve("client.pub")));
            assertThatThrownBy(() -> setup.prepare(sftp.build(), BackupRepository.getDefaultInstance()))
                    .isInstanceOf(ResticException.class);
            assertThat(root.resolve("repository")).doesNotExist();

            sftp.setSshKnownHosts(host + Files.readString(root.resolve("host.pub")));
            ResticLocation.validate(sftp.build());
            BackupRepository forNodes = setup.prepare(sftp.build(), BackupRepository.getDefaultInstance())
                    .forNodes();
            assertThat(forNodes.getPassword()).isNotEqualTo(PASSWORD);
            roundTrip(forNodes);
            assertThat(directories().credentials()).isEmptyDirectory();
        } finally {
            server.destroyForcibly().waitFor();
        }
    }

    private void roundTrip(BackupRepository repository) throws Exception {
        Path data = Files.createDirectories(root.resolve("volume/_data"));
        Files.setPosixFilePermissions(data, PosixFilePermissions.fromString("rwx--x---"));
        try (Restic restic = new Restic(repository, directories())) {
            Files.writeString(data.resolve("file"), "old");
            String ahead = restic.backUp(data, "one", "volume=a", TIMEOUT, "--time", "2099-01-01 00:00:00")
                    .snapshot();
            Files.writeString(data.resolve("file"), "newer");
            String newest = restic.backUp(data, "one", restic.asLatest("volume=a"), TIMEOUT)
                    .snapshot();
            assertThat(restic.snapshots()).extracting(ResticSnapshot::shortId).containsExactly(ahead, newest);

            restic.forget(List.of(ahead));
            restic.prune();

            assertThat(restic.snapshots()).extracting(ResticSnapshot::tag).containsExactly("volume=a");
            Path restored = restic.restore(newest, root.resolve("restored"));
            assertThat(restored.resolve("file")).hasContent("newer");
            assertThat(Files.getPosixFilePermissions(restored)).isEqualTo(Files.getPosixFilePermissions(data));
        }
    }

    @Test
    void aSparseFileComesBackSparse() throws Exception {
        Path disk =
                Files.createDirectories(root.resolve("volume/_data/machines")).resolve("disk");
        try (FileChannel file = FileChannel.open(disk, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            for (long offset : new long[] {0, (20 << 20) - 2, 64 << 20}) {
                file.write(StandardCharsets.UTF_8.encode("data"), offset);
            }
        }
        try (Restic restic = new Restic(localRepository(), directories())) {
            String snapshot = restic.backUp(root.resolve("volume/_data"), "one", "volume=a", TIMEOUT)
                    .snapshot();

            Path restored = restic.restore(snapshot, root.resolve("restored")).resolve("machines/disk");

            assertThat(Files.mismatch(restored, disk)).isEqualTo(-1);
            assertThat(Files.getLastModifiedTime(restored)).isEqualTo(Files.getLastModifiedTime(disk));
            assertThat(FileStatus.of(restored.toString(), false).allocatedBytes())
                    .isLessThan(4 << 20);
        }
    }

    private BackupRepository localRepository() throws Exception {
        return new RepositorySetup(directories())
                .prepare(
                        repository(root.resolve("repository").toString()).build(),
                        BackupRepository.getDefaultInstance())
                .forNodes();
    }

    /** The cause also distinguishes a file that was deleted just before restic opened it from an unreadable one. */
    @Test
    @Tag("privileged")
    void aFileThatCannotBeOpenedFailsTheBackupWithTheCause() throws Exception {
        Path data = Files.createDirectories(root.resolve("volume/_data"));
        String file = Files.createFile(data.resolve("write-only")).toString();
        // Even root cannot open this one for reading.
        assertThat(new ProcessBuilder("mount", "--bind", "-r", "/proc/sys/vm/compact_memory", file)
                        .start()
                        .waitFor())
                .isZero();
        try (Restic restic = new Restic(localRepository(), directories())) {
            assertThatThrownBy(() -> restic.backUp(data, "one", "volume=a", TIMEOUT))
                    .hasMessageContaining("_data/write-only: permission denied");
            assertThat(restic.snapshots()).isEmpty();
        } finally {
            new ProcessBuilder("umount", file).start().waitFor();
        }
    }

    @Test
    @Timeout(value = 110, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void retagsASnapshot() throws Exception {
        Path data = Files.createDirectories(root.resolve("volume/_data"));
        try (Restic restic = new Restic(localRepository(), directories())) {
            String first =
                    restic.backUp(data, "one", ResticSnapshot.PARTIAL, TIMEOUT).snapshot();
            String id = restic.retag(first, "volume=a,number=7").orElseThrow();
            assertThat(restic.snapshots()).singleElement().satisfies(snapshot -> {
                assertThat(snapshot.id()).startsWith(id);
                assertThat(snapshot.tag()).isEqualTo("volume=a");
                assertThat(snapshot.number()).isEqualTo(7);
            });
        }
    }

    @Test
    @Tag("full")
    void aDiscardedSnapshotDoesNotCountWhereDeletionIsDenied() throws Exception {
        BackupRepository local = localRepository();
        Process server = new ProcessBuilder(
                        "rclone",
                        "serve",
                        "restic",
                        "--config=",
                        "--append-only",
                        "--addr=127.0.0.1:0",
                        local.getLocation())
                .start();
        try {
            String url = server.errorReader()
                    .lines()
                    .flatMap(line ->
                            Pattern.compile("http://[0-9.:]+/").matcher(line).results())
                    .findFirst()
                    .orElseThrow()
                    .group();
            try (Restic restic =
                    new Restic(local.toBuilder().setLocation("rest:" + url).build(), directories())) {
                String whole =
                        restic.backUp("file", new byte[1], "one", "volume=a").snapshot();
                String partial =
                        restic.backUp("file", new byte[2], "one", "volume=a").snapshot();
                restic.discard(partial, "one");
                assertThat(root.resolve("repository/snapshots"))
                        .isDirectoryContaining(
                                file -> file.getFileName().toString().startsWith(partial));
                assertThat(restic.snapshots())
                        .extracting(ResticSnapshot::shortId)
                        .containsExactly(whole);
            }
        } finally {
            server.destroy();
        }
    }

    @Test
    void doesNotWaitForASnapshotThatIsRemovedDuringTheListing() throws Exception {
        BackupRepository local = localRepository();
        String kept;
        try (Restic restic = new Restic(local, directories())) {
            kept = restic.backUp("file", new byte[1], "one", "volume=a").snapshot();
        }
        Path removed = Files.writeString(root.resolve("repository/snapshots/" + "0".repeat(64)), "old");
        AtomicInteger attempts = new AtomicInteger();
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            Path path = root.resolve("repository" + exchange.getRequestURI().getPath());
            if (path.equals(removed) && exchange.getRequestMethod().equals("GET")) {
                attempts.incrementAndGet();
                Files.deleteIfExists(removed);
            }
            serveRest(exchange, path);
        });
        server.start();
        String location = "rest:http://127.0.0.1:" + server.getAddress().getPort() + "/";
        try (Restic restic = new Restic(local.toBuilder().setLocation(location).build(), directories())) {
            assertThat(restic.snapshots()).extracting(ResticSnapshot::shortId).containsExactly(kept);
            // restic 0.14 gives up after ten retries.
            assertThat(attempts).hasValueBetween(1, 9);
        } finally {
            server.stop(0);
        }
    }

    private static void serveRest(HttpExchange exchange, Path path) throws IOException {
        try (exchange) {
            if (!Files.exists(path)) {
                exchange.sendResponseHeaders(404, -1);
            } else if (exchange.getRequestMethod().equals("HEAD")) {
                exchange.getResponseHeaders().set("Content-Length", String.valueOf(Files.size(path)));
                exchange.sendResponseHeaders(200, -1);
            } else {
                String[] names = path.toFile().list();
                byte[] body = names == null
                        ? Files.readAllBytes(path)
                        : ("[\"" + String.join("\",\"", names) + "\"]").getBytes(ISO_8859_1);
                exchange.sendResponseHeaders(200, body.length);
                exchange.getResponseBody().write(body);
            }
        }
    }

    @Test
    void aSlowUploadIsNoStall() throws Exception {
        Path data = Files.createDirectories(root.resolve("volume/_data"));
        byte[] bytes = new byte[1 << 20];
        new Random(1).nextBytes(bytes);
        Files.write(data.resolve("db"), bytes);
        try (Restic restic = new Restic(localRepository(), directories())) {
            restic.setStallLimit(Duration.ofSeconds(10));
            // The file is read at once, and its upload then takes 15 s.
            assertThat(restic.backUp(data, "one", "volume=a", TIMEOUT, "--limit-upload=64")
                            .complete())
                    .isTrue();
        }
    }

    @Test
    void restoresDespiteAnExclusiveLock() throws Exception {
        Path data = Files.createDirectories(root.resolve("volume/_data"));
        Files.writeString(data.resolve("db"), "rows");
        Path pipe = root.resolve("pipe");
        assertThat(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor())
                .isZero();
        BackupRepository local = localRepository();
        try (Restic restic = new Restic(local, directories())) {
            String snapshot = restic.backUp(data, "one", "volume=a", TIMEOUT).snapshot();
            // It locks the repository, and then waits for the new password.
            ProcessBuilder command = new ProcessBuilder(
                    "restic",
                    "--no-cache",
                    "--repo=" + root + "/repository",
                    "key",
                    "passwd",
                    "--new-password-file=" + pipe);
            command.environment().put("RESTIC_PASSWORD", PASSWORD);
            Process holder = command.start();
            try (var _ = Files.newOutputStream(pipe)) {
                assertThat(root.resolve("repository/locks")).isNotEmptyDirectory();
                assertThat(restic.retag(snapshot, "volume=b")).isEmpty();

                assertThat(new RepositorySetup(directories())
                                .prepare(repository(local.getLocation()).build(), local))
                        .isEqualTo(new RepositorySetup.Prepared(local, false));
                assertThat(restic.restore(snapshot, root.resolve("restored")).resolve("db"))
                        .hasContent("rows");
            } finally {
                holder.destroyForcibly().waitFor();
            }
        }
    }

    @Test
    void filesThatVanishDoNotFailALiveBackup() throws Exception {
        Path data = Files.createDirectories(root.resolve("volume/_data"));
        Files.writeString(data.resolve("db"), "rows");
        BackupRepository local = localRepository();
        AtomicBoolean done = new AtomicBoolean();
        FutureTask<Void> writer = new FutureTask<>(() -> {
            while (!done.get()) {
                for (int i = 0; i < 50; i++) {
                    Files.createFile(data.resolve("journal-" + i));
                }
                for (int i = 0; i < 50; i++) {
                    Files.delete(data.resolve("journal-" + i));
                }
            }
            return null;
        });
        Thread.ofPlatform().start(writer);
        try (Restic restic = new Restic(local, directories())) {
            Restic.Saved saved = restic.backUp(data, "one", "volume=a", TIMEOUT);
            for (int attempt = 0; attempt < 50 && saved.complete(); attempt++) {
                saved = restic.backUp(data, "one", "volume=a", TIMEOUT);
            }

            assertThat(saved.complete()).isFalse();
            assertThat(restic.dump(saved.snapshot(), "_data/db", 100))
                    .asString()
                    .isEqualTo("rows");
        } finally {
            done.set(true);
            writer.get();
        }
    }

    @Test
    void s3CredentialsReachTheServerButNoProcessListOrError() throws Exception {
        String secret = "s3/secret+#;key";
        List<String> authorizations = new CopyOnWriteArrayList<>();
        List<String> processes = new CopyOnWriteArrayList<>();
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            authorizations.add(exchange.getRequestHeaders().getFirst("Authorization"));
            for (ProcessHandle child : ProcessHandle.current().children().toList()) {
                for (String file : List.of("cmdline", "environ")) {
                    processes.add(Files.readString(Path.of("/proc/" + child.pid(), file), ISO_8859_1));
                }
            }
            byte[] body = "<Error><Code>InvalidAccessKeyId</Code><Message>no key ACCESSKEYID</Message></Error>"
                    .getBytes(ISO_8859_1);
            exchange.sendResponseHeaders(403, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
        BackupRepository s3 = repository(
                        "s3:http://127.0.0.1:" + server.getAddress().getPort() + "/bucket")
                .setS3AccessKeyId("ACCESSKEYID")
                .setS3SecretAccessKey(secret)
                .build();
        try (Restic restic = new Restic(s3, directories())) {
            assertThatThrownBy(restic::keyId).hasMessageContaining("no key (hidden)");
        } finally {
            server.stop(0);
        }
        assertThat(authorizations).isNotEmpty().allMatch(header -> header.contains("Credential=ACCESSKEYID/"));
        assertThat(processes.toString()).contains("restic").doesNotContain(secret, PASSWORD, "ACCESSKEYID");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "relative/path",
                "rclone:remote:path",
                "sftp:-oProxyCommand=x:/path",
                "sftp://user:hunter2@127.0.0.1//path",
                "sftp:user:hunter2@127.0.0.1:/path",
                "s3:https://key:hunter2@127.0.0.1/bucket",
                "s3:https://127.0.0.1/without-keys",
                "/line\nbreak"
            })
    void rejectsALocationWithoutRepeatingIt(String location) {
        assertThatThrownBy(() -> ResticLocation.validate(repository(location).build()))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageNotContaining("hunter2");
    }
}
