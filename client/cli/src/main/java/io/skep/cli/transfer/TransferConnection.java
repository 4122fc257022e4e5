package io.skep.cli.transfer;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.util.ReferenceCountUtil;
import io.skep.apitypes.WaitNotices;
import io.skep.cli.engine.DaemonResponses;
import io.skep.common.volume.TransferFrame;
import io.skep.http.ApiExchange;
import io.skep.http.EngineConnection;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The connection to the node that imports or exports a volume. A thread reads the node's frames, so that its error ends
 * an upload at once.
 */
public final class TransferConnection implements AutoCloseable {
    private static final int QUEUED_FRAMES_MAX = 16;
    private static final int BUFFER_BYTES = 256 << 10;

    private final EngineConnection connection;
    private final OutputStream out;
    private final BlockingQueue<TransferFrame> frames = new ArrayBlockingQueue<>(QUEUED_FRAMES_MAX);
    private final Thread reader;
    private final InputStream data = new PieceStream() {
        @Override
        byte[] next() throws IOException {
            return take(TransferFrame.DATA).payload();
        }
    };

    private TransferConnection(
            EngineConnection connection, ApiExchange exchange, Consumer<String> progress, Consumer<String> warnings) {
        this.connection = connection;
        this.out = new BufferedOutputStream(connection.output(), BUFFER_BYTES);
        this.reader = Thread.ofPlatform().daemon().unstarted(() -> readFrames(exchange, progress, warnings));
    }

    /** Starts a transfer. The consumers get the node's lines of text, on another thread. */
    public static TransferConnection open(
            EngineConnection.Dialer daemon, String path, Consumer<String> progress, Consumer<String> warnings)
            throws IOException {
        FullHttpRequest request = new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.POST, path);
        request.headers()
                .set(HttpHeaderNames.HOST, "engine")
                .set(WaitNotices.REQUEST_HEADER, 1)
                .set(HttpHeaderNames.CONNECTION, "Upgrade")
                .set(HttpHeaderNames.UPGRADE, "tcp");
        EngineConnection connection = daemon.dial();
        try {
            ApiExchange exchange = ApiExchange.send(connection, request).afterWaiting();
            if (exchange.status() != 101) {
                throw DaemonResponses.rejection(exchange.status(), exchange.readBody(BUFFER_BYTES));
            }
            TransferConnection transfer = new TransferConnection(connection, exchange, progress, warnings);
            transfer.reader.start();
            return transfer;
        } catch (IOException e) {
            connection.close();
            throw e;
        } finally {
            request.release();
        }
    }

    private void readFrames(ApiExchange exchange, Consumer<String> progress, Consumer<String> warnings) {
        DataInputStream in = new DataInputStream(new PieceStream() {
            @Override
            byte @Nullable [] next() {
                Object part = exchange.next();
                byte[] bytes = part instanceof ByteBuf raw ? ByteBufUtil.getBytes(raw) : new byte[0];
                ReferenceCountUtil.release(part);
                return part == null ? null : bytes;
            }
        });
        try {
            TransferFrame frame;
            do {
                frame = readFrame(in);
                switch (frame.type()) {
                    case TransferFrame.PROGRESS -> progress.accept(frame.text());
                    case TransferFrame.WARNING -> warnings.accept(frame.text());
                    default -> frames.put(frame);
                }
            } while (frame.type() != TransferFrame.ERROR && frame.type() != TransferFrame.DONE);
            connection.close();
        } catch (InterruptedException e) {
            // The transfer was closed.
        }
    }

    private static TransferFrame readFrame(DataInputStream in) {
        try {
            return TransferFrame.read(in);
        } catch (IOException e) {
            return TransferFrame.of(TransferFrame.ERROR, "lost the connection; repeat the command to resume");
        }
    }

    private TransferFrame take(char type) throws IOException {
        TransferFrame frame;
        try {
            frame = frames.take();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
        if (frame.type() != type) {
            throw new IOException(
                    frame.type() == TransferFrame.ERROR ? frame.text() : "unexpected response from the node");
        }
        return frame;
    }

    <T> T read(Parser<T> parser) throws IOException {
        int first = data.read();
        int length = CodedInputStream.readRawVarint32(first, data);
        if (length < 0 || length > TransferFrame.PAYLOAD_BYTES_MAX) {
            throw new IOException("unexpected response from the node");
        }
        return parser.parseFrom(data.readNBytes(length));
    }

    /** Sends a message; a failure is reported with the node's reason. */
    void write(MessageLite message, boolean flush) throws IOException {
        try {
            message.writeDelimitedTo(out);
            if (flush) {
                out.flush();
            }
        } catch (IOException e) {
            var _ = awaitEnd();
            throw e;
        }
    }

    /** Waits until the node has finished, and returns its result. */
    public String awaitEnd() throws IOException {
        return take(TransferFrame.DONE).text();
    }

    @Override
    public void close() {
        reader.interrupt();
        connection.close();
    }

    private abstract static class PieceStream extends InputStream {
        private ByteBuffer piece = ByteBuffer.allocate(0);

        /** Returns null at the end. */
        abstract byte @Nullable [] next() throws IOException;

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            while (length > 0 && !piece.hasRemaining()) {
                byte[] next = next();
                if (next == null) {
                    return -1;
                }
                piece = ByteBuffer.wrap(next);
            }
            int count = Math.min(length, piece.remaining());
            piece.get(bytes, offset, count);
            return count;
        }
    }
}
