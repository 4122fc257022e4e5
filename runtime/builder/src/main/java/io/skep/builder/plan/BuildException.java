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

    /** Says that a program of a step failed. */
    public BuildException(String command, int exitCode, LineRange lines) {
        super("process \"" + command + "\" did not complete successfully: exit code: " + exitCode);
        this.lines = lines;
        this.exitCode = exitCode;
        this.command = command;
    }

    public LineRange lines() {
        return lines;
    }

    /** Returns the exit code of the program that failed, or 0 when it was none. */
    public int exitCode() {
        return exitCode;
    }

    /** Returns the reason. */
    public String message() {
        return String.valueOf(getMessage());
    }

    /** Returns the reason as clients without BuildKit know it. */
    public String classicMessage() {
        return exitCode == 0 ? message() : "The command '" + command + "' returned a non-zero code: " + exitCode;
    }
}
