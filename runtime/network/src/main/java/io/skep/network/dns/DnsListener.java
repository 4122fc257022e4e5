package io.skep.network.dns;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channel;
import java.nio.channels.DatagramChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Phaser;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves DNS queries on a UDP and a TCP socket.
 *
 * <p>Each socket, forwarded query and connection has a virtual thread.
 *
 * <p>At most {@link #FORWARDS_MAX} queries are forwarded at a time, and at most {@link #CONNECTIONS_MAX} connections
 * are open. Excess queries and connections are dropped, and the client retries.
 */
final class DnsListener implements AutoCloseable {
    static final int CONNECTIONS_MAX = 32;

    private static final Logger LOG = LoggerFactory.getLogger(DnsListener.class);
    private static final int FORWARDS_MAX = 256;
    private static final int QUESTION_BYTES_MAX = 4096;
    private static final int CONNECTION_TIMEOUT_MILLIS = 10_000;
    private static final Duration FAILURE_PAUSE = Duration.ofMillis(100);

    /** Produces the responses. Called concurrently. */
    interface Handler {
        /** Whether queries from this client are allowed. */
        boolean accepts(InetAddress client);

        /** Returns the response for a local name, or null if the query must be forwarded. */
        byte @Nullable [] resolveLocally(DnsQuestion question, boolean datagram);

        /** Forwards a query upstream, which may take several seconds. */
        byte[] forward(DnsQuestion question, InetAddress client, boolean datagram);
    }

    private final DatagramChannel datagrams;
    private final ServerSocketChannel connections;
    private final Handler answers;
    private final ExecutorService executor;
    private final Semaphore forwards = new Semaphore(FORWARDS_MAX);
    private final Semaphore connected = new Semaphore(CONNECTIONS_MAX);

    /** One party for each call in progress on a listening socket, and one for {@link #close}. */
    private final Phaser socketCalls = new Phaser(1);

    private volatile boolean closed;

    /**
     * Starts serving on two bound sockets, and takes ownership of them.
     *
     * @param executor must use virtual threads
     */
    DnsListener(DatagramChannel datagrams, ServerSocketChannel connections, Handler answers, ExecutorService executor) {
        this.datagrams = datagrams;
        this.connections = connections;
        this.answers = answers;
        this.executor = executor;
        executor.execute(this::serveUdp);
        executor.execute(this::serveTcp);
    }

    private void serveUdp() {
        ByteBuffer buffer = ByteBuffer.allocate(QUESTION_BYTES_MAX);
        while (!closed) {
            try {
                InetSocketAddress client = (InetSocketAddress) onSocket(() -> datagrams.receive(buffer.clear()));
                if (client == null || !answers.accepts(client.getAddress())) {
                    continue;
                }
                byte[] message = Arrays.copyOf(buffer.array(), buffer.position());
                Optional<DnsQuestion> question = DnsQuestion.parse(message);
                if (question.isEmpty()) {
                    continue;
                }
                byte[] known = answers.resolveLocally(question.get(), true);
                if (known != null) {
                    send(known, client);
                } else if (forwards.tryAcquire()) {
                    executor.execute(() -> {
                        try {
                            send(answers.forward(question.get(), client.getAddress(), true), client);
                        } finally {
                            forwards.release();
                        }
                    });
                }
            } catch (IOException e) {
                if (!recovers(datagrams, e)) {
                    return;
                }
            }
        }
    }

    /** Failures are ignored: the client retries. */
    private void send(byte[] answer, InetSocketAddress client) {
        try {
            var _ = onSocket(() -> datagrams.send(ByteBuffer.wrap(answer), client));
        } catch (IOException e) {
            LOG.debug("dns: failed to send response: {}", e.getMessage());
        }
    }

    /**
     * Logs a socket error and pauses before the retry. The error may be transient: the host may be out of memory or
     * file descriptors.
     *
     * @return false if the socket is closed or the thread is interrupted
     */
    private boolean recovers(Channel socket, IOException failure) {
        if (closed || !socket.isOpen()) {
            return false;
        }
        LOG.warn("dns: continuing after a socket error: {}", failure.getMessage());
        try {
            Thread.sleep(FAILURE_PAUSE);
            return true;
        } catch (InterruptedException e) {
            return false;
        }
    }

    private void serveTcp() {
        while (!closed) {
            try {
                SocketChannel client = onSocket(connections::accept);
                InetAddress address = client.socket().getInetAddress();
                if (address == null || !answers.accepts(address) || !connected.tryAcquire()) {
                    client.close();
                    continue;
                }
                executor.execute(() -> {
                    try (client) {
                        client.socket().setSoTimeout(CONNECTION_TIMEOUT_MILLIS);
                        serve(client, address);
                    } catch (IOException e) {
                        LOG.debug("dns: connection closed: {}", e.getMessage());
                    } finally {
                        connected.release();
                    }
                });
            } catch (IOException e) {
                if (!recovers(connections, e)) {
                    return;
                }
            }
        }
    }

    private void serve(SocketChannel client, InetAddress address) throws IOException {
        var in = new DataInputStream(client.socket().getInputStream());
        var out = new DataOutputStream(client.socket().getOutputStream());
        while (true) {
            byte[] message = new byte[in.readUnsignedShort()];
            in.readFully(message);
            DnsQuestion question = DnsQuestion.parse(message).orElseThrow(() -> new IOException("invalid DNS query"));
            byte[] known = answers.resolveLocally(question, false);
            byte[] answer = known == null ? answers.forward(question, address, false) : known;
            byte[] framed = new byte[answer.length + 2];
            framed[0] = (byte) (answer.length >> 8);
            framed[1] = (byte) answer.length;
            System.arraycopy(answer, 0, framed, 2, answer.length);
            out.write(framed);
        }
    }

    private interface SocketCall<T> {
        T call() throws IOException;
    }

    private <T> T onSocket(SocketCall<T> call) throws IOException {
        socketCalls.register();
        try {
            return call.call();
        } finally {
            socketCalls.arriveAndDeregister();
        }
    }

    /** Releases both ports before it returns. */
    @Override
    public void close() throws IOException {
        closed = true;
        datagrams.close();
        connections.close();
        // A closed socket stays bound until the last call on it has returned. The threads are not joined, because a
        // handler may be waiting for a lock of the caller.
        socketCalls.arriveAndAwaitAdvance();
    }
}
