package io.skep.control.model;

/** Supplies object IDs and random bytes. A seeded source makes the leader's decisions repeatable. */
public interface IdSource {
    /** Returns a new object id: 25 characters of base 36. */
    String nextId();

    /** Returns random bytes that are suitable for secrets. */
    byte[] randomBytes(int count);

    /** Returns a number in [0, bound). */
    int nextInt(int bound);
}
