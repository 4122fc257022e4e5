package io.skep.engine.workspace;

import java.util.Optional;

/** The cached copy of a client's local source directory, held by one build. */
public interface LocalSourceCopy extends BuildWorkspace.CacheDirectory {
    /**
     * The contents of a copy after a complete transfer.
     *
     * @param version changes whenever a file changes
     */
    record State(String version, int fileCount, long sizeBytes) {}

    /** Returns how the last build left it; nothing after a transfer that broke off, or a start of the engine. */
    Optional<State> previousState();

    /** Says what is in it now. */
    void recordState(State state);
}
