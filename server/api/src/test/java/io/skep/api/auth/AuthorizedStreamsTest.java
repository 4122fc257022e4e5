package io.skep.api.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.api.http.Reply;
import io.skep.api.http.ResponseStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class AuthorizedStreamsTest {
    @Test
    void stopsWritingWhenPermissionIsLost() throws Exception {
        List<String> sent = new ArrayList<>();
        ResponseStream client = new ResponseStream() {
            @Override
            public void write(byte[] piece) {
                sent.add(new String(piece, StandardCharsets.UTF_8));
            }

            @Override
            public void onEnd(Runnable action) {
                // This client never disconnects.
            }
        };
        AtomicBoolean allowed = new AtomicBoolean(true);
        Reply.Streamed log = new Reply.Streamed(200, "text/plain", out -> {
            out.write("seen".getBytes(StandardCharsets.UTF_8));
            allowed.set(false);
            out.write("hidden".getBytes(StandardCharsets.UTF_8));
        });
        Reply.Streamed watched = (Reply.Streamed) AuthorizedStreams.wrap(log, allowed::get);

        assertThatThrownBy(() -> watched.body().writeTo(client))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("no longer has access");
        assertThat(sent).isEqualTo(List.of("seen"));
    }
}
