package io.skep.build;

import org.jspecify.annotations.Nullable;

/** Receives the progress events of a build. */
public interface Progress {
    /** Whether steps may run in parallel. */
    default boolean isSideBySide() {
        return true;
    }

    /** Reports the start of an instruction. Called only if steps run sequentially. */
    default void instruction(int number, int count, String text) {}

    /** A step begins. */
    void started(Step step) throws InterruptedException;

    /** A program writes something. */
    void output(Step step, boolean error, byte[] bytes, int length) throws InterruptedException;

    /**
     * A step is over.
     *
     * @param cached whether it had been done before
     * @param failure why it failed, or null
     */
    void completed(Step step, boolean cached, @Nullable String failure) throws InterruptedException;
}
