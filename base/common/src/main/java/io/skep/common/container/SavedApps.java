package io.skep.common.container;

import io.skep.common.label.StackLabels;

/**
 * The names under which a node's data is backed up. A project has its own name. The others start with a dot, which no
 * project's or container's name does.
 */
public final class SavedApps {
    /** Stands for all that belongs to no app: other volumes, containers and images, and the host's settings. */
    public static final String NODE = ".host";

    private static final String STACK = ".stack.";
    private static final String SERVICE = ".service.";

    private SavedApps() {}

    /** Takes the name under which a stack or a single service is deployed. */
    public static String ofStack(String deployedAs) {
        String name = StackLabels.appName(deployedAs);
        return (name.equals(deployedAs) ? STACK : SERVICE) + name.replaceAll("[^\\w.-]", "_");
    }

    public static boolean isProject(String name) {
        return !name.startsWith(".");
    }

    public static boolean isStack(String name) {
        return name.startsWith(STACK) || name.startsWith(SERVICE);
    }

    /** Returns the name by which the owner knows it. */
    public static String appName(String name) {
        return isStack(name) ? name.substring(name.indexOf('.', 1) + 1) : name;
    }

    /** Returns a name for a message, such as {@code project oak/shop}. */
    public static String title(String node, String name) {
        if (isProject(name)) {
            return "project " + node + "/" + name;
        }
        return isStack(name) ? "app " + appName(name) + " on " + node : "host " + node;
    }
}
