package io.skep.builder.dockerfile;

/** An error in a Dockerfile, with its location. Messages match BuildKit's. */
public final class DockerfileException extends RuntimeException {
    private final transient LineRange lines;

    public DockerfileException(String message, LineRange lines) {
        super(message);
        this.lines = lines;
    }

    /** Returns a parse error whose message names the instruction's first line. */
    static DockerfileException at(Instruction instruction, String message) {
        return new DockerfileException(
                "dockerfile parse error on line " + instruction.lines().first() + ": " + message, instruction.lines());
    }

    /** Returns the error's location, or {@link LineRange#NONE} if it has none. */
    public LineRange lines() {
        return lines;
    }

    /** Returns the message; never null. */
    public String message() {
        return String.valueOf(getMessage());
    }
}
