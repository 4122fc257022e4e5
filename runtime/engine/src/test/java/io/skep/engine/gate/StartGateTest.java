package io.skep.engine.gate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.EngineException;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.VolumeWriters;
import io.skep.engine.gate.StartRefusal.Reason;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.DataHolds;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.TaskOrigin;
import io.skep.engine.record.Volume;
import io.skep.wire.StackClaim;
import io.skep.wire.StackClaims;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks which containers may write to one directory at the same time. */
final class StartGateTest {

    @TempDir
    Path data;

    @TempDir
    Path root;

    private final List<ContainerRecord.Builder> containers = new ArrayList<>();
    private final Map<String, String> volumeLabels = new HashMap<>();
    private final Map<String, String> volumeOptions = new HashMap<>();
    private StackClaimStore claims;
    private StartGate gate;

    @BeforeEach
    void openGate() {
        claims = new StackClaimStore(root);
        gate = new StartGate(
                () -> containers.stream().map(ContainerRecord.Builder::build).toList(),
                name -> name.equals("data")
                        ? Volume.newBuilder()
                                .setMountpoint(data.toString())
                                .putAllLabels(volumeLabels)
                                .putAllOptions(volumeOptions)
                                .build()
                        : null,
                claims,
                new ReplacementGate(claims, root),
                root,
                root.resolve("run"));
    }

    /**
     * Returns a container outside any service, of an image like the official one. Arguments are separated by commas.
     */
    private ContainerRecord.Builder plain(String name, ContainerStatus status, String command) {
        ContainerRecord.Builder container = container(name, status).clearOrigin();
        container
                .getConfigBuilder()
                .clearLabels()
                .addEnv("PGDATA=/data/pg")
                .setWorkingDir("/data")
                .addEntrypoint("docker-entrypoint.sh")
                .addAllCmd(List.of(command.split(",", -1)));
        return container;
    }

    private ContainerRecord.Builder ofCompose(String project, String command) {
        ContainerRecord.Builder container = plain(project + "-app-1", ContainerStatus.CREATED, command);
        container
                .getConfigBuilder()
                .putLabels("com.docker.compose.project", project)
                .putLabels("com.docker.compose.service", "app")
                .putLabels("com.docker.compose.container-number", "1");
        return container;
    }

    private static void bind(ContainerRecord.Builder container, Path source, String destination) {
        container
                .getMountsBuilder(0)
                .setType("bind")
                .clearName()
                .setSource(source.toString())
                .setDestination(destination);
    }

    private void claim(String stack, String source) {
        claims.replace(StackClaims.newBuilder()
                .addClaims(StackClaim.newBuilder()
                        .setStack(stack)
                        .setService("app")
                        .setProjectDirectory(root.toString())
                        .addSources(source))
                .build());
    }

    /** Returns a task. */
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
        container.setOrigin(TaskOrigin.getDefaultInstance());
        container.getConfigBuilder().putLabels("com.docker.swarm.task.name", "db." + name + ".id");
        containers.add(container);
        return container;
    }

    private void createFile(String name) throws IOException {
        Files.createDirectories(Objects.requireNonNull(data.resolve(name).getParent()));
        Files.createFile(data.resolve(name));
    }

    private void assertRefused(ContainerRecord.Builder container, String reason) {
        assertRefused(container, Reason.OTHER_WRITER, reason);
    }

    private void assertRefused(ContainerRecord.Builder container, Reason expected, String reason) {
        assertThatThrownBy(() -> gate.admit(container.build()))
                .matches(failure -> failure instanceof EngineException known
                        && known.kind() == EngineException.Kind.CONFLICT
                        && known.getCause() instanceof StartRefusal refusal
                        && refusal.reason() == expected)
                .hasMessageContaining(reason);
    }

    private void admit(ContainerRecord.Builder container) {
        gate.admit(container.build()).close();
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
        assertRefused(second, "volume data holds a " + database + " database");
        first.getStateBuilder().setStatus(ContainerStatus.EXITED);
        admit(second);
    }

    @Test
    void serversThatStartTogetherOnAnEmptyVolumeExcludeEachOther() throws Exception {
        ContainerRecord.Builder first = container("first", ContainerStatus.CREATED);
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        first.getConfigBuilder().addEnv("PGDATA=/data/pg");

        try (var _ = gate.admit(first.build())) {
            assertRefused(second, "container first writes to it");
        }
        admit(second);
    }

    @Test
    void onlyATaskOfTheSameServiceAndSlotIsAPredecessor() throws Exception {
        createFile("PG_VERSION");
        container("1", ContainerStatus.RUNNING);
        ContainerRecord.Builder next = container("1", ContainerStatus.CREATED).setId("next");
        assertRefused(next, Reason.PREDECESSOR, "that task stops first, despite start-first");

        next.getConfigBuilder().putLabels("com.docker.swarm.service.id", "other");
        assertRefused(next, "stop that container");
    }

    @Test
    void serversWithTheirOwnDirectoriesShareAVolume() throws Exception {
        createFile("1/PG_VERSION");
        container("first", ContainerStatus.RUNNING).getConfigBuilder().addEnv("PGDATA=/data/1");
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        second.getConfigBuilder().addEnv("PGDATA=/data/2");
        admit(second);

        second.getConfigBuilder().setEnv(0, "PGDATA=/data/1/");
        assertRefused(second, "PostgreSQL");
    }

    @Test
    void redisIsRecognizedBeforeItsFirstSave() throws Exception {
        container("first", ContainerStatus.RUNNING);
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        second.getConfigBuilder().setWorkingDir("/data").addAllCmd(List.of("sh", "-c", "exec /bin/redis-server"));
        assertRefused(second, "Redis");

        second.getConfigBuilder().addAllCmd(List.of("--dir", "/database"));
        admit(second);
    }

    @Test
    void readersAndOtherSubdirectoriesDoNotWait() throws Exception {
        createFile("db/PG_VERSION");
        container("first", ContainerStatus.RUNNING).getMountsBuilder(0).setSubpath("db");
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        second.getMountsBuilder(0).setSubpath("db");
        assertRefused(second, "PostgreSQL");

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
        assertRefused(second, "directory " + data + " holds a PostgreSQL database");
    }

    @Test
    void labelsOverrideTheContent() throws Exception {
        container("first", ContainerStatus.RUNNING);
        ContainerRecord.Builder second = container("second", ContainerStatus.CREATED);
        volumeLabels.put(SkepLabel.VOLUME_WRITERS.key(), VolumeWriters.ONE);
        assertRefused(second, "is labelled for one writer");

        createFile("PG_VERSION");
        volumeLabels.put(SkepLabel.VOLUME_WRITERS.key(), VolumeWriters.MANY);
        assertRefused(second, "PostgreSQL");
        second.getHostConfigBuilder()
                .addMountsBuilder()
                .setSource("data")
                .getVolumeOptionsBuilder()
                .putLabels(SkepLabel.VOLUME_WRITERS.key(), VolumeWriters.MANY);
        admit(second);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "postgres",
                "-c,max_connections=200",
                "/usr/lib/postgresql/17/bin/postgres,-D,/data/pg/",
                "gosu,postgres,postgres,-c,data_directory=pg",
                "sh,-ec,chown postgres /data && exec docker-entrypoint.sh postgres -D \"$PGDATA\"",
                "su,postgres,-c,pg_ctl start",
                "runuser,-u,postgres,--,postgres",
                "redis-server,--dir,/data/redis"
            })
    void secondServerOutsideAServiceIsRefused(String command) {
        ContainerRecord.Builder first =
                plain("first", ContainerStatus.PAUSED, "bash,-c,redis-server --dir redis & postgres");
        ContainerRecord.Builder second = plain("second", ContainerStatus.EXITED, command);
        assertRefused(second, "cannot start container second: volume data holds a ");

        first.getStateBuilder().setStatus(ContainerStatus.EXITED);
        admit(second);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "tar,czf,/backup/postgres,/data",
                "psql,-U,postgres,postgres",
                "pg_dump,postgres",
                "sh,-c,pg_dump -U postgres postgres | gzip >/data/dump",
                "su,postgres,-c,psql",
                "gosu,postgres,pg_ctl,status",
                "/backup.sh,postgres",
                "postgres,--version",
                "postgres,-D,/data/other",
                "bash"
            })
    void toolsFromTheSameImageRunBesideAServerInEitherOrder(String command) throws IOException {
        createFile("pg/PG_VERSION");
        ContainerRecord.Builder server = plain("server", ContainerStatus.RUNNING, "postgres");
        ContainerRecord.Builder tool = plain("tool", ContainerStatus.RUNNING, command);
        admit(tool);
        admit(server);
    }

    @Test
    void taskThatHasRunStartsAgainBesideATool() throws IOException {
        createFile("PG_VERSION");
        plain("backup", ContainerStatus.RUNNING, "tar");
        ContainerRecord.Builder task = container("task", ContainerStatus.CREATED);
        assertRefused(task, "container backup writes to it");

        task.getStateBuilder()
                .setStatus(ContainerStatus.RESTARTING)
                .getStartedAtBuilder()
                .setSeconds(1);
        admit(task);
    }

    @Test
    void directoryIsRecognizedByAnyPath() throws IOException {
        ContainerRecord.Builder first = container("task", ContainerStatus.RUNNING);
        first.getConfigBuilder().addEnv("PGDATA=/data/pg").addCmd("postgres");
        ContainerRecord.Builder second = plain("second", ContainerStatus.CREATED, "postgres");
        bind(second, data.resolve("pg"), "/data/pg");
        assertRefused(second, "skep compose exec");

        bind(second, Files.createSymbolicLink(root.resolve("link"), data), "/data");
        assertRefused(second, "PostgreSQL");
        second.getMountsBuilder(0).setWritable(false);
        admit(second);

        second.getMountsBuilder(0).setWritable(true).setSource(root.toString());
        admit(second);
        volumeOptions.putAll(Map.of("o", "bind", "device", root.toString()));
        assertRefused(second, "PostgreSQL");
    }

    @Test
    void serverWithoutAStatedDirectoryIsFoundByItsFiles() throws IOException {
        plain("first", ContainerStatus.RUNNING, "postgres");
        ContainerRecord.Builder second = plain("second", ContainerStatus.CREATED, "/opt/scripts/postgresql/run.sh");
        second.getConfigBuilder().clearEnv();
        admit(second);
        createFile("pg/PG_VERSION");
        assertRefused(second, "PostgreSQL");
    }

    @Test
    void exactlyOneOfManySimultaneousServersStarts() throws Exception {
        int count = 16;
        CyclicBarrier together = new CyclicBarrier(count);
        List<Callable<Boolean>> starts = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            // As after a boot.
            ContainerRecord server =
                    plain("server" + i, ContainerStatus.RESTARTING, "postgres").build();
            starts.add(() -> {
                together.await();
                try {
                    var _ = gate.admit(server);
                    return true;
                } catch (EngineException _) {
                    return false;
                }
            });
        }
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            assertThat(threads.invokeAll(starts)).filteredOn(Future::resultNow).hasSize(1);
        }
    }

    @Test
    void composeIsKeptOffItsStacksDataAlsoAfterARestart() {
        ContainerRecord.Builder app = ofCompose("myshop", "sleep");
        admit(app);
        claim("My.Shop", "data");
        openGate();
        assertRefused(app, Reason.STACK_DATA, "volume data has its data; use skep compose in place of docker compose");
        assertThatThrownBy(() -> gate.checkCreation(app.build())).hasMessageStartingWith("cannot create container");
        admit(ofCompose("backup", "sleep"));

        claims.replace(StackClaims.getDefaultInstance());
        openGate();
        admit(app);
    }

    @Test
    void stacksDirectoryIsClaimedWithItsParentsChildrenAndLinks() throws IOException {
        claim("shop", data.resolve("db").toString());
        ContainerRecord.Builder app = ofCompose("shop", "sleep");
        for (Path source :
                List.of(data, data.resolve("db/base"), Files.createSymbolicLink(root.resolve("link"), data))) {
            bind(app, source, "/data");
            assertRefused(app, Reason.STACK_DATA, "directory " + source);
        }
        app.getMountsBuilder(0).setWritable(false);
        admit(app);
        app.getMountsBuilder(0).setWritable(true).setSource(data.resolve("db2").toString());
        admit(app);
    }

    @Test
    void projectOfAnotherNameIsRecognizedByItsDirectoryAndService() {
        claim("shop", "data");
        ContainerRecord.Builder app = ofCompose("srv", "sleep");
        app.getConfigBuilder().putLabels("com.docker.compose.project.working_dir", root + "/");
        assertRefused(app, Reason.STACK_DATA, "stack shop");

        app.getConfigBuilder().putLabels("com.docker.compose.service", "backup");
        admit(app);
    }

    @Test
    void composeRunsOnlyToolsOnAStacksData() {
        claim("shop", "data");
        ContainerRecord.Builder run = ofCompose("shop", "sh,-c,pg_dump shop | gzip");
        assertRefused(run, Reason.STACK_DATA, "skep compose");
        run.getConfigBuilder().putLabels("com.docker.compose.oneoff", "True");
        admit(run);

        run.getConfigBuilder().clearCmd().addAllCmd(List.of("app", "migrate"));
        assertRefused(run, Reason.STACK_DATA, "skep compose");
    }

    @Test
    void aHoldOutlastsTheDaemonAndCoversItsDataAndItsProject() throws IOException {
        gate.holds()
                .place(DataHolds.Hold.newBuilder()
                        .setProject("shop")
                        .setWhole(true)
                        .addSources(data.resolve("db").toString())
                        .build());
        openGate();
        ContainerRecord.Builder member = ofCompose("shop", "sleep").clearMounts();
        ContainerRecord.Builder reader = ofCompose("mirror", "sleep");
        bind(reader, data.resolve("db/base"), "/data");
        reader.getMountsBuilder(0).setWritable(false);
        for (ContainerRecord.Builder held : List.of(member, reader)) {
            assertThatThrownBy(() -> gate.admit(held.build())).hasMessageContaining("shop is being restored");
            assertThatThrownBy(() -> gate.checkCreation(held.build())).hasMessageContaining("--release shop");
        }
        bind(reader, data, "/data");
        admit(reader);

        gate.holds().release("shop");
        openGate();
        admit(member);
    }
}
