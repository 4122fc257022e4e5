package io.skep.api.auth;

import io.skep.api.http.DuplexStream;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseStream;
import java.io.IOException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Rechecks authorization for each chunk of a stream and ends the stream when access is lost. An object can be
 * relabelled or moved to another stack without any change to the rules.
 */
final class AuthorizedStreams {
    private AuthorizedStreams() {}

    /**
     * Wraps a reply so that authorization is checked before each chunk.
     *
     * @param allowed whether the caller is still authorized
     */
    static Reply wrap(Reply reply, BooleanSupplier allowed) {
        return switch (reply) {
            case Reply.Buffered whole -> whole;
            case Reply.Streamed streamed ->
                new Reply.Streamed(
                        streamed.status(),
                        streamed.contentType(),
                        streamed.headers(),
                        out -> streamed.body().writeTo(new CheckedResponseStream(out, allowed)));
            case Reply.Hijacked duplex ->
                new Reply.Hijacked(stream -> duplex.body().serve(new CheckedDuplexStream(stream, allowed)));
        };
    }

    private static void require(BooleanSupplier allowed) throws IOException {
        if (!allowed.getAsBoolean()) {
            throw new IOException("the caller no longer has access to this stream");
        }
    }

    private record CheckedResponseStream(ResponseStream out, BooleanSupplier allowed) implements ResponseStream {
        @Override
        public void write(byte[] piece) throws IOException, InterruptedException {
            require(allowed);
            out.write(piece);
        }

        @Override
        public void onEnd(Runnable action) {
            out.onEnd(action);
        }
    }

    private record CheckedDuplexStream(DuplexStream stream, BooleanSupplier allowed) implements DuplexStream {
        @Override
        public void begin(String contentType) {
            stream.begin(contentType);
        }

        @Override
        public byte @Nullable [] read() throws IOException, InterruptedException {
            byte[] piece = stream.read();
            require(allowed);
            return piece;
        }

        @Override
        public void write(byte[] piece) throws IOException, InterruptedException {
            require(allowed);
            stream.write(piece);
        }

        @Override
        public void onEnd(Runnable action) {
            stream.onEnd(action);
        }
    }
}
