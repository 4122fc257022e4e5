package io.skep.api.logs;

import io.skep.api.http.ResponseOutputStream;
import io.skep.api.http.ResponseStream;
import java.io.BufferedOutputStream;
import java.io.IOException;

/**
 * A buffered response body that interrupts the thread that created it when the client disconnects. A search may write
 * nothing for a long time, and so would not notice.
 */
final class InterruptingResponse extends BufferedOutputStream {
    private final Thread owner = Thread.currentThread();
    private final Object interruptLock = new Object();
    private boolean finished;

    InterruptingResponse(ResponseStream response) {
        super(new ResponseOutputStream(response), 32 << 10);
        response.onEnd(this::interrupt);
    }

    private void interrupt() {
        synchronized (interruptLock) {
            if (!finished) {
                owner.interrupt();
            }
        }
    }

    @Override
    public void close() throws IOException {
        synchronized (interruptLock) {
            finished = true;
        }
        flush();
    }
}
