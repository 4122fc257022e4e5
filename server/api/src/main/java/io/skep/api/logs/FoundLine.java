package io.skep.api.logs;

import com.google.protobuf.ByteString;
import io.skep.engine.record.LogSeries;
import io.skep.wire.Node;
import java.time.Instant;

/** A log line, with the task that wrote it. */
record FoundLine(LogSeries series, Node node, String taskId, Instant time, boolean stderr, ByteString text) {}
