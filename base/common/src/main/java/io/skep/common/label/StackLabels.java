package io.skep.common.label;

/** The labels that {@code docker stack deploy} gives to a stack's objects. */
public final class StackLabels {
    /** The name of the stack. */
    public static final String NAMESPACE = "com.docker.stack.namespace";

    /** A service's image as the Compose file spells it. */
    public static final String IMAGE = "com.docker.stack.image";

    /** Begins the name under which a service without a stack is deployed. */
    public static final String SINGLE_SERVICE = "service:";

    private StackLabels() {}

    /** Returns the name under which a service is deployed, given its {@link #NAMESPACE} label, which may be empty. */
    public static String deployedAs(String stack, String service) {
        return stack.isEmpty() ? SINGLE_SERVICE + service : stack;
    }

    /** Returns the name of a stack, or of a service outside any, as commands take it. */
    public static String appName(String deployedAs) {
        return deployedAs.startsWith(SINGLE_SERVICE) ? deployedAs.substring(SINGLE_SERVICE.length()) : deployedAs;
    }
}
