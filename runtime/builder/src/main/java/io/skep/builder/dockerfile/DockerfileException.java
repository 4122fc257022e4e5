package io.skep.builder.dockerfile;

/** An error in a Dockerfile, with its location. Messages match BuildKit's. */
public final class DockerfileException extends RuntimeException {
    private final transient LineRange lines;

    public DockerfileException(String message, LineRange lines) {
        super(message);
        this.lines = lines;
    }

    /** A fault of an instruction, which names its first line. */
    static DockerfileException at(Instruction instruction, String message) {
        return new DockerfileException(
                "dockerfile parse error on line " + instruction.lines().first() + ": " + message, instruction.lines());
    }

    /** Returns where the fault is; {@link LineRange#NONE} when it is nowhere in particular. */
    public LineRange lines() {
        return lines;
    }

    /** Returns the reason. */
    public String message() {
        return String.valueOf(getMessage());
    }
}
