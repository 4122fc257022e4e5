package io.skep.proxy;

import io.skep.wire.BackendFailure.Kind;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** An HTTP/1.1 connection that reads only the heads of responses, within limits of size and time. Not thread-safe. */
final class ProbeConnection implements AutoCloseable {
    /** Equals the timeouts of the probes' backends in {@code backends.cfg}. */
    static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(23);

    /** Allows for two lost SYNs. */
    static final int CONNECT_MILLIS = 4000;

    private static final int BYTES_MAX = 64 << 10;
    private static final Duration DRAIN_TIMEOUT = Duration.ofMillis(500);
    private static final Pattern SHORT_LENGTH = Pattern.compile("[0-9]{1,4}");
    private static final Pattern STATUS_LINE = Pattern.compile("HTTP/1\\.[01] ([1-9][0-9]{2})");

    /** @param headers by their names in lower case */
    record Head(int status, Map<String, String> headers) {
        /** A redirect that sets a cookie may lead elsewhere the next time. */
        boolean redirectsTo(String host, String path) {
            return Set.of(301, 302, 303, 307, 308).contains(status)
                    && !headers.containsKey("set-cookie")
                    && List.of(path, "http://" + host + path).contains(headers.getOrDefault("location", ""));
        }

        /** Returns the length that it announces for the body, or 0. */
        long length() {
            String length = headers.getOrDefault("content-length", "");
            return status != 204 && status != 304 && length.matches("[0-9]{1,18}") ? Long.parseLong(length) : 0;
        }
    }

    private final Socket socket;
    private final byte[] buffer = new byte[1024];
    private int position;
    private int limit;
    private int received;
    private long deadlineNanos;

    ProbeConnection(Socket socket) {
        this.socket = socket;
    }

    static Socket connect(String address, int port) throws IOException {
        InetSocketAddress target = new InetSocketAddress(InetAddress.ofLiteral(address), port);
        Socket socket = new Socket(Proxy.NO_PROXY);
        try {
            socket.setTcpNoDelay(true);
            socket.connect(target, CONNECT_MILLIS);
            return socket;
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    /** Connects, and sends nothing. */
    static ProbeResult knock(String address, int port) {
        try (Socket _ = connect(address, port)) {
            return ProbeResult.PASSED;
        } catch (IOException e) {
            return ProbeResult.notConnected(e);
        }
    }

    /**
     * Probes an application without a proxy.
     *
     * @param path for a method that sends a request
     */
    static ProbeResult send(ProbeMethod method, String address, int port, String path) {
        return switch (method) {
            case GET, OPTIONS -> request(method, address, port, path);
            case HALF_CLOSE -> halfClose(address, port, RESPONSE_TIMEOUT);
            case CONNECT -> knock(address, port);
        };
    }

    static ProbeResult halfClose(String address, int port, Duration timeout) {
        try (Socket socket = connect(address, port)) {
            try {
                socket.shutdownOutput();
                socket.setSoTimeout((int) timeout.toMillis());
                var _ = socket.getInputStream().read();
            } catch (SocketTimeoutException e) {
                return ProbeResult.notAnswered(e);
            } catch (IOException _) {
                // A reset is a response too.
            }
            return ProbeResult.PASSED;
        } catch (IOException e) {
            return ProbeResult.notConnected(e);
        }
    }

    private static ProbeResult request(ProbeMethod method, String address, int port, String path) {
        try (ProbeConnection connection = new ProbeConnection(connect(address, port))) {
            try {
                String host = (address.contains(":") ? "[" + address + "]" : address) + ":" + port;
                return connection.judge(connection.request(method, host, path), host, path);
            } catch (IOException e) {
                return ProbeResult.notAnswered(e);
            }
        } catch (IOException e) {
            return ProbeResult.notConnected(e);
        }
    }

    /** Sends the only request of this connection. */
    Head request(ProbeMethod method, String host, String path) throws IOException {
        return exchange(
                method, host, path, "User-Agent: Skep-Probe\r\nAccept: */*\r\nConnection: close", RESPONSE_TIMEOUT);
    }

    /** Reads the rest of the response to a {@link #request}. */
    ProbeResult judge(Head head, String host, String path) {
        ProbeResult result = ProbeResult.of(head.status());
        if (!drain(head)) {
            return result.withFault(Kind.TRUNCATED);
        }
        return head.redirectsTo(host, path) ? result.withFault(Kind.REDIRECT_LOOP) : result;
    }

    Head exchange(ProbeMethod method, String host, String path, String headers, Duration timeout) throws IOException {
        received = 0;
        deadlineNanos = System.nanoTime() + timeout.toNanos();
        socket.getOutputStream()
                .write((method + " " + path + " HTTP/1.1\r\nHost: " + host + "\r\n" + headers + "\r\n\r\n")
                        .getBytes(StandardCharsets.US_ASCII));
        Head head = readHead();
        while (head.status() < 200 && head.status() != 101) {
            head = readHead();
        }
        return head;
    }

    private Head readHead() throws IOException {
        Matcher status = STATUS_LINE.matcher(readLine());
        if (!status.lookingAt()) {
            throw new ProtocolException("the response is not HTTP");
        }
        Map<String, String> headers = new HashMap<>();
        for (String line = readLine(); !line.isEmpty(); line = readLine()) {
            int colon = line.indexOf(':');
            if (colon > 0) {
                headers.put(
                        line.substring(0, colon).toLowerCase(Locale.ROOT),
                        line.substring(colon + 1).strip());
            }
        }
        return new Head(Integer.parseInt(status.group(1)), headers);
    }

    /** Skips the body of a response, and returns whether the connection can take another request. */
    boolean finish(Head head) throws IOException {
        String length = head.status() == 204 ? "0" : head.headers().getOrDefault("content-length", "");
        if (head.headers().containsKey("connection")
                || !SHORT_LENGTH.matcher(length).matches()) {
            return false;
        }
        int left = Integer.parseInt(length);
        for (; left > 0 && (position < limit || fill()); left--) {
            position++;
        }
        return left == 0;
    }

    private String readLine() throws IOException {
        StringBuilder line = new StringBuilder();
        while (position < limit || fill()) {
            char next = (char) (buffer[position++] & 0xff);
            if (next == '\n') {
                return line.toString().strip();
            }
            line.append(next);
        }
        throw new EOFException("the response is incomplete or too long");
    }

    private boolean fill() throws IOException {
        long millis = Duration.ofNanos(deadlineNanos - System.nanoTime()).toMillis();
        if (millis <= 0) {
            throw new SocketTimeoutException();
        }
        socket.setSoTimeout((int) millis);
        position = 0;
        limit = socket.getInputStream().read(buffer);
        received += limit;
        return limit > 0 && received <= BYTES_MAX;
    }

    /**
     * Reads the body, because some servers log an error if their client leaves it unread. Returns false if the server
     * has closed the connection before its end.
     */
    private boolean drain(Head head) {
        deadlineNanos = System.nanoTime() + DRAIN_TIMEOUT.toNanos();
        long missing = head.length() - (limit - position);
        try {
            while (fill()) {
                missing -= limit;
            }
            return missing <= 0 || limit > 0;
        } catch (SocketTimeoutException _) {
            // A stream has no end.
            return true;
        } catch (IOException _) {
            return missing <= 0;
        }
    }

    @Override
    public void close() {
        try (socket) {
            // TLS would wait for the peer's own close.
            socket.setSoTimeout(1);
        } catch (IOException _) {
            // Nothing was left to send.
        }
    }
}
