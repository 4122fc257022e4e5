package io.skep.api.http;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.ErrorResponse;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The response to an API request. */
public sealed interface Reply {
    int status();

    /**
     * A response whose body is fully in memory.
     *
     * @param contentType the exact header value, or empty for a response without a body
     * @param headers additional headers
     */
    record Buffered(int status, String contentType, ByteString body, Map<String, String> headers) implements Reply {}

    /**
     * A response whose body is streamed. The status and headers are sent immediately.
     *
     * @param headers additional headers
     * @param body writes the body and returns when it ends
     */
    record Streamed(int status, String contentType, Map<String, String> headers, StreamBody body) implements Reply {
        public Streamed(int status, String contentType, StreamBody body) {
            this(status, contentType, Map.of(), body);
        }
    }

    /**
     * A response that hijacks the connection for a bidirectional stream.
     *
     * @param body starts the stream and returns when it ends; an exception before the start becomes a normal error
     *     response
     */
    record Hijacked(HijackHandler body) implements Reply {
        @Override
        public int status() {
            return 101;
        }
    }

    /** Serves a hijacked connection. */
    @FunctionalInterface
    interface HijackHandler {
        void serve(DuplexStream stream) throws Exception;
    }

    /** Writes the body of a streamed response. */
    @FunctionalInterface
    interface StreamBody {
        void writeTo(ResponseStream out) throws IOException, InterruptedException;
    }

    /** Returns a modifiable shallow copy of a parsed JSON object. */
    static Map<String, @Nullable Object> mutableCopy(Map<?, ?> document) {
        Map<String, @Nullable Object> copy = new LinkedHashMap<>();
        document.forEach((name, value) -> copy.put(String.valueOf(name), value));
        return copy;
    }

    static Reply json(int status, byte[] body) {
        return new Buffered(status, "application/json", UnsafeByteOperations.unsafeWrap(body), Map.of());
    }

    static Reply json(byte[] body) {
        return json(200, body);
    }

    static Reply empty(int status) {
        return new Buffered(status, "", ByteString.EMPTY, Map.of());
    }

    static Reply text(String text, Map<String, String> headers) {
        return new Buffered(200, "text/plain; charset=utf-8", ByteString.copyFromUtf8(text), headers);
    }

    static Reply error(int status, String message) {
        return error(status, null, message);
    }

    static Reply error(int status, @Nullable ErrorCode code, String message) {
        return json(status, JsonOut.of(new ErrorResponse(message, code)));
    }
}
