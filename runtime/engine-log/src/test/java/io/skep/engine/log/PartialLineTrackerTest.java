package io.skep.engine.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.container.OutputStreamKind;
import java.nio.charset.StandardCharsets;
import java.time.InstantSource;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the numbering of the fragments that {@link LineSplitter} produces. */
class PartialLineTrackerTest {
    @Test
    void aCharacterAtTheLimitDoesNotEndTheLine() {
        for (int before = 0; before <= 4; before++) {
            assertThat(fragments("x".repeat(LineSplitter.LINE_BYTES_MAX - before) + "🐝\n"))
                    .containsExactly("1", "2 last");
        }
    }

    @Test
    void aLineJustBelowTheLimitIsNoFragment() {
        for (int before = 1; before <= 5; before++) {
            assertThat(fragments("x".repeat(LineSplitter.LINE_BYTES_MAX - before) + "\n"))
                    .containsExactly("whole");
        }
    }

    private static List<String> fragments(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        PartialLineTracker tracker = new PartialLineTracker();
        return new LineSplitter(OutputStreamKind.STDOUT, InstantSource.system())
                .split(bytes, bytes.length).stream()
                        .map(line -> {
                            PartialLineTracker.Fragment fragment = tracker.next(line);
                            return fragment == null ? "whole" : fragment.ordinal() + (fragment.last() ? " last" : "");
                        })
                        .toList();
    }
}
