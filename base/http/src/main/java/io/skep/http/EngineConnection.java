package io.skep.http;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A raw connection to the daemon's API. */
public interface EngineConnection extends AutoCloseable {
    /** Opens connections to the daemon with the credentials of the user. */
    @FunctionalInterface
    interface Dialer {
        EngineConnection dial() throws IOException;
    }

    /** Work that blocks on a connection. */
    @FunctionalInterface
    interface Exchange<T> {
        T run() throws IOException;
    }

    InputStream input();

    /** Returns the stream to the daemon. Closing it leaves the input open. */
    OutputStream output();

    /** Returns false if the connection is known to be closed. Call it only between exchanges. */
    boolean isOpen();

    /** Returns why the daemon is unreachable, or an empty string. Call it after the input has ended without data. */
    String errorOutput();

    /** Called every few seconds while a request waits in the daemon, with what it waits for. */
    default void onWait(String reason) {}

    /** Returns null if the connection has no user to tell. */
    default @Nullable WideningConsent wideningConsent() {
        return null;
    }

    /** Runs an exchange, and makes it fail by closing the connection if the timeout expires. */
    default <T> T within(Duration timeout, Exchange<T> exchange) throws IOException {
        CompletableFuture<Boolean> expired =
                new CompletableFuture<Boolean>().completeOnTimeout(true, timeout.toMillis(), TimeUnit.MILLISECONDS);
        var _ = expired.thenAccept(isExpired -> {
            if (isExpired) {
                close();
            }
        });
        String late = "no response within " + timeout.toSeconds() + " s";
        try {
            T result = exchange.run();
            if (!expired.complete(false)) {
                throw new InterruptedIOException(late);
            }
            return result;
        } catch (ApiExchange.UnreachableException e) {
            throw expired.complete(false) ? e : new ApiExchange.UnreachableException(late);
        } finally {
            expired.complete(false);
        }
    }

    /** Closes the connection immediately, which unblocks any reading thread. */
    @Override
    void close();
}
