package io.skep.agent.exec;

import io.skep.wire.LogMessage;
import java.util.concurrent.CompletionStage;

/** Receives task log messages, from any thread. */
public interface TaskLogSink {
    /** Accepts one line. Completes when the next may be sent, or with false if the subscriber is gone. */
    CompletionStage<Boolean> write(LogMessage message);

    /** Called exactly once, after the last line, whichever side ended the stream. */
    void onEnd();
}
