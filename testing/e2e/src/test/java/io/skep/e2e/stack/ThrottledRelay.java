package io.skep.e2e.stack;

import io.skep.e2e.lab.LabAddresses;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Forwards TCP connections to a server, and can limit the rate of its responses. */
final class ThrottledRelay implements AutoCloseable {
    private static final int CHUNK_BYTES = 16 << 10;

    private final ServerSocket listener;
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private volatile Duration pause = Duration.ZERO;

    /** Listens on another port of the server's address, which is given as host:port. */
    ThrottledRelay(String server) throws IOException {
        URI target = URI.create("tcp://" + server);
        listener = new ServerSocket();
        listener.bind(new InetSocketAddress(target.getHost(), LabAddresses.allocatePort()));
        var _ = threads.submit(() -> {
            while (!listener.isClosed()) {
                Socket client = listener.accept();
                Socket upstream = new Socket(listener.getInetAddress(), target.getPort());
                threads.execute(() -> copy(client, upstream));
                threads.execute(() -> copy(upstream, client));
            }
            return null;
        });
    }

    String address() {
        return listener.getInetAddress().getHostAddress() + ":" + listener.getLocalPort();
    }

    void limit(int bytesPerSecond) {
        pause = Duration.ofSeconds(CHUNK_BYTES).dividedBy(bytesPerSecond);
    }

    private void copy(Socket from, Socket to) {
        try (from;
                to) {
            byte[] chunk = new byte[CHUNK_BYTES];
            InputStream in = from.getInputStream();
            for (int count = in.read(chunk); count >= 0; count = in.read(chunk)) {
                to.getOutputStream().write(chunk, 0, count);
                Thread.sleep(pause.multipliedBy(count).dividedBy(CHUNK_BYTES));
            }
        } catch (IOException | InterruptedException _) {
            // One side or the relay has closed.
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
        threads.shutdownNow();
        threads.close();
    }
}
