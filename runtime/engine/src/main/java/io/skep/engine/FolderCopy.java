package io.skep.engine;

import java.util.Optional;

/** The copy of a client's folder, while one build has it. */
public interface FolderCopy extends Workbench.CacheFolder {
    /**
     * What is in a copy after a transfer that was complete.
     *
     * @param version is another whenever a file is
     */
    record State(String version, int fileCount, long sizeBytes) {}

    /** Returns how the last build left it; nothing after a transfer that broke off, or a start of the engine. */
    Optional<State> before();

    /** Says what is in it now. */
    void settle(State state);
}
