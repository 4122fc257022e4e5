package io.skep.dashboard;

import io.skep.http.EngineConnection;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;

/** A fake daemon that sends scripted responses and counts its connections. */
final class FakeEngine implements EngineConnection.Dialer, AutoCloseable {
    /** Responds to one request, and may go on using the connection. */
    @FunctionalInterface
    interface Script {
        void respond(String head, InputStream from, OutputStream to) throws IOException;
    }

    final BlockingQueue<String> heads = new LinkedBlockingQueue<>();
    final BlockingQueue<String> ended = new LinkedBlockingQueue<>();
    private final ServerSocket listener;
    private volatile Script script = (head, from, to) -> respond(to, "200 OK", "{}");
    final AtomicInteger lines = new AtomicInteger();

    FakeEngine() throws IOException {
        listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        Thread.ofVirtual().start(() -> {
            try {
                while (true) {
                    Socket line = listener.accept();
                    Thread.ofVirtual().start(() -> serve(line));
                }
            } catch (IOException e) {
                // The test is over.
            }
        });
    }

    void respondWith(Script script) {
        this.script = script;
    }

    static void respond(OutputStream to, String status, String json) throws IOException {
        to.write(("HTTP/1.1 " + status + "\r\nContent-Type: application/json\r\nContent-Length: " + json.length()
                        + "\r\n\r\n" + json)
                .getBytes(StandardCharsets.UTF_8));
    }

    private void serve(Socket line) {
        try (line) {
            InputStream from = new BufferedInputStream(line.getInputStream());
            while (true) {
                String head = head(from);
                heads.add(head);
                script.respond(head, from, line.getOutputStream());
            }
        } catch (IOException e) {
            ended.add(String.valueOf(e.getMessage()));
        }
    }

    /** Reads a request, including its body if it has a Content-Length. */
    static String head(InputStream from) throws IOException {
        StringBuilder text = new StringBuilder();
        while (text.indexOf("\r\n\r\n") < 0) {
            int next = from.read();
            if (next < 0) {
                throw new IOException("the other side ended it");
            }
            text.append((char) next);
        }
        String lower = text.toString().toLowerCase(Locale.ROOT);
        int length = lower.indexOf("content-length: ");
        if (length >= 0) {
            int end = lower.indexOf('\r', length);
            int count = Integer.parseInt(lower.substring(length + 16, end));
            text.append(new String(from.readNBytes(count), StandardCharsets.UTF_8));
        }
        return text.toString();
    }

    @Override
    public EngineConnection dial() throws IOException {
        lines.incrementAndGet();
        Socket socket = new Socket(listener.getInetAddress(), listener.getLocalPort());
        InputStream input = socket.getInputStream();
        OutputStream output = socket.getOutputStream();
        return new EngineConnection() {
            @Override
            public InputStream input() {
                return input;
            }

            @Override
            public OutputStream output() {
                return output;
            }

            @Override
            public boolean isOpen() {
                return !socket.isClosed();
            }

            @Override
            public String errorOutput() {
                return "no engine there";
            }

            @Override
            public void close() {
                try {
                    socket.close();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
        };
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
