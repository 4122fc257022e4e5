package io.skep.linux;

import java.io.IOException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Examines the listening Unix sockets of this network namespace. */
public final class UnixListeners {
    private static final String LISTENING = "00010000";

    private UnixListeners() {}

    /**
     * Returns the inode numbers of the sockets that were bound to a path, also if its file was replaced or deleted
     * since. It opens no connection, which would start a socket-activated service.
     */
    public static List<String> boundTo(Path path) throws IOException {
        // /var/run is a link to /run.
        List<String> names = List.of(path.toString(), "/var" + path);
        return Files.readAllLines(Path.of("/proc/self/net/unix"), StandardCharsets.ISO_8859_1).stream()
                .map(line -> line.split(" +", 8))
                .filter(fields -> fields.length == 8 && fields[3].equals(LISTENING) && names.contains(fields[7]))
                .map(fields -> fields[6])
                .toList();
    }

    /** Returns whether a socket's file is missing or refuses connections. A lack of permission is neither. */
    public static boolean isDead(Path path) {
        try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            // A full backlog would block.
            channel.configureBlocking(false);
            channel.connect(UnixDomainSocketAddress.of(path));
            return false;
        } catch (IOException e) {
            return e instanceof ConnectException || Files.notExists(path);
        }
    }
}
