package io.skep.backup.adopt;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.UnlockKey;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.DockerRaftEntry;
import io.skep.wire.DockerRaftMember;
import io.skep.wire.DockerWalRecord;
import io.skep.wire.Service;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads the directories of real Docker managers, which {@code src/test/data/make} has saved. */
class DockerSwarmTest {
    static final Path DATA = Path.of("src/test/data");

    private static final String WAL = "raft/wal-v3-encrypted/0000000000000000-0000000000000000.wal";

    @TempDir
    private Path copy;

    static DockerSwarm read(Path directory) throws IOException, CredentialException {
        Path key = directory.resolve("unlock-key");
        UnlockKey unlockKey =
                Files.exists(key) ? UnlockKey.parse(Files.readString(key).strip()) : null;
        return DockerSwarm.read(directory, DockerCredentials.read(directory, unlockKey));
    }

    @ParameterizedTest
    @ValueSource(strings = {"docker-20", "docker-28-autolock"})
    void hasWhatDockersApiReported(String name) throws Exception {
        Path directory = DATA.resolve(name);
        DockerSwarm swarm = read(directory);
        ClusterState state = swarm.state();

        Service web = state.services().values().iterator().next();
        assertThat(web.getId() + " " + web.getMeta().getVersion().getIndex())
                .isEqualTo(Files.readString(directory.resolve("service")).strip());
        assertThat(state.version()).isGreaterThan(web.getMeta().getVersion().getIndex());
        assertThat(Objects.requireNonNull(state.cluster())
                        .getRootCa()
                        .getJoinTokens()
                        .getWorker())
                .isEqualTo(Files.readString(directory.resolve("worker-token")).strip());
        assertThat(state.tasksOfService(web.getId())).hasSize(2);
        assertThat(state.secrets().values())
                .extracting(secret -> secret.getSpec().getData().toStringUtf8())
                .contains("hunter2")
                .doesNotContain("gone\n");
        assertThat(state.networks().values()).extracting(Kind.NETWORK::name).contains("ingress", "shop");
        assertThat(state.configs().values()).extracting(Kind.CONFIG::name).containsExactly("settings");
        assertThat(swarm.members())
                .extracting(DockerRaftMember::getNodeId)
                .containsExactly(state.nodes().values().stream()
                        .filter(node -> node.getSpec().getAnnotations().containsLabels("disk"))
                        .findFirst()
                        .orElseThrow()
                        .getId());
    }

    @Test
    void appliesTheEntriesAfterTheSnapshot() throws Exception {
        assertThat(read(DATA.resolve("docker-28-autolock")).state().secrets().values())
                .extracting(Kind.SECRET::name)
                .containsExactlyInAnyOrder("password", "later");
    }

    @Test
    void namesAMissingOrWrongUnlockKey() {
        Path locked = DATA.resolve("docker-28-autolock");
        assertThatThrownBy(() -> DockerCredentials.read(locked, null)).hasMessageContaining("SKEP_UNLOCK_KEY");
        assertThatThrownBy(() -> DockerCredentials.read(locked, UnlockKey.generate(new SecureRandom())))
                .hasMessageStartingWith("invalid unlock key");
    }

    @Test
    void leavesOutATornRecordAndRejectsADamagedOne() throws Exception {
        copy("docker-20");
        byte[] log = Files.readAllBytes(copy.resolve(WAL));
        long whole = read(copy).state().version();

        int tornAt = (log.length - 4096) / 512 * 512;
        Files.write(copy.resolve(WAL), Arrays.copyOf(log, tornAt));
        long cut = read(copy).state().version();
        assertThat(cut).isBetween(1L, whole - 1);
        Files.write(copy.resolve(WAL), Arrays.copyOf(Arrays.copyOf(log, tornAt), log.length));
        assertThat(read(copy).state().version()).isEqualTo(cut);

        log[log.length / 2] ^= 1;
        Files.write(copy.resolve(WAL), log);
        assertThatThrownBy(() -> read(copy)).hasMessageContaining(".wal is corrupt at byte");
    }

    @Test
    void rejectsADamagedSnapshot() throws Exception {
        copy("docker-28-autolock");
        try (Stream<Path> files = Files.list(copy.resolve("raft/snap-v3-encrypted"))) {
            Path file = files.findFirst().orElseThrow();
            byte[] bytes = Files.readAllBytes(file);
            bytes[bytes.length / 2] ^= 1;
            Files.write(file, bytes);
        }
        assertThatThrownBy(() -> read(copy)).hasMessageEndingWith(".snap is corrupt");
    }

    @Test
    void followsALogOverSeveralFilesInWhichALeaderReplacedEntries() throws IOException {
        List<Path> files = writeLog(List.of(List.of(4, 5, 6, 7), List.of(6, 7), List.of(8)));
        assertThat(DockerWal.read(files, 4))
                .extracting(entry -> entry.getIndex() + " in " + entry.getData().toStringUtf8())
                .containsExactly("5 in 0", "6 in 1", "7 in 1", "8 in 2");
        assertThat(DockerWal.read(files.subList(1, 3), 6)).hasSize(2);
        assertThatThrownBy(() -> DockerWal.read(files.subList(1, 3), 4)).hasMessageEndingWith("entry 5 is missing");
        assertThatThrownBy(() -> DockerWal.read(List.of(files.get(0), files.get(2)), 4))
                .hasMessageEndingWith("is corrupt at byte 0");
    }

    private List<Path> writeLog(List<List<Integer>> indexes) throws IOException {
        List<Path> files = new ArrayList<>();
        int crc = 0;
        for (List<Integer> ofFile : indexes) {
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            write(out, DockerWalRecord.Type.CRC, crc, ByteString.EMPTY);
            for (int index : ofFile) {
                ByteString entry = DockerRaftEntry.newBuilder()
                        .setIndex(index)
                        .setData(ByteString.copyFromUtf8(String.valueOf(files.size())))
                        .build()
                        .toByteString();
                crc = DockerWal.crc(crc, entry);
                write(out, DockerWalRecord.Type.ENTRY, crc, entry);
            }
            files.add(Files.write(copy.resolve(files.size() + ".wal"), out.toByteArray()));
        }
        return files;
    }

    private static void write(ByteArrayOutputStream out, DockerWalRecord.Type type, int crc, ByteString data) {
        byte[] record = DockerWalRecord.newBuilder()
                .setType(type)
                .setCrc(crc)
                .setData(data)
                .build()
                .toByteArray();
        out.writeBytes(ByteBuffer.allocate(Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putLong(record.length)
                .array());
        out.writeBytes(record);
    }

    private void copy(String name) throws IOException {
        Path source = DATA.resolve(name);
        try (Stream<Path> files = Files.walk(source)) {
            for (Path file : files.skip(1).toList()) {
                Files.copy(file, copy.resolve(source.relativize(file)));
            }
        }
    }
}
