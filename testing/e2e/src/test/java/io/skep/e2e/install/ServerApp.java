package io.skep.e2e.install;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** An app of a {@link ComposeServer}, seen by a client on the LAN that writes one numbered row after another. */
final class ServerApp {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final Duration PAUSE = Duration.ofMillis(500);

    private final String name;
    private final InetSocketAddress address;
    private final List<String> acknowledged = new CopyOnWriteArrayList<>();
    private final BlockingQueue<String> failures = new LinkedBlockingQueue<>();
    private final AtomicLong longestGapNanos = new AtomicLong();
    private String about;
    private volatile String lastResponse = "";
    private volatile boolean stopped;

    /** Describes an app; {@code about} is the version of its image and the value of its variable. */
    ServerApp(String name, String host, int port, String about) {
        this.name = name;
        this.address = new InetSocketAddress(host, port);
        this.about = about;
    }

    String name() {
        return name;
    }

    void expectAbout(String updated) {
        about = updated;
    }

    void startWriting() {
        Thread.startVirtualThread(this::write);
    }

    void stopWriting() {
        stopped = true;
    }

    private void write() {
        long previous = System.nanoTime();
        for (int row = 1; !stopped; row++) {
            lastResponse = get("rows?" + row);
            if (lastResponse.equals("stored")) {
                long now = System.nanoTime();
                longestGapNanos.accumulateAndGet(now - previous, Math::max);
                previous = now;
                acknowledged.add(Integer.toString(row));
            } else {
                failures.add(lastResponse);
            }
            LockSupport.parkNanos(PAUSE.toNanos());
        }
    }

    /** Requires that the app stores rows, has all acknowledged ones, and runs the expected image and settings. */
    void assertWhole() {
        awaitRow();
        List<String> expected = List.copyOf(acknowledged);
        assertThat(get("rows").lines())
                .as("the rows of " + name)
                .containsAll(expected)
                .doesNotContain("a second writer has started");
        assertThat(get("about")).as("the version and variable of " + name).isEqualTo(about);
    }

    void awaitAbout() {
        Await.untilEquals("the version and variable of " + name, TIMEOUT, about, () -> get("about"));
    }

    /** Returns the longest time between two acknowledged rows since the last call. */
    Duration takeDowntime() {
        awaitRow();
        return Duration.ofNanos(longestGapNanos.getAndSet(0));
    }

    /** Returns the responses and errors of the writes that have failed since the last call. */
    List<String> takeFailures() {
        List<String> taken = new ArrayList<>();
        failures.drainTo(taken);
        return taken;
    }

    private void awaitRow() {
        int before = acknowledged.size();
        Await.until(name + " stores a row", TIMEOUT, () -> acknowledged.size() > before, () -> lastResponse);
    }

    /** Returns the body of the response, or the error. */
    String get(String script) {
        try (Socket socket = new Socket()) {
            socket.connect(address, 1000);
            socket.setSoTimeout(5000);
            socket.getOutputStream()
                    .write("GET /cgi-bin/%s HTTP/1.0\r\nHost: %s.test\r\n\r\n"
                            .formatted(script, name)
                            .getBytes(UTF_8));
            String response = new String(socket.getInputStream().readAllBytes(), UTF_8);
            return response.substring(Math.max(0, response.indexOf("\r\n\r\n"))).strip();
        } catch (IOException e) {
            return e.toString();
        }
    }
}
