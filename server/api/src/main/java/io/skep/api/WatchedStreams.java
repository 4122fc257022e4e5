package io.skep.api;

import java.io.IOException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Ends what streams to or from a caller as soon as they may no longer have it: what it is about can get other labels,
 * or be moved into another stack, while the rules stay as they are.
 */
final class WatchedStreams {
    private WatchedStreams() {}

    /**
     * Returns an answer that is asked about before each piece of it.
     *
     * @param allowed whether the caller may still have it
     */
    static Reply watched(Reply reply, BooleanSupplier allowed) {
        return switch (reply) {
            case Reply.Whole whole -> whole;
            case Reply.Streamed streamed ->
                new Reply.Streamed(
                        streamed.status(),
                        streamed.contentType(),
                        streamed.headers(),
                        out -> streamed.body().writeTo(new Output(out, allowed)));
            case Reply.Duplex duplex -> new Reply.Duplex(stream -> duplex.body().serve(new Both(stream, allowed)));
        };
    }

    private static void require(BooleanSupplier allowed) throws IOException {
        if (!allowed.getAsBoolean()) {
            throw new IOException("its caller may no longer see this");
        }
    }

    private record Output(ResponseStream out, BooleanSupplier allowed) implements ResponseStream {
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

    private record Both(DuplexStream stream, BooleanSupplier allowed) implements DuplexStream {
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
