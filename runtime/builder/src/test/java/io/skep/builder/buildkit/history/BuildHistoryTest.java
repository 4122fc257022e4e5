package io.skep.builder.buildkit.history;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.builder.buildkit.progress.ProgressLog;
import io.skep.buildkit.control.BuildHistoryRequest;
import io.skep.buildkit.control.BuildRecord;
import io.skep.buildkit.control.StatusResponse;
import io.skep.buildkit.control.VertexLog;
import io.skep.common.Times;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BuildHistoryTest {
    private static StatusResponse output(String text) {
        return StatusResponse.newBuilder()
                .addLogs(VertexLog.newBuilder().setMsg(ByteString.copyFromUtf8(text)))
                .build();
    }

    @Test
    void keepsRecentBuildsAcrossRestart(@TempDir Path directory) throws IOException {
        BuildHistory history = new BuildHistory(directory);
        for (int i = 0; i <= BuildHistory.RECORDS_MAX; i++) {
            history.completed(
                    BuildRecord.newBuilder()
                            .setRef("../" + i)
                            .setCompletedAt(Times.of(Instant.ofEpochSecond(i + 1L)))
                            .build(),
                    List.of(output("of " + i)));
        }
        Files.writeString(directory.resolve("cut-off.new"), "damaged");

        BuildHistory next = new BuildHistory(directory);
        List<String> found = new ArrayList<>();
        next.subscribe(
                BuildHistoryRequest.newBuilder().setEarlyExit(true).build(),
                event -> found.add(event.getRecord().getRef()));
        assertThat(found).hasSize(BuildHistory.RECORDS_MAX).startsWith("../50").endsWith("../1");
        List<StatusResponse> progress = new ArrayList<>();
        assertThat(next.replay("../7", progress::add)).isTrue();
        assertThat(progress).containsExactly(output("of 7"));
    }

    @Test
    void keepsTailOfLargeOutput() {
        ProgressLog transcript = new ProgressLog();
        for (int i = 0; i < 100; i++) {
            transcript.add(output("x".repeat(100_000)));
        }
        transcript.add(output("last"));
        assertThat(transcript.withoutSecrets()).hasSize(11).endsWith(output("last"));
    }
}
