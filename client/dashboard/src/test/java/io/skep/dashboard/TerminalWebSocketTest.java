package io.skep.dashboard;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.handler.codec.http.websocketx.CorruptedWebSocketFrameException;
import java.io.IOException;
import java.net.Socket;
import org.junit.jupiter.api.Test;

class TerminalWebSocketTest {
    /** The leak check fails unless the decoder's close frame is released. */
    @Test
    void rejectsAnUnmaskedFrame() throws IOException {
        byte[] frame = {(byte) 0x82, 1, 'x'};
        try (Socket browser = new Socket()) {
            assertThatThrownBy(() -> new TerminalWebSocket(browser).received(frame, frame.length))
                    .isInstanceOf(CorruptedWebSocketFrameException.class);
        }
    }
}
