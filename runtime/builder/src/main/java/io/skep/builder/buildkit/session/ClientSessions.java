package io.skep.builder.buildkit.session;

import java.io.IOException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** The client sessions, by client-assigned ID. A build may start before its session connects. */
public final class ClientSessions {
    private static final int SESSIONS_MAX = 1000;
    private static final long TIMEOUT_SECONDS = 5;

    private final Map<String, CompletableFuture<ClientSession>> byId = new ConcurrentHashMap<>();

    /** Returns a future that completes when the session connects. */
    public CompletableFuture<ClientSession> get(String id) {
        if (byId.size() > SESSIONS_MAX) {
            throw new IllegalStateException("too many build sessions: the limit is " + SESSIONS_MAX);
        }
        return byId.computeIfAbsent(id, each -> new CompletableFuture<>());
    }

    public void remove(String id) {
        byId.remove(id);
    }

    /** Stops waiting for a session. A short build may finish before its client has opened one. */
    public void abandon(String id) {
        byId.computeIfPresent(id, (_, session) -> session.isDone() ? session : null);
    }

    public static ClientSession await(CompletableFuture<ClientSession> session, String id)
            throws IOException, InterruptedException {
        try {
            return session.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException("no active session for " + id + ": context deadline exceeded", e);
        }
    }
}
