package io.skep.common.label;

/** The labels that {@code docker stack deploy} gives to a stack's objects. */
public final class StackLabels {
    /** The name of the stack. */
    public static final String NAMESPACE = "com.docker.stack.namespace";

    /** A service's image as the Compose file spells it. */
    public static final String IMAGE = "com.docker.stack.image";

    private StackLabels() {}
}
