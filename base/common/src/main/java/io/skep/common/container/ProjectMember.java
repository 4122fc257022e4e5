package io.skep.common.container;

import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The place of a container in a project. It stays the same when Compose recreates the container under a temporary name.
 *
 * @param standalone whether it is a container with a restart policy that Compose did not create; its project and
 *     service then have its name
 */
public record ProjectMember(String project, String service, int number, boolean standalone) {
    public static final String PROJECT = "com.docker.compose.project";
    public static final String SERVICE = "com.docker.compose.service";
    public static final String DIRECTORY = "com.docker.compose.project.working_dir";
    public static final String FILES = "com.docker.compose.project.config_files";
    public static final String DEPENDS_ON = "com.docker.compose.depends_on";
    public static final String ONE_OFF = "com.docker.compose.oneoff";

    /** Unlike the project's label, no container inherits it from an image that Compose has built. */
    public static final String NUMBER = "com.docker.compose.container-number";

    /** Limits what a node reports, because each change of it is a Raft write. */
    public static final int REPORT_BYTES_MAX = 200 << 10;

    /** Of the containers outside any project, a node reports this many with their published ports. */
    public static final int PLAIN_CONTAINERS_MAX = 64;

    /** Of the projects without containers, a node names this many. */
    public static final int DOWN_PROJECTS_MAX = 200;

    private static final String TASK = "com.docker.swarm.task.id";
    private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9_.][a-zA-Z0-9_.-]{0,199}");
    private static final Pattern DIGITS = Pattern.compile("[0-9]{1,6}");

    /**
     * Returns nothing for a task, a container of {@code docker compose run}, and any other without a restart policy.
     */
    public static Optional<ProjectMember> of(String name, Map<String, String> labels, String restartPolicy) {
        if (labels.containsKey(TASK) || "true".equalsIgnoreCase(labels.get(ONE_OFF))) {
            return Optional.empty();
        }
        String project = labels.getOrDefault(PROJECT, "");
        String service = labels.getOrDefault(SERVICE, "");
        String number = labels.getOrDefault(NUMBER, "");
        if (isName(project) && isName(service) && DIGITS.matcher(number).matches()) {
            return Optional.of(new ProjectMember(project, service, Integer.parseInt(number), false));
        }
        if (isGroupedByHand(labels) && isName(name)) {
            return Optional.of(new ProjectMember(project, name, 1, false));
        }
        return restartPolicy.isEmpty() || restartPolicy.equals("no") || !isName(name)
                ? Optional.empty()
                : Optional.of(new ProjectMember(name, name, 1, true));
    }

    /** Returns the project of a container that Compose has created, also for one command, or that names its project. */
    public static Optional<String> projectOf(Map<String, String> labels) {
        return Optional.ofNullable(labels.get(PROJECT))
                .filter(_ -> labels.containsKey(ONE_OFF) || labels.containsKey(NUMBER) || isGroupedByHand(labels));
    }

    /** As Nextcloud AIO does. An image that Compose has built also names a service. */
    private static boolean isGroupedByHand(Map<String, String> labels) {
        return isName(labels.getOrDefault(PROJECT, "")) && !labels.containsKey(SERVICE);
    }

    /** Returns whether a project or service may have this name. Commands and lists need no quoting for it. */
    public static boolean isName(String name) {
        return NAME.matcher(name).matches();
    }

    /** Returns what stands for a project's service where a service's ID is expected. */
    public static String serviceId(String nodeId, String project, String service) {
        return "project:" + nodeId + ":" + project + ":" + service;
    }

    public static boolean isServiceId(String id) {
        return id.startsWith("project:");
    }

    /** Returns the name of the volume record that stands for the recipe of a protected project. */
    public static String recipeName(String project) {
        return "project." + project;
    }

    /** Returns the name that selects a project in a log search. */
    public static String logName(String project, boolean standalone) {
        return (standalone ? "container:" : "project:") + project;
    }
}
