package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.handler.codec.http.HttpContent;
import io.skep.http.ApiExchange;
import io.skep.http.ApiRequest;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * A subscription to the task changes of some services, on a connection of its own. A manager may drop events, so they
 * only say when to read the state again.
 */
final class TaskEvents implements AutoCloseable {
    private final EngineConnection connection;
    private final Semaphore changes = new Semaphore(0);

    TaskEvents(EngineConnection.Dialer dialer, List<String> serviceIds) throws IOException {
        connection = dialer.dial();
        ApiExchange stream;
        try {
            stream = ApiExchange.send(
                    connection,
                    "GET",
                    "/events" + ApiRequest.filters(Map.of("type", List.of("task"))),
                    "",
                    new byte[0]);
        } catch (IOException e) {
            connection.close();
            throw e;
        }
        Thread.ofVirtual().name("task-events").start(() -> {
            while (stream.next() instanceof HttpContent part) {
                String text = part.content().toString(UTF_8);
                part.release();
                if (serviceIds.stream().anyMatch(text::contains)) {
                    changes.release();
                }
            }
        });
    }

    /** Returns when a task has changed since the last call, or after the timeout. */
    void await(Duration timeout) throws InterruptedException {
        if (changes.tryAcquire(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
            changes.drainPermits();
        }
    }

    @Override
    public void close() {
        connection.close();
    }
}
