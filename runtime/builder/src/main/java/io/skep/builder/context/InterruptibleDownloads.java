package io.skep.builder.context;

import java.io.IOException;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * Runs a download on a virtual thread, so that a step can be canceled while the server is unresponsive: an interrupt
 * closes a socket only on a virtual thread.
 */
public final class InterruptibleDownloads {
    private InterruptibleDownloads() {}

    /** Runs a download. Its thread has always terminated when this method returns. */
    public static <T> T await(Callable<T> download) throws IOException, InterruptedException {
        try (ExecutorService thread = Executors.newVirtualThreadPerTaskExecutor()) {
            try {
                return thread.submit(download).get();
            } finally {
                thread.shutdownNow();
            }
        } catch (ExecutionException e) {
            switch (e.getCause()) {
                case IOException failure -> throw failure;
                case RuntimeException failure -> throw failure;
                case null, default -> throw new IllegalStateException(e);
            }
        }
    }
}
