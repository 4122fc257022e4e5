package io.skep.builder.plan;

import io.skep.builder.dockerfile.LineRange;

/** A build failure, with the Dockerfile lines of the instruction that failed. */
public final class BuildException extends RuntimeException {
    private final transient LineRange lines;
    private final int exitCode;
    private final String command;

    public BuildException(String message, LineRange lines) {
        super(message);
        this.lines = lines;
        this.exitCode = 0;
        this.command = "";
    }

    /** Creates the error for a RUN command that exited with a non-zero code. */
    public BuildException(String command, int exitCode, LineRange lines) {
        super("process \"" + command + "\" did not complete successfully: exit code: " + exitCode);
        this.lines = lines;
        this.exitCode = exitCode;
        this.command = command;
    }

    public LineRange lines() {
        return lines;
    }

    /** Returns the failed command's exit code, or 0 if the failure has another cause. */
    public int exitCode() {
        return exitCode;
    }

    /** Returns the message; never null. */
    public String message() {
        return String.valueOf(getMessage());
    }

    /** Returns the message in the classic builder's wording. */
    public String classicMessage() {
        return exitCode == 0 ? message() : "The command '" + command + "' returned a non-zero code: " + exitCode;
    }
}
