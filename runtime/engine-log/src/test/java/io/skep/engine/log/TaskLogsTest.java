package io.skep.engine.log;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.common.Times;
import io.skep.common.container.OutputStreamKind;
import io.skep.common.label.StackLabels;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.LogFrame;
import io.skep.engine.record.LogQuery;
import io.skep.engine.record.TaskRun;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class TaskLogsTest {
    private static final Instant START = Instant.parse("2026-03-01T00:00:00Z");
    private static final long LIMIT = 64L * LogArchive.TASK_BYTES_MIN;

    private final Path root;
    private final Random random = new Random(1);
    private Instant now = START;
    private TaskLogs logs;
    private int tasks;

    TaskLogsTest(@TempDir Path root) {
        this.root = root;
        this.logs = new TaskLogs(root.resolve("logs"), LIMIT, () -> now);
    }

    private final class TestTask {
        final String id = "task%08d".formatted(++tasks);
        final ContainerRecord.Builder record = ContainerRecord.newBuilder().setId(id);
        final JsonFileLog log = new JsonFileLog(root.resolve(id), 3 << 20, 5, true, _ -> Map.of());

        TestTask(String service, int slot) throws IOException {
            record.getConfigBuilder()
                    .putLabels("com.docker.swarm.task.id", id)
                    .putLabels("com.docker.swarm.task.name", "shop_" + service + "." + slot + "." + id)
                    .putLabels("com.docker.swarm.service.id", "id-" + service)
                    .putLabels("com.docker.swarm.service.name", "shop_" + service)
                    .putLabels(StackLabels.NAMESPACE, "bank");
            record.getOriginBuilder().putServiceLabels(StackLabels.NAMESPACE, "shop");
            record.getStateBuilder().setStartedAt(Times.of(now));
            logs.add(log, record::build);
        }

        TestTask write(String... lines) throws IOException {
            for (String line : lines) {
                now = now.plusMillis(1);
                log.write(List.of(new LogLine(OutputStreamKind.STDOUT, now, ByteString.copyFromUtf8(line + "\n"))));
            }
            return this;
        }

        void remove(int exitCode) throws IOException {
            record.getStateBuilder().setFinishedAt(Times.of(now)).setExitCode(exitCode);
            log.close();
            logs.archive(id);
            for (Path file : log.files()) {
                Files.delete(file);
            }
        }
    }

    @Test
    void mergesRemovedAndRunningTasksByTime() throws Exception {
        TestTask first = new TestTask("web", 1).write("a");
        TestTask db = new TestTask("db", 1).write("b \"Ä\"");
        first.write("c").remove(0);
        new TestTask("web", 1).write("d");
        db.write("e");

        assertThat(search(query("shop"))).containsExactly("a", "b \"Ä\"", "c", "d", "e");
        assertThat(search(query("web").setProject("shop").setTail(2))).containsExactly("c", "d");
        assertThat(search(query("shop").setTail(1))).containsExactly("d", "e");
        assertThat(search(query("shop").setTail(0))).isEmpty();
        assertThat(search(query(first.id))).containsExactly("a", "c");
        assertThat(search(query("shop").addTexts("\"ä").addTexts("a"))).containsExactly("a");
        assertThat(search(query("shop").addTexts("\"ä").setIgnoreCase(true).setTail(1)))
                .containsExactly("b \"Ä\"");
        assertThat(search(query("bank")))
                .as("a container's own label selects nothing")
                .isEmpty();
    }

    @Test
    void losesNoLineAtTheBoundariesOfSegmentsAndFiles() throws Exception {
        List<String> lines = noise(4500);
        TestTask task = new TestTask("web", 1).write(lines.toArray(String[]::new));
        for (boolean removed : List.of(false, true)) {
            if (removed) {
                task.remove(0);
                reopen();
            }
            assertThat(search(query("shop"))).isEqualTo(lines);
            assertThat(search(query("shop").setTail(2000))).isEqualTo(lines.subList(2500, 4500));
            assertThat(search(query("shop")
                            .setSince(Times.of(START.plusMillis(3501)))
                            .setUntil(Times.of(START.plusMillis(4400)))))
                    .isEqualTo(lines.subList(3500, 4400));
        }
    }

    @Test
    void aNoisyServiceDisplacesOnlyItsOwnLogs() throws Exception {
        new TestTask("db", 1).write("quiet").remove(0);
        for (int i = 0; i < 5; i++) {
            new TestTask("web", 1)
                    .write("mark " + i)
                    .write(noise(2500).toArray(String[]::new))
                    .remove(0);
        }

        assertThat(search(query("shop_db"))).containsExactly("quiet");
        assertThat(search(query("shop_web").addTexts("mark")))
                .contains("mark 4")
                .doesNotContain("mark 0");
        try (Stream<Path> files = Files.walk(root.resolve("logs/tasks"))) {
            assertThat(files.mapToLong(file -> file.toFile().length()).sum()).isBetween(LIMIT / 2, LIMIT);
        }
    }

    @Test
    void aCrashLoopKeepsItsFirstFailure() throws Exception {
        new TestTask("web", 1).write("an earlier failure").remove(1);
        TestTask first = new TestTask("web", 1).write("the cause");
        now = now.plus(CrashLoops.STABLE);
        first.remove(7);
        for (int i = 1; i <= 200; i++) {
            new TestTask("web", 1).write("again " + i).remove(1);
        }
        reopen();

        assertThat(search(query("shop"))).hasSize(64).contains("the cause").endsWith("again 200");
        TaskRun found = CrashLoops.latest(logs.runs(new LogFilter(query("shop").build())))
                .getFirst();
        assertThat(found.getTaskId()).isEqualTo(first.id);
        assertThat(found.getFailure()).isEqualTo("exit code 7");
    }

    @Test
    void expiresAfterFourteenDaysButNotOnAClockJump() throws Exception {
        new TestTask("web", 1).write("old").remove(0);
        for (int hour : List.of(9000, 14 * 24 - 2, 14 * 24 - 1, 14 * 24, 14 * 24 + 1)) {
            assertThat(search(query("shop"))).containsExactly("old");
            now = START.plus(Duration.ofHours(hour));
            logs.expire();
        }
        assertThat(root.resolve("logs/tasks")).isEmptyDirectory();
    }

    @Test
    void survivesFilesThatAPowerLossTruncated() throws Exception {
        for (String line : List.of("a", "b", "c")) {
            new TestTask("web", 1).write(line).remove(0);
        }
        Files.write(root.resolve("logs/tasks/task00000001/task.pb"), new byte[0]);
        Files.write(root.resolve("logs/tasks/task00000002/0.gz"), new byte[0]);
        reopen();

        assertThat(search(query("shop"))).containsOnly("c", "a log file is unreadable; see the daemon's log");
    }

    @Test
    @Timeout(60)
    void followsWithoutAGapAndIncludesLaterTasks() throws Exception {
        TestTask task = new TestTask("web", 1).write("a", "b");
        Pipe pipe = Pipe.open();
        try (InputStream in = Channels.newInputStream(pipe.source());
                OutputStream out = Channels.newOutputStream(pipe.sink());
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Future<?> search = threads.submit(() -> {
                logs.search(query("shop").setTail(1).setFollow(true).build(), out);
                return true;
            });
            try {
                assertThat(nextLine(in)).isEqualTo("b");
                task.write("c");
                assertThat(nextLine(in)).isEqualTo("c");
                new TestTask("job", 1).write("d").remove(0);
                assertThat(nextLine(in)).isEqualTo("d");
            } finally {
                search.cancel(true);
            }
        }
    }

    private void reopen() {
        logs = new TaskLogs(root.resolve("logs"), LIMIT, () -> now);
    }

    private List<String> noise(int lines) {
        return Stream.generate(() -> {
                    byte[] bytes = new byte[1 + random.nextInt(1000)];
                    random.nextBytes(bytes);
                    return HexFormat.of().formatHex(bytes);
                })
                .limit(lines)
                .toList();
    }

    private static LogQuery.Builder query(String name) {
        return LogQuery.newBuilder().addNames(name);
    }

    private List<String> search(LogQuery.Builder query) throws Exception {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        logs.search(query.build(), out);
        InputStream in = new ByteArrayInputStream(out.toByteArray());
        List<String> lines = new ArrayList<>();
        for (String line = nextLine(in); line != null; line = nextLine(in)) {
            lines.add(line);
        }
        return lines;
    }

    private static @Nullable String nextLine(InputStream in) throws IOException {
        for (LogFrame frame = LogFrame.parseDelimitedFrom(in); frame != null; frame = LogFrame.parseDelimitedFrom(in)) {
            if (frame.hasLine() || frame.hasWarning()) {
                return frame.getWarning()
                        + frame.getLine().getText().toStringUtf8().strip();
            }
        }
        return null;
    }
}
