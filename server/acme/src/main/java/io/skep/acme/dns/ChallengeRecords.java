package io.skep.acme.dns;

import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes the TXT records of concurrent DNS-01 challenges. A user's command need not be reentrant, and may keep only
 * one value per name, so edits run one at a time, as do the challenges that share a record. Thread-safe.
 */
public final class ChallengeRecords {
    private static final Logger LOG = LoggerFactory.getLogger(ChallengeRecords.class);

    private final String resolver;
    private final Object edits = new Object();
    private final Map<String, Semaphore> turns = new ConcurrentHashMap<>();

    /** Uses the resolver at {@code HOST[:PORT]}, or the host's if that is empty. */
    public ChallengeRecords(String resolver) {
        this.resolver = resolver;
    }

    /** Finds the record for a challenge, which is at the target if its name is a CNAME, and waits until it is free. */
    public Entry open(DnsProvider provider, String name, String value) throws InterruptedException {
        AuthoritativeDns dns = AuthoritativeDns.through(resolver);
        String target = dns.canonicalName(name);
        Semaphore turn = turns.computeIfAbsent(target, _ -> new Semaphore(1, true));
        turn.acquire();
        return new Entry() {
            private String written = target;

            @Override
            public void publish() throws IOException, InterruptedException {
                synchronized (edits) {
                    add();
                }
                dns.await(target, value);
            }

            private void add() throws IOException, InterruptedException {
                try {
                    provider.add(target, value);
                } catch (IOException e) {
                    if (target.equals(name) || !(provider instanceof CommandDns)) {
                        throw e;
                    }
                    // A command may follow the CNAME itself, and know only the original name.
                    written = name;
                    provider.add(name, value);
                }
            }

            @Override
            public void close() {
                try {
                    synchronized (edits) {
                        provider.remove(written, value);
                    }
                } catch (IOException e) {
                    LOG.warn("acme: failed to remove the TXT record {}: {}", written, e.toString());
                } catch (InterruptedException _) {
                    Thread.currentThread().interrupt();
                } finally {
                    turn.release();
                }
            }
        };
    }

    /** One challenge's value. */
    public interface Entry extends AutoCloseable {
        /** Adds the value, and waits until the CA can see it. */
        void publish() throws IOException, InterruptedException;

        /** Removes the value, which a former leader may have added. */
        @Override
        void close();
    }
}
