package io.skep.provision.apply;

/** Receives progress reports, from several threads. */
public interface ProvisionProgress {
    /** Reports the current activity or the result of a host, or of the {@code cluster}. */
    void status(String subject, String text);

    /** Reports a line that must stay visible. */
    void note(String text);
}
