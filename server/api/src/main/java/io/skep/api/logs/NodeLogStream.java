package io.skep.api.logs;

import io.skep.apitypes.log.LogCalls;
import io.skep.common.Times;
import io.skep.control.model.CommandException;
import io.skep.control.model.Nodes;
import io.skep.engine.record.LogFrame;
import io.skep.engine.record.LogQuery;
import io.skep.manager.ClusterAccess;
import io.skep.manager.relay.NodeCallStream;
import io.skep.operations.NodeRequests;
import io.skep.wire.Node;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A manager's end of the search on one Skep node. After a failure it warns once, and is at its end. Used by one thread
 * at a time.
 */
final class NodeLogStream implements StoredLines, AutoCloseable {
    private final Node node;
    private final Consumer<String> warnings;
    private final List<LogFrame.Series> series = new ArrayList<>();
    private final Body body = new Body();
    private volatile @Nullable NodeCallStream<NodeRequest, NodeAnswer> call;
    private volatile boolean closed;
    private boolean hasEngine = true;
    private @Nullable Instant position;

    NodeLogStream(Node node, Consumer<String> warnings) {
        this.node = node;
        this.warnings = warnings;
    }

    /** Sends the query, and waits until the node has listed its series. */
    void open(ClusterAccess cluster, LogQuery query) throws InterruptedException {
        if (Nodes.isDown(node)) {
            fail("it is down");
            return;
        }
        try {
            NodeCallStream<NodeRequest, NodeAnswer> opened = NodeRequests.open(
                    cluster, node, "POST", LogCalls.SEARCH.at().uri());
            call = opened;
            opened.write(NodeRequest.newBuilder()
                    .setData(query.toByteString())
                    .setEnd(true)
                    .build());
            NodeAnswer head = opened.read();
            hasEngine = head == null || head.getStatus() != 204;
            if (closed || !hasEngine) {
                close();
            } else if (head == null || head.getStatus() != 200) {
                fail("its engine is unavailable");
            }
        } catch (IOException | CommandException e) {
            fail("it did not answer");
        }
        LogFrame listed = read();
        if (listed.hasListed()) {
            position = Times.of(listed.getListed());
        }
    }

    Node node() {
        return node;
    }

    boolean hasEngine() {
        return hasEngine;
    }

    boolean isClosed() {
        return closed;
    }

    List<LogFrame.Series> series() {
        return series;
    }

    /** Returns the time on the node from which a new search continues this one; null if it never answered. */
    @Nullable
    Instant position() {
        return position;
    }

    /** Returns whether more of the response has arrived. */
    boolean hasBuffered() {
        return body.chunk.available() > 0;
    }

    @Override
    public void count(Counter counter) throws InterruptedException {
        List<Long> counts = read().getCounts().getLinesList();
        for (int i = 0; i < Math.min(counts.size(), series.size()); i++) {
            counter.add(series.get(i).getSeries(), node, counts.get(i));
        }
    }

    /**
     * Returns null once after the stored lines. If the query follows, new lines come next, until the stream is closed.
     */
    @Override
    public @Nullable FoundLine next() throws InterruptedException {
        LogFrame frame = read();
        if (!frame.hasLine()) {
            return null;
        }
        LogFrame.Line line = frame.getLine();
        Instant time = Times.of(line.getTime());
        if (position == null || !time.isBefore(position)) {
            position = time.plusNanos(1);
        }
        return new FoundLine(
                series.get(line.getSeries()).getSeries(),
                node,
                line.getTaskId(),
                time,
                line.getStderr(),
                line.getText());
    }

    /** Handles series and warnings, and returns the next other frame; an empty one if the stream is closed. */
    private LogFrame read() throws InterruptedException {
        try {
            while (!closed) {
                LogFrame frame = LogFrame.parseDelimitedFrom(body);
                if (frame == null) {
                    close();
                } else if (frame.hasSeries()) {
                    series.add(frame.getSeries());
                } else if (frame.hasWarning()) {
                    warnings.accept(frame.getWarning());
                } else {
                    return frame;
                }
            }
        } catch (IOException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            fail("the connection was lost");
        }
        return LogFrame.getDefaultInstance();
    }

    /** Closes the stream with a warning. Called from any thread. */
    void fail(String reason) {
        if (!closed) {
            warnings.accept(reason);
        }
        close();
    }

    @Override
    public void close() {
        closed = true;
        NodeCallStream<NodeRequest, NodeAnswer> opened = call;
        if (opened != null) {
            opened.cancel();
        }
    }

    private final class Body extends InputStream {
        private ByteArrayInputStream chunk = new ByteArrayInputStream(new byte[0]);

        @Override
        public int read() throws IOException {
            return fill() ? chunk.read() : -1;
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            return fill() ? chunk.read(bytes, offset, length) : -1;
        }

        private boolean fill() throws IOException {
            try {
                while (chunk.available() == 0) {
                    NodeAnswer answer = Objects.requireNonNull(call).read();
                    if (answer == null) {
                        throw new EOFException();
                    }
                    if (answer.getEnd()) {
                        return false;
                    }
                    chunk = new ByteArrayInputStream(answer.getData().toByteArray());
                }
                return true;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException(e);
            }
        }
    }
}
