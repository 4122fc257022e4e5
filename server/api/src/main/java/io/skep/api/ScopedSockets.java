package io.skep.api;

import io.netty.channel.Channel;
import io.skep.control.access.Rights;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The sockets of this node for programs that may do less than an administrator: one for each subject of a rule that
 * names a socket, as long as there is one.
 *
 * <p>Each has a folder of its own, which is what a container mounts: the file in it is another one after each start.
 * Safe for use by several threads.
 */
final class ScopedSockets {
    private static final Logger LOG = LoggerFactory.getLogger(ScopedSockets.class);

    private final Path folder;
    private final Opener opener;
    private final Map<String, Channel> open = new HashMap<>();
    private volatile Set<String> wanted = Set.of();

    /** Begins to listen. */
    @FunctionalInterface
    interface Opener {
        Channel listen(ListenAddress.Scoped address) throws IOException;
    }

    ScopedSockets(Path folder, Opener opener) {
        this.folder = folder;
        this.opener = opener;
    }

    /** Takes over what the rules say now; returns at once, as it is asked often. */
    void follow(Access access) {
        Set<String> subjects = access.getRulesList().stream()
                .map(AccessRule::getSubject)
                .filter(subject -> subject.startsWith(Rights.SOCKET))
                .collect(Collectors.toSet());
        if (!subjects.equals(wanted)) {
            wanted = subjects;
            Thread.ofVirtual().name("api-sockets").start(this::change);
        }
    }

    private synchronized void change() {
        Set<String> now = wanted;
        open.entrySet().removeIf(socket -> {
            if (now.contains(socket.getKey())) {
                return false;
            }
            var _ = socket.getValue().close();
            return true;
        });
        for (String subject : now) {
            if (open.containsKey(subject)) {
                continue;
            }
            Path path =
                    folder.resolve(subject.substring(Rights.SOCKET.length())).resolve("docker.sock");
            try {
                open.put(subject, opener.listen(new ListenAddress.Scoped(path, subject)));
                LOG.info("API listens on {} for {}", path, subject);
            } catch (IOException e) {
                LOG.error("There is no socket for {} until the next start: {}", subject, e.getMessage());
            }
        }
    }
}
