package io.skep.common.adopt;

import java.io.IOException;
import java.util.Locale;

/** The progress of one manager host's adoption. The host persists it, so that an interrupted run can resume. */
public enum AdoptionStage {
    /** Docker is running, and nothing has been copied to Skep. */
    NONE,
    /** Docker is running, and its settings and images have been copied to Skep. */
    PREPARED,
    /** Docker is being stopped or has stopped. Skep has not run, so its copies may be replaced. */
    CONVERTING,
    /** Skep has replaced Docker on this node, and Skep's volumes have the newest data. */
    CONVERTED,
    /** Skep is being stopped or has stopped, and Docker is to start again. */
    REVERTING;

    /** The directory on each host with the file {@code stage} and the other records of an adoption. */
    public static final String DIRECTORY = "/var/lib/skep/adoption";

    /** Parses the content of the stage file. Pass an empty string if the file does not exist. */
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
