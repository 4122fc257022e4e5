package io.skep.build.dockerfile;

/** An error in a Dockerfile, with its location. Messages match BuildKit's. */
public final class DockerfileException extends RuntimeException {
    private final transient Lines lines;

    public DockerfileException(String message, Lines lines) {
        super(message);
        this.lines = lines;
    }

    /** A fault of an instruction, which names its first line. */
    static DockerfileException at(Instruction instruction, String message) {
        return new DockerfileException(
                "dockerfile parse error on line " + instruction.lines().first() + ": " + message, instruction.lines());
    }

    /** Returns where the fault is; {@link Lines#NONE} when it is nowhere in particular. */
    public Lines lines() {
        return lines;
    }

    /** Returns the reason. */
    public String text() {
        return String.valueOf(getMessage());
    }
}
