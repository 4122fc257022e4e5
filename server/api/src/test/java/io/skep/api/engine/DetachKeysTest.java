package io.skep.api.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

/** Tests detach key detection for any chunking of the input. */
class DetachKeysTest {
    private static String pass(DetachKeys keys, String typed) {
        return new String(keys.filter(typed.getBytes(StandardCharsets.US_ASCII)), StandardCharsets.US_ASCII);
    }

    @Test
    void detectsSequenceAcrossChunks() {
        DetachKeys keys = new DetachKeys("");
        assertThat(pass(keys, "ls\n\u0010")).isEqualTo("ls\n");
        assertThat(keys.detached()).isFalse();
        assertThat(pass(keys, "\u0011rest")).isEmpty();
        assertThat(keys.detached()).isTrue();
    }

    @Test
    void forwardsIncompleteSequence() {
        DetachKeys keys = new DetachKeys("ctrl-a,b,c");
        assertThat(pass(keys, "x\u0001by\u0001")).isEqualTo("x\u0001by");
        assertThat(pass(keys, "\u0001b")).isEqualTo("\u0001");
        assertThat(pass(keys, "z")).isEqualTo("\u0001bz");
        assertThat(keys.detached()).isFalse();
    }

    @Test
    void rejectsInvalidKeys() {
        assertThatThrownBy(() -> new DetachKeys("ctrl-1,a"))
                .hasMessage("Invalid detach keys (ctrl-1,a) provided: unknown character: 'ctrl-1'");
    }
}
