package io.skep.engine;

import java.util.Optional;

/** The cached copy of a client's local source directory, held by one build. */
public interface FolderCopy extends Workbench.CacheFolder {
    /**
     * The contents of a copy after a complete transfer.
     *
     * @param version changes whenever a file changes
     */
    record State(String version, int fileCount, long sizeBytes) {}

    /** Returns how the last build left it; nothing after a transfer that broke off, or a start of the engine. */
    Optional<State> before();

    /** Says what is in it now. */
    void settle(State state);
}
