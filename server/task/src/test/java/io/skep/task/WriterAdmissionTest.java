package io.skep.task;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.agent.exec.TaskFailure;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.VolumeWriters;
import io.skep.common.label.SkepLabel;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.MountPoint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks which tasks may write to one directory at the same time. */
final class WriterAdmissionTest {

    @TempDir
    Path data;

    private final List<ContainerRecord.Builder> containers = new ArrayList<>();
    private final Map<String, String> volumeLabels = new HashMap<>();
    private final WriterAdmission admission = new WriterAdmission(
            () -> containers.stream().map(ContainerRecord.Builder::build).toList(), _ -> volumeLabels);

    private ContainerRecord.Builder container(String name, ContainerStatus status) {
        ContainerRecord.Builder container = ContainerRecord.newBuilder()
                .setId(name)
                .setName(name)
                .addMounts(MountPoint.newBuilder()
                        .setType("volume")
                        .setName("data")
                        .setSource(data.toString())
                        .setDestination("/data")
                        .setWritable(true));
        container.getStateBuilder().setStatus(status);
        container.getConfigBuilder().putLabels(TaskContainer.LABEL + "task.name", "db." + name + ".id");
        containers.add(container);
        return container;
    }

    private void createFile(String name) throws IOException {
        Files.createDirectories(Objects.requireNonNull(data.resolve(name).getParent()));
        Files.createFile(data.resolve(name));
    }

    private void assertWaits(ContainerRecord.Builder container, String reason) {
        assertWaits(container, WaitingReason.OTHER_WRITER, reason);
    }

    private void assertWaits(ContainerRecord.Builder container, WaitingReason expected, String reason) {
        assertThatThrownBy(() -> admission.admit(container.build()))
                .matches(failure ->
                        failure instanceof TaskFailure known && known.isWaiting() && known.waitingReason() == expected)
                .hasMessageContaining(reason);
    }

    private void admit(ContainerRecord.Builder container) throws TaskFailure {
        admission.admit(container.build()).close();
    }

    @ParameterizedTest
    @CsvSource({
        "PG_VERSION, PostgreSQL",
        "18/docker/PG_VERSION, PostgreSQL",
        "dump.rdb, Redis",
        "data/appendonlydir/manifest, Redis"
    })
    void secondWriterWaitsUntilTheFirstHasExited(String file, String database) throws Exception {
        ContainerRecord.Builder first = container("first", ContainerStatus.RUNNING);
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        createFile("uploads/picture");
        admit(second);

        createFile(file);
        assertWaits(second, "volume data holds a " + database + " database");
        first.getStateBuilder().setStatus(ContainerStatus.EXITED);
        admit(second);
    }

    @Test
    void serversThatStartTogetherOnAnEmptyVolumeExcludeEachOther() throws Exception {
        ContainerRecord.Builder first = container("first", ContainerStatus.CREATED);
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        first.getConfigBuilder().addEnv("PGDATA=/data/pg");

        try (var _ = admission.admit(first.build())) {
            assertWaits(second, "container first writes to it");
        }
        admit(second);
    }

    @Test
    void onlyATaskOfTheSameServiceAndSlotIsAPredecessor() throws Exception {
        createFile("PG_VERSION");
        container("1", ContainerStatus.RUNNING);
        ContainerRecord.Builder next = container("1", ContainerStatus.CREATED).setId("next");
        assertWaits(next, WaitingReason.PREDECESSOR_WRITES, "that task stops first, despite start-first");

        next.getConfigBuilder().putLabels(TaskContainer.LABEL + "service.id", "other");
        assertWaits(next, "stop that container");
    }

    @Test
    void serversWithTheirOwnDirectoriesShareAVolume() throws Exception {
        createFile("1/PG_VERSION");
        container("first", ContainerStatus.RUNNING).getConfigBuilder().addEnv("PGDATA=/data/1");
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        second.getConfigBuilder().addEnv("PGDATA=/data/2");
        admit(second);

        second.getConfigBuilder().setEnv(0, "PGDATA=/data/1/");
        assertWaits(second, "PostgreSQL");
    }

    @Test
    void redisIsRecognizedBeforeItsFirstSave() throws Exception {
        container("first", ContainerStatus.RUNNING);
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        second.getConfigBuilder().setWorkingDir("/data").addAllCmd(List.of("sh", "-c", "exec /bin/redis-server"));
        assertWaits(second, "Redis");

        second.getConfigBuilder().addAllCmd(List.of("--dir", "/database"));
        admit(second);
    }

    @Test
    void readersAndOtherSubdirectoriesDoNotWait() throws Exception {
        createFile("db/PG_VERSION");
        container("first", ContainerStatus.RUNNING).getMountsBuilder(0).setSubpath("db");
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        second.getMountsBuilder(0).setSubpath("db");
        assertWaits(second, "PostgreSQL");

        second.getMountsBuilder(0).setWritable(false);
        admit(second);
        second.getMountsBuilder(0).setWritable(true).setSubpath("uploads");
        admit(second);
    }

    @Test
    void bindSourceIsProtectedUnlessItOnlyContainsADataDirectory() throws Exception {
        container("first", ContainerStatus.RUNNING).getMountsBuilder(0).setType("bind");
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        second.getMountsBuilder(0).setType("bind");
        createFile("db/PG_VERSION");
        admit(second);

        createFile("PG_VERSION");
        assertWaits(second, "directory " + data + " holds a PostgreSQL database");
    }

    @Test
    void labelsOverrideTheContent() throws Exception {
        container("first", ContainerStatus.RUNNING);
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        volumeLabels.put(SkepLabel.VOLUME_WRITERS.key(), VolumeWriters.ONE);
        assertWaits(second, "is labelled for one writer");

        createFile("PG_VERSION");
        volumeLabels.put(SkepLabel.VOLUME_WRITERS.key(), VolumeWriters.MANY);
        assertWaits(second, "PostgreSQL");
        second.getHostConfigBuilder()
                .addMountsBuilder()
                .setSource("data")
                .getVolumeOptionsBuilder()
                .putLabels(SkepLabel.VOLUME_WRITERS.key(), VolumeWriters.MANY);
        admit(second);
    }
}
