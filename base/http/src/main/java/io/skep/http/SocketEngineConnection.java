package io.skep.http;

import java.io.Closeable;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PushbackInputStream;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;

/** An API connection over a Unix, TCP or TLS socket. */
public final class SocketEngineConnection implements EngineConnection {
    private final Closeable socket;
    private final InputStream input;
    private final OutputStream output;
    private final Exchange<Boolean> openCheck;

    private SocketEngineConnection(
            Closeable socket, InputStream input, OutputStream output, Exchange<Boolean> openCheck) {
        this.socket = socket;
        this.input = input;
        this.output = output;
        this.openCheck = openCheck;
    }

    /** Connects to a Unix socket. */
    public static EngineConnection open(Path path) throws IOException {
        SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(path));
        PushbackInputStream input = new PushbackInputStream(Channels.newInputStream(channel));
        return new SocketEngineConnection(
                channel,
                input,
                new HalfClosingOutput(Channels.newOutputStream(channel), channel::shutdownOutput),
                () -> peek(channel, input));
    }

    /** Takes ownership of a connected socket. */
    public static EngineConnection of(Socket socket) throws IOException {
        return new SocketEngineConnection(
                socket,
                socket.getInputStream(),
                new HalfClosingOutput(socket.getOutputStream(), socket::shutdownOutput),
                () -> !socket.isClosed());
    }

    /**
     * Like {@link #of}, but {@link #isOpen} takes a millisecond to notice that the daemon has closed its end.
     *
     * @param transport the socket below TLS, or the same one; closing a TLS socket would wait for a blocked writer
     */
    public static EngineConnection watching(Socket socket, Socket transport) throws IOException {
        PushbackInputStream input = new PushbackInputStream(socket.getInputStream());
        return new SocketEngineConnection(
                transport,
                input,
                new HalfClosingOutput(socket.getOutputStream(), socket::shutdownOutput),
                () -> peek(socket, input));
    }

    /** Returns false at the end of the input, which only a read detects. */
    private static boolean peek(SocketChannel channel, PushbackInputStream input) throws IOException {
        ByteBuffer next = ByteBuffer.allocate(1);
        channel.configureBlocking(false);
        int count = channel.read(next);
        channel.configureBlocking(true);
        if (count > 0) {
            input.unread(next.get(0));
        }
        return count >= 0;
    }

    private static boolean peek(Socket socket, PushbackInputStream input) throws IOException {
        int timeoutMillis = socket.getSoTimeout();
        socket.setSoTimeout(1);
        try {
            int next = input.read();
            if (next >= 0) {
                input.unread(next);
            }
            return next >= 0;
        } catch (SocketTimeoutException _) {
            return true;
        } finally {
            socket.setSoTimeout(timeoutMillis);
        }
    }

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
        try {
            return openCheck.run();
        } catch (IOException _) {
            return false;
        }
    }

    @Override
    public String errorOutput() {
        return "";
    }

    @Override
    public void close() {
        try {
            socket.close();
        } catch (IOException _) {
            // The socket is released even if closing fails.
        }
    }

    private static final class HalfClosingOutput extends FilterOutputStream {
        private final Closeable shutdown;

        HalfClosingOutput(OutputStream out, Closeable shutdown) {
            super(out);
            this.shutdown = shutdown;
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            out.write(bytes, offset, length);
        }

        @Override
        public void close() throws IOException {
            shutdown.close();
        }
    }
}
