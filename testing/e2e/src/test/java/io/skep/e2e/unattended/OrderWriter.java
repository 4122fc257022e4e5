package io.skep.e2e.unattended;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;

/** A client that sends one order after another, and never repeats one. */
final class OrderWriter implements AutoCloseable {
    private static final long PAUSE_NANOS = 200_000_000;

    private final OrdersStack stack;
    private final List<String> acknowledged = new CopyOnWriteArrayList<>();
    private final List<String> failures = new CopyOnWriteArrayList<>();
    private final Thread thread;
    private volatile boolean closed;

    OrderWriter(OrdersStack stack) {
        this.stack = stack;
        this.thread = Thread.ofPlatform().daemon().start(this::write);
    }

    private void write() {
        for (int id = 1; !closed; id++) {
            String response = stack.order(id);
            if (response.startsWith("HTTP/2 200")) {
                acknowledged.add(Integer.toString(id));
            } else {
                failures.add(response);
            }
            LockSupport.parkNanos(PAUSE_NANOS);
        }
    }

    /** Waits for the next order that gets the maintenance page, and returns the response. */
    String awaitMaintenancePage() {
        int before = failures.size();
        Await.until(
                "an order gets the maintenance page",
                OrdersStack.TIMEOUT,
                () -> failures.size() > before && failures.getLast().contains("Down for maintenance"),
                this::toString);
        return failures.getLast();
    }

    /** Checks that a version takes orders, and has the original schema and each acknowledged order once. */
    void assertNothingLost(int version) {
        int before = acknowledged.size();
        Await.until("an order succeeds", OrdersStack.TIMEOUT, () -> acknowledged.size() > before, this::toString);
        List<String> expected = List.copyOf(acknowledged);
        assertThat(stack.awaitVersion(version))
                .startsWith("id")
                .containsAll(expected)
                .doesNotHaveDuplicates();
    }

    @Override
    public String toString() {
        return acknowledged.size() + " orders acknowledged; other responses: "
                + failures.stream()
                        .map(response -> response.contains("Down for maintenance") ? "maintenance" : response)
                        .toList();
    }

    @Override
    public void close() throws InterruptedException {
        closed = true;
        thread.join();
    }
}
