package io.skep.common.label;

import io.skep.common.text.ShellWords;

/** The labels that {@code docker stack deploy} gives to a stack's objects. */
public final class StackLabels {
    /** The name of the stack. */
    public static final String NAMESPACE = "com.docker.stack.namespace";

    /** A service's image as the Compose file spells it. */
    public static final String IMAGE = "com.docker.stack.image";

    /** Begins the name under which a service without a stack is deployed. */
    public static final String SINGLE_SERVICE = "service:";

    /** Begins the name under which a project of Docker Compose is protected. */
    public static final String PROJECT = "project:";

    private StackLabels() {}

    /** Returns the name under which a service is deployed, given its {@link #NAMESPACE} label, which may be empty. */
    public static String deployedAs(String stack, String service) {
        return stack.isEmpty() ? SINGLE_SERVICE + service : stack;
    }

    /** Returns the name of a stack, a project, or a service outside any stack, as commands take it. */
    public static String appName(String deployedAs) {
        String prefix = isProject(deployedAs) ? PROJECT : SINGLE_SERVICE;
        return deployedAs.startsWith(prefix) ? deployedAs.substring(prefix.length()) : deployedAs;
    }

    public static boolean isProject(String key) {
        return key.startsWith(PROJECT);
    }

    /** Returns "stack NAME", "service NAME" or "project NAME". */
    public static String title(String key) {
        return (isProject(key) ? "project " : key.startsWith(SINGLE_SERVICE) ? "service " : "stack ") + appName(key);
    }

    /** Returns a command such as {@code skep app failover NAME}. */
    public static String command(String verb, String key) {
        return "skep app " + verb + " " + (isProject(key) ? appName(key) : ShellWords.quote(key));
    }
}
