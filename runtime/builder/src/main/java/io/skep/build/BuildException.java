package io.skep.build;

import io.skep.build.dockerfile.DockerfileException;
import io.skep.build.dockerfile.Lines;

/** A build failure, with the Dockerfile lines of the instruction that failed. */
public final class BuildException extends RuntimeException {
    private final transient Lines lines;
    private final int exitCode;
    private final String command;

    public BuildException(String message, Lines lines) {
        super(message);
        this.lines = lines;
        this.exitCode = 0;
        this.command = "";
    }

    /** Says that a program of a step failed. */
    BuildException(String command, int exitCode, Lines lines) {
        super("process \"" + command + "\" did not complete successfully: exit code: " + exitCode);
        this.lines = lines;
        this.exitCode = exitCode;
        this.command = command;
    }

    BuildException(DockerfileException cause) {
        super(cause.text(), cause);
        this.lines = cause.lines();
        this.exitCode = 0;
        this.command = "";
    }

    public Lines lines() {
        return lines;
    }

    /** Returns the exit code of the program that failed, or 0 when it was none. */
    public int exitCode() {
        return exitCode;
    }

    /** Returns the reason. */
    public String text() {
        return String.valueOf(getMessage());
    }

    /** Returns the reason as clients without BuildKit know it. */
    public String classicText() {
        return exitCode == 0 ? text() : "The command '" + command + "' returned a non-zero code: " + exitCode;
    }
}
