package io.skep.api;

import io.netty.channel.Channel;
import io.skep.control.access.CallerPermissions;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains this node's scoped API sockets: one for each {@code socket:} subject in the access rules.
 *
 * <p>Each socket has its own directory. Containers mount the directory, because the socket file is recreated on every
 * start. Thread-safe.
 */
final class ScopedSockets {
    private static final Logger LOG = LoggerFactory.getLogger(ScopedSockets.class);

    private final Path directory;
    private final Supplier<Access> access;
    private final Opener opener;
    private final Map<String, Channel> open = new HashMap<>();
    private volatile Set<String> applied = Set.of();

    /** Opens a listener on a scoped socket. */
    @FunctionalInterface
    interface Opener {
        Channel listen(ListenAddress.Scoped address) throws IOException;
    }

    ScopedSockets(Path directory, Supplier<Access> access, Opener opener) {
        this.directory = directory;
        this.access = access;
        this.opener = opener;
    }

    /** Starts an {@link #update} if the rules have other sockets now. Does not block, because it is called often. */
    void reconcile() {
        if (!subjects().equals(applied)) {
            Thread.ofVirtual().name("api-sockets").start(this::update);
        }
    }

    private Set<String> subjects() {
        return access.get().getRulesList().stream()
                .map(AccessRule::getSubject)
                .filter(subject -> subject.startsWith(CallerPermissions.SOCKET))
                .collect(Collectors.toSet());
    }

    /**
     * Opens and closes sockets to match the current rules. The new ones are listening on return.
     *
     * @return why a socket is missing; empty on success
     */
    synchronized String update() {
        Set<String> now = subjects();
        applied = now;
        open.entrySet().removeIf(socket -> {
            if (now.contains(socket.getKey())) {
                return false;
            }
            var _ = socket.getValue().close();
            return true;
        });
        String failure = "";
        for (String subject : now) {
            if (open.containsKey(subject)) {
                continue;
            }
            Path path = directory
                    .resolve(subject.substring(CallerPermissions.SOCKET.length()))
                    .resolve("docker.sock");
            try {
                open.put(subject, opener.listen(new ListenAddress.Scoped(path, subject)));
                LOG.info("api: listening on {} for {}", path, subject);
            } catch (IOException e) {
                failure = "failed to create the socket for " + subject + "; restart skepd to retry: " + e.getMessage();
                LOG.error("api: {}", failure);
            }
        }
        return failure;
    }
}
