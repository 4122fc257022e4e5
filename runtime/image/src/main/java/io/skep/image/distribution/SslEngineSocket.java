package io.skep.image.distribution;

import io.netty.util.ReferenceCountUtil;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import javax.net.ssl.HandshakeCompletedListener;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLEngineResult.Status;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSession;
import javax.net.ssl.SSLSocket;

/**
 * A client socket on an {@link SSLEngine}, so that {@code HttpsURLConnection} can use BoringSSL. It does what that
 * class needs: an explicit handshake, and then one read or write at a time. Any thread may close it.
 */
final class SslEngineSocket extends SSLSocket {
    /** The largest TLS record, with its header. */
    private static final int RECORD_BYTES = 5 + (18 << 10);

    private final Socket transport;
    private final SSLEngine engine;
    private final ByteBuffer received = ByteBuffer.allocate(3 * RECORD_BYTES).flip();
    private final ByteBuffer decrypted = ByteBuffer.allocate(RECORD_BYTES).flip();
    private final ByteBuffer encrypted = ByteBuffer.allocate(RECORD_BYTES);

    SslEngineSocket(Socket transport, SSLEngine engine) {
        this.transport = transport;
        this.engine = engine;
    }

    @Override
    public void startHandshake() throws IOException {
        try {
            engine.beginHandshake();
            while (respond() == HandshakeStatus.NEED_UNWRAP && receive()) {
                if (decrypted.hasRemaining()) {
                    return;
                }
            }
            if (engine.isInboundDone() || engine.getHandshakeStatus() != HandshakeStatus.NOT_HANDSHAKING) {
                throw new SSLHandshakeException("the server closed the connection during the TLS handshake");
            }
        } catch (IOException e) {
            close();
            // BoringSSL's message does not say what is wrong with a certificate.
            Throwable cause = e.getCause();
            throw e instanceof SSLHandshakeException && cause != null
                    ? new SSLHandshakeException(cause.getMessage(), cause)
                    : e;
        }
    }

    /** Runs the engine's tasks and sends its own messages, until it needs input or nothing. */
    private HandshakeStatus respond() throws IOException {
        while (true) {
            HandshakeStatus status = engine.getHandshakeStatus();
            if (status == HandshakeStatus.NEED_WRAP) {
                send(ByteBuffer.allocate(0));
            } else if (status == HandshakeStatus.NEED_TASK) {
                Runnable task = engine.getDelegatedTask();
                if (task == null) {
                    throw new SocketException("the TLS connection is closed");
                }
                task.run();
            } else {
                return status;
            }
        }
    }

    /** Sends up to one record. */
    private void send(ByteBuffer data) throws IOException {
        Status status = engine.wrap(data, encrypted.clear()).getStatus();
        transport.getOutputStream().write(encrypted.array(), 0, encrypted.position());
        if (status != Status.OK) {
            throw new SocketException("the TLS connection is closed");
        }
    }

    /** Decrypts up to one record, or waits for more of it. Returns false at the end of the stream. */
    private boolean receive() throws IOException {
        SSLEngineResult result;
        try {
            result = engine.unwrap(received, decrypted.clear());
        } finally {
            decrypted.flip();
        }
        return switch (result.getStatus()) {
            case OK -> {
                if (result.getHandshakeStatus() == HandshakeStatus.NEED_WRAP) {
                    // After a damaged record, the first call sends the alert and the second throws.
                    do {
                        send(ByteBuffer.allocate(0));
                    } while (encrypted.position() > 0);
                }
                yield true;
            }
            case BUFFER_UNDERFLOW -> result.getHandshakeStatus() == HandshakeStatus.FINISHED || fill();
            case BUFFER_OVERFLOW -> throw new SSLException("the server sent an oversized TLS record");
            case CLOSED -> decrypted.hasRemaining();
        };
    }

    private boolean fill() throws IOException {
        int kept = received.compact().flip().limit();
        int count = transport.getInputStream().read(received.array(), kept, received.capacity() - kept);
        if (count < 0 && kept > 0) {
            throw new SSLException("the server closed the connection within a TLS record");
        }
        received.limit(kept + Math.max(count, 0));
        return count > 0;
    }

    private boolean awaitData() throws IOException {
        while (!decrypted.hasRemaining()) {
            if (!receive()) {
                if (isClosed()) {
                    throw new SocketException("Socket closed");
                }
                return false;
            }
            if (!decrypted.hasRemaining()) {
                var _ = respond();
            }
        }
        return true;
    }

    @Override
    public InputStream getInputStream() {
        return new InputStream() {
            @Override
            public int read() throws IOException {
                return awaitData() ? decrypted.get() & 0xff : -1;
            }

            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                if (length > 0 && !awaitData()) {
                    return -1;
                }
                int count = Math.min(length, decrypted.remaining());
                decrypted.get(bytes, offset, count);
                return count;
            }

            @Override
            public int available() {
                return decrypted.remaining();
            }

            @Override
            public void close() throws IOException {
                SslEngineSocket.this.close();
            }
        };
    }

    @Override
    public OutputStream getOutputStream() {
        return new OutputStream() {
            @Override
            public void write(int value) throws IOException {
                write(new byte[] {(byte) value});
            }

            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                ByteBuffer data = ByteBuffer.wrap(bytes, offset, length);
                while (data.hasRemaining()) {
                    send(data);
                }
            }

            @Override
            public void close() throws IOException {
                SslEngineSocket.this.close();
            }
        };
    }

    /** Sends no alert, which could block: HTTP marks the end of a request itself. */
    @Override
    public synchronized void close() throws IOException {
        transport.close();
        if (ReferenceCountUtil.refCnt(engine) > 0) {
            ReferenceCountUtil.release(engine);
        }
    }

    @Override
    public boolean isClosed() {
        return transport.isClosed();
    }

    @Override
    public InetAddress getInetAddress() {
        return transport.getInetAddress();
    }

    @Override
    public int getSoTimeout() throws SocketException {
        return transport.getSoTimeout();
    }

    @Override
    public void setSoTimeout(int millis) throws SocketException {
        transport.setSoTimeout(millis);
    }

    /** The listener is only needed for renegotiation, which BoringSSL refuses. */
    @Override
    public void addHandshakeCompletedListener(HandshakeCompletedListener listener) {}

    @Override
    public void removeHandshakeCompletedListener(HandshakeCompletedListener listener) {}

    @Override
    public String[] getSupportedCipherSuites() {
        return engine.getSupportedCipherSuites();
    }

    @Override
    public String[] getSupportedProtocols() {
        return engine.getSupportedProtocols();
    }

    @Override
    public SSLSession getSession() {
        return engine.getSession();
    }

    @Override
    public SSLParameters getSSLParameters() {
        return engine.getSSLParameters();
    }

    @Override
    public void setSSLParameters(SSLParameters value) {
        engine.setSSLParameters(value);
    }

    @Override
    public String[] getEnabledCipherSuites() {
        return engine.getEnabledCipherSuites();
    }

    @Override
    public void setEnabledCipherSuites(String[] value) {
        engine.setEnabledCipherSuites(value);
    }

    @Override
    public String[] getEnabledProtocols() {
        return engine.getEnabledProtocols();
    }

    @Override
    public void setEnabledProtocols(String[] value) {
        engine.setEnabledProtocols(value);
    }

    @Override
    public boolean getUseClientMode() {
        return engine.getUseClientMode();
    }

    @Override
    public void setUseClientMode(boolean value) {
        engine.setUseClientMode(value);
    }

    @Override
    public boolean getNeedClientAuth() {
        return engine.getNeedClientAuth();
    }

    @Override
    public void setNeedClientAuth(boolean value) {
        engine.setNeedClientAuth(value);
    }

    @Override
    public boolean getWantClientAuth() {
        return engine.getWantClientAuth();
    }

    @Override
    public void setWantClientAuth(boolean value) {
        engine.setWantClientAuth(value);
    }

    @Override
    public boolean getEnableSessionCreation() {
        return engine.getEnableSessionCreation();
    }

    @Override
    public void setEnableSessionCreation(boolean value) {
        engine.setEnableSessionCreation(value);
    }
}
