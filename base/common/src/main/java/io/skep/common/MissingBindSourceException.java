package io.skep.common;

/** The cause of an {@link EngineException} for a bind mount whose source does not exist. */
public final class MissingBindSourceException extends Exception {
    private final String path;

    private MissingBindSourceException(String path) {
        // Docker Engine's message.
        super("invalid mount config for type \"bind\": bind source path does not exist: " + path);
        this.path = path;
    }

    public static EngineException rejection(String path) {
        MissingBindSourceException cause = new MissingBindSourceException(path);
        return new EngineException(EngineException.Kind.INVALID, String.valueOf(cause.getMessage()), cause);
    }

    public String path() {
        return path;
    }
}
