package io.skep.acme.dns;

import java.io.IOException;

/**
 * Edits TXT records. Names have no final dot. Both methods are idempotent, because a new leader repeats them, and leave
 * the name's other values alone.
 */
public interface DnsProvider {
    void add(String name, String value) throws IOException, InterruptedException;

    void remove(String name, String value) throws IOException, InterruptedException;
}
