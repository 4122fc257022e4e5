package io.skep.backup.adopt;

import java.io.IOException;
import java.util.Locale;

/** How far the adoption of one manager host has come. The host stores it, so that an interrupted run can go on. */
public enum AdoptionStage {
    /** Docker runs, and Skep has nothing of it. */
    NONE,
    /** Docker runs, and Skep has its settings and images. */
    PREPARED,
    /** Docker is being stopped or has stopped. Skep has not run, so its copies may be replaced. */
    CONVERTING,
    /** Skep is the node, and its volumes have the newest data. */
    CONVERTED,
    /** Skep is being stopped or has stopped, and Docker is to start again. */
    REVERTING;

    /** The directory on each host with the file {@code stage} and the other records of an adoption. */
    public static final String DIRECTORY = "/var/lib/skep/adoption";

    /** Reads the content of the file, which is empty if there is none. */
    public static AdoptionStage parse(String text) throws IOException {
        try {
            return text.isBlank() ? NONE : valueOf(text.strip().toUpperCase(Locale.ROOT));
        } catch (IllegalArgumentException e) {
            throw new IOException(DIRECTORY + "/stage is corrupt, or from a newer version of Skep", e);
        }
    }

    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
