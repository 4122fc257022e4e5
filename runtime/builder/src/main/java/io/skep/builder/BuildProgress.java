package io.skep.builder;

import io.skep.builder.plan.BuildStep;
import org.jspecify.annotations.Nullable;

/** Receives the progress events of a build. */
public interface BuildProgress {
    /** Whether steps may run in parallel. */
    default boolean allowsParallelSteps() {
        return true;
    }

    /** Reports the start of an instruction. Called only if steps run sequentially. */
    default void instructionStarted(int number, int count, String text) {}

    /** A step begins. */
    void started(BuildStep step) throws InterruptedException;

    /** A program writes something. */
    void output(BuildStep step, boolean error, byte[] bytes, int length) throws InterruptedException;

    /**
     * A step is over.
     *
     * @param cached whether it had been done before
     * @param failure why it failed, or null
     */
    void completed(BuildStep step, boolean cached, @Nullable String failure) throws InterruptedException;
}
