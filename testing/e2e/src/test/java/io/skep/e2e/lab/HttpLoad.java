package io.skep.e2e.lab;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * Sends continuous HTTP requests to a published port, with one client per host and a new connection per request. The
 * pause between requests leaves CPU time for the cluster.
 */
public final class HttpLoad implements AutoCloseable {
    public static final int PORT = 8080;

    private static final long PAUSE_NANOS = 10_000_000;

    public final ConcurrentLinkedQueue<String> failures = new ConcurrentLinkedQueue<>();
    public final AtomicInteger answered = new AtomicInteger();
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean ends;

    public HttpLoad(List<LabHost> hosts) {
        for (LabHost host : hosts) {
            threads.add(Thread.ofPlatform().daemon().start(() -> {
                while (!ends) {
                    Instant begun = Instant.now();
                    try {
                        get(host, "/name");
                        answered.incrementAndGet();
                    } catch (IOException e) {
                        failures.add(begun + " to " + host.name() + ", until " + Instant.now() + ": " + e);
                    }
                    LockSupport.parkNanos(PAUSE_NANOS);
                }
            }));
        }
    }

    @Override
    public void close() {
        ends = true;
    }

    public void stopAndJoin() throws InterruptedException {
        close();
        for (Thread thread : threads) {
            thread.join();
        }
    }

    public static String get(LabHost host, String path) throws IOException {
        try (Socket socket = new Socket()) {
            return get(socket, host, path);
        }
    }

    private static String get(Socket socket, LabHost host, String path) throws IOException {
        socket.setSoTimeout(10_000);
        socket.connect(new InetSocketAddress(host.address(), PORT), 10_000);
        socket.getOutputStream().write(("GET " + path + " HTTP/1.0\r\n\r\n").getBytes(StandardCharsets.UTF_8));
        String answer = new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (!answer.matches("(?s)HTTP/1\\.[01] 200.*")) {
            throw new IOException("the answer is \"" + answer + "\"");
        }
        return answer.strip().substring(answer.strip().lastIndexOf('\n') + 1);
    }

    /** Waits until that many servers have responded through a host, each with its own name. */
    public static void awaitServers(LabHost host, int count) {
        Set<String> names = new TreeSet<>();
        Await.until(
                count + " servers respond through " + host.name(),
                LabSwarm.SOON,
                () -> {
                    try {
                        names.add(get(host, "/name"));
                    } catch (IOException _) {
                        // The port is not open yet.
                    }
                    return names.size() >= count;
                },
                names::toString);
    }
}
