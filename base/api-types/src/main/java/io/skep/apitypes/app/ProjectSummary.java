package io.skep.apitypes.app;

import java.time.Instant;
import java.util.List;
import java.util.Map;

/**
 * The containers that Docker Compose runs on one node under one project name, or one container with a restart policy.
 *
 * @param name its name, which is unique on its node
 * @param reference the name, or {@code NODE/NAME} if another app has it too
 * @param nodeId its node
 * @param node that node's name
 * @param standalone whether it is a container that Compose did not create
 * @param policy its node's, or that of its first node if it is protected: {@code quiet}, {@code watched} or
 *     {@code approved}
 * @param directory the directory in which Compose ran
 * @param files its Compose files
 * @param health whether it answers
 * @param links the URLs of its HTTPS names, without wildcards and redirects to other sites; or else those at the
 *     owner's own proxy
 * @param audience who gets through any of its names, ports and networks, in words; empty if it has none
 * @param containers sorted by service and number, as its node has last reported them
 */
public record ProjectSummary(
        String name,
        String reference,
        String nodeId,
        String node,
        boolean standalone,
        String policy,
        String directory,
        List<String> files,
        AppSummary.Health health,
        List<String> links,
        String audience,
        List<Member> containers) {
    /** Returns {@code NODE/NAME}. */
    public String qualifiedName() {
        return node + "/" + name;
    }

    /**
     * A container of a project.
     *
     * @param id its ID, by which any manager serves Docker's container endpoints to administrators
     * @param name its name
     * @param service its service
     * @param number its number among the service's containers
     * @param image the image, as it was named
     * @param imageId the image's ID
     * @param state its state
     * @param cause why it has failed or is stopped, if that is known
     * @param since when it started or ended, or when its crash loop began
     * @param ports its published ports, such as {@code 127.0.0.1:8080->80/tcp}
     * @param mounts its mounts, as {@code SOURCE:TARGET[:ro]}
     * @param proxyLabels its service's labels for the proxy: the stored ones, or else its own
     */
    public record Member(
            String id,
            String name,
            String service,
            int number,
            String image,
            String imageId,
            MemberState state,
            String cause,
            Instant since,
            List<String> ports,
            List<String> mounts,
            Map<String, String> proxyLabels) {}

    /** The state of a project's container. */
    public enum MemberState {
        /** It runs, and passes its health check if it has one. */
        RUNNING,
        /** Its health check has not passed yet, or its restart policy is about to start it. */
        STARTING,
        /** It fails its health check. */
        UNHEALTHY,
        /** It is paused. */
        PAUSED,
        /** It was stopped, or has not been started. */
        STOPPED,
        /** It has exited with 0. */
        COMPLETED,
        /** It has failed, and is not restarted. */
        FAILED,
        /** It keeps exiting soon after its start. */
        CRASH_LOOP,
        /** Its node is down, or it is a value of a newer release. */
        UNKNOWN
    }

    /**
     * Selects services.
     *
     * @param service their names; all if there is none
     */
    public record ServiceSelection(List<String> service) {}

    /**
     * The result of a project's start on its new node.
     *
     * @param silent why containers do not answer, one clause for each
     * @param running whether a container runs; a project that was stopped or down stays so
     */
    public record Arrival(List<String> silent, boolean running) {}

    /**
     * What to probe.
     *
     * @param value as for the label; empty to return to the label of the containers
     */
    public record ProbeSetting(String value) {}
}
