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

    /** Returns the state after the last build; empty after an interrupted transfer or an engine restart. */
    Optional<State> previousState();

    /** Records the state after a complete transfer. */
    void recordState(State state);
}
