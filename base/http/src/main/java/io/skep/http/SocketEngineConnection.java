package io.skep.http;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;

/** An API connection over a Unix, TCP or TLS socket. */
public final class SocketEngineConnection implements EngineConnection {
    private final Closeable socket;
    private final InputStream input;
    private final OutputStream output;
    private volatile boolean closed;

    private SocketEngineConnection(Closeable socket, InputStream input, OutputStream output) {
        this.socket = socket;
        this.input = input;
        this.output = output;
    }

    /** Connects to a Unix socket. */
    public static EngineConnection open(Path path) throws IOException {
        SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(path));
        return new SocketEngineConnection(channel, Channels.newInputStream(channel), Channels.newOutputStream(channel));
    }

    /** Takes ownership of a connected socket. */
    public static EngineConnection of(Socket socket) throws IOException {
        return new SocketEngineConnection(socket, socket.getInputStream(), socket.getOutputStream());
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
        return !closed;
    }

    @Override
    public String errorOutput() {
        return "";
    }

    @Override
    public void close() {
        closed = true;
        try {
            socket.close();
        } catch (IOException _) {
            // The socket is released even if closing fails.
        }
    }
}
