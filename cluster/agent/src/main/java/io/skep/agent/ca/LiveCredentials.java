package io.skep.agent.ca;

import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeCredentialStore;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.UnlockKey;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import java.io.IOException;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The current credentials of a running node, kept consistent on disk, in memory and in all its TLS endpoints.
 *
 * <p>Changes are serialized, and saved before they become visible. Watchers are notified in order, on the thread that
 * made the change. Thread-safe.
 */
public final class LiveCredentials {
    /** Derives new credentials from the current ones. */
    @FunctionalInterface
    public interface Change {
        NodeCredentials apply(NodeCredentials current) throws CredentialException;
    }

    private final NodeCredentialStore store;
    private final TlsIdentity tls;
    private final List<Consumer<NodeCredentials>> watchers = new CopyOnWriteArrayList<>();
    private volatile NodeCredentials current;
    private @Nullable UnlockKey unlockKey;

    /**
     * Wraps credentials that are already on disk.
     *
     * @param unlockKey the key that encrypts the files, or null
     */
    public LiveCredentials(
            NodeCredentialStore store, NodeCredentials initial, @Nullable UnlockKey unlockKey, InstantSource clock) {
        this.store = store;
        this.current = initial;
        this.unlockKey = unlockKey;
        this.tls = TlsIdentity.ofNode(TlsMaterial.of(initial), clock);
    }

    public NodeCredentials current() {
        return current;
    }

    /** Returns the TLS identity of this node, which follows every change. */
    public TlsIdentity tls() {
        return tls;
    }

    /** Returns the key that encrypts the files, or null. */
    public synchronized @Nullable UnlockKey unlockKey() {
        return unlockKey;
    }

    /** Calls the watcher after each change from now on. */
    public void watch(Consumer<NodeCredentials> watcher) {
        watchers.add(watcher);
    }

    /** Replaces the credentials. */
    public synchronized void change(Change change) throws CredentialException, IOException {
        NodeCredentials next = change.apply(current);
        store.save(next, unlockKey);
        install(next);
    }

    /**
     * Encrypts the files with another key, or with none.
     *
     * @param version of the cluster's unlock keys
     */
    public synchronized void lockWith(@Nullable UnlockKey key, long version) throws IOException {
        NodeCredentials next = current.withKeyEncryptionVersion(version);
        store.save(next, key);
        unlockKey = key;
        install(next);
    }

    private void install(NodeCredentials next) {
        current = next;
        tls.replace(TlsMaterial.of(next));
        for (Consumer<NodeCredentials> watcher : watchers) {
            watcher.accept(next);
        }
    }
}
