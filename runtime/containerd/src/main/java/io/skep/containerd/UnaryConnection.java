package io.skep.containerd;

import io.grpc.Status;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.DefaultHttp2HeadersDecoder;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2HeadersDecoder;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.SocketAddress;
import java.net.StandardProtocolFamily;
import java.net.URLDecoder;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One HTTP/2 connection of a {@link UnaryChannel}, carrying one gRPC call at a time (RFC 9113 and gRPC over HTTP/2).
 *
 * <p>The receive windows are so large that no response fills them; a connection that has consumed half of its window is
 * {@link #isUsable not reused}. A request must fit into the peer's windows, which the peer replenishes as it reads: see
 * {@link #fitsWindow}.
 *
 * <p>Not thread-safe, except that any thread may close it, which aborts the current call.
 */
final class UnaryConnection implements Closeable {
    private static final byte[] PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(StandardCharsets.US_ASCII);
    private static final int DATA = 0;
    private static final int HEADERS = 1;
    private static final int RST_STREAM = 3;
    private static final int SETTINGS = 4;
    private static final int PING = 6;
    private static final int GOAWAY = 7;
    private static final int WINDOW_UPDATE = 8;
    private static final int CONTINUATION = 9;
    private static final int END_STREAM = 1;
    private static final int ACKNOWLEDGED = 1;
    private static final int END_HEADERS = 4;
    private static final int PADDED_OR_PRIORITY = 0x28;
    private static final int SETTING_ENABLE_PUSH = 2;
    private static final int SETTING_INITIAL_WINDOW = 4;
    private static final int SETTING_BYTES = 6;
    private static final int FRAME_HEADER_BYTES = 9;
    private static final int FRAME_BYTES_MAX = 1 << 14;
    private static final int INITIAL_WINDOW = 65_535;
    private static final int WINDOW_OPENED = 1 << 30;
    private static final int STREAM_ID_MAX = 1 << 30;
    private static final int PREFIX_BYTES = 5;
    private static final int HEADER_BLOCK_BYTES_MAX = 1 << 16;

    private final SocketChannel socket;
    private final int responseBytesMax;
    private final Http2HeadersDecoder decoder = new DefaultHttp2HeadersDecoder(false);
    private final ByteBuffer in =
            ByteBuffer.allocate(FRAME_HEADER_BYTES + FRAME_BYTES_MAX).limit(0);
    private int stream = -1;
    private long window = INITIAL_WINDOW;
    private long streamWindow = INITIAL_WINDOW;
    private long received;
    private boolean goAwayReceived;

    /** The server did not process the call, so it is safe to retry. */
    static final class UnprocessedException extends IOException {
        private static final long serialVersionUID = 1;

        UnprocessedException(String message, @Nullable Throwable cause) {
            super(message, cause);
        }
    }

    /**
     * The result of a call.
     *
     * @param message empty if the call failed
     */
    record Response(Status status, InputStream message) {
        /** Creates the response to a failed call. */
        Response(Status status) {
            this(status, InputStream.nullInputStream());
        }
    }

    /**
     * Opens a connection.
     *
     * @param answerBytesMax response size limit
     */
    UnaryConnection(SocketAddress address, int answerBytesMax) throws IOException {
        this.responseBytesMax = answerBytesMax;
        this.socket = SocketChannel.open(StandardProtocolFamily.UNIX);
        try {
            socket.connect(address);
            ByteBuffer greeting = ByteBuffer.allocate(64).put(PREFACE);
            frame(greeting, 2 * SETTING_BYTES, SETTINGS, 0, 0);
            greeting.putShort((short) SETTING_ENABLE_PUSH).putInt(0);
            greeting.putShort((short) SETTING_INITIAL_WINDOW).putInt(WINDOW_OPENED);
            frame(greeting, Integer.BYTES, WINDOW_UPDATE, 0, 0);
            greeting.putInt(WINDOW_OPENED);
            write(greeting.flip());
        } catch (IOException | RuntimeException e) {
            socket.close();
            throw e;
        }
    }

    /** Whether a message of this size fits into the peer's flow-control windows. */
    boolean fitsWindow(int messageBytes) {
        return messageBytes + PREFIX_BYTES <= Math.min(window, streamWindow);
    }

    /** Whether the connection can be reused. */
    boolean isUsable() {
        return !goAwayReceived && received < WINDOW_OPENED / 2 && stream < STREAM_ID_MAX && socket.isOpen();
    }

    /**
     * Sends a request and waits for the response.
     *
     * @param path service and method
     * @param metadata headers, with lower-case names
     * @throws UnprocessedException if the server has not started to process the call
     */
    Response call(String path, Map<String, String> metadata, byte[] message) throws IOException {
        stream += 2;
        byte[] head = head(path, metadata);
        int frames = 2 + (message.length + PREFIX_BYTES) / FRAME_BYTES_MAX;
        ByteBuffer out = ByteBuffer.allocate(frames * FRAME_HEADER_BYTES + head.length + PREFIX_BYTES + message.length);
        frame(out, head.length, HEADERS, END_HEADERS, stream);
        out.put(head);
        int sent = Math.min(message.length, FRAME_BYTES_MAX - PREFIX_BYTES);
        frame(out, PREFIX_BYTES + sent, DATA, sent == message.length ? END_STREAM : 0, stream);
        out.put((byte) 0).putInt(message.length).put(message, 0, sent);
        while (sent < message.length) {
            int next = Math.min(message.length - sent, FRAME_BYTES_MAX);
            frame(out, next, DATA, sent + next == message.length ? END_STREAM : 0, stream);
            out.put(message, sent, next);
            sent += next;
        }
        window -= message.length + PREFIX_BYTES;
        try {
            write(out.flip());
        } catch (IOException e) {
            // A write to a unix socket fails immediately if the peer has closed it.
            throw e.getClass() == IOException.class ? new UnprocessedException(String.valueOf(e.getMessage()), e) : e;
        }
        return readResponse();
    }

    private static byte[] head(String path, Map<String, String> metadata) {
        ByteArrayOutputStream head = new ByteArrayOutputStream(256);
        // Indexes of the static table: POST, http, :authority, :path, content-type (RFC 7541, appendix A).
        head.write(0x83);
        head.write(0x86);
        head.write(1);
        text(head, "localhost");
        head.write(4);
        text(head, path);
        head.write(0x0f);
        head.write(31 - 0x0f);
        text(head, "application/grpc");
        header(head, "te", "trailers");
        metadata.forEach((name, value) -> header(head, name, value));
        return head.toByteArray();
    }

    private static void header(ByteArrayOutputStream head, String name, String value) {
        head.write(0);
        text(head, name);
        text(head, value);
    }

    /** Writes a string with its length prefix (RFC 7541, section 5.1). */
    private static void text(ByteArrayOutputStream head, String text) {
        byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
        if (bytes.length < 0x7f) {
            head.write(bytes.length);
        } else {
            head.write(0x7f);
            int left = bytes.length - 0x7f;
            while (left >= 0x80) {
                head.write((left & 0x7f) | 0x80);
                left >>>= 7;
            }
            head.write(left);
        }
        head.writeBytes(bytes);
    }

    private static void frame(ByteBuffer out, int length, int type, int flags, int stream) {
        out.put((byte) (length >>> 16)).putShort((short) length);
        out.put((byte) type).put((byte) flags).putInt(stream);
    }

    private void write(ByteBuffer out) throws IOException {
        while (out.hasRemaining()) {
            socket.write(out);
        }
    }

    // ---- responses

    /** A response body: one message after a five-byte prefix. */
    private final class Body {
        private byte[] bytes = new byte[PREFIX_BYTES];
        private int filled;

        void add(ByteBuffer part) throws IOException {
            while (part.hasRemaining()) {
                if (filled == bytes.length) {
                    if (filled != PREFIX_BYTES) {
                        throw new IOException("containerd sent more than one response message");
                    }
                    int length = ByteBuffer.wrap(bytes).getInt(1);
                    if (bytes[0] != 0 || length < 0 || length > responseBytesMax) {
                        throw new IOException("containerd sent a compressed or oversized response: "
                                + Integer.toUnsignedString(length) + " bytes, limit " + responseBytesMax);
                    }
                    bytes = Arrays.copyOf(bytes, PREFIX_BYTES + length);
                }
                int next = Math.min(part.remaining(), bytes.length - filled);
                part.get(bytes, filled, next);
                filled += next;
            }
        }

        InputStream message() throws IOException {
            if (filled < PREFIX_BYTES
                    || filled != PREFIX_BYTES + ByteBuffer.wrap(bytes).getInt(1)) {
                throw new EOFException("containerd sent a truncated response");
            }
            return new ByteArrayInputStream(bytes, PREFIX_BYTES, filled - PREFIX_BYTES);
        }
    }

    private Response readResponse() throws IOException {
        Body body = new Body();
        ByteArrayOutputStream headers = new ByteArrayOutputStream();
        boolean last = false;
        while (true) {
            fill(FRAME_HEADER_BYTES);
            int length = ((in.get() & 0xff) << 16) | (in.getShort() & 0xffff);
            int type = in.get();
            int flags = in.get();
            int of = in.getInt();
            if (length > FRAME_BYTES_MAX) {
                throw new IOException("containerd sent an oversized frame of " + length + " bytes");
            }
            fill(length);
            ByteBuffer payload = in.slice(in.position(), length);
            in.position(in.position() + length);
            if (of != 0 && of != stream) {
                continue;
            }
            switch (type) {
                case DATA -> {
                    received += length;
                    requirePlain(flags);
                    body.add(payload);
                    if ((flags & END_STREAM) != 0) {
                        throw new EOFException("containerd closed the stream without a status");
                    }
                }
                case HEADERS, CONTINUATION -> {
                    if (type == HEADERS) {
                        requirePlain(flags);
                        last = (flags & END_STREAM) != 0;
                    }
                    if (headers.size() + length > HEADER_BLOCK_BYTES_MAX) {
                        throw new IOException(
                                "containerd sent a header block of more than " + HEADER_BLOCK_BYTES_MAX + " bytes");
                    }
                    headers.write(payload.array(), payload.arrayOffset(), length);
                    if ((flags & END_HEADERS) != 0) {
                        Http2Headers decoded = decoded(headers.toByteArray());
                        headers.reset();
                        if (last) {
                            Status status = status(decoded);
                            return status.isOk() ? new Response(status, body.message()) : new Response(status);
                        }
                    }
                }
                case RST_STREAM ->
                    throw new IOException("containerd reset the stream with error code " + number(payload));
                case SETTINGS -> {
                    if ((flags & ACKNOWLEDGED) == 0) {
                        applySettings(payload);
                        reply(SETTINGS, new byte[0]);
                    }
                }
                case PING -> {
                    if ((flags & ACKNOWLEDGED) == 0) {
                        byte[] same = new byte[length];
                        payload.get(same);
                        reply(PING, same);
                    }
                }
                case GOAWAY -> {
                    goAwayReceived = true;
                    if (number(payload) < stream) {
                        throw new UnprocessedException("containerd is closing the connection", null);
                    }
                }
                case WINDOW_UPDATE -> {
                    if (of == 0) {
                        window += number(payload);
                    }
                }
                default -> {
                    // Unknown frame types are ignored (RFC 9113, section 4.1).
                }
            }
        }
    }

    private static void requirePlain(int flags) throws IOException {
        if ((flags & PADDED_OR_PRIORITY) != 0) {
            throw new IOException("containerd sent a padded frame");
        }
    }

    private static int number(ByteBuffer payload) throws IOException {
        if (payload.remaining() < Integer.BYTES) {
            throw new IOException("containerd sent a truncated frame");
        }
        return payload.getInt();
    }

    private void applySettings(ByteBuffer settings) {
        while (settings.remaining() >= SETTING_BYTES) {
            int name = settings.getShort();
            int value = settings.getInt();
            if (name == SETTING_INITIAL_WINDOW) {
                streamWindow = Integer.toUnsignedLong(value);
            }
        }
    }

    private void reply(int type, byte[] payload) throws IOException {
        ByteBuffer out = ByteBuffer.allocate(FRAME_HEADER_BYTES + payload.length);
        frame(out, payload.length, type, ACKNOWLEDGED, 0);
        write(out.put(payload).flip());
    }

    private Http2Headers decoded(byte[] block) throws IOException {
        try {
            return decoder.decodeHeaders(stream, Unpooled.wrappedBuffer(block));
        } catch (Http2Exception e) {
            throw new IOException("containerd sent malformed headers", e);
        }
    }

    private static Status status(Http2Headers trailers) throws IOException {
        CharSequence code = trailers.get("grpc-status");
        if (code == null) {
            return Status.UNKNOWN.withDescription(
                    "containerd responded without a gRPC status: HTTP " + trailers.status());
        }
        CharSequence message = trailers.get("grpc-message");
        try {
            Status status = Status.fromCodeValue(Integer.parseInt(code.toString()));
            // The message is percent-encoded, but a plus sign is literal.
            return message == null
                    ? status
                    : status.withDescription(
                            URLDecoder.decode(message.toString().replace("+", "%2B"), StandardCharsets.UTF_8));
        } catch (IllegalArgumentException e) {
            throw new IOException("containerd sent a malformed gRPC status: " + code, e);
        }
    }

    /** Blocks until at least {@code bytes} bytes are buffered. */
    private void fill(int bytes) throws IOException {
        if (in.remaining() >= bytes) {
            return;
        }
        in.compact();
        try {
            while (in.position() < bytes) {
                if (socket.read(in) < 0) {
                    throw new EOFException("containerd closed the connection");
                }
            }
        } finally {
            in.flip();
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
