package io.skep.cli.engine;

import io.avaje.json.stream.BytesJsonWriter;
import io.avaje.json.stream.JsonStream;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpVersion;
import io.skep.common.JsonTree;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * A client for the API of the daemon that the docker CLI is configured to use.
 *
 * <p>The connection is made by {@code docker system dial-stdio}, so contexts, {@code DOCKER_HOST}, TLS and ssh work as
 * they do for docker and need no extra setup.
 */
public final class DaemonClient {
    private static final JsonStream JSON =
            JsonStream.builder().serializeEmpty(true).build();
    private static final String JSON_TYPE = "application/json";
    private static final int RESPONSE_BYTES_MAX = 64 << 20;

    @Option(
            names = {"-H", "--host"},
            paramLabel = "HOST",
            description = "Daemon socket to connect to (default: the one that docker uses)")
    private @Nullable String host;

    @Option(
            names = {"-c", "--context"},
            paramLabel = "CONTEXT",
            description = "Docker context to use")
    private @Nullable String context;

    /** For a command that takes the engine from its options. */
    public DaemonClient() {}

    public DaemonClient(String host) {
        this.host = host;
    }

    /** Signals that the daemon rejected a request or is unreachable. The message is shown to the user. */
    public static final class RequestException extends IOException {
        private static final long serialVersionUID = 1;

        public RequestException(String message) {
            super(message);
        }
    }

    /**
     * Asks for a document.
     *
     * @throws RequestException when the answer is no document but a refusal, or there is none
     */
    public Map<?, ?> get(String path) throws IOException {
        return document(send(HttpMethod.GET, path, Unpooled.EMPTY_BUFFER, JSON_TYPE));
    }

    /**
     * Sends a document and returns the one that comes back.
     *
     * @throws RequestException when the answer is no document but a refusal, or there is none
     */
    public Map<?, ?> post(String path, Map<String, ?> document) throws IOException {
        return document(download(path, document));
    }

    /** Sends a document and returns the bytes of the response. */
    public byte[] download(String path, Map<String, ?> document) throws IOException {
        return send(HttpMethod.POST, path, Unpooled.copiedBuffer(json(document), StandardCharsets.UTF_8), JSON_TYPE);
    }

    /** Sends bytes and returns the document that comes back. */
    public Map<?, ?> upload(String path, byte[] content) throws IOException {
        return document(send(HttpMethod.POST, path, Unpooled.wrappedBuffer(content), "application/octet-stream"));
    }

    /** Returns a document as its text, on one line. */
    public static String json(Map<?, ?> document) {
        BytesJsonWriter writer = JSON.bufferedWriterAsBytes();
        writer.jsonValue(document);
        return new String(writer.result(), StandardCharsets.UTF_8);
    }

    private byte[] send(HttpMethod method, String path, ByteBuf content, String type) throws IOException {
        EmbeddedChannel http = new EmbeddedChannel(new HttpClientCodec(), new HttpObjectAggregator(RESPONSE_BYTES_MAX));
        try {
            DefaultFullHttpRequest request = new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, method, path, content);
            request.headers().set(HttpHeaderNames.HOST, "engine").set(HttpHeaderNames.CONNECTION, "close");
            if (content.isReadable()) {
                request.headers()
                        .set(HttpHeaderNames.CONTENT_TYPE, type)
                        .set(HttpHeaderNames.CONTENT_LENGTH, content.readableBytes());
            }
            http.writeOutbound(request);
            exchange(http);
            http.finish();
            FullHttpResponse response = http.readInbound();
            if (response == null) {
                throw new RequestException("the daemon closed the connection without a response");
            }
            int status = response.status().code();
            byte[] body = ByteBufUtil.getBytes(response.content());
            response.release();
            if (status == 200) {
                return body;
            }
            if (parse(body, status) instanceof Map<?, ?> refusal && refusal.get("message") instanceof String message) {
                throw new RequestException(
                        status == 404 && message.equals("page not found")
                                ? "the daemon does not support this request: it is not Skep, or an older version"
                                : message);
            }
            throw new RequestException("the daemon responded with status " + status);
        } finally {
            http.finishAndReleaseAll();
        }
    }

    private static Map<?, ?> document(byte[] body) throws RequestException {
        if (parse(body, 200) instanceof Map<?, ?> document) {
            return document;
        }
        throw new RequestException("the daemon responded with status 200");
    }

    private static @Nullable Object parse(byte[] body, int status) throws RequestException {
        try {
            return JsonTree.read(body);
        } catch (IOException e) {
            throw new RequestException("the daemon responded with status " + status + " and invalid JSON");
        }
    }

    /** Writes the request and reads the response until the connection closes. */
    private void exchange(EmbeddedChannel http) throws IOException {
        Process docker = dial();
        try (OutputStream to = docker.getOutputStream();
                InputStream from = docker.getInputStream()) {
            CompletableFuture<String> complaint = CompletableFuture.supplyAsync(() -> {
                try {
                    return new String(docker.getErrorStream().readAllBytes(), StandardCharsets.UTF_8).strip();
                } catch (IOException e) {
                    return "";
                }
            });
            boolean answered = false;
            try {
                for (ByteBuf bytes = http.readOutbound(); bytes != null; bytes = http.readOutbound()) {
                    to.write(ByteBufUtil.getBytes(bytes));
                    bytes.release();
                }
                to.flush();
                byte[] buffer = new byte[1 << 16];
                for (int read = from.read(buffer); read >= 0; read = from.read(buffer)) {
                    answered = true;
                    http.writeInbound(Unpooled.copiedBuffer(buffer, 0, read));
                }
            } catch (IOException e) {
                if (answered) {
                    throw e;
                }
                // What docker says about it is better.
            }
            if (!answered) {
                String message = complaint.join();
                throw new RequestException(message.isEmpty() ? "no response from the daemon" : message);
            }
        } finally {
            docker.destroy();
        }
    }

    /** Opens a raw connection to the API. */
    public EngineConnection connect() throws RequestException {
        return new DialStdioConnection(dial());
    }

    private Process dial() throws RequestException {
        List<String> command = new ArrayList<>(List.of("docker"));
        if (host != null) {
            command.addAll(List.of("--host", host));
        }
        if (context != null) {
            command.addAll(List.of("--context", context));
        }
        command.addAll(List.of("system", "dial-stdio"));
        try {
            return new ProcessBuilder(command).start();
        } catch (IOException e) {
            throw new RequestException("failed to run the docker CLI, which is required to connect to the daemon;"
                    + " install it, or link Skep's packaging/docker to /usr/bin/docker");
        }
    }
}
