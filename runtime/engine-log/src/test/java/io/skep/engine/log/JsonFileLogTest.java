package io.skep.engine.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.common.container.OutputStreamKind;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.property.Length;
import io.skep.property.Property;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("parser")
@Tag("privileged")
final class JsonFileLogTest {
    private static final LogOptions ALL = new LogOptions(true, true, false, -1, null, null);
    private static final Instant START = Instant.parse("2026-01-02T03:04:05.600000007Z");

    @TempDir
    Path directory;

    private static Map<String, String> details(ContainerRecord container) {
        return container.getConfig().getLabelsMap();
    }

    private static LogLine line(int number) {
        return new LogLine(
                number % 2 == 0 ? OutputStreamKind.STDOUT : OutputStreamKind.STDERR,
                START.plusSeconds(number),
                ByteString.copyFromUtf8("line " + number + "\n"));
    }

    private static List<String> read(ContainerLog log, LogOptions options) throws Exception {
        List<String> all = new ArrayList<>();
        log.read(options, lines -> all.addAll(LogLines.texts(lines)));
        return all;
    }

    private static List<String> lines(int from, int to) {
        return IntStream.range(from, to).mapToObj(i -> "line " + i).toList();
    }

    private Path path() {
        return directory.resolve("x-json.log");
    }

    @Test
    void matchesDockerFormat() throws Exception {
        try (JsonFileLog log = new JsonFileLog(path(), 0, 1, false, JsonFileLogTest::details)) {
            log.write(List.of(
                    new LogLine(OutputStreamKind.STDERR, START, ByteString.copyFromUtf8("a \"b\" \\ é\t\u0001\n"))));
        }
        assertThat(Files.readString(path()))
                .isEqualTo("{\"log\":\"a \\\"b\\\" \\\\ é\\t\\u0001\\n\",\"stream\":\"stderr\","
                        + "\"time\":\"2026-01-02T03:04:05.600000007Z\"}\n");
    }

    @Test
    void writesAttributesWithEachLine() throws Exception {
        try (JsonFileLog log = new JsonFileLog(path(), 0, 1, false, JsonFileLogTest::details)) {
            log.containerStarted(ContainerRecord.newBuilder()
                    .setConfig(Config.newBuilder().putLabels("b", "\"2\"").putLabels("a", "1"))
                    .build());
            log.write(List.of(line(1)));
            log.read(ALL, lines -> {
                assertThat(lines.getFirst().attributes()).isEqualTo(Map.of("a", "1", "b", "\"2\""));
                return true;
            });
        }
        assertThat(Files.readString(path())).contains("\"attrs\":{\"a\":\"1\",\"b\":\"\\\"2\\\"\"},\"time\"");
    }

    @Property(tries = 200)
    void roundTripsAnyLine(@Length(max = 200) byte[] bytes) {
        byte[] valid = new String(bytes, StandardCharsets.UTF_8).getBytes(StandardCharsets.UTF_8);
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        LogLine written = new LogLine(OutputStreamKind.STDERR, START, ByteString.copyFrom(bytes));
        JsonLogEntry.encode(written, JsonLogEntry.suffix(Map.of(), START), out);
        LogLine line = Objects.requireNonNull(JsonLogEntry.decode(out.toByteArray(), 0, out.size()));
        assertThat(line.text()).isEqualTo(ByteString.copyFrom(valid));
        assertThat(line.time()).isEqualTo(START);
        assertThat(line.stream()).isEqualTo(OutputStreamKind.STDERR);
    }

    @Test
    void filtersByTailTimeAndStream() throws Exception {
        try (JsonFileLog log = new JsonFileLog(path(), 0, 1, false, JsonFileLogTest::details)) {
            log.write(IntStream.range(0, 10).mapToObj(JsonFileLogTest::line).toList());
            assertThat(read(log, ALL)).isEqualTo(lines(0, 10));
            assertThat(read(log, new LogOptions(true, true, false, 3, null, null)))
                    .isEqualTo(lines(7, 10));
            assertThat(read(log, new LogOptions(true, true, false, 0, null, null)))
                    .isEmpty();
            assertThat(read(log, new LogOptions(true, true, false, 99, null, null)))
                    .isEqualTo(lines(0, 10));
            assertThat(read(log, new LogOptions(true, true, false, -1, START.plusSeconds(4), START.plusSeconds(6))))
                    .isEqualTo(lines(4, 7));
            assertThat(read(log, new LogOptions(false, true, false, -1, null, null)))
                    .containsExactly("line 1", "line 3", "line 5", "line 7", "line 9");
        }
    }

    @Test
    void readWithoutFollowStopsAtInitialEnd() throws Exception {
        for (int filesMax : new int[] {1, 3}) {
            Path path = directory.resolve(filesMax + "-json.log");
            try (JsonFileLog log = new JsonFileLog(path, 1000, filesMax, false, JsonFileLogTest::details)) {
                log.write(IntStream.range(0, 10).mapToObj(JsonFileLogTest::line).toList());
                for (long tail : new long[] {-1, 3}) {
                    List<String> expected = read(log, new LogOptions(true, true, false, tail, null, null));
                    List<String> seen = new ArrayList<>();
                    log.read(new LogOptions(true, true, false, tail, null, null), lines -> {
                        seen.addAll(LogLines.texts(lines));
                        log.write(lines);
                        return seen.size() < 100;
                    });
                    assertThat(seen).isNotEmpty().isEqualTo(expected);
                }
            }
        }
    }

    @Test
    void tailsLargeFile() throws Exception {
        try (JsonFileLog log = new JsonFileLog(path(), 0, 1, false, JsonFileLogTest::details)) {
            log.write(IntStream.range(0, 3000).mapToObj(JsonFileLogTest::line).toList());
            for (int tail : new int[] {1, 2, 1500, 2999, 3000, 4000}) {
                assertThat(read(log, new LogOptions(true, true, false, tail, null, null)))
                        .isEqualTo(lines(Math.max(0, 3000 - tail), 3000));
            }
        }
    }

    @Test
    void readsAcrossRotatedAndCompressedFiles() throws Exception {
        for (boolean compress : new boolean[] {false, true}) {
            Path path = directory.resolve(compress + "-json.log");
            try (JsonFileLog log = new JsonFileLog(path, 400, 4, compress, JsonFileLogTest::details)) {
                for (int i = 0; i < 40; i++) {
                    log.write(List.of(line(i)));
                }
                assertThat(log.files()).hasSize(4);
                List<String> all = read(log, ALL);
                assertThat(all).isEqualTo(lines(40 - all.size(), 40));
                assertThat(all.size()).isBetween(12, 24);
                assertThat(read(log, new LogOptions(true, true, false, 11, null, null)))
                        .isEqualTo(lines(29, 40));
            }
            try (JsonFileLog again = new JsonFileLog(path, 400, 4, compress, JsonFileLogTest::details)) {
                assertThat(read(again, ALL)).contains("line 39");
            }
        }
    }

    @Test
    @Timeout(60)
    void followerSeesEachLineOnceAcrossRotations() throws Exception {
        for (int filesMax : new int[] {1, 3}) {
            Path path = directory.resolve(filesMax + "-json.log");
            try (JsonFileLog log = new JsonFileLog(path, 2000, filesMax, false, JsonFileLogTest::details)) {
                log.containerStarted(ContainerRecord.getDefaultInstance());
                BlockingQueue<String> seen = new LinkedBlockingQueue<>();
                CompletableFuture<Void> over = new CompletableFuture<>();
                Thread.ofVirtual().start(() -> {
                    try {
                        log.read(
                                new LogOptions(true, true, true, -1, null, null),
                                lines -> seen.addAll(LogLines.texts(lines)));
                        over.complete(null);
                    } catch (IOException | InterruptedException e) {
                        over.completeExceptionally(e);
                    }
                });
                for (int i = 0; i < 300; i++) {
                    log.write(List.of(line(i)));
                    // A follower that keeps up loses no lines across rotations.
                    assertThat(seen.poll(30, TimeUnit.SECONDS)).isEqualTo("line " + i);
                }
                log.containerStopped();
                over.get(30, TimeUnit.SECONDS);
                assertThat(seen).isEmpty();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "2026-01-02T03:04:05Z",
                "2026-01-02T03:04:05.6Z",
                "2024-02-29T23:59:59.000001Z",
                "1969-12-31T23:59:59.999999999Z"
            })
    void parsesTimestampsOfAnyPrecision(String time) {
        byte[] entry =
                ("{\"log\":\"a\\n\",\"stream\":\"stdout\",\"time\":\"" + time + "\"}").getBytes(StandardCharsets.UTF_8);
        assertThat(JsonLogEntry.decode(entry, 0, entry.length))
                .isEqualTo(new LogLine(OutputStreamKind.STDOUT, Instant.parse(time), ByteString.copyFromUtf8("a\n")));
    }

    @Test
    void rejectsTruncatedEntry() {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        JsonLogEntry.encode(line(1), JsonLogEntry.suffix(Map.of("name", "value"), START), out);
        for (int length = 0; length < out.size() - 1; length++) {
            assertThat(JsonLogEntry.decode(out.toByteArray(), 0, length)).isNull();
        }
        assertThat(JsonLogEntry.decode(out.toByteArray(), 0, out.size() - 1)).isNotNull();
    }

    @Test
    void readsLinesLongerThanBuffer() throws Exception {
        // Each of these bytes takes six bytes in JSON.
        String longest = "\u0001".repeat(LineSplitter.LINE_BYTES_MAX - 1) + "\n";
        try (JsonFileLog log = new JsonFileLog(path(), 0, 1, false, JsonFileLogTest::details)) {
            LogLine line = new LogLine(OutputStreamKind.STDOUT, START, ByteString.copyFromUtf8(longest));
            log.write(List.of(line(0), line, line, line(1)));
            List<LogLine> seen = new ArrayList<>();
            log.read(ALL, seen::addAll);
            assertThat(seen).containsExactly(line(0), line, line, line(1));
        }
    }

    @Test
    void skipsOversizedEntry() throws Exception {
        try (JsonFileLog log = new JsonFileLog(path(), 0, 1, false, JsonFileLogTest::details)) {
            log.write(List.of(line(0)));
        }
        Files.writeString(path(), "x".repeat(1_000_000), StandardOpenOption.APPEND);
        try (JsonFileLog log = new JsonFileLog(path(), 0, 1, false, JsonFileLogTest::details)) {
            log.write(List.of(line(1)));
            assertThat(read(log, ALL)).containsExactly("line 0", "line 1");
        }
    }

    @Test
    void skipsTornLine() throws Exception {
        try (JsonFileLog log = new JsonFileLog(path(), 0, 1, false, JsonFileLogTest::details)) {
            log.write(List.of(line(0)));
        }
        Files.writeString(path(), "{\"log\":\"half a li", StandardOpenOption.APPEND);
        long sizeBytes = Files.size(path());
        try (JsonFileLog log = new JsonFileLog(path(), 0, 1, false, JsonFileLogTest::details)) {
            // Otherwise an engine could not be started on a full disk.
            assertThat(path()).hasSize(sizeBytes);
            log.write(List.of(line(1)));
            assertThat(read(log, ALL)).containsExactly("line 0", "line 1");
        }
    }

    @Test
    void resumesAfterDiskFull() throws Exception {
        mount("mount", "-t", "tmpfs", "-o", "size=16k", "tmpfs", directory.toString());
        try {
            Path filling = Files.write(directory.resolve("filling"), new byte[8192]);
            try (JsonFileLog log = new JsonFileLog(path(), 8000, 3, true, JsonFileLogTest::details)) {
                int number = 0;
                while (Files.size(path()) < 8000) {
                    log.write(List.of(line(number++)));
                }
                // There is no disk space to compress the rotated file, or for the first line of the next one.
                LogLine lost = line(number);
                assertThatThrownBy(() -> log.write(List.of(lost))).hasMessage("No space left on device");
                assertThat(read(log, ALL)).isEqualTo(lines(0, number));
                Files.delete(filling);
                log.write(List.of(line(number)));
                assertThat(read(log, ALL)).isEqualTo(lines(0, number + 1));
            }
        } finally {
            mount("umount", "-l", directory.toString());
        }
    }

    private static void mount(String... command) throws Exception {
        assertThat(new ProcessBuilder(command).inheritIO().start().waitFor()).isZero();
    }

    @Property(tries = 100)
    void splitsLinesRegardlessOfChunking(@Length(max = 30) List<@Length(max = 9000) byte[]> chunks) {
        LineSplitter splitter = new LineSplitter(OutputStreamKind.STDOUT, () -> START);
        ByteArrayOutputStream put = new ByteArrayOutputStream();
        List<LogLine> lines = new ArrayList<>();
        for (byte[] chunk : chunks) {
            put.writeBytes(chunk);
            lines.addAll(splitter.split(chunk, chunk.length));
        }
        lines.addAll(splitter.end());
        ByteArrayOutputStream got = new ByteArrayOutputStream();
        for (int i = 0; i < lines.size(); i++) {
            byte[] text = lines.get(i).text().toByteArray();
            got.writeBytes(text);
            assertThat(text.length).isBetween(1, LineSplitter.LINE_BYTES_MAX);
            boolean whole = text[text.length - 1] == '\n';
            // A character that would be split moves to the next fragment.
            assertThat(whole || text.length > LineSplitter.LINE_BYTES_MAX - 4 || i == lines.size() - 1)
                    .isTrue();
            for (int at = 0; at < text.length - 1; at++) {
                assertThat(text[at]).isNotEqualTo((byte) '\n');
            }
        }
        assertThat(got.toByteArray()).isEqualTo(put.toByteArray());
    }

    @Test
    void neverSplitsUtf8Character() {
        for (String character : List.of("ü", "蜂", "🐝")) {
            for (int before = 1; before <= 4; before++) {
                LineSplitter splitter = new LineSplitter(OutputStreamKind.STDOUT, () -> START);
                String text = "x".repeat(LineSplitter.LINE_BYTES_MAX - before) + character.repeat(3) + "\n";
                byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
                assertThat(splitter.split(bytes, bytes.length).stream()
                                .map(line -> line.text().toStringUtf8())
                                .reduce("", String::concat))
                        .isEqualTo(text);
            }
        }
    }

    @Test
    void splitsLongLine() {
        LineSplitter splitter = new LineSplitter(OutputStreamKind.STDOUT, () -> START);
        byte[] text = ("x".repeat(40_000) + "\nshort\n").getBytes(StandardCharsets.UTF_8);
        assertThat(splitter.split(text, text.length).stream()
                        .map(line -> line.text().size()))
                .containsExactly(16_384, 16_384, 40_001 - 2 * 16_384, 6);
    }
}
