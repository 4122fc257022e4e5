package io.skep.common.container;

/** The two output streams of a process. */
public enum OutputStreamKind {
    STDOUT("stdout", 1),
    STDERR("stderr", 2);

    private final String text;
    private final int number;

    OutputStreamKind(String text, int number) {
        this.text = text;
        this.number = number;
    }

    /** Returns the name that log files use. */
    public String text() {
        return text;
    }

    /** Returns the stream ID in the frame header of a multiplexed stream. */
    public int number() {
        return number;
    }
}
