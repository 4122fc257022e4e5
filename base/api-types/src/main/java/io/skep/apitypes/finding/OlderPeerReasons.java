package io.skep.apitypes.finding;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Recognizes the reasons that decisions depend on in the task errors of Docker Engines and Skep before 0.5.0, which
 * have no code. These are the texts of those releases, and do not follow later changes.
 */
final class OlderPeerReasons {
    private static final Pattern DEPENDENCY =
            Pattern.compile("waiting for service (\\S+) to (start|become healthy|complete)");

    private static final String MISSING_BIND_SOURCE = "bind source path does not exist: ";

    private OlderPeerReasons() {}

    static TaskEnd parseEnd(String text) {
        // First, because these can end with any output of the health check.
        TaskEnd exit = TaskEnd.ofExit(
                text.contains("dockerexec: unhealthy container"),
                text.contains("out of memory: the kernel killed a process of the container"));
        if (exit.reason() != TaskEndReason.OTHER) {
            return exit;
        }
        int missing = text.indexOf(MISSING_BIND_SOURCE);
        if (missing >= 0) {
            return new TaskEnd(
                    TaskEndReason.BIND_SOURCE_MISSING, text.substring(missing + MISSING_BIND_SOURCE.length()));
        }
        return text.contains("host shut down") ? TaskEnd.HOST_SHUTDOWN : TaskEnd.OTHER;
    }

    static TaskWait parseWait(String text) {
        Matcher dependency = DEPENDENCY.matcher(text);
        if (!dependency.matches()) {
            return new TaskWait(reason(text), text);
        }
        String condition = switch (dependency.group(2)) {
            case "start" -> "service_started";
            case "complete" -> "service_completed_successfully";
            default -> "service_healthy";
        };
        return new TaskWait(WaitingReason.DEPENDENCY, dependency.group(1) + ":" + condition, text);
    }

    private static WaitingReason reason(String text) {
        // First, because it can end with any output of the health check.
        if (text.startsWith("waiting for its health check to pass")) {
            return WaitingReason.HEALTH_CHECK;
        } else if (text.startsWith("waiting for the dependencies of service ")) {
            return WaitingReason.INHERITED_DEPENDENCY;
        } else if (text.startsWith("bind source ")) {
            return WaitingReason.BIND_SOURCE;
        } else if (text.equals("no suitable node") || text.startsWith("no suitable node (")) {
            return WaitingReason.NO_SUITABLE_NODE;
        } else if (text.endsWith("that task stops first, despite start-first")) {
            return WaitingReason.PREDECESSOR_WRITES;
        } else if (text.contains(" writes to it") || text.contains(" is writing to it")) {
            return WaitingReason.OTHER_WRITER;
        }
        return WaitingReason.UNKNOWN;
    }

    static boolean isTemporary(String text) {
        return text.startsWith("wait");
    }
}
