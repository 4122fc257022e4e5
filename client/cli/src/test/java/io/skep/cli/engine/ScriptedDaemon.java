package io.skep.cli.engine;

import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Responds to every request on a Unix socket with one status, and disconnects instead for the path /crash. */
final class ScriptedDaemon implements AutoCloseable {
    final List<String> paths = new CopyOnWriteArrayList<>();
    private final ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX);

    /** Listens, like a hung daemon, until {@link #respondWith} is called. */
    ScriptedDaemon(Path socket) throws IOException {
        Files.createDirectories(socket.resolveSibling(""));
        listener.bind(UnixDomainSocketAddress.of(socket));
    }

    ScriptedDaemon respondWith(int status) {
        Thread.ofPlatform().daemon().start(() -> {
            while (listener.isOpen()) {
                try (SocketChannel client = listener.accept()) {
                    serve(client, status);
                } catch (IOException _) {
                    // The client has disconnected, or the test has ended.
                }
            }
        });
        return this;
    }

    private void serve(SocketChannel client, int status) throws IOException {
        BufferedReader lines = new BufferedReader(Channels.newReader(client, StandardCharsets.UTF_8));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            if (line.endsWith(" HTTP/1.1")) {
                paths.add(line.split(" ", -1)[1]);
            } else if (paths.getLast().equals("/crash")) {
                return;
            } else if (line.isEmpty()) {
                client.write(
                        StandardCharsets.UTF_8.encode("HTTP/1.1 " + status + " Status\r\nContent-Length: 2\r\n\r\n{}"));
            }
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
