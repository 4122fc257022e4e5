package io.skep.build;

import org.jspecify.annotations.Nullable;

/** Hears how a build gets on. */
public interface Progress {
    /** Whether steps may be under way side by side. */
    default boolean isSideBySide() {
        return true;
    }

    /** An instruction begins. Called only if steps do not run side by side. */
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
